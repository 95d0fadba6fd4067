import Alerts
import ApusCore
import ClusterMetadata
import Configuration
import EventLoop
import Inspection
import KafkaClient
import KafkaPrimitives
import KafkaProtocol
import Networking
import Serving
import StateMachine
import Telemetry
import TimeZones

/// Runs the inspections while this broker leads `__apus_management`. Runs on the service loop.
///
/// One inspection: gather -> check -> commit the transitions -> tell the brokers -> notify -> archive and report.
final class Inspector: @unchecked Sendable {
    // Unchecked: mutable state is accessed on the service loop only.

    /// All that is asked for at the start of an inspection.
    private struct Gathered: Sendable {
        var answers: [NodeID: ClusterView.Answer] = [:]
        var controllers: [NodeID: ClusterView.Answer] = [:]
        var voters: [ClusterView.Voter]?
        var figures = ReportedFigures(groups: GroupsView([], isComplete: false))
        var others: CheckResults

        enum Part: Sendable {
            case broker(NodeID, ClusterView.Answer)
            case quorum([ClusterView.Voter]?, controllers: [NodeID: ClusterView.Answer])
            case figures(ReportedFigures)
        }

        init(_ parts: [Part], others: CheckResults) {
            self.others = others
            for part in parts {
                switch part {
                case .broker(let id, let answer): self.answers[id] = answer
                case .quorum(let voters, let controllers):
                    self.voters = voters
                    self.controllers = controllers
                case .figures(let figures): self.figures = figures
                }
            }
        }
    }

    /// What is forgotten when another broker becomes the inspector.
    private struct Term {
        var rules: RuleCheck
        var adviser = Adviser()
        var inspections = 0
        var assessedAt: Instant?
    }

    let sources = FindingSources()
    let shard: ManagementShard
    let notificationSender: NotificationSender
    var events: MetadataEvents
    private let parts: InspectorParts
    private let history: HistoryLog
    private let reports: ReportMaker
    private let quorum: ClusterClient
    private let gauges: InspectorMetrics
    private var term: Term
    private var isInspecting = false
    private var isAskingQuorum = false
    private var isTidying = false

    private static let callTimeout = Interval.seconds(2)
    /// The reports of the brokers take longest, if one of them hangs.
    private static let patience = Interval.seconds(10)
    /// A new inspector lets probers store the rounds that they have kept before it closes a day.
    private static let inspectionsBeforeReport = 3
    private static let historyDays = 100

    init(
        _ parts: InspectorParts, shard: ManagementShard, history: HistoryLog, reports: ReportMaker,
        quorum: ClusterClient
    ) {
        self.parts = parts
        self.shard = shard
        self.history = history
        self.reports = reports
        self.quorum = quorum
        self.events = MetadataEvents(pace: parts.pace)
        self.term = Term(rules: RuleCheck(pace: parts.pace))
        self.gauges = InspectorMetrics(parts.metrics)
        self.notificationSender = NotificationSender(
            loop: parts.loop, metadata: parts.metadata, post: parts.environment.post, log: parts.log,
            metrics: parts.metrics)
        self.notificationSender.outbox = self
    }

    private var isLeader: Bool { self.parts.inspectorID == self.parts.configuration.nodeID && !self.quorum.isClosed }
    private var receivers: [Receiver] { Destination.all(in: self.parts.image).map(\.receiver) }

    func state(of machine: ManagementMachine) -> InspectorState {
        InspectorState(
            machine, on: self.parts.configuration.nodeID, receivers: self.receivers.map(\.name),
            scheduler: self.notificationSender.scheduler,
            at: self.parts.loop.clock.wall)
    }

