import Administration
import Chaos
import Client
import Core
import Inspection
import Metadata
import System

/// Gives brokers a problem and takes it away again, with a receiver that often fails.
///
/// A problem stays until the receiver has heard of it, and the workload is quiet when the receiver has heard the end of all
/// findings. So a lost notification and a finding that stays open both keep a healed cluster from converging. Each
/// finding that it hears of is compared with the faults, or with the true lag.
package final class InspectionWorkload: Workload, @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    package let name = "inspection"
    private let context: WorkloadContext
    private let environment: SimulatedEnvironment
    private let requests: RandomRequests
    private let judge: FindingJudge
    private let lag: LagRounds?
    private var began = Instant.distantFuture
    /// The brokers that have had the problem.
    private var everTroubled: Set<NodeID> = []
    private var random: SeededRandom
    private var isWinding = false
    /// What the receiver has accepted, by the id of the message.
    private var accepted: [String: [Finding]] = [:]
    /// The findings that the receiver knows as firing, by id.
    private var open: [String: Finding] = [:]
    /// The same for calls for help. Each broker sends its own, so starts and ends of one id may alternate.
    private var calls: [String: Finding] = [:]
    /// The check and subject of each finding and call that has fired, by id, without those that this workload has caused.
    private var heard: [String: String] = [:]

    private static let receiver = [
        ("apus.alert.receiver.operator.default", "true"),
        ("apus.alert.receiver.operator.url", "http://receiver.invalid"),
    ]

    /// The most by which the wall clock of a machine differs from the virtual time.
    private static let skewMax: Int64 = 150

    /// A cluster with ceilings gets no group, because its traffic is measured.
    package convenience init(_ context: WorkloadContext) {
        self.init(context, hasGroup: !context.cluster.shape.hasCeilings, isStrict: false)
    }

    /// - Parameters:
    ///   - hasGroup: whether rules watch a group that moves between topics.
    ///   - isStrict: whether each finding must name a node with a fault. That needs the default timeouts.
    package init(_ context: WorkloadContext, hasGroup: Bool, isStrict: Bool) {
        let shape = context.cluster.shape
        self.judge = FindingJudge(
            nodes: shape.nodes.map(\.id), voters: shape.controllers.map(\.id),
            tolerance: isStrict ? .strict : .sideEffects)
        self.lag = hasGroup ? LagRounds(context) : nil
        self.context = context
        self.environment = context.cluster.environment
        self.requests = RandomRequests(context, of: "operator", purpose: "inspection", pause: .milliseconds(300))
        self.random = context.random("receiver")
    }

    package func begin() {
        self.began = self.context.world.now
        self.context.watch.memory.metadataObservers.append { [weak self] in self?.observeEffects() }
        self.observeEffects()
        self.lag?.begin()
        self.environment.receive = { [weak self] in self?.receive($0) ?? .delivered }
        self.requests.begin { [weak self] in self?.act($0) }
    }

    package func windDown() {
        self.isWinding = true
        self.lag?.windDown()
    }

    package var isQuiet: Bool {
        self.requests.isQuiet && self.environment.troubled.isEmpty && self.lingering.isEmpty
            && self.lag?.stage ?? .done == .done
    }

    package var unfinished: String {
        if let lag = self.lag, lag.stage != .done { return lag.unfinished }
        return
            "the receiver has not heard of the problem of brokers \(self.environment.troubled.sorted()), nor of the end of \(self.lingering)"
    }

    /// How often the group has moved.
    package var moves: Int { self.lag?.count ?? 0 }

    /// The checks of the findings that the receiver knows as firing.
    package var firing: Set<String> { Set(self.observations.map(\.check)) }

    /// What the receiver was told about the faults of the cluster, such as `broker: broker 2`, once for each finding.
    package var alarms: [String] { self.heard.values.sorted() }

    private var observations: [Observation] { [self.open, self.calls].flatMap(\.values).map(\.observation) }

    /// Open findings that healing must end. Clocks stay wrong, placement and configs stay as they are, and ISR shrinks
    /// and rebalances count for ten minutes.
    private var lingering: [String] {
        self.observations.filter {
            !["clock", "isr", "group"].contains($0.check) && !["zones", "minimum"].contains($0.subject)
        }
        .map { "\($0.check) of \($0.subject): \($0.value)" }.sorted()
    }

    private func act(_ admin: AdminClient) {
        let configs = self.context.watch.memory.metadata.configuration(of: .defaultBroker)
        if let (key, value) = Self.receiver.first(where: { configs[$0.0] == nil }) {
            return admin.change(SettingChange(.set, key, value), of: .allBrokers, self.requests.start(key))
        }
        // The rules need the receiver also after the faults.
        guard !self.isWinding else { return self.requests.windDown() }
        guard let broker = self.context.cluster.shape.brokers.randomElement(using: &self.random)?.id,
            !self.open.values.contains(where: { Self.troubledBroker(of: $0) == broker })
        else { return }
        self.environment.troubled.insert(broker)
        self.everTroubled.insert(broker)
    }

    private static func troubledBroker(of finding: Finding) -> NodeID? {
        finding.observation.check == "compaction" ? finding.observation.witness : nil
    }

    private func receive(_ notification: Notification) -> PostOutcome {
        let luck = self.isWinding ? 9 : Int.random(in: 0..<10, using: &self.random)
        guard luck > 1 else { return .failed(reason: "the receiver refuses") }
        let findings = notification.findings.filter { $0.observation.check != HelpCall.check }
        self.context.world.note(
            .client, "the receiver gets \(notification.findings.map { "\($0.observation.subject) \($0.eventID)" })")
        for finding in notification.findings where Self.troubledBroker(of: finding) == nil {
            self.heard[finding.id] = "\(finding.observation.check): \(finding.observation.subject)"
        }
        for call in notification.findings where call.observation.check == HelpCall.check {
            self.calls[call.id] = call.resolvedAt == nil ? call : nil
        }
        if let earlier = self.accepted.updateValue(findings, forKey: notification.id) {
            if earlier != findings { self.report("message \(notification.id) was repeated with other content") }
        } else {
            for finding in findings { self.learn(finding) }
            for finding in notification.findings { self.compare(finding, at: notification.createdAt) }
        }
        return luck == 2 ? .failed(reason: "the response is lost") : .delivered
    }

    private func learn(_ finding: Finding) {
        let seen = finding.observation
        guard finding.resolvedAt == nil else {
            if self.open.removeValue(forKey: finding.id) == nil {
                self.report(
                    "the receiver hears the end of \(seen.check) of \(seen.subject), but has not heard of its start")
            }
            return
        }
        if self.open.values.contains(where: { $0.key == finding.key && $0.id != finding.id }) {
            self.report("\(seen.check) of \(seen.subject) fires again, but the receiver has not heard of its end")
        }
        self.open[finding.id] = finding
        if let broker = Self.troubledBroker(of: finding) { self.environment.troubled.remove(broker) }
    }

    // MARK: - The truth

    private func observeEffects() {
        let image = self.context.watch.memory.metadata
        let partitions = image.topics.flatMap(\.value.partitions)
        let behind = partitions.flatMap { state in state.replicas.filter { !state.hasLeader || !state.isr.contains($0) }
        }
        let fenced = image.brokerIDs.filter { image.brokers[$0]?.isFenced == true }
        self.context.cluster.disturbances.observe(.fenced, on: fenced, at: self.context.world.now)
        self.context.cluster.disturbances.observe(.outOfSync, on: behind, at: self.context.world.now)
    }

    private func compare(_ finding: Finding, at sent: Timestamp) {
        func instant(_ wall: Timestamp) -> Instant {
            Instant(nanoseconds: 0) + .milliseconds(wall.rawValue - SimulatedNetwork.epoch)
        }
        let seen = finding.observation
        let log = self.context.cluster.disturbances
        let time = instant(sent + Self.skewMax)
        let text = "\(seen.subject): \(seen.value). \(seen.cause) \(seen.remedy)"
        if finding.resolvedAt == nil { self.context.world.note(.client, "the check \(seen.check) finds \(text)") }
        if seen.check == AlertRule.check {
            let isDisturbed = !log.unhealed(at: time, recovery: self.judge.recovery).isEmpty
            guard let objection = self.lag?.take(finding, at: time, isDisturbed: isDisturbed) else { return }
            return self.context.watch.report(Violation(.trueLag, "\(objection), but the receiver hears of \(text)"))
        }
        // The start of the cluster is not in the log.
        guard finding.resolvedAt == nil, instant(finding.since - Self.skewMax) > self.began else { return }
        if let broker = Self.troubledBroker(of: finding), !self.everTroubled.contains(broker) {
            self.context.watch.report(Violation(.trueFindings, "no fault explains \(text)"))
        } else if let objection = self.judge.objection(to: seen, at: time, after: log) {
            self.context.watch.report(Violation(.trueFindings, objection))
        }
    }

    private func report(_ text: String) { self.context.watch.report(Violation(.keptNotifications, text)) }
}
