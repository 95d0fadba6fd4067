package import Core
import Synchronization

/// The epoch of this broker's registration. Thread-safe.
package final class CurrentBrokerEpoch: Sendable {
    private let epoch = Atomic<Int64>(BrokerEpoch.unknown.rawValue)

    /// -1 before the broker is registered.
    package var value: BrokerEpoch {
        get { BrokerEpoch(self.epoch.load(ordering: .relaxed)) }
        set { self.epoch.store(newValue.rawValue, ordering: .relaxed) }
    }
}
