import Coordination
import Core
import Mirroring
import Replication
import Schemas
import Testing
import Wire

@testable import Metadata

/// The bytes follow the encoders of 0.2.0 and 0.3.0. Never change them.
struct ReleasedPayloadTests {
    let id = TopicIDPartition(topicID: TopicID(KafkaUUID(high: 1, low: 2)), partition: 3)

    @Test("Reports of brokers keep their bytes") func brokers() throws {
        let traffic = Traffic(bytesIn: 1, recordsIn: 2, bytesOut: 3)
        let remote = RemoteFigures(bytes: 7, lagBytes: 8, lagRecords: 9)
        let partition = PartitionReport(id: self.id, start: 4, end: 5, bytes: 6, remote: remote, traffic: traffic)
        try self.check(
            BrokerReport(
                version: "v", time: 10, traffic: traffic, replicas: 11, logBytes: 12, partitions: [partition],
                figures: [Figure(name: "n", subject: "s", value: 1.5)]),
            is: "000276140204061618020000000000000001000000000000000206080a0c010e101202040602026e02733ff800000000"
                + "0000")
        try self.check(BrokerTotals(time: 4, traffic: traffic, requests: 5, connections: 6), is: "00080204060a0c")
        let client = ConnectedClient(
            listener: "l", principal: "p", address: "a", port: 1, clientID: "c", softwareName: "s",
            softwareVersion: nil, connectedAt: 2, bytesIn: 3, bytesOut: 4, apis: [UsedAPI(key: 5, version: 6)])
        try self.check(
            ClientsReport(clients: [client], omitted: 7), is: "0002026c027002610201026301027300040608020a0c0e")
        try self.check(
            [PushingClient].self,
            keeps: "0002000000000000000100000000000000020270026101026301027300010201040602026e02026b02763ff800000000"
                + "00000100")
    }

    @Test("Reports of groups and queues keep their bytes") func groups() throws {
        let place = LogPlace(partition: self.id, offset: 4)
        let group = CoordinatedGroup(
            id: "g", type: "t", state: "s", protocolType: "p", members: 1, rebalances: 2,
            lastRebalance: Rebalance(time: 5, epoch: 6, cause: "c", reason: "r", duration: 7),
            commits: [ReportedCommit(position: place, time: 8)])
        try self.check(
            CoordinatedGroups([group]),
            is: "000202670274027302700204010a0c02630272010e010200000000000000010000000000000002060810",
            appending: "02010201")
        var log = UnreadLog(start: 1, end: 3, stableEnd: 2, first: .data(6), bytes: 4, logBytes: 5)
        log.skipped = 7
        try self.check(UnreadLogs([nil, log]), is: "0003000102060401080a010c03000e", appending: "030000030000")
        var delivery = QueueDelivery(partition: self.id)
        delivery.inFlightCount = 6
        delivery.redeliveredCount = 7
        try self.check(
            QueueReport(
                coordinated: [1],
                positions: [ReportedQueue(id: "q", entries: [QueuePosition(start: place, finishedCount: 5)])],
                deliveries: [ReportedQueue(id: "q", entries: [delivery])]),
            is: "00020202027101020000000000000001000000000000000206080a020271010200000000000000010000000000000002"
                + "060c000e00", appending: "01ff00020e51756575655265706f72742e3002030001")
    }

    @Test("A report of liveness keeps its fixed widths") func liveness() throws {
        var report = LivenessReport(broker: 1, epoch: 2, threshold: Threshold(.microseconds(3)))
        report.flushTime = .microseconds(4)
        report.loopStall = .microseconds(5)
        report.peers = [LivenessReport.Peer(id: 6, epoch: 7, silence: .microseconds(8))]
        try self.check(
            report,
            is: "000000000100000000000000020000000301000000000000000400000000000000050000000000020000000600000000"
                + "0000000700000008", appending: "ff0002114c6976656e6573735265706f72742e3002030000")
    }

    @Test("Loss reports and statements keep their bytes") func losses() throws {
        let log = ReplicaLog(epochs: [.init(1, at: 2)], endOffset: 9, highWatermark: 5)
        let tail = LostTail(
            firstOffset: 5, endOffset: 9, lastEpoch: 1, highWatermark: 6, times: 10...11, producers: [7])
        var report = LossReport(
            partition: self.id, topic: "t", leaderEpoch: 4, leader: 2, trigger: .request, time: 20, isTiered: true,
            replicas: [.init(id: 1, wasInSync: true, answer: .init(log, leader: nil))])
        _ = report.complete(by: 1, tail: tail, at: 21)
        let name = TopicPartition(topic: "t", partition: 3)
        try self.check(
            RecoveryOutcome(partition: name, leader: 2, report: report),
            is: "000274060000000401087265717565737400000000000000010000000000000002060274080428010202010102120a00"
                + "0001010a12020c020e0314162a")
        try self.check(
            RecoveryRequest(partitions: [name], leader: 2, isDryRun: true, principal: "p"), is: "00020274060104010270")
        let statements = [.log(log), .returned(tail)].map { ReplicaStatement(partition: self.id, leaderEpoch: 4, $0) }
        try self.check(
            BrokerStatements(broker: 1, brokerEpoch: 2, statements: statements),
            is: "0002040300000000000000010000000000000002060800020204120a0000000000000000010000000000000002060801"
                + "010a12020c020e031416")
        let beyondBounds = try ReplicaLog(payload: self.bytes("00020203121801"))
        #expect(beyondBounds == ReplicaLog(epochs: [.init(1, at: 0)], endOffset: 9, highWatermark: 9))
    }

