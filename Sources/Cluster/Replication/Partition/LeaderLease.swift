import Core

/// Says when a leader may acknowledge records that no follower has yet, as `acks=1` asks in a topic that is not durable.
///
/// A leader does not notice that it stood still and was replaced. But a follower that has copied a record still followed it
/// after that record was appended, and the controller needs longer than `duration` to replace a leader that has failed.
struct LeaderLease: Equatable, Sendable {
    private struct Append: Equatable {
        let endOffset: Offset
        let epoch: LeaderEpoch
        let time: Instant
    }

    /// Half of the default grace after a broker's connection to the controller has closed.
    static let duration = Interval.milliseconds(100)

    /// The append whose copy renews the lease.
    private var awaited: Append?
    private var end = Instant(nanoseconds: .min)

    func holds(at now: Instant) -> Bool { now < self.end }

    mutating func appended(endOffset: Offset, in epoch: LeaderEpoch, now: Instant) {
        if self.awaited?.epoch != epoch { self.awaited = Append(endOffset: endOffset, epoch: epoch, time: now) }
    }

    /// An in-sync follower has the log up to `endOffset`.
    mutating func followed(upTo endOffset: Offset) {
        guard let append = self.awaited, endOffset >= append.endOffset else { return }
        self.end = append.time + Self.duration
        self.awaited = nil
    }
}
