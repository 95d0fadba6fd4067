import Core
import Messages
import Metadata
import Raft
import Testing
import Wire

@testable import Operations

struct RecoveryPlanTests {
    private func plan(
        _ state: PartitionState, hasELR: Bool = true, isCloud: Bool = false, logs: [NodeID: (LeaderEpoch, Offset)?]
    ) throws -> RecoveryPlan {
        let records = Sample.records(state, hasELR: hasELR, isCloud: isCloud)
        return try RecoveryPlan(logs.map { Sample.report($0.key, records: records, log: $0.value) })
    }

    private func led(by node: NodeID, replicas: [NodeID] = [1, 2, 3], after epoch: LeaderEpoch) -> PartitionState {
        Sample.state(
            replicas: replicas, isr: [], leader: .none, epoch: epoch + MetadataLeap.epochs, eligible: [node],
            lastKnown: [node])
    }

    @Test("The best metadata log has the highest epoch and then the highest offset, also on a broker")
    func bestLog() throws {
        var longest = Sample.report(1, end: (3, 900))
        longest.quorumEpoch = 8
        let reports = [
            longest, Sample.report(2, end: (4, 200)), Sample.report(4, end: (4, 201), isController: false),
        ]
        let plan = try RecoveryPlan(reports)
        #expect(plan.source.id == 4)
        #expect(plan.voter == Voter(key: reports[1].key, endpoints: reports[1].endpoints))
        #expect(plan.start == OffsetAndEpoch(offset: 900 + MetadataLeap.offsets, epoch: 8 + MetadataLeap.epochs))
        #expect(plan.image.brokers.values.map(\.isFenced) == [true, true, true])
        #expect(plan.missingBrokers == [3])
    }

    @Test("An empty controller can be the voter, and counts as a lost one")
    func emptyVoter() throws {
        let reports = [Sample.report(1), Sample.report(2, end: (0, 0), records: [])]
        let plan = try RecoveryPlan(reports, voter: 2)
        #expect(plan.voter.key.id == 2 && plan.source.id == 1)
        #expect(plan.lostVoters == [2, 3] && !plan.hasMajority)
        #expect(try RecoveryPlan([Sample.report(1), Sample.report(3)]).hasMajority)
    }

    @Test("The id depends on the reports and the voter, but not on their order")
    func planID() throws {
        let reports = [Sample.report(1), Sample.report(2)]
        let id = try RecoveryPlan(reports).id
        #expect(try RecoveryPlan(reports.reversed(), voter: 1).id == id)
        #expect(try RecoveryPlan(reports, voter: 2).id != id)
        #expect(try RecoveryPlan([reports[0]]).id != id)
    }

    @Test("Reports that cannot give a quorum are refused")
    func refusals() {
        let (one, broker) = (Sample.report(1), Sample.report(4, isController: false))
        var foreign = Sample.report(2)
        foreign.clusterID = "other"
        var invalid = one
        invalid.metadata.append(ByteSlice([1, 2, 3]))
        #expect(refusal { try RecoveryPlan([one, foreign]) } == .otherCluster)
        #expect(refusal { try RecoveryPlan([one, broker, one]) } == .duplicateReport)
        #expect(refusal { try RecoveryPlan([]) } == .noMetadata)
        #expect(refusal { try RecoveryPlan([Sample.report(1, records: [])]) } == .noMetadata)
        #expect(refusal { try RecoveryPlan([broker]) } == .unusableVoter)
        #expect(refusal { try RecoveryPlan([one, broker], voter: 4) } == .unusableVoter)
        #expect(refusal { try RecoveryPlan([invalid]) } == .damagedReport)
        #expect(refusal { try RecoveryPlan([Sample.report(1, end: (LeaderEpoch(.max), 1))]) } == .damagedReport)
        #expect(refusal { try RecoveryPlan([Sample.report(1, log: (LeaderEpoch(.max), 1))]) } == .damagedReport)
    }

