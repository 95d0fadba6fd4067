import Coordination
import Core

/// What the members of a share group have received from one partition, and what they have done with it.
///
/// A replaced leader may still hand out records. So only deliveries with an epoch are compared: their broker was the leader
/// in that epoch during the whole fetch.
struct ShareLedger {
    /// After an unclean election, a record of a later leader epoch can have the offset of a lost one.
    struct Record: Hashable {
        let offset: Offset
        let epoch: LeaderEpoch
    }

    /// One delivery of a record.
    struct Lock {
        let record: Record
        let deliveryCount: Int16
        let epoch: LeaderEpoch?
        let requestedAt: Instant
        let receivedAt: Instant

        var offset: Offset { self.record.offset }
    }

    private struct History {
        var locks: [Lock] = []
        /// Whether a member has sent an acknowledgement that finishes it.
        var isHandled = false
        /// When the acknowledgement of a member that still had the lock was answered.
        var finished: (at: Instant, epoch: LeaderEpoch)?
        /// The last delivery that its holder has released, and the earliest time for the next one.
        var pause: (lock: Lock, end: Instant)?
    }

    static let lockDuration = Interval.seconds(1)
    /// A lock lasts this long also on a clock that runs at another speed.
    static let lockDurationMin = Interval(nanoseconds: Self.lockDuration.nanoseconds / 2)
    /// The pauses of a released record grow up to this length, unless the group has the defaults. Those are checked up to it.
    static let pauseMax = Interval.milliseconds(500)

    private let name: String
    private let backoff: Interval
    private var records: [Record: History] = [:]

    init(_ name: String, backoff: Interval = .zero) {
        self.name = name
        self.backoff = backoff
    }

    /// Whether a member has sent an acknowledgement that finishes a record.
    func isHandled(_ record: Record) -> Bool { self.records[record]?.isHandled == true }

    /// The highest delivery count that a member has seen.
    func deliveryCount(of record: Record) -> Int16 { self.records[record]?.locks.map(\.deliveryCount).max() ?? 0 }

    /// - Parameter isMovedBack: whether a report has moved the group before the offset since a leader epoch.
    mutating func received(_ lock: Lock, isMovedBack: (LeaderEpoch) -> Bool) throws(Violation) {
        defer { self.records[lock.record, default: History()].locks.append(lock) }
        guard let epoch = lock.epoch, let history = self.records[lock.record] else { return }
        if let finished = history.finished, finished.at < lock.requestedAt, !isMovedBack(finished.epoch) {
            throw Violation(.keptAcknowledgements, "\(self.name) delivers \(lock.offset) after its acknowledgement")
        }
        if let pause = history.pause, pause.lock.epoch == epoch, lock.deliveryCount > pause.lock.deliveryCount,
            lock.receivedAt < pause.end
        {
            throw Violation(.keptPause, "\(self.name) delivers \(lock.offset) before the end of its pause")
        }
        if history.locks.contains(where: { $0.epoch == epoch && $0.deliveryCount == lock.deliveryCount }) {
            throw Violation(
                .oneHolder, "\(self.name) has two deliveries \(lock.deliveryCount) of \(lock.offset) in epoch \(epoch)")
        }
    }

    mutating func sent(_ kind: ShareAcknowledgement.Kind, for lock: Lock) {
        if kind != .release, kind != .renew { self.records[lock.record]?.isHandled = true }
    }

    /// The leader has answered an acknowledgement in the session that acquired the lock.
    mutating func answered(
        _ kind: ShareAcknowledgement.Kind, for lock: Lock, sentAt: Instant, error: ErrorCode, now: Instant
    ) throws(Violation) {
        guard let epoch = lock.epoch, let history = self.records[lock.record] else { return }
        if error == .noError, kind != .release, kind != .renew, epoch > history.finished?.epoch ?? LeaderEpoch.unknown {
            self.records[lock.record]?.finished = (now, epoch)
        }
        if error == .noError, kind == .release, now - lock.requestedAt < Self.lockDurationMin {
            let doublings = min(max(Int(lock.deliveryCount) - 1, 0), 8)
            let length: Int64 = min(self.backoff.milliseconds << doublings, Self.pauseMax.milliseconds)
            // The clock of the leader may be fast.
            let end: Instant = sentAt + Interval.milliseconds(length * 8 / 10)
            self.records[lock.record]?.pause = (lock, end)
        }
        let heldUntil = min(sentAt, lock.requestedAt + Self.lockDurationMin)
        let rival = history.locks.first {
            $0.epoch == epoch && $0.deliveryCount > lock.deliveryCount && $0.receivedAt < heldUntil
        }
        if rival != nil { throw Violation(.oneHolder, "two members have held \(lock.offset) of \(self.name)") }
    }
}