    /// Begins an inspection if this broker is the inspector and the last one has ended.
    func inspect() {
        guard self.isLeader else {
            if self.term.inspections > 0 { self.term = Term(rules: RuleCheck(pace: self.parts.pace)) }
            return self.gauges.show(nil)
        }
        guard !self.isInspecting else { return }
        self.isInspecting = true
        self.shard.read { result in
            guard case .success(let machine) = result else {
                // The log is being loaded.
                _ = self.parts.loop.schedule(after: .milliseconds(200)) {
                    self.isInspecting = false
                    self.inspect()
                }
                return
            }
            let began = self.parts.loop.now
            // The notifications of the previous inspector need not wait for this inspection.
            if self.term.inspections == 0 { self.notificationSender.work() }
            let (rules, progress) = (machine.rules.values.sorted { $0.name < $1.name }, machine.progress)
            self.gather { self.judge($0, rules: rules, progress: progress, began: began) }
        }
    }

    // MARK: - Gathering

    private func gather(completion: @escaping @Sendable (Gathered) -> Void) {
        let (loop, image) = (self.parts.loop, self.parts.image)
        let brokers = image.brokerIDs.filter { image.brokers[$0]?.isFenced == false }
        let others = self.sources.observe(at: loop.clock.wall)
        let collected = CollectedParts<Gathered.Part>(count: brokers.count + 2, within: Self.patience, on: loop) {
            completion(Gathered($0, others: others))
        }
        for (index, broker) in brokers.enumerated() {
            self.askForHealth(of: broker) { collected.add(.broker(broker, $0), at: index) }
        }
        self.describeQuorum { voters in
            // A controller stays registered when it is removed. The list is empty if brokers may not describe the quorum.
            let ids = voters.map { $0.isEmpty ? Array(image.controllers.keys) : $0.map(\.id) } ?? []
            let controllers = ids.sorted().filter { image.brokers[$0] == nil }
            let answers = CollectedParts<ClusterView.Answer>(count: controllers.count) { answers in
                let byID = Dictionary(zip(controllers, answers)) { $1 }
                collected.add(.quorum(voters, controllers: byID), at: brokers.count)
            }
            for (index, id) in controllers.enumerated() { self.askForHealth(of: id) { answers.add($0, at: index) } }
        }
        self.parts.environment.collect { collected.add(.figures($0), at: brokers.count + 1) }
    }

    private func askForHealth(of node: NodeID, completion: @escaping @Sendable (ClusterView.Answer) -> Void) {
        let clock = self.parts.loop.clock
        let asked = clock.wall
        self.parts.calls.call(.health, ByteSlice([0]), to: node, timeout: Self.callTimeout) { result in
            switch result.map({ BrokerHealth(stored: $0.array) }) {
            case .success(let health?): completion(.health(health, asked: asked, answered: clock.wall))
            case .success(nil), .failure(.unsupported): completion(.notInspected)
            case .failure(let error): completion(.silent(reason: error.description))
            }
        }
    }

    /// Completes with nil if no controller answers in time.
    private func describeQuorum(completion: @escaping @Sendable ([ClusterView.Voter]?) -> Void) {
        guard !self.isAskingQuorum else { return completion(nil) }
        self.isAskingQuorum = true
        var topic = DescribeQuorumRequest.TopicData()
        (topic.topicName, topic.partitions) = ("__cluster_metadata", [DescribeQuorumRequest.PartitionData()])
        var request = DescribeQuorumRequest()
        request.topics = [topic]
        let collected = CollectedParts<[ClusterView.Voter]?>(count: 1, within: Self.callTimeout, on: self.parts.loop) {
            completion($0.first ?? nil)
        }
        self.quorum.ask(
            request, of: .broker(self.parts.configuration.nodeID), deadline: self.parts.loop.now + Self.callTimeout
        ) { result in
            self.isAskingQuorum = false
            let voters: [ClusterView.Voter]? =
                if case .success(let response) = result { Self.voters(in: response) } else { nil }
            collected.add(voters, at: 0)
        }
    }