    @Test("Producer ids continue above those in the logs, except for ids that were never allocated")
    func producerIDs() throws {
        var reports = [Sample.report(1), Sample.report(2)]
        reports[0].producerID = ProducerID(1 << 40)
        reports[1].producerID = ProducerID(.max)
        #expect(try RecoveryPlan(reports).image.nextProducerID == ProducerID(1 << 40 + MetadataLeap.producerIDs))
    }

    @Test("The best log leads in a higher epoch, whatever the outdated ISR says")
    func bestReplica() throws {
        let outdated = Sample.state(isr: [1], leader: 1)
        let plan = try self.plan(outdated, logs: [1: (5, 90), 2: (7, 60), 3: (7, 61)])
        #expect(plan.image.partition(Sample.orders) == self.led(by: 3, after: 7))
        #expect(plan.corrected == [Sample.orders])
        let withoutELR = try self.plan(outdated, hasELR: false, logs: [1: (5, 90), 2: (7, 60)])
        #expect(
            withoutELR.image.partition(Sample.orders)
                == Sample.state(isr: [2], leader: .none, epoch: 7 + MetadataLeap.epochs))
    }

    @Test("Among equal logs the leader stays")
    func equalReplicas() throws {
        let plan = try self.plan(Sample.state(isr: [1, 2, 3], leader: 2), logs: [1: (5, 9), 2: (5, 9), 3: (5, 9)])
        #expect(plan.image.partition(Sample.orders) == self.led(by: 2, after: 5))
        #expect(plan.corrected.isEmpty && plan.waiting.isEmpty && plan.unknownLogs.isEmpty)
    }

    @Test("A replica that is out of sync leads only if no in-sync one can have more")
    func outOfSync() throws {
        let state = Sample.state(isr: [1], leader: 1)
        let absent = try self.plan(state, logs: [2: (5, 9)])
        #expect(absent.image.partition(Sample.orders) == self.led(by: 1, after: 5))
        #expect(absent.waiting == [Sample.orders])
        let wiped = try self.plan(state, logs: [1: nil, 2: (5, 9)])
        #expect(wiped.image.partition(Sample.orders) == self.led(by: 2, after: 5))
        let electedLater = try self.plan(state, logs: [2: (6, 9)])
        #expect(electedLater.image.partition(Sample.orders) == self.led(by: 2, after: 6))
        #expect(wiped.waiting.isEmpty && electedLater.waiting.isEmpty)
    }

    @Test("After the last leader has lost its log, a partition waits for the reports of all replicas")
    func lostLastLog() throws {
        let state = Sample.state(isr: [], leader: .none, lastKnown: [1, 2, 3])
        #expect(try self.plan(state, logs: [1: (-1, 0), 2: (5, 3)]).waiting == [Sample.orders])
        let whole = try self.plan(state, logs: [1: (-1, 0), 2: (5, 3), 3: (5, 9)])
        #expect(whole.image.partition(Sample.orders) == self.led(by: 3, after: 5))
        #expect(whole.corrected == [Sample.orders])
    }

    @Test("A broker that a lost reassignment has given the best log becomes a replica; a leftover does not")
    func lostReassignment() throws {
        let state = Sample.state(replicas: [1], isr: [1], leader: 1)
        let plan = try self.plan(state, logs: [1: nil, 2: (6, 9), 3: (2, 4)])
        #expect(plan.image.partition(Sample.orders) == self.led(by: 2, replicas: [1, 2], after: 6))
        #expect(plan.unknownLogs.map(\.node) == [3])
    }

    @Test("A cloud partition keeps its owner in a higher epoch, and its caches are explained")
    func cloudPartition() throws {
        let plan = try self.plan(Sample.state(replicas: [1], isr: [1], leader: 1), isCloud: true, logs: [2: (9, 9)])
        #expect(
            plan.image.partition(Sample.orders)
                == Sample.state(replicas: [1], isr: [1], leader: .none, epoch: 9 + MetadataLeap.epochs))
        #expect(plan.unknownLogs.isEmpty && plan.waiting.isEmpty)
    }

    @Test("Logs of unknown topics and partitions are listed, and do not count for a namesake")
    func unknownLogs() throws {
        var report = Sample.report(1, log: (5, 9))
        var (recreated, added) = (report.logs[0], report.logs[0])
        recreated.topicID = TopicID(KafkaUUID(high: 8, low: 8))
        recreated.end.epoch = 50
        added.name = TopicPartition(topic: "orders", partition: 1)
        report.logs += [recreated, added]
        let plan = try RecoveryPlan([report])
        #expect(plan.unknownLogs == [.init(node: 1, log: recreated), .init(node: 1, log: added)])
        #expect(plan.image.partition(Sample.orders) == self.led(by: 1, after: 5))
    }

    @Test("A partition has a loss report unless all its replicas are known to have a prefix of the leader's log")
    func lossReports() throws {
        func losses(_ state: PartitionState, _ logs: [NodeID: (LeaderEpoch, Offset)?]) throws -> [LossReport] {
            try self.plan(state, logs: logs).image.lossReports.all
        }
        #expect(try losses(Sample.inSync, [1: (5, 9), 2: (5, 8), 3: (5, 9)]).isEmpty)
        let report = try #require(try losses(Sample.inSync, [1: (5, 9), 2: (4, 12)]).first)
        // Above its high watermark, a later leader may have acknowledged other records.
        #expect(report.possible == LossReport.Span(firstOffset: 0, endOffset: nil))
        #expect(report.replicas.filter(report.awaits).map(\.id) == [2, 3])
        #expect(try losses(Sample.state(isr: [1], leader: 1), [2: (5, 9)]).map(\.leader) == [NodeID.none])
    }

    @Test("The logs of two recoveries are never mixed", arguments: [[], ["a"]])
    func rivalLogs(plans: [String]) throws {
        let records = Sample.records() + [QuorumLineage(plans: plans).record]
        var reports = [Sample.report(1, records: records, log: (7, 9)), Sample.report(2, log: (7, 10))]
        reports[0].logs[0].plan = "a"
        reports[1].logs[0].plan = "b"
        let plan = try RecoveryPlan(reports)
        #expect(plan.unknownLogs.map(\.node) == [plans.isEmpty ? 1 : 2])
        #expect(plan.image.quorumLineage.plans == plans + [plan.id])
    }

    @Test("A plan is refused while another quorum of its cluster has a leader or a majority")
    func liveQuorum() throws {
        let plan = try RecoveryPlan([Sample.report(1)])
        func old(_ node: NodeID, _ phase: QuorumStanding.Phase, cluster: String = "one") -> QuorumStanding {
            QuorumStanding(clusterID: cluster, node: node, plans: [], phase: phase, endOffset: 9, voterCount: 3)
        }
        #expect(refusal { try plan.check(against: [old(2, .serving)]) } == .liveQuorum)
        #expect(refusal { try plan.check(against: [old(2, .leaderless), old(3, .leaderless)]) } == .liveQuorum)
        try plan.check(against: [old(2, .leaderless), old(2, .leaderless), old(3, .serving, cluster: "two")])
    }

    @Test("Of two quorums that serve, the later recovery goes on, and of rivals that with more voters")
    func replacedQuorum() {
        func serving(_ plans: [String], voters: Int) -> QuorumStanding {
            QuorumStanding(
                clusterID: "one", node: 1, plans: plans, phase: .serving,
                endOffset: Offset(plans.isEmpty ? 9 : MetadataLeap.offsets),
                voterCount: voters)
        }
        let ascending = [
            serving([], voters: 3), serving(["b"], voters: 1), serving(["c"], voters: 1), serving(["a"], voters: 3),
        ]
        for (index, own) in ascending.enumerated() {
            #expect(ascending.map(own.isReplaced) == ascending.indices.map { $0 > index })
        }
        var behind = ascending[0]
        behind.endOffset = ascending[1].endOffset - 1
        #expect(!behind.isReplaced(by: ascending[1]))
    }

    @Test("Two beginnings of one plan are rivals, and a node that has only the plan joins either")
    func begunTwice() {
        let lineage = QuorumLineage(plans: ["a"]).begun(random: 1)
        let plans = ["a", "a.1", "a.2"]
        #expect(plans.map { lineage.relation(of: $0) } == [.same, .same, .rival])
        let own = QuorumStanding(clusterID: "one", node: 1, plans: lineage.plans, phase: .serving, endOffset: 9)
        let others = plans.map {
            QuorumStanding(clusterID: "one", node: 2, plans: [$0], phase: .serving, endOffset: 9, voterCount: 3)
        }
        #expect(others.map(own.isReplaced) == [false, false, true])
    }

    @Test("A voter that has served yields to every quorum that serves")
    func restartedVoter() {
        let leap = Offset(MetadataLeap.offsets)
        let own = QuorumStanding(clusterID: "one", node: 1, plans: ["a"], phase: .waiting, endOffset: leap)
        func yields(to plans: [String], at end: Offset) -> Bool {
            let other = QuorumStanding(clusterID: "one", node: 2, plans: plans, phase: .serving, endOffset: end)
            return own.obstacle(among: [other]) != nil
        }
        #expect(yields(to: [], at: 9))
        #expect(yields(to: [], at: QuorumStanding.unknownEnd))
        #expect(yields(to: [], at: MetadataLeap.raised(leap)))
        #expect(yields(to: ["b"], at: leap))
    }

    @Test("A voter that was recovered without a lineage yields to the old quorum, and not to its own")
    func withoutLineage() throws {
        let start = try RecoveryPlan([Sample.report(1)]).start
        #expect(QuorumLineage.hasLeapt(to: start.offset))
        #expect(!QuorumLineage.hasLeapt(to: 9))
        let own = QuorumStanding(clusterID: "one", node: 1, plans: [], phase: .waiting, endOffset: start.offset)
        let ends: [Offset] = [0, QuorumStanding.unknownEnd, 9, start.offset]
        let others = ends.map { QuorumStanding(clusterID: "one", node: 2, plans: [], phase: .serving, endOffset: $0) }
        let yields = others.map { own.obstacle(among: [$0]) != nil }
        #expect(yields == [false, true, true, false])
    }

    @Test("A restore explains one leap of the metadata", arguments: [false, true], [0, 1, 2])
    func restoredMetadata(isRestored: Bool, leaps: Int) throws {
        var record = ConfigRecord()
        record.resourceType = ConfigResource.defaultBroker.kind.rawValue
        record.resourceName = ConfigResource.defaultBroker.name
        record.name = CloudConfigKey.firstProducerID
        record.value = isRestored ? "7" : nil
        var image = MetadataImage()
        let offset: Int64 = Int64(leaps) * MetadataLeap.offsets + 9
        try image.apply(.config(record), at: Offset(offset), epoch: 1)
        let isUnexplained = leaps > (isRestored ? 1 : 0)
        #expect(image.mayLackTopics == isUnexplained)
    }

    @Test("A report of another version is refused")
    func otherVersion() {
        var bytes = Sample.report(1, log: (5, 9)).encoded()
        bytes[0] = 1
        let report = ByteSlice(bytes)
        #expect(throws: RecoveryError.self) { try NodeReport(decoding: report, name: "file") }
    }

    @Test("A report is read back, and refused if it is cut or has a changed byte")
    func reportFile() throws {
        var report = Sample.report(1, log: (5, 9))
        report.damage = "some"
        report.quorumEpoch = 4
        report.producerID = 12
        report.logs[0].plan = "a"
        report.controllers = ["h1:9093"]
        let bytes = report.encoded()
        #expect(bytes.first == 2)
        #expect(try NodeReport(decoding: ByteSlice(bytes), name: "file") == report)
        for index in bytes.indices {
            var changed = bytes
            changed[index] ^= 2
            for damaged in [changed, Array(bytes[..<index])] {
                #expect(refusal { try NodeReport(decoding: ByteSlice(damaged), name: "file") } == .damagedReport)
            }
        }
    }
}
