import ApusCore
import KafkaAdmin
import ManagementAPI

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

    private struct Place: Hashable, Sendable {
        let source: TopicPartition
        let offset: Offset

        init(of letter: ListedLetter) {
            self.source = letter.source
            self.offset = letter.sourceOffset
        }
    }

    private var latest: [Place: Letter] = [:]
    /// The highest source offsets that were dropped from `latest`. Jobs die roughly in order, so few letters need them.
    private var forgotten: [TopicPartition: Offset] = [:]
    private var searched: [TopicPartition: OffsetRanges] = [:]
    /// False at the start of a call, because another redrive may have run since the last one.
    var isCurrent = false

    /// With more letters than this, the older ones are forgotten and read again when needed.
    private static let countMax = 100_000
    /// Limits the memory of one read.
    private static let readCountMax = 10_000

    /// Must be called for each letter that is sent after a search.
    mutating func insert(_ letter: ListedLetter) {
        let place = Place(of: letter)
        let new = Letter(id: letter.id, time: letter.time)
        if let known = self.latest[place], new.isOlder(than: known) { return }
        self.latest[place] = new
    }

    /// The latest settled letter with the same source offset as `letter`, which must be one of the last search.
    func find(like letter: ListedLetter) -> Letter? { self.latest[Place(of: letter)] }

    /// Reads as much of the logs as `find` needs for these letters. It ignores letters of partitions other than `sources`.
    mutating func search(
        for letters: [ListedLetter], sources: Set<TopicPartition>, in logs: [DeadLetterQueue.Log],
        of queue: DeadLetterQueue
    ) async throws {
        guard !letters.isEmpty else { return }
        let places: Set<Place> = Set(letters.map { Place(of: $0) })
        for place in places {
            if let highest = self.forgotten[place.source], place.offset <= highest { self = SettledLetters() }
        }
        self.trim(keeping: places)
        let deadline: Instant = queue.now + queue.client.admin.timeout
        guard !self.isCurrent else { return }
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
            self.trim(keeping: places)
            if window.end >= wanted.end { left.removeFirst() }
        }
        self.isCurrent = true
    }

    private mutating func trim(keeping places: Set<Place>) {
        guard self.latest.count > Self.countMax else { return }
        let letters: [Letter] = self.latest.values.sorted { $0.isOlder(than: $1) }
        let middle: Letter = letters[letters.count / 2]
        for (place, letter) in self.latest where letter.isOlder(than: middle) && !places.contains(place) {
            let highest: Offset = self.forgotten[place.source] ?? place.offset
            self.forgotten[place.source] = max(highest, place.offset)
            self.latest[place] = nil
        }
    }
}
