package import Core

/// The parts of a disk's logs in which readers have met damage. They take turns, one step at a time.
///
/// | A suspect goes from | To | Cause |
/// |---|---|---|
/// | absent | due | `suspect` |
/// | due | in progress | `next` |
/// | in progress | due, or absent at its end | `advanced` |
/// | in progress | due after a pause | `failed` |
package struct RepairQueue: Sendable {
    private struct Suspect {
        let partition: TopicIDPartition
        var offsets: Range<Offset>
        var due: Instant
        /// Nil unless its last step has failed.
        var backoff: Backoff?
    }

    /// Readers and the scrub report again what a full queue has forgotten.
    private static let capacity = 64

    private var waiting: [Suspect] = []
    private var current: Suspect?

    package init() {}

    /// The partitions with damage that could not be repaired.
    package var unrepaired: Set<TopicIDPartition> {
        Set(self.all.filter { $0.backoff != nil }.map(\.partition))
    }

    private var all: [Suspect] { self.waiting + [self.current].compactMap(\.self) }

    package mutating func suspect(_ offsets: Range<Offset>, of partition: TopicIDPartition, now: Instant) {
        let isKnown = self.all.contains { $0.partition == partition && $0.offsets.lowerBound == offsets.lowerBound }
        guard !isKnown, !offsets.isEmpty else { return }
        if self.waiting.count >= Self.capacity {
            guard let hopeless = self.waiting.firstIndex(where: { $0.backoff != nil }) else { return }
            self.waiting.remove(at: hopeless)
        }
        self.waiting.append(Suspect(partition: partition, offsets: offsets, due: now))
    }

    /// Where the next step begins; nil while one is in progress or none is due.
    package mutating func next(now: Instant) -> (partition: TopicIDPartition, offset: Offset)? {
        guard self.current == nil, let index = self.waiting.firstIndex(where: { $0.due <= now }) else { return nil }
        let suspect = self.waiting.remove(at: index)
        self.current = suspect
        return (suspect.partition, suspect.offsets.lowerBound)
    }

    /// The batches below `offset` are intact or gone.
    package mutating func advanced(to offset: Offset, now: Instant) {
        guard let suspect = self.current.take() else { preconditionFailure("no step is in progress") }
        guard offset < suspect.offsets.upperBound else { return }
        self.suspect(offset..<suspect.offsets.upperBound, of: suspect.partition, now: now)
    }

    /// The damage remains. Returns the pause until `next` has it again, and whether this was its first failure.
    package mutating func failed(now: Instant) -> (pause: Interval, isFirst: Bool) {
        guard var suspect = self.current.take() else { preconditionFailure("no step is in progress") }
        let isFirst = suspect.backoff == nil
        var backoff = suspect.backoff ?? Backoff(first: .milliseconds(250), maximum: .seconds(16))
        let pause = backoff.next()
        suspect.backoff = backoff
        suspect.due = now + pause
        self.waiting.append(suspect)
        return (pause, isFirst)
    }
}
