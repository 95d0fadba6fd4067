import Core
import Log
import Wire

/// A batch that takes too long for a data loop: it is large when it is decompressed, or the topic compresses it again.
///
/// Another thread prepares it. Meanwhile the next requests of its connection wait.
enum SlowBatch: Sendable {
    /// Validate the records of a request with this version at this time. Messages of the old formats are converted.
    case validate(ByteSlice, BatchValidator, version: Int16, time: Timestamp)
    case rewrite(BatchRewrite)

    /// Batches with more decompressed bytes than this are validated on another thread.
    static let decompressedOnLoopMax = 8 << 20
    /// Batches with more decompressed bytes than this are compressed on another thread. To hand over smaller ones would
    /// be more work than to compress them.
    static let compressedOnLoopMax = 16 << 10

    /// Prepares the batch for the append. Thread-safe.
    func perform() -> Result<LeaderBatch, RecordError> {
        let scratch = CompressionScratch()
        do throws(RecordError) {
            switch self {
            case .rewrite(let rewrite):
                return .success(LeaderBatch(try rewrite.run(scratch: scratch)))
            case .validate(let bytes, let validator, let version, let time) where version < 3:
                guard let batch = try validator.validate(legacy: bytes, now: time, scratch: scratch) else {
                    throw RecordError(.corruptBatch, "the request has no complete message for the partition")
                }
                return .success(LeaderBatch(batch))
            case .validate(let bytes, let validator, let version, let time):
                switch try validator.validate(produced: bytes, version: version, now: time, scratch: scratch) {
                case .append(let batch): return .success(LeaderBatch(batch))
                case .rewrite(let rewrite): return .success(LeaderBatch(try rewrite.run(scratch: scratch)))
                }
            }
        } catch {
            return .failure(error)
        }
    }
}

extension LeaderBatch {
    /// Creates the batch to be appended, with the timestamp type of the topic.
    init(_ batch: ValidatedBatch) {
        self.init(
            header: batch.patch(baseOffset: 0, leaderEpoch: 0).header(for: batch.batch), records: batch.batch.records)
    }
}
