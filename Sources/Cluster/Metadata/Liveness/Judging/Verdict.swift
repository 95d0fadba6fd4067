package import Core

/// A decision of the controller about a broker, with its reason.
package struct Verdict: Equatable, Sendable {
    package enum Action: String, Sendable {
        case fence
        /// The broker loses its leaders and leaves the ISRs, as far as others can stand in.
        case demote
        /// The broker loses its cloud partitions.
        case relieve
        /// The broker may lead again.
        case acquit
    }

    package enum Cause: String, CaseIterable, Sendable {
        case silent
        /// A write or an event loop waits for a disk that hangs.
        case blocked
        case hungDisk = "hung_disk"
        case slowDisk = "slow_disk"
        /// It cannot communicate with other brokers.
        case cutOff = "cut_off"
        case store
        case sessionExpired = "session_expired"
        /// Its connection to the controller was closed.
        case disconnected
        case recovered

        package var action: Action {
            switch self {
            case .silent, .blocked, .sessionExpired, .disconnected: .fence
            case .hungDisk, .slowDisk, .cutOff: .demote
            case .store: .relieve
            case .recovered: .acquit
            }
        }
    }

    package let broker: NodeID
    package let cause: Cause
    /// What the controller knew, in words.
    package let evidence: String

    package init(_ broker: NodeID, _ cause: Cause, evidence: String) {
        self.broker = broker
        self.cause = cause
        self.evidence = evidence
    }
}
