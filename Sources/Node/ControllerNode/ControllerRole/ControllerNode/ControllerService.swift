import Controller
package import Core
import Messages
package import Metadata
package import Networking
import Serving
import System

/// The controller role of a node. Runs the controller on the metadata log while this node is leader of the quorum, and
/// reports closed broker connections to it. Runs on the quorum's loop.
package final class ControllerService {
    let loop: EventLoop
    let log: Logger
    let droppedReports: Counter
    private var configuration: ControllerConfiguration
    private let rules: any ConfigurationRules
    private let bootstrap: [MetadataRecord]
    private let probe: BrokerProbe
    private var random: SeededRandom
    private var termIDs: SeededRandom
    let runtime: CoordinatorRuntime<Controller, QuorumRuntime>
    /// The connection of the last request of each broker.
    private var connections: [NodeID: UInt64] = [:]
    private var responseCheck: TimerID?
    /// The responses that wait for the next no-op record. Each gets the epoch in which that was committed, or nil.
    private var unconfirmed: [(LeaderEpoch?) -> Void] = []

    init(
        configuration: ControllerConfiguration, rules: any ConfigurationRules, quorum: QuorumRuntime,
        probe: BrokerProbe, log: Logger, metrics: MetricRegistry, seed: UInt64
    ) {
        self.configuration = configuration
        self.rules = rules
        self.bootstrap = quorum.bootstrapRecords
        self.probe = probe
        self.loop = quorum.loop
        self.log = log
        self.droppedReports = metrics.counter(
            "apus_loss_reports_dropped_total", "Loss reports that the active controller had no room for.")
        self.random = SeededRandom(seed: seed)
        self.termIDs = SeededRandom(seed: ~seed)
        let verdicts = VerdictLog(log: log, metrics: metrics)
        self.runtime = CoordinatorRuntime(
            loop: quorum.loop, journal: quorum, commitTimeout: nil,
            concludeTick: { verdict, conclusion in if case .committed = conclusion { verdicts.add(verdict) } },
            resigned: { log.info("resigned as active controller", [:]) })
    }

    var quorum: QuorumRuntime { self.runtime.journal }

    package var isActive: Bool { self.runtime.isActive }

    /// The metadata including appended but uncommitted records; nil if this node is not the active controller.
    package var image: MetadataImage? { self.runtime.read { $0.image } }

    // MARK: - Leadership

    /// This node is leader of the quorum, and `image` contains everything that earlier leaders committed.
    ///
    /// - Parameter leaderHeardAt: when this node was last in contact with the previous leader.
    package func activate(image: MetadataImage, openTransactionOffset: Offset?, leaderHeardAt: Instant?) {
        self.runtime.activate(
            Controller(
                configuration: self.configuration, rules: self.rules, image: image,
                random: SeededRandom(seed: self.random.next()), leaderHeardAt: leaderHeardAt, now: self.loop.now))
        self.runtime.run { controller, context in
            var result = controller.activate(
                openTransactionOffset: openTransactionOffset, bootstrap: self.bootstrap,
                context: ControllerContext(
                    now: context.now, time: context.time, appendOffset: context.appendOffset))
            result.records += controller.image.recordsOfNewTerm(random: self.termIDs.next())
            self.log.info(
                "became active controller",
                [
                    "epoch": LogValue(self.runtime.journal.leaderEpoch), "records": LogValue(result.records.count),
                ])
            return result
        } conclude: { _, _ in
        }
        self.probeBrokers(image)
        self.responded()
    }

    /// Begins the first term as soon as the metadata allows it. Each later one begins with `activate`.
    func beginFirstTerm() {
        _ = self.loop.schedule(after: .zero) { [weak self] in
            guard let self, let image = self.image, image.term == nil else { return }
            let records = image.recordsOfNewTerm(random: self.termIDs.next())
            guard !records.isEmpty else { return }
            self.runtime.run { _, _ in
                CommandResult(records: records, response: NoResponse())
            } conclude: { _, _ in
            }
        }
    }

    /// Tells the controller that it is responsive, and checks again with an empty command. Like a heartbeat, the command
    /// waits for the loop and for the commit of earlier records. The checks end when the controller resigns.
    private func responded() {
        self.runtime.update { $0.responded(now: self.loop.now) }
        if let timer = self.responseCheck { self.loop.cancel(timer) }
        self.responseCheck = self.loop.schedule(atMultipleOf: Controller.responseCheckInterval) { [weak self] in
            guard let self else { return }
            self.responseCheck = nil
            self.runtime.run { _, _ in
                CommandResult<MetadataRecord, NoResponse>.answer(NoResponse())
            } conclude: { _, conclusion in
                if case .committed = conclusion { self.responded() }
            }
        }
    }

    /// This node is no longer leader. Uncommitted records are dropped, and pending requests fail.
    package func resign() { self.runtime.resign() }

    /// The loops of the node were stopped. Releases all pending requests.
    func abandon() {
        self.runtime.abandon()
        self.unconfirmed = []
    }

    /// All records below `endOffset` are committed.
    package func committed(upTo endOffset: Offset) {
        self.runtime.committed(upTo: endOffset)
        self.logLossNotices(upTo: endOffset)
    }

    // MARK: - Commands

    /// Executes a command, appends its records, and passes its response to `reply` when they are committed.
    ///
    /// This node may have been replaced without knowing it, so a response without records waits for the commit of a
    /// no-op record. A heartbeat that succeeds does not wait, because the next one corrects it.
    ///
    /// - Parameter refuse: called instead if this node is not the active controller, or resigns before the records are
    ///   committed. In the second case, they may still be committed.
    func run<Response>(
        apiVersion: Int16, command: (inout Controller, ControllerContext) -> CommandResult<MetadataRecord, Response>,
        reply: @escaping (Response) -> Void, refuse: @escaping (ErrorCode) -> Void
    ) {
        let epoch = self.quorum.leaderEpoch
        let isReplaceable = self.quorum.hasVoter(otherThan: self.configuration.nodeID)
        let hasRun = self.runtime.run { controller, context in
            let result = command(
                &controller,
                ControllerContext(
                    now: context.now, time: context.time, appendOffset: context.appendOffset, apiVersion: apiVersion))
            let isRoutine = (result.response as? BrokerHeartbeatResponse)?.errorCode == .noError
            return result.replacing(response: (result.response, isReplaceable && result.records.isEmpty && !isRoutine))
        } conclude: { outcome, conclusion in
            let (response, needsLeadership) = outcome
            switch conclusion {
            case .committed where needsLeadership:
                self.confirmLeadership { $0 == epoch ? reply(response) : refuse(.notController) }
            case .committed: reply(response)
            case .refused(.notCoordinator): refuse(.notController)
            case .refused(let error): refuse(error)
            }
        }
        if !hasRun { refuse(.notController) }
    }

    /// The responses of this time share a no-op record, so that refused requests cannot flood the log.
    private static let confirmationDelay = Interval.milliseconds(10)

    private func confirmLeadership(_ completion: @escaping (LeaderEpoch?) -> Void) {
        self.unconfirmed.append(completion)
        guard self.unconfirmed.count == 1 else { return }
        _ = self.loop.schedule(after: Self.confirmationDelay) { [weak self] in self?.appendConfirmation() }
    }

    private func appendConfirmation() {
        let completions = self.unconfirmed
        self.unconfirmed = []
        let hasRun = self.runtime.run { _, context in
            CommandResult(records: [.noOp(NoOpRecord())], response: context.leaderEpoch)
        } conclude: { epoch, conclusion in
            for completion in completions { completion(conclusion == .committed(isLate: false) ? epoch : nil) }
        }
        guard !hasRun else { return }
        for completion in completions { completion(nil) }
    }

    // MARK: - Early failover

    func failoverConfigured(_ threshold: Threshold?) {
        self.configuration.failoverThreshold = threshold
        self.runtime.update { $0.failoverConfigured(threshold) }
    }

    /// Returns nil if this node is not the active controller, or has no use for the report.
    func receive(_ report: LivenessReport) -> LivenessAnswer? {
        var answer: LivenessAnswer?
        self.runtime.update { answer = $0.receive(report, now: self.loop.now) }
        return answer
    }

    // MARK: - Broker connections

    /// A registered broker sent a request with its current epoch on this connection.
    func heard(_ broker: NodeID, epoch: BrokerEpoch, on connection: Connection) {
        guard self.registration(of: broker)?.epoch == epoch else { return }
        guard self.connections.updateValue(connection.id, forKey: broker) != connection.id else { return }
        connection.served?.broker = broker
        self.runtime.update { $0.brokerConnectionRestored(broker) }
    }

    /// A connection was closed. If it was the last one used by a broker, the broker's process may have died.
    package func connectionClosed(_ connection: Connection) {
        guard let id = connection.served?.broker, self.connections[id] == connection.id
        else { return }
        self.connections[id] = nil
        self.log.info("broker connection closed", ["broker": LogValue(id)])
        self.runtime.update { $0.brokerConnectionLost(id, now: self.loop.now) }
        if let broker = self.registration(of: id), !broker.isFenced { self.probe(broker) }
    }

    /// The registration of a broker; nil if this node is not the active controller.
    private func registration(of broker: NodeID) -> BrokerRegistration? {
        self.runtime.read { $0.image.brokers[broker] } ?? nil
    }

    /// Finds brokers that died together with the previous controller: their ports refuse connections.
    private func probeBrokers(_ image: MetadataImage) {
        for id in image.brokerIDs {
            guard let broker = image.brokers[id], !broker.isFenced, self.connections[id] == nil else { continue }
            self.probe(broker)
        }
    }

    /// When a process exits, its sockets are closed one after the other, so a port may accept connections slightly
    /// longer. On a busy machine, this can take seconds. Without a refused connection, the broker would only be fenced
    /// at the end of its session.
    private static let probeInterval = Interval.milliseconds(10)
    private static let probeAttemptsMax = 20
    /// The interval after the first attempts. The port of a paused process accepts connections too, until its backlog is
    /// full, so there are only a few more attempts.
    private static let slowProbeInterval = Interval.milliseconds(250)
    private static let slowProbeAttemptsMax = 32

    /// Checks whether a broker's process is still running by connecting to its port.
    private func probe(_ broker: BrokerRegistration, attempt: Int = 1) {
        self.probe.connect(to: broker) { [weak self] isRefused in
            guard let self, self.connections[broker.id] == nil,
                self.registration(of: broker.id)?.epoch == broker.epoch
            else { return }
            guard isRefused else {
                guard attempt < Self.probeAttemptsMax + Self.slowProbeAttemptsMax else { return }
                let interval = attempt < Self.probeAttemptsMax ? Self.probeInterval : Self.slowProbeInterval
                _ = self.loop.schedule(after: interval) { [weak self] in
                    self?.probe(broker, attempt: attempt + 1)
                }
                return
            }
            self.log.info("broker refuses connections", ["broker": LogValue(broker.id)])
            self.runtime.update { $0.brokerConnectionRefused(broker.id, now: self.loop.now) }
        }
    }
}
