import Controller
import Core
import Messages
import Metadata
import Testing

struct UncleanRecoveryTests {
    private static let name = TopicPartition(topic: "t", partition: 0)

    /// A topic on the brokers 0 to 2 whose leader 0 has failed when no other replica was in sync.
    struct Outage {
        var test: TestController
        let topic: TopicID

        /// - Parameter minInsyncReplicas: with 2, broker 2 is eligible and stays down.
        init(isAllowed: Bool, partitions: Int = 1, minInsyncReplicas: Int = 1) throws {
            self.test = try TestController(minInsyncReplicas: minInsyncReplicas) {
                $0.idleIntervalMax = .zero
                $0.sessionTimeout = .seconds(100)
                $0.isUncleanLeaderElectionEnabled = isAllowed
            }
            try self.test.start([0, 1, 2])
            self.topic = try self.test.createTopic("t", replicas: Array(repeating: [0, 1, 2], count: partitions))
            for broker: NodeID in [1, 2] {
                try self.test.heartbeat(broker, wantFence: true)
                if broker == 1 || minInsyncReplicas == 1 { try self.test.heartbeat(broker) }
            }
            try self.test.heartbeat(0, wantFence: true)
        }

        var leader: NodeID { get throws { try self.test.partition(self.topic).leader } }
        var reports: [LossReport] { self.test.image.lossReports.all }

        /// States the same about all partitions.
        @discardableResult
        mutating func state(
            _ content: ReplicaStatement.Content, from broker: NodeID, brokerEpoch: BrokerEpoch? = nil,
            leaderEpoch: LeaderEpoch? = nil
        ) throws -> ErrorCode {
            let topic = try #require(self.test.image.topic(id: self.topic))
            let statements = zip(topic.partitionIndexes, topic.partitions).map { index, state in
                ReplicaStatement(
                    partition: TopicIDPartition(topicID: self.topic, partition: index),
                    leaderEpoch: leaderEpoch ?? state.leaderEpoch, content)
            }
            let message = BrokerStatements(
                broker: broker, brokerEpoch: try brokerEpoch ?? #require(self.test.image.brokers[broker]).epoch,
                statements: statements)
            return try self.test.run { $0.receive(message, context: $1) }.response
        }

        mutating func recover(leader: NodeID? = nil, isDryRun: Bool = false) throws -> CommandResult<
            MetadataRecord, [RecoveryOutcome]
        > {
            let request = RecoveryRequest(
                partitions: [UncleanRecoveryTests.name], leader: leader, isDryRun: isDryRun, principal: "User:a")
            return try self.test.run { $0.recover(request, context: $1) }
        }

        /// The broker returns after a crash.
        mutating func restart(_ broker: NodeID) throws {
            self.test.controller.brokerConnectionLost(broker, now: self.test.now)
            try self.test.tick(after: .milliseconds(200))
            #expect(try self.test.register(broker, incarnation: 2).response.errorCode == .noError)
            try self.test.heartbeat(broker)
        }
    }

    /// A log whose records from offset 4 on are of `epoch`.
    private func log(epoch: LeaderEpoch = 0, end: Offset, highWatermark: Offset = 0) -> ReplicaStatement.Content {
        let epochs = [ReplicaLog.EpochStart(0, at: 0)] + (epoch > 0 ? [ReplicaLog.EpochStart(epoch, at: 4)] : [])
        return .log(ReplicaLog(epochs: epochs, endOffset: end, highWatermark: highWatermark))
    }

