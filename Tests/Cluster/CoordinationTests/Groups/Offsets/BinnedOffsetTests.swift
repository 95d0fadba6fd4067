import Coordination
import Core
import Messages
import Metadata
import Testing
import Wire

/// The group `g` has the offset 7 in the first of the two partitions of `t`, which then enters the bin.
struct BinnedOffsetTests {
    private let harness = GroupHarness()
    private let id = GroupHarness.topicID(1)
    private let namesake = GroupHarness.topicID(2)

    init() throws {
        try self.harness.createTopics(["t": 2])
        try self.commit(7, in: self.id)
    }

    private func commit(_ offset: Offset, in topic: TopicID) throws {
        var request = GroupHarness.commitRequest("g", [0: offset])
        request.topics[0].topicId = topic
        _ = try self.harness.ask(.commitOffsets(request))
    }

    /// The metadata with `t` in the bin.
    private func binned(hasNamesake: Bool) throws -> MetadataImage {
        let topic = try #require(self.harness.image.topic(id: self.id))
        let entry = BinEntry(
            of: topic, isCloud: false, offset: 50, time: GroupHarness.start, expiry: GroupHarness.start, user: "")
        var removal = RemoveTopicRecord()
        removal.topicId = self.id
        var image = self.harness.image
        let config = BinEntry.resource(of: self.id).record(key: BinEntry.key, value: entry.hexadecimal)
        try image.apply(.config(config), at: 100, epoch: 0)
        try image.apply(.removeTopic(removal), at: 101, epoch: 0)
        guard hasNamesake else { return image }
        var creation = TopicRecord()
        creation.name = "t"
        creation.topicId = self.namesake
        try image.apply(.topic(creation), at: 102, epoch: 0)
        return image
    }

    /// Lets the cleanup run, brings `original` back, and returns the offsets that the next coordinator has.
    private func undelete(_ original: MetadataImage) throws -> [Offset] {
        self.harness.advance(.seconds(5))
        self.harness.publish(original)
        self.harness.advance(.seconds(5))
        try self.harness.takeOver()
        return try self.harness.fetch("g", [0, 1, 2], topicID: self.id)
    }

    @Test("A commit for a namesake before the cleanup does not replace the offset")
    func earlyCommit() throws {
        let original = self.harness.image
        self.harness.deleteTopic("t", id: self.id, leaving: try self.binned(hasNamesake: true))
        try self.commit(2, in: self.namesake)
        #expect(try self.harness.fetch("g", [0], topicID: self.namesake) == [2])
        #expect(try self.undelete(original) == [7, -1, -1])
    }

    @Test(
        "An added partition gets its start although the topic enters the bin before that is stored",
        arguments: [false, true], [false, true])
    func addedPartition(seesGrowthFirst: Bool, failsOver: Bool) throws {
        try self.harness.createTopics(["t": 3])
        let growth = PartitionGrowth(topic: self.id, partitions: 2..<3, time: GroupHarness.start)
        let config = PartitionGrowth.resource.record(key: growth.key, value: growth.value)
        var original = self.harness.image
        try original.apply(.config(config), at: 99, epoch: 0)
        if seesGrowthFirst { self.harness.publish(original) }
        var image = try self.binned(hasNamesake: false)
        try image.apply(.config(config), at: 102, epoch: 0)
        self.harness.deleteTopic("t", id: self.id, leaving: image)
        if failsOver { try self.harness.takeOver() }
        #expect(try self.undelete(original) == [7, -1, 0])
    }

    @Test("A transaction's commit for a namesake waits for the cleanup")
    func earlyTransaction() throws {
        let original = self.harness.image
        self.harness.deleteTopic("t", id: self.id, leaving: try self.binned(hasNamesake: true))
        var request = TxnOffsetCommitRequest()
        request.groupId = "g"
        request.producerId = 1
        request.topics = [.init()]
        request.topics[0].name = "t"
        request.topics[0].topicId = self.namesake
        request.topics[0].partitions = [.init()]
        var codes: [ErrorCode] = []
        for _ in 0..<2 {
            let answer = try self.harness.ask(.commitTransactionOffsets(request))
            guard case .commitTransactionOffsets(let response) = answer else { throw UnexpectedAnswer() }
            codes.append(response.topics[0].partitions[0].errorCode)
            self.harness.advance(.seconds(1))
        }
        #expect(codes == [.coordinatorLoadInProgress, .noError])
        self.harness.endTransaction(of: TransactionalProducer(id: 1, epoch: 0), isCommit: true)
        #expect(try self.undelete(original) == [7, -1, -1])
    }
}
