import API
import Administration
import Coordination
import Core

/// What a pass knows of the letters that have left the list. It is derived from the stored progress and
/// the log, so it also covers earlier calls and killed ones. The progress does not tell sent letters from discarded ones.
///
/// It spans all partitions, because the letters of a job can go to another one when the topic gains partitions.
struct SettledLetters: Hashable, Sendable {
    struct Letter: Hashable, Sendable {
        let id: LetterID
        let time: Timestamp

        func isOlder(than other: Letter) -> Bool {
            if self.time != other.time { return self.time < other.time }
            if self.id.offset != other.id.offset { return self.id.offset < other.id.offset }
            return self.id.partition < other.id.partition
        }
    }

    /// By the partition and offset of the job.
    private var latest: [TopicPartition: [Offset: Letter]] = [:]
    private var jobCount = 0
    /// The partitions whose jobs are complete within `searched`.
    private var sources: Set<TopicPartition> = []
    private var searched: [TopicPartition: OffsetRanges] = [:]
    /// False at the start of a call, because another redrive may have run since the last one.
    var isCurrent = false

    /// Each takes about 70 bytes.
    private static let jobCountMax = 500_000
    /// Limits the memory of one read.
    private static let readCountMax = 10_000

    /// Must be called for each letter that is sent after a search.
    mutating func insert(_ letter: ListedLetter) {
        let new = Letter(id: letter.id, time: letter.time)
        let known: Letter? = self.find(like: letter)
        if let known, new.isOlder(than: known) { return }
        if known == nil { self.jobCount += 1 }
        self.latest[letter.source, default: [:]][letter.sourceOffset] = new
    }

    /// The latest settled letter with the same source offset as `letter`.
    func find(like letter: ListedLetter) -> Letter? { self.latest[letter.source]?[letter.sourceOffset] }

    /// Reads the settled letters that no earlier search has read. It ignores those of partitions other than `sources`.
    mutating func search(
        sources: Set<TopicPartition>, in logs: [DeadLetterQueue.Log], of queue: DeadLetterQueue
    ) async throws {
        try self.checkCount()
        guard !self.isCurrent else { return }
        if !sources.isSubset(of: self.sources) { self.searched = [:] }
        self.sources = sources
        let deadline: Instant = queue.now + queue.client.admin.timeout
        var left: ArraySlice<DeadLetterQueue.Log> = logs[...]
        while let log = left.first {
            var searched: OffsetRanges = self.searched[log.partition] ?? OffsetRanges()
            let settled: [Range<Offset>] = log.progress.settled.ranges.map { $0.clamped(to: log.bounds) }
            let wanted = OffsetRanges(settled.flatMap { searched.gaps(in: $0).ranges })
            guard queue.now < deadline else {
                throw APIError.unavailable(
                    "the search of \(log.partition) for jobs that were sent back before has timed out; run the command "
                        + "with a longer --timeout, delete the topic's old records, or allow duplicates")
            }
            let window = try await queue.read(
                wanted, of: log.partition, limit: Self.readCountMax, loadsCopies: false, until: deadline)
            for other in window.letters where sources.contains(other.source) { self.insert(other) }
            for range in wanted.ranges { searched.insert(range.clamped(to: Offset(0)..<window.end)) }
            self.searched[log.partition] = searched
            try self.checkCount()
            if window.end >= wanted.end { left.removeFirst() }
        }
        self.isCurrent = true
    }

    private func checkCount() throws {
        guard self.jobCount > Self.jobCountMax else { return }
        throw APIError.conflict(
            "the redrive has stopped, because it can check for duplicates among at most \(Self.jobCountMax) jobs that were "
                + "sent back or discarded; remove their letters from the dead-letter topic with "
                + "'apus topics delete-records', or allow duplicates")
    }
}
