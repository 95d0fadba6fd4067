package import Core
package import Metadata

/// The right to change one connector. Of two changes that overlap, a worker confirms both, but may keep only one.
///
/// A lock is committed to `__apus_management` before its holder acts, so it outlasts the inspector.
package struct ConnectorLock: Hashable, Sendable {
    package enum Step: String, Sendable {
        case acquire
        /// Fails if the holder has lost the lock, because the config that it has read may then be outdated.
        case renew
        case release
    }

    package var cluster: String
    package var connector: String
    package var holder: String
    var renewedAt = Timestamp.none

    /// Longer than a request to a worker can take.
    private static let lifetimeMs: Int64 = 180_000

    package init(cluster: String, connector: String, holder: String) {
        self.cluster = cluster
        self.connector = connector
        self.holder = holder
    }

    var id: String { "\(self.cluster)/\(self.connector)" }

    /// A clock that was far ahead must not keep a connector locked.
    func isExpired(at time: Timestamp) -> Bool {
        let elapsed: Int64 = max(time, self.renewedAt) - min(time, self.renewedAt)
        return elapsed >= Self.lifetimeMs
    }
}

extension ManagementMachine {
    /// Whether no other holder has the connector.
    package func isAvailable(_ lock: ConnectorLock, at time: Timestamp) -> Bool {
        guard let held = self.locks[lock.id] else { return true }
        return held.holder == lock.holder || held.isExpired(at: time)
    }

    /// Responds whether the step has succeeded. Each step can be repeated.
    package func perform(_ step: ConnectorLock.Step, on lock: ConnectorLock, at time: Timestamp) -> CommandResult<
        ManagementRecord, Bool
    > {
        let isAllowed = step == .acquire ? self.isAvailable(lock, at: time) : self.locks[lock.id]?.holder == lock.holder
        guard isAllowed else { return .answer(false) }
        guard step == .release else {
            var renewed = lock
            renewed.renewedAt = time
            return Outcome(records: [Record(.connectorLock, lock.id, renewed)], response: true)
        }
        // A broker that crashes leaves its locks behind.
        let ended: [String] = self.locks.filter { $0.key == lock.id || $0.value.isExpired(at: time) }.keys.sorted()
        return Outcome(records: ended.map { Record(deleting: .connectorLock, $0) }, response: true, isAtomic: false)
    }
}
