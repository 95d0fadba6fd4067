import Core
import Metadata

/// The check `failover`: the brokers that the controller has found silent or grey.
enum FailoverCheck {
    static let name = "failover"

    /// A silent broker is a finding of `broker` until it returns.
    static func observations(in image: MetadataImage) -> [Observation] {
        let (causes, demoted) = (SuspicionCauses(image).byBroker, image.brokers(in: .demoted))
        return image.suspectedBrokers.sorted().compactMap { id in
            guard let broker = image.brokers[id], !broker.isFenced || causes[id] == .blocked else { return nil }
            let (cause, remedy) = Self.words(for: causes[id])
            let state = broker.isFenced ? "fenced" : demoted.contains(id) ? "demoted" : "suspected"
            return Observation(
                check: Self.name, subject: "broker \(id)", severity: .warning, value: "the broker is \(state)",
                cause: "Broker \(id) \(cause). It gets no leaders back until it has worked for a while.",
                remedy: "\(remedy) The log of the active controller has the evidence.", after: .zero)
        }
    }

    private static func words(for cause: Verdict.Cause?) -> (cause: String, remedy: String) {
        switch cause {
        case .blocked, .hungDisk: ("has waited for a disk that hangs", "Check its disks and the kernel's log.")
        case .slowDisk: ("has flushed far more slowly than the others", "Check its disks, and what else uses them.")
        case .cutOff: ("has lost contact with other brokers", "Check the network and its inter-broker listener.")
        case .store: ("could not use the object store, unlike the others", "Check its route to the store.")
        case nil: ("was listed by hand or by another release", "The controller takes it off the list by itself.")
        case .silent, .sessionExpired, .disconnected, .recovered:
            ("has not answered for a while", "Check its machine and network, or raise apus.failover.silence.ms.")
        }
    }
}
