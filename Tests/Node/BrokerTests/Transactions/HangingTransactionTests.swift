import Assembly
import Coordination
import Core
import Messages
import Metadata
import Serving
import Testing
import Wire

/// Transactions whose records are older than any transaction may be.
@Suite struct HangingTransactionTests {
    private let node: TestNode

    init() throws {
        self.node = try TestNode(
            seed: 31,
            properties: [
                "transaction.state.log.num.partitions": "1", "transaction.state.log.replication.factor": "1",
                "transaction.state.log.min.isr": "1", "apus.transaction.hanging.abort.ms": "1000",
                "offsets.topic.replication.factor": "1", "share.coordinator.state.topic.num.partitions": "1",
            ])
        try self.node.start()
        try #require(self.node.runUntilServing())
        #expect(try self.node.createTopic("events") == .noError)
    }

    /// Appends a record of the transaction that was written two hours ago.
    private func produce(_ id: ProducerID, transactionalID: String) throws -> ErrorCode {
        var options = RecordBatchBuilder.Options()
        (options.producerID, options.producerEpoch, options.baseSequence) = (id, 0, 0)
        options.isTransactional = true
        var builder = RecordBatchBuilder(options)
        builder.append(timestamp: self.node.machine.wallClock - 7_200_000, key: nil, value: ByteSlice([1]))
        var partition = ProduceRequest.PartitionProduceData()
        partition.records = .bytes(try #require(try builder.finish(scratch: CompressionScratch())))
        var topic = ProduceRequest.TopicProduceData()
        topic.name = "events"
        topic.partitionData = [partition]
        var request = ProduceRequest()
        request.transactionalId = transactionalID
        request.acks = -1
        request.timeoutMs = 1000
        request.topicData = [topic]
        let peer = RawPeer(self.node)
        peer.send(.produce, 9) { request.encode(into: &$0, version: 9) }
        var reader = ByteReader(try #require(peer.answer()))
        _ = try reader.readInt32()
        try reader.skipTaggedFields()
        let response = try ProduceResponse(from: &reader, version: 9)
        return response.responses[0].partitionResponses[0].errorCode
    }

    private func lastStableOffset() throws -> Offset {
        var partition = ListOffsetsRequest.ListOffsetsPartition()
        partition.timestamp = -1
        var topic = ListOffsetsRequest.ListOffsetsTopic()
        topic.name = "events"
        topic.partitions = [partition]
        var request = ListOffsetsRequest()
        request.replicaId = -1
        request.isolationLevel = 1
        request.topics = [topic]
        return try #require(try self.node.ask(request).topics.first?.partitions.first).offset
    }

    private func pass(minutes: Int64) {
        _ = self.node.machine.run(for: .seconds(60 * minutes)) { false }
    }

    @Test("A transaction that no coordinator knows is aborted after two checks")
    func unknownTransaction() throws {
        #expect(try self.node.alterBroker("transaction.partition.verification.enable", to: "false") == .noError)
        #expect(try self.produce(77, transactionalID: "gone") == .noError)
        #expect(try self.lastStableOffset() == 0)
        self.pass(minutes: 1)
        #expect(try self.lastStableOffset() == 0)
        self.pass(minutes: 2)
        // The record and the marker.
        #expect(try self.lastStableOffset() == 2)
        self.node.kill()
    }

    @Test("A share group with read_committed gets nothing of an open transaction, nor of it once it is aborted")
    func shareGroup() throws {
        defer { self.node.kill() }
        #expect(try self.node.alterBroker("transaction.partition.verification.enable", to: "false") == .noError)
        #expect(
            try self.node.alter(resourceType: 32, "queue", "share.isolation.level", to: "read_committed") == .noError)
        #expect(try self.produce(77, transactionalID: "gone") == .noError)
        try self.node.put([("k", "plain")], to: "events")
        let topic = try #require(self.node.node?.metadata.image.topic(named: "events"))
        let id = TopicIDPartition(topicID: topic.id, partition: 0)
        try self.node.initializeShare(id, ShareState(stateEpoch: 1, startOffset: 0))
        #expect(try ShareTestMember("a", self.node, reading: id).fetch() == "")
        self.pass(minutes: 3)
        #expect(try ShareTestMember("a", self.node, reading: id).fetch() == "1-1x1 [1]")
    }

    @Test("A transaction in progress stays, however old its records are")
    func ongoingTransaction() throws {
        var search = FindCoordinatorRequest()
        search.keyType = 1
        search.coordinatorKeys = ["live"]
        var creation = InitProducerIdRequest()
        creation.transactionalId = "live"
        creation.transactionTimeoutMs = 900_000
        (creation.producerId, creation.producerEpoch) = (.none, .none)
        var producer = InitProducerIdResponse()
        producer.errorCode = .notCoordinator
        for _ in 0..<100 where producer.errorCode != .noError {
            _ = try self.node.ask(search)
            producer = try self.node.ask(creation)
            _ = self.node.machine.run(for: .milliseconds(20)) { false }
        }
        #expect(producer.errorCode == .noError && producer.producerEpoch == 0)
        let peer = RawPeer(self.node)
        peer.send(.addPartitionsToTxn, 0) { writer in
            writer.writeString("live", compact: false)
            writer.writeInt64(producer.producerId.rawValue)
            writer.writeInt16(0)
            writer.writeInt32(1)
            writer.writeString("events", compact: false)
            writer.writeInt32(1)
            writer.writeInt32(0)
        }
        #expect(peer.answer() != nil)
        #expect(try self.produce(producer.producerId, transactionalID: "live") == .noError)
        self.pass(minutes: 5)
        #expect(try self.lastStableOffset() == 0)
        self.node.kill()
    }
}
