import Configuration
import ControllerNode
import Core
import Metadata
import Networking
import Serving
import Synchronization
import System

/// Keeps the `NodeStatus` of a process. While the node has not joined its cluster, it probes the controllers and logs the
/// cause.
final class StatusWatch: NodeComponent {
    private struct State {
        var connectionProblems: [String] = []
        var isShuttingDown = false
        var isProbing = false
        var hasLed = false
        var wasRegistered = false
        /// For how many more checks another controller with this node's id counts as running.
        var twinChecks = 0
        /// The checks in a row at which the node had not joined.
        var failedChecks = 0
        var logged: (problem: String, check: Int)?
        /// The TLS context and the login for probes, while the node has not joined.
        var access: OutgoingConfiguration?
    }

    private let configuration: BrokerConfiguration
    private let clusterID: String
    private let platform: NodePlatform
    private let node: Node
    private let controllerIncarnation: KafkaUUID?
    private let log: Logger
    private let state = Mutex(State())

    private static let checkInterval = Interval.seconds(1)
    /// An election, or the end of an earlier process's session, takes less time and is not worth a warning.
    private static let quietChecks = 2
    /// An unchanged cause is logged again after this many checks.
    private static let checksPerReminder = 30
    /// Failed logins fill the logs of the controllers, so later probes are rarer.
    private static let checksPerLaterProbe = 5
    /// More than the longest time between two signs of another controller with this node's id.
    private static let checksPerTwin = 10

    init(_ node: Node, platform: NodePlatform, log: Logger) {
        self.configuration = node.configuration
        self.clusterID = node.clusterID
        self.platform = platform
        self.node = node
        self.controllerIncarnation = node.parts.controller?.incarnationID
        self.log = log
    }

    /// Thread-safe.
    var status: NodeStatus {
        let state = self.state.withLock { $0 }
        var status = self.node.status
        status.connectionProblems = state.connectionProblems
        status.hasTwin = state.twinChecks > 0
        status.isShuttingDown = state.isShuttingDown
        return status
    }

    /// Thread-safe.
    func shutdownRequested() { self.state.withLock { $0.isShuttingDown = true } }

    func start() {
        _ = self.platform.control.schedule(after: Self.checkInterval) { [weak self] in self?.check() }
    }

    func leaderChanged(to leader: NodeID) {
        if leader == self.configuration.nodeID { self.state.withLock { $0.hasLed = true } }
    }

    /// Two controllers with one id replace each other's registration.
    func committed(_ publication: MetadataPublication, controller: NodeID) {
        guard let own = self.controllerIncarnation,
            publication.delta.changedControllers.contains(self.configuration.nodeID),
            let registered = publication.image.controllers[self.configuration.nodeID]?.incarnationID
        else { return }
        self.state.withLock { state in
            if registered == own {
                state.wasRegistered = true
            } else if state.wasRegistered {
                state.twinChecks = Self.checksPerTwin
            }
        }
    }

    func stop(completion: @escaping @Sendable () -> Void) {
        self.shutdownRequested()
        completion()
    }

    private func check() {
        let status = self.status
        guard !status.isShuttingDown else { return }
        guard status.joinProblem != nil else {
            _ = self.platform.control.schedule(atMultipleOf: Self.checkInterval) { [weak self] in self?.check() }
            let wasLogged = self.state.withLock { state in
                defer { (state.failedChecks, state.logged, state.access, state.connectionProblems) = (0, nil, nil, []) }
                return state.logged != nil
            }
            if wasLogged { self.log.info("joined the cluster", [:]) }
            return
        }
        // Failed checks are a full interval apart, because their number decides when to warn.
        self.start()
        self.report()
        let mustProbe = self.state.withLock { state in
            state.failedChecks += 1
            state.twinChecks = max(0, state.twinChecks - 1)
            let isDue =
                state.failedChecks <= Self.checksPerLaterProbe || state.failedChecks % Self.checksPerLaterProbe == 0
            guard isDue, !state.isProbing else { return false }
            state.isProbing = true
            return true
        }
        if mustProbe, !self.platform.pool.submit({ self.prepareProbes() }) {
            self.state.withLock { $0.isProbing = false }
        }
    }

    private func report() {
        guard let problem = self.status.joinProblem else { return }
        let isDue = self.state.withLock { state in
            guard state.failedChecks >= Self.quietChecks, !state.isShuttingDown else { return false }
            if let logged = state.logged, logged.problem == problem,
                state.failedChecks < logged.check + Self.checksPerReminder
            {
                return false
            }
            state.logged = (problem, state.failedChecks)
            return true
        }
        if isDue { self.log.warn("cannot join the cluster", ["cause": LogValue(problem)]) }
    }

    // MARK: Probes

    /// Reads keys and credentials, so it blocks on the disk.
    private func prepareProbes() {
        do throws(StartError) {
            let known = self.state.withLock { $0.access }
            let access =
                if let known { known } else {
                    try OutgoingConfiguration(toControllersOf: self.configuration, clock: self.platform.clock)
                }
            self.state.withLock { $0.access = access }
            let quorum = self.configuration.quorum
            let addresses = quorum.bootstrapServers.isEmpty ? quorum.voters.map(\.endpoint) : quorum.bootstrapServers
            self.platform.control.execute { self.probe(addresses, access, asked: [], problems: []) }
        } catch {
            self.probed([error.message])
        }
    }

    /// Probes the configured addresses, and then the one that the active controller advertises.
    private func probe(_ addresses: [HostPort], _ access: OutgoingConfiguration, asked: [HostPort], problems: [String])
    {
        guard !addresses.isEmpty else { return self.probed(problems) }
        let name = self.configuration.listeners.controllerNames[0]
        let listener = "listener \(name), \(self.configuration.listeners.securityProtocols[name]?.name ?? "PLAINTEXT")"
        let subject = asked.isEmpty ? "the controller at" : "the advertised address of the active controller,"
        var findings: [Int: ControllerProbe.Finding] = [:]
        for (index, address) in addresses.enumerated() {
            var endpoint = access
            (endpoint.host, endpoint.port) = (address.host, address.port)
            let probe = ControllerProbe(endpoint, clusterID: self.clusterID, listener: listener)
            probe.run(on: self.platform.controlNetwork, loop: self.platform.control) { finding in
                findings[index] = finding
                guard findings.count == addresses.count else { return }
                var (problems, next) = (problems, [HostPort]())
                for (index, finding) in findings.sorted(by: { $0.key < $1.key }) {
                    switch finding {
                    case .problem(let text): problems.append("\(subject) \(addresses[index]) \(text)")
                    case .controller(let answer):
                        guard let active = answer.active else { continue }
                        self.noteTwin(active, namedAt: addresses[index])
                        if asked.isEmpty, !addresses.contains(active.endpoint) { next = [active.endpoint] }
                    }
                }
                // Static voters are reached at their configured addresses only.
                self.probe(
                    self.configuration.quorum.voters.isEmpty ? next : [], access, asked: addresses, problems: problems)
            }
        }
    }

    /// A controller that names itself as the active one, with this node's id, is another process unless this one has led.
    private func noteTwin(_ active: QuorumVoter, namedAt address: HostPort) {
        let configured = self.configuration.quorum.voters.first { $0.id == active.id }?.endpoint
        guard active.id == self.configuration.nodeID, address == configured ?? active.endpoint else { return }
        self.state.withLock { if !$0.hasLed { $0.twinChecks = Self.checksPerTwin } }
    }

    private func probed(_ problems: [String]) {
        self.state.withLock { ($0.connectionProblems, $0.isProbing) = (problems, false) }
        self.report()
    }
}
