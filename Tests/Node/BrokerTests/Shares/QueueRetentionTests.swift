import ApusCore
import ClusterMetadata
import KafkaProtocol
import NodeAssembly
import Serving
import Shares
import Testing

/// The brokers keep records for 10 s, and each record has a segment of its own.
@Suite struct QueueRetentionTests {
    private let test: TestNode

    init() throws {
        self.test = try TestNode.sharing(
            seed: 1,
            [
                "log.retention.ms": "10000", "log.retention.check.interval.ms": "1000",
                "log.initial.task.delay.ms": "0",
                "apus.share.hold.ms": "100000",
            ])
        #expect(try self.test.createTopic("jobs", ["internal.segment.bytes": "300"]) == .noError)
    }

    private func fill(_ topic: String) throws {
        try self.test.put((0..<4).map { _ in ("k", String(repeating: "v", count: 130)) }, to: topic)
    }

    /// The log start offset after this time.
    private func start(of topic: String, after seconds: Int64) throws -> Offset? {
        _ = self.test.machine.run(for: .seconds(seconds)) { false }
        var request = ListOffsetsRequest()
        request.replicaId = .none
        request.topics = [.init()]
        request.topics[0].name = topic
        request.topics[0].partitions = [.init()]
        request.topics[0].partitions[0].timestamp = -2
        return try self.test.ask(request).topics.first?.partitions.first?.offset
    }

    private func beginGroup() throws -> TopicIDPartition {
        let topic = try #require(self.test.node?.metadata.image.topic(named: "jobs"))
        let id = TopicIDPartition(topicID: topic.id, partition: 0)
        try self.test.initializeShare(id, ShareState(stateEpoch: 1, startOffset: 0))
        return id
    }

    @Test("Retention stops at the first unfinished job, also after a restart, until the limit")
    func unfinished() throws {
        let member = ShareTestMember("a", self.test, reading: try self.beginGroup())
        #expect(try self.test.createTopic("other", [:]) == .noError)
        for topic in ["jobs", "other"] { try self.fill(topic) }
        #expect(try self.start(of: "jobs", after: 30) == 0)
        #expect(try self.start(of: "other", after: 0) == 4)
        #expect(try member.fetch { $0.maxRecords = 2 } == "0-1x1 [0, 1]")
        #expect(try member.acknowledge(.init(0, 1, .accept)) == .noError)
        #expect(try self.start(of: "jobs", after: 5) == 2)
        self.test.kill()
        try self.test.start()
        #expect(self.test.runUntilServing())
        #expect(try self.start(of: "jobs", after: 100) == 2)
        #expect(try self.start(of: "jobs", after: 20) == 4)
    }

    @Test("A dead-letter topic keeps its letters, unless it has a retention of its own")
    func letters() throws {
        _ = try self.beginGroup()
        #expect(try self.test.createTopic("dlq.jobs", ["errors.deadletterqueue.group.enable": "true"]) == .noError)
        try self.fill("dlq.jobs")
        #expect(try self.start(of: "dlq.jobs", after: 150) == 0)
        #expect(try self.test.alterTopic("dlq.jobs", "retention.ms", to: "10000") == .noError)
        #expect(try self.start(of: "dlq.jobs", after: 5) == 4)
    }
}
