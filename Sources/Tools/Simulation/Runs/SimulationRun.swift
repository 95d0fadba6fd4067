import Chaos
import Client
import Core
import Log
import Metadata

/// Runs a simulation from start to end.
///
/// Transitions: starting (until all nodes are unfenced and the topics exist) -> faulty (until the given number of
/// events) -> healing (faults end, and leaders, replicas and producers must recover in time) -> reading (all records
/// are read) -> judging. A violation ends it in any phase.
package final class SimulationRun {
    private let scenario: SeedPlan
    private let world: World
    private let cluster: SimulatedCluster
    private let watch: ClusterWatch
    private let context: WorkloadContext
    private let writing: WritingWorkload
    private let injector: FaultInjector
    /// The jobs of tasks that have not run yet, the oldest first.
    private var jobs: [() -> Void] = []
    private var workloads: [any Workload] = []
    /// The kinds of topics in the object store, by which seeds can be selected like by workloads.
    private var storageKinds: [String] = []
    private var phase = Outcome.Phase.starting
    private var faultyEvents: UInt64 = 0
    /// Partitions that cannot be read completely because too many replicas stay down.
    private var unreadable: Set<TopicPartition> = []

    /// The maximum virtual time for the start and for the recovery.
    private static let startMax = Interval.seconds(60)
    private static let healingMax = Interval.seconds(120)
    private static let readingMax = Interval.seconds(60)
    /// The longest probation of `FailoverJudge`, at the default `apus.failover.silence.ms`.
    private static let suspicionMax = Interval.seconds(FailoverJudge.probationLengths.upperBound)

    /// - Parameter sink: called with every entry of the trace as a line of text.
    package init(_ scenario: SeedPlan, sink: ((String) -> Void)? = nil) {
        self.scenario = scenario
        self.world = World(seed: scenario.seed)
        scenario.conditions.shape(self.world)
        self.cluster = SimulatedCluster(scenario.shape, in: self.world)
        scenario.conditions.shape(self.cluster)
        self.watch = ClusterWatch(self.cluster)
        self.injector = FaultInjector(scenario.plan, cluster: self.cluster)
        self.context = WorkloadContext(self.cluster, watch: self.watch, topics: scenario.topics)
        self.writing = WritingWorkload(
            self.context, count: scenario.writers, pause: scenario.writerPause,
            restartPause: scenario.writerRestartPause, hasLargeRecords: scenario.hasLargeRecords)
        self.workloads = [self.writing, ReadingWorkload(self.context, count: scenario.readers)]
        if let pause = scenario.adminPause { self.workloads.append(AdminWorkload(self.context, pause: pause)) }
        if let pause = scenario.zonePause { self.workloads.append(ZoneWorkload(self.context, pause: pause)) }
        if scenario.rolls {
            self.workloads.append(RollingWorkload(self.context, injector: self.injector))
        } else if let plan = scenario.shape.voterPlan {
            self.workloads.append(VoterWorkload(self.context, plan: plan))
        }
        if let pause = scenario.reassignmentPause {
            self.workloads.append(ReassignmentWorkload(self.context, pause: pause))
        }
        if let pause = scenario.balancerPause { self.workloads.append(BalancingWorkload(self.context, pause: pause)) }
        if let pause = scenario.directoryMovePause {
            self.workloads.append(DirectoryWorkload(self.context, pause: pause))
        }
        if let pause = scenario.obstaclePause { self.addMovers(pause: pause) }
        if let pause = scenario.accessPause {
            self.workloads.append(AccessWorkload(self.context, pause: pause, forcesRoles: scenario.isTogether))
        }
        if scenario.nearbyReaders > 0 {
            self.workloads.append(ReadingWorkload(self.context, count: scenario.nearbyReaders, isNearby: true))
        }
        if let topic = scenario.expiringTopic { self.workloads.append(RetentionWorkload(self.context, topic: topic)) }
        if scenario.hasQuotas { self.workloads.append(QuotaWorkload(self.context)) }
        if !scenario.groupMembers.isEmpty { self.addGroups() }
        if scenario.transactionalClients > 0 {
            self.workloads.append(
                TransactionWorkload(
                    self.context, topic: scenario.transactionTopic, count: scenario.transactionalClients,
                    restartPause: .seconds(5)))
        }
        if let topic = scenario.compactedTopics.first {
            self.workloads.append(CompactionWorkload(self.context, topic: topic))
        }
        let jobTopics = self.addShareGroup()
        if scenario.hasSchemas { self.workloads.append(SchemaWorkload(self.context)) }
        if scenario.appliesFiles { self.workloads.append(ApplyWorkload(self.context)) }
        self.addStorage(jobTopics: jobTopics)
        if scenario.hasTenants {
            self.workloads += [TenantAlertWorkload(self.context, groupCount: 1), TenantTrafficWorkload(self.context)]
        }
        if scenario.hasConnectors { self.workloads.append(ConnectorWorkload(self.context)) }
        // These two wait for the traffic of others to end, so a report names the others first.
        if scenario.hasCeilings { self.workloads.append(ThroughputWorkload(self.context)) }
        if scenario.inspects { self.workloads.append(InspectionWorkload(self.context)) }
        if scenario.isMirrored {
            // A promotion is refused while topics come and go.
            let excluded: [String] = scenario.appliesFiles ? [ApplyWorkload.topicPrefix + ".*"] : []
            self.workloads.append(MirrorWorkload(self.context, excluding: excluded))
        }
        if scenario.failsBack { self.workloads.append(FailbackWorkload(self.context)) }
        self.connect(sink)
    }

    private func addGroups() {
        self.workloads.append(
            GroupWorkload(
                self.context, memberCounts: self.scenario.groupMembers, kind: self.scenario.groupProtocol,
                restartPause: .seconds(5)))
        if self.scenario.hasChangingGroup { self.workloads.append(ChangingGroupWorkload(self.context)) }
    }

    private func connect(_ sink: ((String) -> Void)?) {
        if self.scenario.plan.steps.contains(where: \.fault.unregisters) {
            self.injector.unregister = BrokerRemoval(self.context).unregister
        }
        let repair = StoreRepair(self.context)
        self.injector.electCompleteReplica = repair.electCompleteReplica
        self.injector.restartIncompleteReplica = repair.restartIncompleteReplica
        if let sink { self.world.trace.sink = { sink($0.line) } }
        self.world.afterEvent = { [unowned self] in
            self.watch.lookAfterEvent()
            self.context.lookAtStandbys()
        }
    }

    /// Returns the topics that the group brings with it.
    private func addShareGroup() -> [WorkloadTopic] {
        let count = self.scenario.shareMembers
        guard count > 0 else { return [] }
        guard self.scenario.hasDeadLetters else {
            self.workloads.append(ShareWorkload(self.context, topics: self.scenario.sharedTopics, memberCount: count))
            return []
        }
        let queue = DeadLetterWorkload(self.context, memberCount: count, settings: self.scenario.jobSettings)
        self.workloads.append(queue)
        return queue.topics
    }

    private func addStorage(jobTopics: [WorkloadTopic]) {
        if let store = self.watch.store {
            self.storageKinds = self.scenario.storageKinds
            self.workloads.append(StorageWorkload(store, watch: self.watch))
            var others = [self.scenario.transactionTopic]
            if self.scenario.isTogether { others += self.scenario.topics + self.scenario.compactedTopics + jobTopics }
            if self.scenario.isTogether || !self.scenario.tableTopics.isEmpty {
                self.workloads.append(TableWorkload(self.context, topics: self.scenario.tableTopics, others: others))
            }
        }
        if let pause = self.scenario.switchPause {
            self.workloads.append(TieringWorkload(self.context, topics: self.scenario.switchableTopics, pause: pause))
        }
    }

    private func addMovers(pause: Interval) {
        let disks = DiskOperator(self.context, pause: Interval(nanoseconds: 4 * pause.nanoseconds))
        let moves = MoveWorkload(self.context, pause: pause, disks: disks, victim: self.scenario.dead.min()) {
            [weak injector = self.injector] in _ = injector?.inflict(.kill($0))
        }
        self.workloads += [disks, moves]
    }

    /// The names by which the seed is selected. One with the features together does not stand for a seed of any of them.
    package var workloadNames: Set<String> {
        self.scenario.isTogether ? [SeedPlan.togetherName] : self.features
    }

    private var features: Set<String> {
        Set(
            self.workloads.map(\.name) + self.storageKinds
                + (self.scenario.electsUncleanly ? [SeedPlan.uncleanName] : []))
    }

    private var sight: SightTable {
        let features = self.features
        let blind = self.workloads.flatMap(\.blindSpots) + (self.unreadable.isEmpty ? [] : [.history])
        return SightTable(
            checked: Invariant.allCases.filter { $0.applies(to: features, checks: self.watch.checks) },
            blind: self.watch.blindSpots.union(blind))
    }

    /// Runs the simulation to its end.
    package func run() -> Outcome {
        let hasTasks = !self.context.standbys.isEmpty || self.scenario.hasDeadLetters || self.scenario.appliesFiles
        return self.run(hasTasks: hasTasks, playing: nil)
    }

    private func run(hasTasks: Bool, playing script: ((Scenario) -> Void)?) -> Outcome {
        guard hasTasks else { return self.run(playing: script) }
        return CapturedTasks.with { [unowned self] job in
            self.jobs.append(job)
            self.world.schedule(outsideOfHosts: { [unowned self] in self.jobs.removeFirst()() }, after: .zero)
        } body: {
            // Tasks end by themselves once their processes have ended.
            defer { while !self.jobs.isEmpty { self.jobs.removeFirst()() } }
            return self.run(playing: script)
        }
    }

    /// Runs the simulation with a script at the start of its faulty phase.
    func run(hasTasks: Bool, script: (Scenario) -> Void) -> Outcome {
        withoutActuallyEscaping(script) { self.run(hasTasks: hasTasks, playing: $0) }
    }

    private func run(playing script: ((Scenario) -> Void)?) -> Outcome {
        let verdict = self.live(script)
        let outcome = Outcome(
            seed: self.scenario.seed, violation: self.watch.violation, phase: self.phase,
            events: self.world.eventCount, faultyEvents: self.faultyEvents,
            virtualTime: self.world.now - Instant(nanoseconds: 0), traceHash: self.world.trace.hash,
            lastEvents: self.world.trace.last.map(\.line), faults: self.injector.counts,
            nearbyReads: self.context.nearbyReads, verdict: verdict, sight: verdict == nil ? SightTable() : self.sight)
        self.close()
        return outcome
    }

    /// Ends all processes. `run` does this itself.
    package func close() {
        self.world.afterEvent = nil
        self.context.close()
        self.cluster.close()
        for standby in self.context.standbys { standby.watch.cluster.close() }
    }

    private func live(_ script: ((Scenario) -> Void)?) -> HistoryVerdict? {
        self.cluster.start()
        guard self.expect(within: Self.startMax, "the nodes did not start", { self.cluster.isWhole }) else {
            return nil
        }
        guard self.makeTopics() else { return nil }
        self.phase = .faulty
        for workload in self.workloads { workload.begin() }
        self.injector.begin()
        if let script {
            let played = Scenario(self.context, injector: self.injector)
            script(played)
            self.workloads += played.workloads
        }
        let (first, start) = (self.world.eventCount, self.world.now)
        while self.scenario.isFaulty(afterEvents: self.world.eventCount - first, self.world.now - start), self.step() {}
        self.faultyEvents = self.world.eventCount - first
        guard self.watch.violation == nil else { return nil }
        self.phase = .healing
        for workload in self.workloads { workload.windDown() }
        // Dead letters and redrives must still be written. All other runs must converge with any clocks.
        if self.workloads.contains(where: { $0 is DeadLetterWorkload }) { self.injector.limitClockOffsets() }
        self.injector.heal(but: self.scenario.dead)
        guard self.converge() else { return nil }
        self.phase = .reading
        guard self.readAll() else { return nil }
        self.phase = .judging
        return self.judge()
    }

    /// Runs the next event. Returns false after a violation or if there are no more events.
    private func step() -> Bool {
        guard self.watch.violation == nil else { return false }
        return self.world.step() && self.watch.violation == nil
    }

    /// Runs events until `condition` returns true. If it does not within the time limit, this is a violation.
    private func expect(
        within limit: Interval, _ complaint: @autoclosure () -> String, _ condition: () -> Bool
    ) -> Bool {
        let end = self.world.now + limit
        var next = self.world.eventCount
        while true {
            // Conditions inspect the whole cluster, so they are not checked after every event.
            if self.world.eventCount >= next {
                if condition() { return true }
                next = self.world.eventCount + 50
            }
            guard self.world.now < end else {
                if let node = self.missingNode {
                    let reason = node.startFailure.map { "\($0)" } ?? "it has ended by itself"
                    self.watch.report(Violation(.startsAgain, "node \(node.id) does not run: \(reason)"))
                } else {
                    self.watch.report(Violation(.convergence, "\(complaint()) after \(limit.milliseconds) ms"))
                }
                return false
            }
            guard self.step() else { return false }
        }
    }

    // MARK: - Starting

    private func makeTopics() -> Bool {
        let client = self.context.makeClient("maker")
        let making = TopicMaking(client, topics: self.scenario.topics + self.scenario.compactedTopics)
        making.begin()
        let isMade = self.expect(within: Self.startMax, "topics cannot be created: \(making.left)") {
            making.left.isEmpty
        }
        return isMade
    }

    // MARK: - Healing

    private func converge() -> Bool {
        let rest = Convergence(self.cluster, watch: self.watch)
        // A job keeps the delay of the slow disk that it was submitted to.
        let backlog = self.cluster.nodes.compactMap { $0.host?.backlog }.max() ?? .zero
        // Even the last change of a leader leaves garbage, which stays for the default time in topics that were local.
        let deletion = self.scenario.switchPause == nil ? .zero : LogConfiguration().fileDeleteDelay
        let limit = Self.healingMax + backlog + deletion + self.throttledMirroring + self.throttledMoves
        func complaint() -> String { rest.complaint() ?? self.unfinished }
        func isHealed() -> Bool {
            self.workloads.allSatisfy(\.isQuiet) && rest.complaint() == nil && self.missingNode == nil
        }
        // A suspected broker gets no leaders back and is a finding, so the time counts from when none is suspected.
        return self.expect(within: Self.suspicionMax + limit, complaint()) { !self.hasSuspect || isHealed() }
            && self.expect(within: limit, complaint(), isHealed)
    }

    private var hasSuspect: Bool {
        self.watch.memory.metadata.suspectedBrokers.contains { self.cluster.node($0).isRunning }
    }

    /// The time to copy all records and to compare them, at one broker's share of the ceiling.
    private var throttledMirroring: Interval {
        guard self.scenario.isMirrored, self.cluster.shape.hasCeilings else { return .zero }
        let excluded = self.watch.memory.metadata.topicIDs[ThroughputWorkload.topicName]
        let logs = self.watch.memory.committed.filter { $0.key.topicID != excluded }.values
        let bytes = logs.lazy.flatMap(\.batches).reduce(0) { $0 + $1.size }
        return .seconds(Int64(2 * bytes * self.cluster.shape.brokers.count / CeilingCheck.ceiling))
    }

    /// The time in which a broker moves all committed records to other log directories, at its throttle.
    private var throttledMoves: Interval {
        let throttle = self.cluster.shape.properties["replica.alter.log.dirs.io.max.bytes.per.second"]
        guard let throttle, let rate = Int(throttle) else { return .zero }
        let bytes = self.watch.memory.committed.values.lazy.flatMap(\.batches).reduce(0) { $0 + $1.size }
        return .seconds(Int64(bytes / rate))
    }

    /// A node that must come back, and does not run.
    private var missingNode: SimulatedNode? {
        self.cluster.nodes.first { !$0.isRunning && !self.scenario.dead.contains($0.id) }
    }

    /// Describes the pending work of the first workload that is not quiet.
    private var unfinished: String { self.workloads.first { !$0.isQuiet }?.unfinished ?? "all workloads are quiet" }

    private func readAll() -> Bool {
        let memory = self.watch.memory
        let topics = self.context.topics.filter { topic in
            !self.context.doomed.contains(topic.name) && memory.metadata.topic(named: topic.name) != nil
        }
        let rest = Convergence(self.cluster, watch: self.watch)
        let keys = topics.flatMap(\.partitions).filter { !rest.isShort($0) }
        self.unreadable = Set(topics.flatMap(\.partitions)).subtracting(keys)
        let reading = FinalReading(self.context, partitions: keys)
        reading.begin()
        return self.expect(within: Self.readingMax, "partitions that cannot be read completely: \(reading.missing)") {
            reading.missing.isEmpty
        }
    }

    private func judge() -> HistoryVerdict {
        self.writing.abandon()
        for node in self.cluster.nodes {
            if let complaint = node.tampering.complaint { self.watch.report(Violation(.keptFiles, complaint)) }
        }
        for id in self.watch.memory.forks.keys {
            for offsets in self.watch.memory.losses(of: id) { self.context.noteLoss(of: offsets, in: id) }
        }
        var options = CheckOptions()
        for workload in self.workloads { workload.amend(&options) }
        options.allowed.insert(.lossAfterUncleanElection)
        options.unreadable = self.unreadable
        let verdict = self.context.history.check(options)
        if let anomaly = verdict.anomalies.first {
            let operations = anomaly.operations.prefix(6).map { "\($0): \(self.context.history[$0])" }
            self.watch.report(
                Violation(.history, "\(anomaly)\n  " + operations.joined(separator: "\n  ")))
        }
        return verdict
    }
}