    private static func voters(in response: DescribeQuorumResponse) -> [ClusterView.Voter]? {
        // A controller has answered, although brokers may not describe the cluster.
        if response.errorCode == .clusterAuthorizationFailed { return [] }
        guard let quorum = response.topics.first?.partitions.first, quorum.errorCode == .noError else { return nil }
        let now = quorum.currentVoters.map(\.lastCaughtUpTimestamp).max() ?? .none
        return quorum.currentVoters.map {
            ClusterView.Voter(
                id: $0.replicaId,
                behindMilliseconds: $0.lastCaughtUpTimestamp < 0 ? nil : now - $0.lastCaughtUpTimestamp)
        }
    }

    // MARK: - Judging

    private func judge(_ gathered: Gathered, rules: [AlertRule], progress earlier: InspectionProgress, began: Instant) {
        let (image, time, groups) = (self.parts.image, self.parts.loop.clock.wall, gathered.figures.groups)
        var view = ClusterView(
            image: image, events: self.events, time: time,
            minInsyncReplicas: self.parts.configuration.topicDefaults.minInsyncReplicas)
        (view.answers, view.controllers, view.voters) = (gathered.answers, gathered.controllers, gathered.voters)
        let rights = OwnersRights(image, authorizer: self.parts.authorizer, configuration: self.parts.configuration)
        var results = ClusterChecks(view, pace: self.parts.pace).results
        results.add(ClusterChecks.results(of: groups))
        results.add(self.term.rules.results(rules, of: groups, rights, at: time))
        results.add(gathered.others)
        self.noteAssessment(view, gathered.figures)
        var origins = earlier.origins
        origins.take(
            view.healths.compactMap { broker, health in health.firstGoodRound.map { (image.brokers[broker]?.rack, $0) }
            }, zones: image.zones)
        let receivers = self.receivers
        let operators = Set(rules.map(\.owner)).filter(rights.isOperator)
        self.shard.run { [results, origins, others = view.notInspected] machine, context in
            var progress = machine.progress
            (progress.inspectedAt, progress.origins, progress.notInspected) = (time, origins, others)
            return machine.inspect(results, progress: progress, receivers: receivers, operators: operators, context)
        } completion: {
            self.committed($0, receivers: receivers, time: time, began: began)
        }
    }

    private func noteAssessment(_ view: ClusterView, _ figures: ReportedFigures) {
        self.term.adviser.take(figures.groups)
        let now = self.parts.loop.now
        guard self.term.assessedAt.map({ now - $0 >= self.parts.pace.minutes(5) }) ?? true else { return }
        let assessment = self.term.adviser.assessment(of: view, endOffsets: figures.endOffsets)
        // The first answers of brokers that have just started have no disks yet.
        if !assessment.disks.isEmpty { self.term.assessedAt = now }
        self.history.keep(HistoryRecord(kind: .assessment, time: view.time, value: assessment.json))
    }

    private func committed(
        _ result: Result<ManagementMachine.Step, InspectorError>, receivers: [Receiver], time: Timestamp, began: Instant
    ) {
        guard case .success(let step) = result else { return self.isInspecting = false }
        for finding in step.transitions { self.log(finding) }
        guard !step.hasMore else {
            return self.shard.run({ $0.proceed(receivers: receivers, $1) }) {
                self.committed($0, receivers: receivers, time: time, began: began)
            }
        }
        self.isInspecting = false
        self.term.inspections += 1
        self.gauges.inspected(in: self.parts.loop.clock.monotonic - began)
        let image = self.parts.image
        for broker in image.brokerIDs where image.brokers[broker]?.isFenced == false {
            self.parts.calls.call(
                .inspected, ByteSlice(Stored.time(time).stored), to: broker, timeout: Self.callTimeout
            ) { _ in }
        }
        self.notificationSender.work()
        self.shard.read { result in
            guard case .success(let machine) = result, self.isLeader else { return }
            self.gauges.show(machine)
            self.tidy(machine)
        }
    }

