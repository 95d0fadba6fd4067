package import Core

/// An entry of `faults` in a scenario.
package struct FaultPlan: Equatable, Sendable {
    package enum Kind: Equatable, Sendable {
        /// kill -9. With a duration, the process is restarted after it.
        case kill
        /// Like `kill`, and each segment loses what was not flushed.
        case powerCut
        /// SIGTERM. With a duration, the process is restarted that long after it has exited.
        case stop
        /// Restarts one node after the other with SIGTERM (or kill -9), each when all replicas are in sync again.
        case roll(kills: Bool)
        /// SIGSTOP, then SIGCONT.
        case pause
        /// Blocks the connections between the target and the other nodes.
        case cut(Cut)
        /// Delays the traffic of the target or limits its bandwidth.
        case slowLink(latency: Interval, bytesPerSecond: Int?)
        /// Resets all connections of the target once.
        case reset
        /// Refuses new connections from and to the target.
        case refuse
        case slowDisk(write: Interval, sync: Interval)
        /// Flushes do not return, and optionally writes.
        case hungDisk(withWrites: Bool)
        case fullDisk
        case failingSync
        /// Delays each request of the target to the object store.
        case slowStore(latency: Interval)
        /// The target cannot reach the object store.
        case storeDown
        /// A controller loses its disk, is formatted anew, and is removed from the voters and added again.
        case replaceVoter
        /// Shifts the target's clock.
        case clock(shift: Interval)
        /// Adds producers for the duration.
        case storm(producers: Int, rate: Int)
        /// Starts spare brokers, and waits until the balancer has filled them.
        case join
        /// Decommissions brokers, waits until they are empty, stops them and unregisters them.
        case decommission
        /// Runs random commands of an operator with this pause between them, and undoes them in the end.
        case randomOperator(pause: Interval)

        /// The name in the scenario.
        package var word: String {
            switch self {
            case .kill: "kill"
            case .powerCut: "power-cut"
            case .stop: "stop"
            case .roll: "roll"
            case .pause: "pause"
            case .cut: "cut"
            case .slowLink: "slow-link"
            case .reset: "reset"
            case .refuse: "refuse"
            case .slowDisk: "slow-disk"
            case .hungDisk: "hung-disk"
            case .fullDisk: "full-disk"
            case .replaceVoter: "replace-voter"
            case .failingSync: "failing-fsync"
            case .slowStore: "slow-store"
            case .storeDown: "store-down"
            case .clock: "clock"
            case .storm: "storm"
            case .join: "join"
            case .decommission: "decommission"
            case .randomOperator: "operator"
            }
        }
    }

    /// The details of a network partition.
    package struct Cut: Equatable, Sendable {
        package enum Direction: String, Equatable, Sendable, CaseIterable {
            case both
            /// Traffic from the target is dropped, but not traffic to it.
            case outgoing = "from-target"
            /// Traffic to the target is dropped, but not traffic from it.
            case incoming = "to-target"
        }

        package var direction: Direction
        /// Whether clients cannot reach the target either.
        package var cutsClients: Bool
        /// Whether the targets cannot reach each other either.
        package var isolatesEach: Bool
        /// Whether the connections to the listeners of controllers are cut too.
        package var cutsControllers: Bool = true
    }

    package var kind: Kind
    package var target: NodeSelector
    /// The time since the end of the warm-up.
    package var at: Interval
    /// Nil if the fault is never removed.
    package var length: Interval?
    /// The number of repetitions. `every` is the time between their starts.
    package var count: Int
    package var every: Interval
    /// The line number in the file.
    package var line: Int
}
