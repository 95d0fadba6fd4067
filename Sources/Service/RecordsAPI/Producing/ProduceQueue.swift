import API
import Client
import Core
import Messages
import Wire

/// Where a record was stored.
struct StoredRecord: Equatable, Sendable {
    var partition: PartitionIndex
    var offset: Offset
    var timestamp: Timestamp
}

/// The records of one request for one partition, in their order. It has at most one batch in flight.
///
/// A batch that the broker refuses because of some of its records is sent again without them, or in halves, so that a
/// record fails alone.
struct ProduceQueue {
    typealias Outcome = Result<StoredRecord, APIError>
    /// Takes the outcome of the record with an index.
    typealias Settle = (Int, Outcome) -> Void

    let partition: PartitionIndex
    /// The indexes of the records without an outcome.
    private(set) var waiting: ArraySlice<Int> = []
    /// How many of them the last batch had.
    private var sentCount = 0
    private var countMax = Int(Int32.max)
    /// The reason why the last batch has to be sent again.
    private var obstacle: APIError?

    /// Half of the default of `max.message.bytes`.
    static let batchBytesMax = 512 << 10

    init(partition: PartitionIndex) { self.partition = partition }

    /// Whether the last batch was not accepted for a reason that may pass.
    var isStalled: Bool { self.obstacle != nil }

    mutating func add(_ index: Int) { self.waiting.append(index) }

    mutating func nextBatch(
        _ records: [NewRecord], now: Timestamp, scratch: CompressionScratch
    ) throws(RecordError) -> ByteSlice {
        var size = RecordBatchHeader.size
        self.sentCount = 0
        for index in self.waiting.prefix(self.countMax) {
            guard self.sentCount == 0 || size + records[index].size <= Self.batchBytesMax else { break }
            size += records[index].size
            self.sentCount += 1
        }
        var builder = RecordBatchBuilder(RecordBatchBuilder.Options(), capacity: size)
        for index in self.waiting.prefix(self.sentCount) { records[index].append(to: &builder, now: now) }
        return try builder.finish(scratch: scratch) ?? .empty
    }

    /// - Parameter now: as for `nextBatch`.
    mutating func answered(
        _ answer: ProduceResponse.PartitionProduceResponse, _ records: [NewRecord], now: Timestamp, settle: Settle
    ) {
        var error: APIError { APIError(answer.errorCode, answer.errorMessage ?? Self.reason(answer.errorCode)) }
        self.obstacle = nil
        switch answer.errorCode {
        case .noError:
            for (place, index) in self.takeSent().enumerated() {
                let time = answer.logAppendTimeMs >= 0 ? Timestamp(answer.logAppendTimeMs) : records[index].timestamp
                let offset = Offset(answer.baseOffset.rawValue.addingClamped(Int64(place)))
                settle(index, .success(StoredRecord(partition: self.partition, offset: offset, timestamp: time ?? now)))
            }
            self.countMax = min(2 * self.countMax, Int(Int32.max))
        case .messageTooLarge, .recordListTooLarge, .invalidRecord, .invalidTimestamp, .corruptMessage:
            self.refused(answer, error, settle: settle)
        case .unknownTopicID, .unknownTopicOrPartition, .leaderNotAvailable: self.obstacle = error
        // A leader that is replaced after the append has already put its log start offset into the response.
        case .notLeaderOrFollower where answer.logStartOffset < 0: self.obstacle = error
        default:
            let mayBeStored = AttemptResult.answered(answer.errorCode).mayBeStored
            for index in self.takeSent() { settle(index, .failure(mayBeStored ? Self.unknown(error) : error)) }
        }
    }

    /// There was no response.
    mutating func failed(_ failure: TopicLeaders.Failure, settle: Settle) {
        self.obstacle = failure.error
        guard failure.wasSent else { return }
        for index in self.takeSent() { settle(index, .failure(Self.unknown(failure.error))) }
    }

    /// Fails the remaining records, which were not stored.
    mutating func giveUp(settle: Settle) {
        var error = APIError.unavailable("the record was not stored: \(self.obstacle?.reason ?? "the time is up")")
        error.kafkaError = self.obstacle?.kafkaError
        for index in self.waiting { settle(index, .failure(error)) }
        self.waiting = []
    }

    private mutating func refused(_ answer: ProduceResponse.PartitionProduceResponse, _ error: APIError, settle: Settle)
    {
        let reasons = Dictionary(answer.recordErrors.map { (Int($0.batchIndex), $0.batchIndexErrorMessage) }) { $1 }
            .filter { (0..<self.sentCount).contains($0.key) }
        guard self.sentCount == 1 || !reasons.isEmpty else {
            self.countMax = self.sentCount / 2
            return
        }
        let isAlone = self.sentCount == 1
        var innocent: [Int] = []
        for (place, index) in self.takeSent().enumerated() {
            if isAlone || reasons[place] != nil {
                settle(index, .failure(APIError(answer.errorCode, (reasons[place] ?? nil) ?? error.reason)))
            } else {
                innocent.append(index)
            }
        }
        self.waiting.insert(contentsOf: innocent, at: self.waiting.startIndex)
    }

    private mutating func takeSent() -> ArraySlice<Int> {
        defer { self.waiting = self.waiting.dropFirst(self.sentCount) }
        return self.waiting.prefix(self.sentCount)
    }

    private static func reason(_ code: ErrorCode) -> String {
        switch code {
        case .topicAuthorizationFailed: "the user needs Write on the topic"
        case .messageTooLarge: "the record is larger than max.message.bytes of the topic"
        case .notEnoughReplicas: "fewer replicas than min.insync.replicas are in sync"
        case .invalidTopicException: "clients cannot write to this topic"
        default: "the leader answered \(code)"
        }
    }

    private static func unknown(_ cause: APIError) -> APIError {
        APIError(
            status: 504, "it is unknown whether the record was stored: \(cause.reason)", kafkaError: cause.kafkaError)
    }
}