    private func log(_ finding: Finding) {
        let seen = finding.observation
        let fields: LogFields = [
            "check": LogValue(seen.rule ?? seen.check), "subject": LogValue(seen.subject),
            "severity": LogValue(finding.severity.rawValue), "value": LogValue(seen.value),
        ]
        if finding.resolvedAt == nil {
            self.parts.log.warn("finding", fields)
        } else {
            self.parts.log.info("finding resolved", fields)
        }
    }

    // MARK: - Tidying

    /// Moves resolved findings to the history, closes one day that is over, and deletes the notes of deleted topics.
    private func tidy(_ machine: ManagementMachine) {
        let image = self.parts.image
        if !machine.notes.isEmpty {
            self.shard.run({ machine, _ in
                machine.forgetNotes(metadataOffset: image.lastOffset) { image.topic(id: $0) != nil }
            }) { result in
                guard case .success(let topics) = result, !topics.isEmpty else { return }
                self.parts.log.info(
                    "deleted the remarks and tags of deleted topics", ["topics": LogValue(topics.count)])
            }
        }
        guard !self.isTidying else { return }
        self.isTidying = true
        let records = machine.resolved.sorted { $0.key < $1.key }.map { id, finding in
            HistoryRecord(kind: .finding, time: finding.resolvedAt ?? finding.since, key: id, value: finding.json)
        }
        self.history.append(records) { result in
            if case .success = result, !records.isEmpty {
                self.shard.run({ machine, _ in machine.archived(records.map(\.key)) }) { _ in }
            }
            self.closeDay(after: machine) { self.isTidying = false }
        }
    }

    private func closeDay(after machine: ManagementMachine, completion: @escaping () -> Void) {
        let (calendar, now) = (self.reports.calendar, self.parts.loop.clock.wall)
        guard let origin = machine.progress.origins.cluster, self.term.inspections >= Self.inspectionsBeforeReport
        else { return completion() }
        if let last = machine.progress.lastReportedDay(before: calendar.date(at: now)),
            last != machine.progress.reportedThrough
        {
            self.shard.run({ machine, _ in machine.reported(through: last) }) { _ in }
            return completion()
        }
        let oldest = calendar.date(at: now).adding(days: -Self.historyDays)
        let date = max(oldest, calendar.date(at: origin), machine.progress.reportedThrough?.adding(days: 1) ?? oldest)
        guard now - calendar.start(of: date.adding(days: 1)) >= max(10_000, self.parts.pace.minutes(2).milliseconds)
        else { return completion() }
        let target = self.sources.all.lazy.compactMap(\.availabilityTarget).first
        self.reports.make(date, state: self.state(of: machine), target: target) { result in
            guard case .success(let report) = result else { return completion() }
            self.history.append([HistoryRecord(kind: .report, time: report.start, value: report.json)]) { result in
                completion()
                guard case .success = result else { return }
                self.shard.run({ machine, _ in machine.reported(through: date) }) { _ in }
            }
        }
    }
}

extension Inspector: Outbox {
    func readPending(for receivers: [Receiver], completion: @escaping @Sendable (PendingNotifications?) -> Void) {
        guard self.isLeader else { return completion(nil) }
        self.shard.run({ $0.readPending(receivers: receivers, $1) }) { result in
            guard case .success(let read) = result else { return completion(nil) }
            self.gauges.dropped.increment(by: read.dropped.count)
            for (receiver, dropped) in Dictionary(grouping: read.dropped, by: \.receiver).sorted(by: {
                $0.key < $1.key
            }) {
                self.parts.log.warn(
                    "gave up notifications, because their receiver was removed, has failed for a day or has too many waiting",
                    ["receiver": LogValue(receiver), "count": LogValue(dropped.count)])
            }
            completion(read.pending)
        }
    }

    func delivered(_ notification: Notification, completion: @escaping @Sendable (Bool) -> Void) {
        self.shard.run({ machine, _ in machine.delivered(notification) }) { result in
            if case .success = result { completion(true) } else { completion(false) }
        }
    }
}