    @Test("Links, their topics, changes and reports keep their bytes") func mirrors() throws {
        var link = MirrorLink(name: "l", id: 7, file: "f")
        link.topics = ["a"]
        link.copiesACLs = true
        link.throttle = 8
        link.storage = .cloud
        try self.check(
            MirrorChange.create(link), is: "0000026c0e026600076163746976650202610102032e2a010001100106636c6f756400",
            appending: "ff00090d4d6972726f724c696e6b2e30020300010d4d6972726f724c696e6b2e31020300000d4d6972726f724c"
                + "696e6b2e32020300000d4d6972726f724c696e6b2e33020300000d4d6972726f724c696e6b2e34020300010d4d"
                + "6972726f724c696e6b2e35020300000d4d6972726f724c696e6b2e36020300000d4d6972726f724c696e6b2e37"
                + "02030000")
        var topic = MirrorTopic(link: "l", sourceID: self.id.topicID, followsConfigs: true, at: 5)
        topic.safeSince = 4
        try self.check(
            topic, is: "00026c00000000000000010000000000000002010a0a6d6972726f72696e67000800",
            appending: "01010000ff00090b436f7079476170732e30020300000b436f7079476170732e3102030000"
                + "0b436f7079476170732e3202030000"
                + "0e4d6972726f72546f7069632e30020300010e4d6972726f72546f7069632e31020300010e4d"
                + "6972726f72546f7069632e32020300010e4d6972726f72546f7069632e3302030001"
                + "0e4d6972726f72546f7069632e3402030000")
        let followed = FollowedTopic(
            name: "t", sourceID: self.id.topicID, partitionCount: 2, configs: [.init("k", "v")])
        try self.check(
            MirrorChange.follow([followed], link: 7),
            is: "000602027400000000000000010000000000000002040102026b0276000e",
            appending: "ff000310466f6c6c6f776564546f7069632e300203000110466f6c6c6f776564546f7069632e3102030001")
        try self.check(
            MirrorChange.move([MovedTopic(self.id.topicID, .promote(ends: 9))], link: 7),
            is: "0008020000000000000001000000000000000208120e",
            appending: "0201ff00020d4d6f766564546f7069632e3002030001")
        try self.check(MirrorChange.self, keeps: "000a02020274030270022a04030e")
        try self.check(
            MirrorReport.self,
            keeps: "000200000000000000010000000000000002060204060800010a010c010e1012140001027001161801000202741a0204"
                + "61636c026e02720101")
    }

    @Test("Calls about the store keep their bytes") func store() throws {
        var report = FormerOwners.Report()
        report.isInformed = true
        report.claims[self.id] = .init(broker: 4, log: CacheClaim(epoch: 5, endOffset: 6, isFinal: true), store: .zero)
        try self.check(
            report,
            is: "00010000000100000000000000010000000000000002000000030000000400000005000000000000000601"
                + "00000000000000000000000000000000", appending: "00")
        let ages = try (0...5).map { try FormerOwners.Report(payload: self.bytes("0000000000000\($0)")).storeAge }
        #expect(ages == [.current, .older, .unexamined, .rolledBack, .unstamped, .unexamined])
        try self.check(
            TrialStep(store: self.id.topicID.uuid, initiator: 3, writer: 4, token: .zero),
            is: "000000000000000000010000000000000002000000030000000400000000000000000000000000000000")
        try self.check(TrialStep.Finding.altered, is: "03")
    }

    @Test("Claims on members and positions of the registry keep their bytes") func claimsAndPositions() throws {
        let member = ShareSessions.Key(group: "g", member: "m")
        let claim = MemberGate.Claim(broker: 1, number: 2)
        try self.check(ClaimCall(member: member, claim: claim, hasEnded: true), is: "000267026d020401")
        try self.check(RegistryPosition.self, keeps: "00000000000000000500000007")
    }

    /// - Parameter later: the fields that were appended after 0.3.0, which does not read them.
    private func check<Part: ReportPart & Equatable>(_ part: Part, is released: String, appending later: String = "")
        throws
    {
        #expect(try Part(payload: self.bytes(released)) == part)
        #expect(String(hexadecimalOf: part.payload.array) == released + later)
    }

    private func check<Part: ReportPart & Equatable>(_: Part.Type, keeps released: String) throws {
        try self.check(Part(payload: self.bytes(released)), is: released)
    }

    private func bytes(_ text: String) -> ByteSlice {
        let digits = text.compactMap(\.hexDigitValue)
        return ByteSlice(stride(from: 0, to: digits.count, by: 2).map { UInt8(digits[$0] << 4 | digits[$0 + 1]) })
    }
}