    @Test("The highest epoch wins over the longest log, as soon as all live replicas have answered")
    func highestEpoch() throws {
        var outage = try Outage(isAllowed: true)
        try outage.state(self.log(end: 100), from: 1)
        #expect(try outage.test.tick() == [])
        try outage.state(self.log(epoch: 1, end: 6), from: 2)
        let result = try outage.test.run { $0.tick(now: $1.now, time: $1.time, appendOffset: $1.appendOffset) }
        #expect(result.isAtomic)
        #expect(
            result.records.first
                == partitionChange(outage.topic, isr: [2], leader: 2, elr: [], lastKnownELR: [], recovery: 1))
        let report = try #require(outage.reports.first)
        #expect(report.trigger == .config)
        #expect(report.replicas.map { $0.answer?.divergence } == [nil, 4, 6])
        #expect(report.possible == LossReport.Span(firstOffset: 4, endOffset: nil))
        #expect(try outage.test.replay().lossReports.all == [report])
    }

    @Test("A last leader with a damaged log waits for a replica that is starting", arguments: [true, false])
    func startingReplica(isStaleOneUp: Bool) throws {
        var outage = try Outage(isAllowed: false, minInsyncReplicas: 2)
        if !isStaleOneUp { try outage.test.heartbeat(1, wantFence: true) }
        try outage.restart(0)
        try outage.state(self.log(end: 5), from: 0)
        try outage.state(self.log(end: 2), from: 1)
        outage.test.controller.brokerConnectionLost(2, now: outage.test.now)
        try outage.test.tick(after: .milliseconds(200))
        #expect(try outage.test.register(2, incarnation: 2).response.errorCode == .noError)
        for _ in 0..<10 { try outage.test.tick(after: .seconds(1)) }
        #expect(try outage.test.partition(outage.topic).eligibleLeaders == [] && outage.leader == .none)
        try outage.test.heartbeat(2)
        try outage.state(self.log(end: 20), from: 2)
        try outage.test.tick()
        #expect(try outage.leader == 2)
    }

    @Test(
        "The wait for a starting replica outlasts a long outage and a change of controller", arguments: [true, false])
    func lateStart(changesController: Bool) throws {
        var outage = try Outage(isAllowed: false, minInsyncReplicas: 2)
        outage.test.controller.brokerConnectionLost(2, now: outage.test.now)
        try outage.test.tick(after: .milliseconds(200))
        #expect(try outage.test.register(2, incarnation: 2).response.errorCode == .noError)
        for _ in 0..<600 { try outage.test.tick(after: .seconds(1)) }
        #expect(try outage.test.register(2, incarnation: 3).response.errorCode == .noError)
        if changesController {
            outage.test.controller = Controller(
                configuration: outage.test.controller.configuration, rules: TestRules(),
                image: try outage.test.replay(), random: SeededRandom(seed: 1), now: outage.test.now)
        }
        try outage.restart(0)
        try outage.state(self.log(end: 5), from: 0)
        try outage.test.tick(after: .seconds(2))
        try outage.test.heartbeat(2, wantFence: true)
        for _ in 0..<10 { try outage.test.tick(after: .seconds(1)) }
        #expect(try outage.leader == .none)
        try outage.test.heartbeat(2)
        try outage.state(self.log(end: 20), from: 2)
        try outage.test.tick(after: .seconds(1))
        #expect(try outage.leader == 2)
    }

    @Test("A broker that starts again and again delays an election for five minutes")
    func endlessStart() throws {
        var outage = try Outage(isAllowed: false, minInsyncReplicas: 2)
        try outage.restart(0)
        for broker: NodeID in [0, 1] { try outage.state(self.log(end: 5), from: broker) }
        outage.test.controller.brokerConnectionLost(2, now: outage.test.now)
        try outage.test.tick(after: .milliseconds(200))
        for _ in 0..<10 {
            #expect(try outage.leader == .none)
            #expect(try outage.test.register(2, incarnation: 2).response.errorCode == .noError)
            for _ in 0..<30 { try outage.test.tick(after: .seconds(1)) }
            for broker: NodeID in [0, 1] { try outage.test.heartbeat(broker) }
        }
        try outage.test.tick(after: .seconds(1))
        #expect(try outage.leader == 0)
    }

    @Test("Records of an epoch that has not begun do not count")
    func futureEpoch() throws {
        var outage = try Outage(isAllowed: true)
        try outage.state(self.log(end: 100), from: 1)
        try outage.state(self.log(epoch: 64, end: 6), from: 2)
        try outage.test.tick()
        #expect(try outage.leader == 1)
    }

    @Test("A cancellation that deletes added replicas and elects one that is not in sync is reported")
    func cancellation() throws {
        var outage = try Outage(isAllowed: true)
        try outage.test.start([3])
        for replicas: [NodeID]? in [[1, 2, 3], nil] {
            var request = AlterPartitionReassignmentsRequest()
            request.topics = [.init()]
            request.topics[0].name = "t"
            request.topics[0].partitions = [.init()]
            request.topics[0].partitions[0].replicas = replicas
            try outage.test.run { $0.alterPartitionReassignments(request, context: $1) }
        }
        #expect(outage.reports.map(\.leader) == [1])
        #expect(outage.reports.map(\.isAlarming) == [true])
        #expect(outage.reports.first?.replicas.map(\.id) == [1, 2, 3, 0])
    }

    @Test("A replica that does not answer within five seconds comes last")
    func silence() throws {
        var outage = try Outage(isAllowed: true)
        try outage.state(self.log(end: 0), from: 2)
        #expect(try outage.test.tick() == [])
        #expect(try outage.test.tick(after: .milliseconds(4999)) == [])
        _ = try outage.test.tick(after: .milliseconds(1))
        #expect(try outage.leader == 2)
    }

    @Test("Answers of an earlier process or leader epoch do not count")
    func staleAnswers() throws {
        var outage = try Outage(isAllowed: true)
        let epoch = try #require(outage.test.image.brokers[2]).epoch
        try outage.state(self.log(end: 100), from: 2)
        try outage.restart(2)
        #expect(try outage.state(self.log(end: 100), from: 2, brokerEpoch: epoch) == .staleBrokerEpoch)
        try outage.state(self.log(end: 100), from: 2, leaderEpoch: 0)
        try outage.state(self.log(end: 5), from: 1)
        #expect(try outage.test.tick() == [])
        try outage.state(self.log(end: 3), from: 2)
        _ = try outage.test.tick()
        #expect(try outage.leader == 1)
    }

    @Test("Without permission only a request elects, and a dry run tells its result")
    func dryRun() throws {
        var outage = try Outage(isAllowed: false)
        try outage.state(self.log(end: 5), from: 1)
        try outage.state(self.log(end: 8), from: 2)
        #expect(try outage.test.tick(after: .seconds(10)) == [])
        let dry = try outage.recover(isDryRun: true)
        #expect(dry.records == [])
        #expect(dry.response.map(\.leader) == [2])
        #expect(try outage.recover().response == dry.response)
        #expect(outage.reports == dry.response.compactMap(\.report))
        #expect(try outage.recover().response == [.init(partition: Self.name, error: .electionNotNeeded, leader: 2)])
    }

    @Test("An operator may choose any running replica, and learns what that loses")
    func chosenLeader() throws {
        var outage = try Outage(isAllowed: false)
        try outage.state(self.log(end: 5), from: 1)
        try outage.state(self.log(end: 8, highWatermark: 7), from: 2)
        for broker: NodeID in [0, 7] {
            #expect(try outage.recover(leader: broker).response.map(\.error) == [.eligibleLeadersNotAvailable])
        }
        #expect(try outage.recover(leader: 1).response.map { $0.report?.certain } == [5..<7])
        #expect(try outage.leader == 1)
    }

    @Test("A request waits for the answers of live replicas, but not longer than five seconds")
    func waitingRequest() throws {
        var outage = try Outage(isAllowed: false)
        let start = outage.test.now
        func waits(after time: Interval) -> Bool {
            outage.test.controller.awaitsAnswers(for: [Self.name], arrival: start, now: start + time)
        }
        #expect(waits(after: .seconds(1)))
        #expect(!waits(after: .seconds(5)))
        try outage.state(self.log(end: 5), from: 1)
        #expect(waits(after: .seconds(2)))
        try outage.state(self.log(end: 8), from: 2)
        #expect(!waits(after: .seconds(2)))
    }

    @Test(
        "The last leader returns without permission, and gives way only to a log that continues its own",
        arguments: [(0, 9, 0), (0, 12, 1), (1, 12, 0)] as [(LeaderEpoch, Offset, NodeID)])
    func lastLeader(epoch: LeaderEpoch, end: Offset, leader: NodeID) throws {
        var outage = try Outage(isAllowed: false)
        try outage.restart(0)
        try outage.state(self.log(end: 9), from: 0)
        try outage.state(self.log(epoch: epoch, end: end), from: 1)
        try outage.state(self.log(end: 2), from: 2)
        _ = try outage.test.tick()
        #expect(try outage.leader == leader)
        #expect(outage.reports.map(\.trigger) == [.lastLeader])
    }

    @Test(
        "A last leader without its log waits for silent replicas, unless an unclean election is allowed or asked for",
        arguments: [false, true])
    func blankLastLeader(isAllowed: Bool) throws {
        var outage = try Outage(isAllowed: isAllowed)
        try outage.restart(0)
        try outage.state(.log(ReplicaLog(epochs: [], endOffset: 0, highWatermark: 0, isNew: true)), from: 0)
        try outage.state(self.log(end: 9), from: 2)
        for _ in 0..<2 { _ = try outage.test.tick(after: .seconds(10)) }
        #expect(try outage.leader == (isAllowed ? 2 : .none))
        if !isAllowed { _ = try outage.recover() }
        #expect(outage.reports.map(\.leader) == [2])
        #expect(outage.reports.first?.replicas.map(\.hasLostLog) == [true, false, false])
        #expect(outage.reports.first?.replicas.map(\.wasInSync) == [true, false, false])
    }

    @Test("The lost log of the last leader is recorded once, and an operator's election avoids it")
    func lostLastLog() throws {
        var outage = try Outage(isAllowed: false)
        try outage.restart(0)
        try outage.state(.log(ReplicaLog(epochs: [], endOffset: 0, highWatermark: 0, isNew: true)), from: 0)
        #expect(try outage.test.tick().count == 1)
        #expect(try outage.test.partition(outage.topic).lastKnownEligibleLeaders == [0, 1, 2])
        #expect(try outage.test.tick(after: .seconds(10)) == [])
        _ = try outage.recover()
        #expect(try outage.leader == 1)
    }

    @Test("An election avoids the lost log also while an eligible replica is down")
    func lostLogBesideEligible() throws {
        var outage = try Outage(isAllowed: false, minInsyncReplicas: 2)
        try outage.restart(0)
        try outage.state(.log(ReplicaLog(epochs: [], endOffset: 0, highWatermark: 0, isNew: true)), from: 0)
        #expect(try outage.test.partition(outage.topic).eligibleLeaders == [2])
        _ = try outage.recover()
        #expect(try outage.leader == 1)
    }

    @Test("A restored partition waits only for the replicas whose brokers have started", arguments: [false, true])
    func restoredPartition(isRestored: Bool) throws {
        var outage = try Outage(isAllowed: false)
        var record = PartitionChangeRecord()
        record.topicId = outage.topic
        record.partitionId = 0
        record.directories = [TestController.directory(of: 0), TestController.directory(of: 1), DirectoryID.migrating]
        if isRestored { record.leaderRecoveryState = LeaderRecoveryState.recovering.rawValue }
        let restored = [MetadataRecord.partitionChange(record)]
        try outage.test.run { _, _ in CommandResult(records: restored, response: ErrorCode.noError) }
        try outage.test.heartbeat(2, wantFence: true)
        try outage.restart(0)
        try outage.state(.log(ReplicaLog(epochs: [], endOffset: 0, highWatermark: 0, isNew: true)), from: 0)
        for _ in 0..<2 { _ = try outage.test.tick(after: .seconds(10)) }
        #expect(try outage.leader == .none)
        try outage.state(self.log(end: 9), from: 1)
        _ = try outage.test.tick()
        #expect(try outage.leader == (isRestored ? 1 : .none))
    }

    @Test("A returning replica completes the stored report")
    func completion() throws {
        var outage = try Outage(isAllowed: true)
        for broker: NodeID in [1, 2] { try outage.state(self.log(end: 5), from: broker) }
        _ = try outage.test.tick()
        #expect(outage.reports.map(\.verdict) == [.possible])
        try outage.state(.returned(LostTail(firstOffset: 5, endOffset: 9, lastEpoch: 0, highWatermark: 9)), from: 0)
        #expect(outage.reports.map(\.certain) == [5..<9])
    }

    @Test("More partitions than one tick elects all get a leader, and the reports stay bounded")
    func manyPartitions() throws {
        var outage = try Outage(isAllowed: true, partitions: 1200)
        try outage.state(self.log(end: 5), from: 1)
        try outage.state(self.log(end: 8), from: 2)
        _ = try outage.test.tick()
        #expect(Set(try outage.test.leaders(outage.topic)) == [2])
        #expect(outage.reports.count == LossReportStore.countMax)
        let notices = [Offset(0), Offset(.max), Offset(.max)].map { outage.test.controller.takeLossNotices(upTo: $0) }
        let elections = notices[1].filter { if case .automaticElection = $0 { true } else { false } }
        #expect(notices.map(\.count) == [0, 1400, 0])
        #expect(elections.count == 1200)
    }
}
