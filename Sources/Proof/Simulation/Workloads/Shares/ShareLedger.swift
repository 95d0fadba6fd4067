import ApusCore
import Shares

/// What the members of a share group have received from one partition, and what they have done with it.
///
/// A replaced leader may still hand out records. So only deliveries with an epoch are compared: their broker was the leader
/// in that epoch during the whole fetch.
struct ShareLedger {
    /// One delivery of an offset.
    struct Lock {
        let offset: Offset
        let deliveryCount: Int16
        let epoch: LeaderEpoch?
        let requestedAt: Instant
        let receivedAt: Instant
    }

    private struct History {
        var locks: [Lock] = []
        /// Whether a member has sent an acknowledgement that finishes it.
        var isHandled = false
        /// When the acknowledgement of a member that still had the lock was answered.
        var finished: (at: Instant, epoch: LeaderEpoch)?
    }

    static let lockDuration = Interval.seconds(1)

    private let name: String
    private var offsets: [Offset: History] = [:]

    init(_ name: String) {
        self.name = name
    }

    /// Whether a member has sent an acknowledgement that finishes an offset.
    func isHandled(_ offset: Offset) -> Bool { self.offsets[offset]?.isHandled == true }

    /// The highest delivery count that a member has seen.
    func deliveryCount(of offset: Offset) -> Int16 { self.offsets[offset]?.locks.map(\.deliveryCount).max() ?? 0 }

    /// - Parameter isMovedBack: whether a report has moved the group before the offset since a leader epoch.
    mutating func received(_ lock: Lock, isMovedBack: (LeaderEpoch) -> Bool) throws(Violation) {
        defer { self.offsets[lock.offset, default: History()].locks.append(lock) }
        guard let epoch = lock.epoch, let history = self.offsets[lock.offset] else { return }
        if let finished = history.finished, finished.at < lock.requestedAt, !isMovedBack(finished.epoch) {
            throw Violation(.keptAcknowledgements, "\(self.name) delivers \(lock.offset) after its acknowledgement")
        }
        if history.locks.contains(where: { $0.epoch == epoch && $0.deliveryCount == lock.deliveryCount }) {
            throw Violation(
                .oneHolder, "\(self.name) has two deliveries \(lock.deliveryCount) of \(lock.offset) in epoch \(epoch)")
        }
    }

    mutating func sent(_ kind: ShareAcknowledgement.Kind, for lock: Lock) {
        if kind != .release, kind != .renew { self.offsets[lock.offset]?.isHandled = true }
    }

    /// The leader has answered an acknowledgement in the session that acquired the lock.
    mutating func answered(
        _ kind: ShareAcknowledgement.Kind, for lock: Lock, sentAt: Instant, error: ErrorCode, now: Instant
    ) throws(Violation) {
        guard let epoch = lock.epoch, let history = self.offsets[lock.offset] else { return }
        if error == .noError, kind != .release, kind != .renew, epoch > history.finished?.epoch ?? LeaderEpoch.unknown {
            self.offsets[lock.offset]?.finished = (now, epoch)
        }
        // Half of the duration allows for clocks that run at other speeds.
        let heldUntil = min(sentAt, lock.requestedAt + Interval(nanoseconds: Self.lockDuration.nanoseconds / 2))
        let rival = history.locks.first {
            $0.epoch == epoch && $0.deliveryCount > lock.deliveryCount && $0.receivedAt < heldUntil
        }
        if rival != nil { throw Violation(.oneHolder, "two members have held \(lock.offset) of \(self.name)") }
    }
}
