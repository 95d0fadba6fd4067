/// The program of the nodes and its fault libraries.
package struct ClusterProgram: Equatable, Sendable {
    package var kind: ClusterKind
    /// `PROGRAM storage format ...` and `PROGRAM server FILE`.
    package var path: String
    /// Libraries that every node loads: `LD_PRELOAD`.
    package var preloaded: [String]
    /// The library for disk faults; nil if it was not built.
    package var diskFaults: String?
    /// The library for clock faults; nil if it was not built.
    package var clockFaults: String?

    package init(
        kind: ClusterKind, path: String, preloaded: [String], diskFaults: String? = nil, clockFaults: String? = nil
    ) {
        self.kind = kind
        self.path = path
        self.preloaded = preloaded
        self.diskFaults = diskFaults
        self.clockFaults = clockFaults
    }

    /// Why some of `faults` cannot be injected; nil if all can.
    package func obstacle(to faults: [FaultPlan]) -> String? {
        for fault in faults {
            switch fault.kind {
            case .clock where self.clockFaults == nil: return "the library for clock faults was not built"
            case .slowDisk where self.diskFaults == nil, .fullDisk where self.diskFaults == nil,
                .failingSync where self.diskFaults == nil, .slowStore where self.diskFaults == nil,
                .hungDisk where self.diskFaults == nil, .powerCut where self.diskFaults == nil:
                return "the library for disk faults was not built"
            case .join where self.kind == .kafka, .decommission where self.kind == .kafka:
                return "Apache Kafka has no balancer"
            case .randomOperator where self.kind == .kafka: return "the operator needs the commands of Apus"
            default: continue
            }
        }
        return nil
    }

    /// The maximum startup time of a cluster in seconds.
    var startSecondsMax: Double {
        switch self.kind {
        case .ours: 30
        case .kafka: 90
        }
    }

    /// Additional environment variables of the nodes.
    var environment: [String: String] {
        switch self.kind {
        case .ours: [:]
        case .kafka:
            // Use IPv4 only, so that connections to 127.x are IPv4 connections.
            ["KAFKA_HEAP_OPTS": "-Xmx512m", "KAFKA_OPTS": "-Djava.net.preferIPv4Stack=true"]
        }
    }
}
