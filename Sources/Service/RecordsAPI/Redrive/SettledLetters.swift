import ApusCore
import KafkaAdmin
import ManagementAPI

/// What one call knows of the letters that have left the list of a partition. It is derived from the stored progress and
/// the log, so it also covers earlier calls and killed ones. The progress does not tell sent letters from discarded ones.
struct SettledLetters: Sendable {
    private struct Place: Hashable, Sendable {
        let source: TopicPartition
        let offset: Offset
    }

    private var latest: [Place: (id: LetterID, time: Timestamp)] = [:]
    private var searched = OffsetRanges()

    /// With more letters than this, all are forgotten and read again when needed.
    private static let countMax = 100_000
    /// A search covers a letter's block of offsets and both neighbours. Large copies make the blocks shorter.
    private static let blockLengthMax = 5000
    private static let blockBytes = 16 << 20

    /// Must be called for each letter that is sent after the first search.
    mutating func insert(_ letter: ListedLetter) {
        let place = Place(source: letter.source, offset: letter.sourceOffset)
        if let known = self.latest[place], known.id.offset > letter.id.offset { return }
        self.latest[place] = (id: letter.id, time: letter.time)
    }

    /// A settled letter near `letter` that names the same source offset.
    mutating func find(like letter: ListedLetter, in log: DeadLetterQueue.Log, of queue: DeadLetterQueue) async throws
        -> (id: LetterID, time: Timestamp)?
    {
        if self.latest.count > Self.countMax { self = SettledLetters() }
        let size: Int = max(1, letter.copy?.size ?? 0)
        let length = Int64(max(1, min(Self.blockLengthMax, Self.blockBytes / size)))
        let start: Int64 = letter.id.offset.rawValue / length * length
        let end: Int64 = start + min(2 * length, Int64.max - start)
        let near: Range<Offset> = (Offset(start - length)..<Offset(end)).clamped(to: log.bounds)
        let deadline: Instant = queue.now + queue.client.admin.timeout
        for range in self.searched.gaps(in: near).ranges {
            let wanted = OffsetRanges(log.progress.settled.ranges.map { $0.clamped(to: range) })
            let window = try await queue.read(
                wanted, of: log.partition, limit: Int.max, loadsCopies: false, until: deadline)
            guard window.end >= wanted.end else {
                throw APIError.unavailable(
                    "the search for other letters of the job of \(letter.id) has timed out; "
                        + "try again, or allow duplicates")
            }
            for other in window.letters { self.insert(other) }
            self.searched.insert(range)
        }
        return self.latest[Place(source: letter.source, offset: letter.sourceOffset)]
    }
}
