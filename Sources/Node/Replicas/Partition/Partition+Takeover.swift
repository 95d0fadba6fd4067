package import ApusCore
import LogStorage
package import Replication

/// Requests that wait for the takeover of a cloud partition. An error would send their clients into a backoff that is longer
/// than most takeovers.
extension Partition {
    /// Until when requests may wait for the takeover; nil if there is none, or if it has taken too long.
    package func takeoverDeadline(now: Instant) -> Instant? { self.withState { $0.takeoverDeadline(now: now) } }

    /// Wakes `waiter` like a fetch when the takeover has ended in any way, and possibly earlier.
    ///
    /// - Returns: nil if there is no `takeoverDeadline`, or if too many requests wait.
    package func awaitTakeover(_ waiter: FetchWaiterID, now: Instant) -> FetchWaitToken? {
        self.withState { state in
            guard state.takeoverDeadline(now: now) != nil else { return nil }
            // No append reaches this offset, and every change of the role wakes the fetches below the highest one.
            return state.replica.awaitFetch(waiter, isolation: .highWatermark, offset: Offset(.max - 1))
        }
    }
}

extension Partition.State {
    /// A waiting request delays the later ones of its connection. The time counts from the election, so that a takeover
    /// that is stuck does so only once.
    private static let takeoverWaitMax = Interval.seconds(2)

    fileprivate func takeoverDeadline(now: Instant) -> Instant? {
        guard let beganAt = self.hold?.beganAt, self.policy.log.storage == .cloud, !self.log.isFailed else {
            return nil
        }
        let deadline = beganAt + Self.takeoverWaitMax
        return now < deadline ? deadline : nil
    }
}
