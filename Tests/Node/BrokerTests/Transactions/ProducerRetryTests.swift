import Assembly
import Core
import Messages
import Testing
import Wire

/// Producers that send a batch again.
@Suite struct ProducerRetryTests {
    private let node: TestNode

    init() throws {
        self.node = try TestNode(seed: 41, properties: ["producer.id.expiration.check.interval.ms": "100"])
        try self.node.start()
        try #require(self.node.runUntilServing())
        #expect(try self.node.createTopic("events", ["max.message.bytes": "1000"]) == .noError)
        #expect(try self.node.createTopic("stamped", ["message.timestamp.type": "LogAppendTime"]) == .noError)
        self.pass(.seconds(1))
    }

    private func pass(_ interval: Interval) { _ = self.node.machine.run(for: interval) { false } }

    private func alter(_ key: String, to value: String) throws {
        #expect(try self.node.alterBroker(key, to: value) == .noError)
        self.pass(.milliseconds(500))
    }

    private func send(
        _ id: ProducerID, epoch: ProducerEpoch = 0, _ sequence: SequenceNumber, to name: String = "events",
        isTransactional: Bool = false, size: Int = 1, version: Int16 = 9, on connection: RawPeer? = nil
    ) throws -> ProduceResponse.PartitionProduceResponse {
        var options = RecordBatchBuilder.Options()
        (options.producerID, options.producerEpoch, options.baseSequence) = (id, epoch, sequence)
        options.isTransactional = isTransactional
        var builder = RecordBatchBuilder(options)
        let value = ByteSlice([UInt8](repeating: 1, count: size))
        builder.append(timestamp: self.node.machine.wallClock, key: nil, value: value)
        var partition = ProduceRequest.PartitionProduceData()
        partition.records = .bytes(try #require(try builder.finish(scratch: CompressionScratch())))
        var topic = ProduceRequest.TopicProduceData()
        topic.name = name
        topic.partitionData = [partition]
        var request = ProduceRequest()
        request.transactionalId = isTransactional ? "payments" : nil
        request.acks = -1
        request.timeoutMs = 1000
        request.topicData = [topic]
        let peer = connection ?? RawPeer(self.node)
        peer.send(.produce, version) { request.encode(into: &$0, version: version) }
        var reader = ByteReader(try #require(peer.answer()))
        _ = try reader.readInt32()
        try reader.skipTaggedFields()
        return try ProduceResponse(from: &reader, version: version).responses[0].partitionResponses[0]
    }

    @Test("A first batch that found no coordinator is not overtaken", arguments: [9, 11, 12] as [Int16])
    func withoutCoordinator(version: Int16) throws {
        #expect(try self.send(7, 0, isTransactional: true, version: version).errorCode == .notEnoughReplicas)
        try self.alter("transaction.partition.verification.enable", to: "false")
        #expect(try self.send(7, 1, isTransactional: true).errorCode == .outOfOrderSequenceNumber)
        #expect(try self.send(7, 0, isTransactional: true).baseOffset == 0)
        #expect(try self.send(7, 1, isTransactional: true).baseOffset == 1)
        self.node.kill()
    }

    @Test("A first batch that was too large is not overtaken, and a new epoch or the expiration starts again")
    func tooLarge() throws {
        try self.alter("transaction.partition.verification.enable", to: "false")
        for id: ProducerID in [7, 8] {
            #expect(try self.send(id, 0, isTransactional: true, size: 2000).errorCode == .messageTooLarge)
            #expect(try self.send(id, 1, isTransactional: true).errorCode == .outOfOrderSequenceNumber)
        }
        #expect(try self.send(7, epoch: 1, 3, isTransactional: true, size: 2000).errorCode == .messageTooLarge)
        #expect(try self.send(7, epoch: 1, 4, isTransactional: true).errorCode == .outOfOrderSequenceNumber)
        #expect(try self.send(7, epoch: 1, 3, isTransactional: true).baseOffset == 0)
        try self.alter("producer.id.expiration.ms", to: "100")
        #expect(try self.send(8, 1, isTransactional: true).baseOffset == 1)
        self.node.kill()
    }

    @Test("The batches in flight behind a refused one get its error, although the cause is gone")
    func behindRefusal() throws {
        let peer = RawPeer(self.node)
        func errors(_ sequences: SequenceNumber..., to topic: String) throws -> [ErrorCode] {
            try sequences.map { try self.send(7, $0, to: topic, on: peer).errorCode }
        }
        // Without a replica, nothing else could keep the second batch from being the producer's first.
        var found = try errors(0, to: "late")
        try #require(try self.node.createTopic("late") == .noError)
        self.pass(.seconds(1))
        found += try errors(0, to: "events") + errors(1, 2, 0, 1, 2, to: "late")
        let unknown = ErrorCode.unknownTopicOrPartition
        #expect(found == [unknown, .noError, unknown, unknown, .noError, .noError, .noError])

        found = try errors(0, to: "later")
        try #require(try self.node.createTopic("later") == .noError)
        self.pass(.seconds(1))
        found += try errors(1, 2, 3, 4, 5, to: "later")
        let expected = [ErrorCode](repeating: unknown, count: 5) + [.notEnoughReplicas]
        #expect(found == expected, "at most five are in flight")
        self.node.kill()
    }

    @Test("An unknown producer begins above sequence number 0 only with a retry, so its earlier batches come first")
    func firstBatchElsewhere() throws {
        let early = try self.send(7, 1)
        #expect(early.errorCode == .notEnoughReplicas && early.errorMessage?.contains("no earlier batch") == true)
        #expect(try self.send(7, 0).baseOffset == 0)
        #expect(try self.send(7, 1).baseOffset == 1)
        // This producer has expired, or has written to a deleted topic of the same name.
        #expect(try self.send(8, 5).errorCode == .notEnoughReplicas)
        #expect(try self.send(8, 5).baseOffset == 2)
        self.node.kill()
    }

    /// Sends the same batch each time, and returns its log append time.
    private func stamp() throws -> Int64 {
        let answer = try self.send(7, 0, to: "stamped")
        #expect(answer.errorCode == .noError && answer.baseOffset == 0)
        return answer.logAppendTimeMs
    }

    @Test("A retry gets the stored append time, also after a restart and after a change of the timestamp type")
    func appendTime() throws {
        let first = try self.stamp()
        #expect(first > 0)
        self.pass(.seconds(1))
        #expect(try self.stamp() == first)
        for isClean in [false, true] {
            if isClean { #expect(self.node.shutDown() == true) } else { self.node.kill() }
            try self.node.start()
            try #require(self.node.runUntilServing())
            self.pass(.seconds(1))
            #expect(try self.stamp() == first)
        }
        #expect(try self.node.alterTopic("stamped", "message.timestamp.type", to: "CreateTime") == .noError)
        self.pass(.seconds(1))
        #expect(try self.stamp() == first)
        #expect(try self.send(7, 1, to: "stamped").logAppendTimeMs == -1)
        self.node.kill()
    }

    @Test(
        "At a limit, new producers are refused and no known one is forgotten",
        arguments: ["apus.producers.per.partition.max", "apus.producers.per.broker.max"])
    func limits(key: String) throws {
        try self.alter(key, to: "2")
        #expect(try self.send(1, 0).baseOffset == 0)
        #expect(try self.send(2, 0).baseOffset == 1)
        let refused = try self.send(3, 0)
        #expect(refused.errorCode == .throttlingQuotaExceeded && refused.errorMessage?.contains(key) == true)
        let elsewhere: ErrorCode = key == "apus.producers.per.broker.max" ? .throttlingQuotaExceeded : .noError
        #expect(try self.send(3, 0, to: "stamped").errorCode == elsewhere)
        #expect(try self.send(1, 0).baseOffset == 0)
        #expect(try self.send(1, 1).baseOffset == 2)
        #expect(try self.send(.none, epoch: .none, .none).baseOffset == 3)
        try self.alter("producer.id.expiration.ms", to: "100")
        #expect(try self.send(3, 0).baseOffset == 4)
        self.node.kill()
    }
}
