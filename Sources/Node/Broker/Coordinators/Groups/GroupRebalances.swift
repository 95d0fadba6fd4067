package import Coordination
import Core
import Synchronization

/// The history of rebalances that the group coordinators of a broker share. Thread-safe.
package final class GroupRebalances: Sendable {
    private let history = Mutex(RebalanceHistory())

    package var current: RebalanceHistory { self.history.withLock { $0 } }

    func note(_ event: GroupEvent, at time: Timestamp) { self.history.withLock { $0.note(event, at: time) } }
}
