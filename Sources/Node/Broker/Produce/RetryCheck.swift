import Core
import Log
import Metadata
import Replicas
import Replication
import Serving
import Synchronization
import System
import Wire

/// A batch that the log took for a retry by its sequence numbers alone.
struct DoubtfulRetry: Sendable {
    enum Verdict: Equatable { case retry, otherBatch, unknown }

    let header: RecordBatchHeader
    /// The base offset and the timestamp of the first try, from the producer state.
    let offset: Offset
    let storedAt: Timestamp

    /// With log append times, the producer state lacks the create time, but the stored header keeps that of the first record.
    ///
    /// - Parameter stored: the header at `offset`; nil if it was not read.
    func verdict(stored: RecordBatchHeader?) -> Verdict {
        // Compaction can replace the timestamp, and a truncation the whole batch.
        guard let stored, stored.baseOffset == self.offset, stored.recordCount == self.header.recordCount,
            stored.producerID == self.header.producerID, !stored.hasDeleteHorizon,
            stored.baseTimestamp != Timestamp.none
        else { return self.header.timestampType == .createTime || self.isUntimely ? .otherBatch : .unknown }
        let hasAppendTime = stored.timestampType == .logAppendTime || self.header.timestampType == .logAppendTime
        let isSameEnd = hasAppendTime || stored.maxTimestamp == self.header.maxTimestamp
        return stored.baseTimestamp == self.header.baseTimestamp && isSameEnd ? .retry : .otherBatch
    }

    /// A true retry was created before its first try was stored, and follows it soon. A create time in the future shows only
    /// that a clock is wrong.
    private var isUntimely: Bool {
        let skewMaxMs: Int64 = 5000
        // Validation has put the append time there.
        let now = self.header.maxTimestamp
        let ageMs: Int64 = now - self.storedAt
        let laterMs: Int64 = self.header.baseTimestamp - self.storedAt
        let aheadMs: Int64 = self.header.baseTimestamp - now
        return ageMs > Partition.retryAgeMaxMs || (laterMs > skewMaxMs && aheadMs <= skewMaxMs)
    }
}

/// Compares doubtful retries with their first tries, off the loops. Thread-safe.
///
/// Nodes whose disks are older than the store can assign a producer id or epoch twice. A refusal would make an honest
/// producer write its batch twice, so a batch that is unlike its first try is logged and becomes a finding.
final class RetryCheck: Sendable {
    private let replication: ReplicaServices
    private let coldReads: ColdReads?
    private let lines = LineLimit()
    private let expiryLines = LineLimit(period: .seconds(60))
    private let queuedCount = Atomic(0)

    /// Further retries are judged by their times alone.
    private static let queuedCountMax = 10_000
    /// After this time, a check waits for no further download.
    private static let storeWaitMax = Interval.seconds(30)
    /// All checks have one share of the memory for reads from the store.
    private static let account = Account(of: "__apus_retries")

    init(replication: ReplicaServices, coldReads: ColdReads?) {
        self.replication = replication
        self.coldReads = coldReads
    }

    func check(_ retry: DoubtfulRetry, in partition: Partition) {
        guard self.queuedCount.load(ordering: .relaxed) < Self.queuedCountMax else {
            return self.report(retry, in: partition, stored: nil)
        }
        self.queuedCount.add(1, ordering: .relaxed)
        self.compare(retry, in: partition, deadline: self.replication.clock.monotonic + Self.storeWaitMax)
    }

    /// For `AppendReply.mayHaveExpired`. The first batch of a backfill looks the same, so this raises no finding.
    func warnOfExpiry(of producer: ProducerID, in partition: Partition, at offset: Offset) {
        self.warn(
            "cannot tell whether a batch is a late retry, and stored it; "
                + "this is expected if a new producer sends timestamps older than producer.id.expiration.ms",
            of: producer, in: partition, at: offset, limit: self.expiryLines)
    }

    private func compare(_ retry: DoubtfulRetry, in partition: Partition, deadline: Instant) {
        self.replication.storageWork.perform(on: partition) {
            var pass = ColdPass(account: Self.account)
            var stored = partition.storedHeader(at: retry.offset)
            if stored == nil { stored = self.coldHeader(at: retry.offset, in: partition, pass: &pass) }
            if let signal = pass.signals.first, self.replication.clock.monotonic < deadline {
                signal.notify(UInt64.max) { self.compare(retry, in: partition, deadline: deadline) }
                return
            }
            self.report(retry, in: partition, stored: stored)
            self.queuedCount.subtract(1, ordering: .relaxed)
        }
    }

    /// A new leader of a cloud partition has uploaded batches only in the store. `pass` gets a signal during their download.
    private func coldHeader(at offset: Offset, in partition: Partition, pass: inout ColdPass) -> RecordBatchHeader? {
        let fetch = ConsumerFetch(
            fetchOffset: offset, currentLeaderEpoch: nil, lastFetchedEpoch: nil, isolation: .highWatermark,
            mayReadFollower: false)
        let size = RecordBatchHeader.size
        let budget = FetchBudget(bytesMax: size, minOneBatch: true)
        guard let reply = self.coldReads?.fetch(fetch, from: partition, budget: budget, pass: &pass),
            case .file(let region) = reply.records, region.count >= size
        else { return nil }
        let bytes = UnsafeMutableRawPointer.allocate(byteCount: size, alignment: 1)
        defer { bytes.deallocate() }
        let room = UnsafeMutableRawBufferPointer(start: bytes, count: size)
        guard region.owner.readRegion(into: room, at: region.offset) == size else { return nil }
        return RecordBatchHeader(reading: UnsafeRawPointer(bytes))
    }

    private func report(_ retry: DoubtfulRetry, in partition: Partition, stored: RecordBatchHeader?) {
        let verdict = retry.verdict(stored: stored)
        if verdict == .otherBatch { self.replication.report(.doubtfulRetry, in: partition, from: retry.offset) }
        guard verdict != .retry else { return }
        self.warn(
            "took a batch for a retry by its sequence numbers alone; if nodes were started from older disks, "
                + "check that this offset has the producer's records",
            of: retry.header.producerID, in: partition, at: retry.offset, limit: self.lines)
    }

    private func warn(
        _ message: String, of producer: ProducerID, in partition: Partition, at offset: Offset, limit: LineLimit
    ) {
        guard let omitted = limit.admit(now: self.replication.clock.monotonic) else { return }
        var fields: LogFields = [
            "partition": LogValue(partition.topicPartition), "offset": LogValue(offset), "producer": LogValue(producer),
        ]
        fields.add(omitted: omitted, as: "lines_left_out")
        self.replication.log.warn(message, fields)
    }
}
