import Configuration
import ControllerNode
import Core
import Metadata
import Networking
import Replicas
import Serving
import System
import Wire

/// Exchanges `QuorumStanding` with the nodes that a recovery has left out, and does what it decides.
///
/// Every node answers. Only those of a recovered quorum call: its only voter before it begins, its leader the former
/// controllers, and its brokers the fenced ones, which may still lead partitions of another quorum.
///
/// After a restore, or a recovery by Apus 0.3.0, the leader only asks and logs, so that an upgrade ends no running cluster.
final class QuorumGuard: NodeComponent, @unchecked Sendable {
    // Unchecked: mutable state is accessed on the control loop only.

    private let quorum: QuorumRuntime
    private let calls: NodeCalls
    private let access: OutgoingConfiguration
    private let configuration: BrokerConfiguration
    private let platform: NodePlatform
    private let log: Logger
    private var fenced: [NodeID] = []
    /// The addresses of the registered controllers, which stand in for those of a missing lineage.
    private var registered: [HostPort] = []
    /// The callers while this voter waits, by node.
    private var callers: [NodeID: QuorumStanding] = [:]
    /// When the next call is due; never while one is in flight.
    private var due: [Target: Instant] = [:]
    private var isTicking = false
    private var isStopped = false

    private enum Target: Hashable {
        case controller(HostPort)
        case broker(NodeID)
    }

    /// Old voters that return can serve for about this long.
    private static let interval = Interval.milliseconds(250)
    /// After an answer, the node has ended or is harmless.
    private static let restInterval = Interval.seconds(2)
    /// After a failed login, the address probably belongs to another cluster.
    private static let refusalInterval = Interval.seconds(30)
    /// A controller of this quorum leaves it only by another recovery, whose voter then calls this one.
    private static let memberInterval = Interval.seconds(60)

    init(_ node: SharedParts, quorum: QuorumRuntime, calls: NodeCalls, location: ControllerLocation) {
        self.quorum = quorum
        self.calls = calls
        self.access = location.connection(host: "", port: 0)
        self.configuration = node.configuration
        self.platform = node.platform
        self.log = node.logs.logger("quorum")
        calls.serve(.quorumStanding) { payload, reply in
            let other = QuorumStanding(received: payload)
            self.platform.control.execute {
                let own = self.quorum.standing
                reply(.success(own.payload))
                if let other { self.compare(own, with: other) }
            }
        }
    }

    func start() {
        let own = self.quorum.standing
        guard own.phase == .waiting else { return }
        // In a later task, because a survey without addresses ends at once, and all components must have started by then.
        self.platform.control.execute { self.survey(telling: own) }
    }

    private func survey(telling own: QuorumStanding) {
        StandingCall.survey(self.addresses, from: self.origin, telling: own) { answers in
            guard !self.isStopped else { return }
            let others = answers + self.callers.sorted { $0.key < $1.key }.map(\.value)
            guard let other = own.obstacle(among: others) else { return self.quorum.begin() }
            // The first record only tells the beginnings of a plan apart.
            let hasServed = own.endOffset.rawValue - 1 > self.quorum.lineage.startOffset.rawValue
            // Without a lineage, nothing shows where its log began.
            let past = own.plans.isEmpty ? "was recovered or restored" : "has served since its recovery"
            let join = "replace the metadata directory of this node like a lost disk"
            let remedy =
                hasServed
                ? "this node \(past), and may have the only copy of newer records. To keep them, "
                    + "first stop the old nodes, then start this one. Only if the recovery was a mistake, \(join)"
                : "to join the running quorum, \(join); to replace that quorum, stop its nodes first"
            self.log.error(
                "shutting down because this node would begin a second quorum of the cluster",
                [
                    "own": LogValue(own.quorumName), "running": LogValue(other.quorumName),
                    "node": LogValue(other.node),
                    "remedy": LogValue(remedy),
                ])
            self.platform.halt()
        }
    }

    func committed(_ publication: MetadataPublication, controller: NodeID) {
        let image = publication.image
        if self.quorum.lineage.isRecovered {
            self.fenced = image.brokerIDs.filter {
                $0 != self.configuration.nodeID && image.brokers[$0]?.isFenced == true
            }
        } else {
            guard QuorumLineage.hasLeapt(to: image.lastOffset) else { return }
            let listener = self.configuration.listeners.controllerNames.first
            let endpoints = image.controllers.sorted { $0.key < $1.key }.flatMap { $0.value.endpoints }
            self.registered = endpoints.filter { $0.name == listener }.map { HostPort(host: $0.host, port: $0.port) }
        }
        guard !self.isTicking else { return }
        self.isTicking = true
        self.platform.control.execute { self.tick() }
    }

    func stop(completion: @escaping @Sendable () -> Void) {
        self.isStopped = true
        completion()
    }

    private var addresses: [HostPort] { self.quorum.lineage.addresses(with: self.configuration) + self.registered }

    private var origin: StandingCall.Origin {
        StandingCall.Origin(
            access: self.access, network: self.platform.controlNetwork, loop: self.platform.control,
            clusterID: self.quorum.standing.clusterID, lineage: self.quorum.lineage)
    }

    private func tick() {
        guard !self.isStopped else { return }
        let leader = self.quorum.status.leader
        var targets = leader == self.configuration.nodeID ? self.addresses.map(Target.controller) : []
        if leader != .none, self.configuration.roles.contains(.broker) { targets += self.fenced.map(Target.broker) }
        let now = self.platform.control.now
        self.due = self.due.filter { $0.value > now }
        for target in targets where self.due[target] == nil { self.call(target) }
        _ = self.platform.control.schedule(after: Self.interval) { [weak self] in self?.tick() }
    }

    private func call(_ target: Target) {
        self.due[target] = .distantFuture
        let own = self.quorum.standing
        switch target {
        case .controller(let address):
            let call = StandingCall(to: address, from: self.origin, telling: own.plans.isEmpty ? nil : own)
            call.run { answer in
                self.called(target, own: own, answer: answer)
                if call.isRefused { self.due[target] = self.platform.control.now + Self.refusalInterval }
            }
        case .broker(let id):
            self.calls.call(.quorumStanding, own.payload, to: id, timeout: StandingCall.timeout) { result in
                var answer: QuorumStanding?
                if case .success(let payload) = result { answer = QuorumStanding(received: payload) }
                self.platform.control.execute { [answer] in self.called(target, own: own, answer: answer) }
            }
        }
    }

    private func called(_ target: Target, own: QuorumStanding, answer: QuorumStanding?) {
        var pause = answer == nil ? .zero : Self.restInterval
        if case .controller = target, answer?.plans == own.plans { pause = Self.memberInterval }
        self.due[target] = self.platform.control.now + pause
        guard let answer else { return }
        if answer.isReplaced(by: own) {
            self.log.warn(
                "a node of a replaced quorum is running; stop it unless it shuts down by itself",
                ["node": LogValue(answer.node), "quorum": LogValue(answer.quorumName)])
        }
        if !own.plans.isEmpty { self.compare(own, with: answer) }
    }

    private func compare(_ own: QuorumStanding, with other: QuorumStanding) {
        guard !self.isStopped, own.competes(with: other) else { return }
        if own.phase == .waiting, self.callers.count < QuorumLineage.controllersMax { self.callers[other.node] = other }
        guard own.isReplaced(by: other) else { return }
        self.isStopped = true
        self.quorum.endAsReplaced(by: other.quorumName)
    }
}
