import Core
import Messages
import Raft
import Testing
import Wire

@testable import Assembly
@testable import Broker
@testable import ControllerNode
@testable import Replicas

/// Settings that make requests wait.
@Suite struct DelaySettingsTests {
    private func serving(_ properties: [String: String]) throws -> TestNode {
        let test = try TestNode(seed: 36, properties: properties)
        try test.start()
        try #require(test.runUntilServing())
        for name in ["events", "other"] { try #require(try test.createTopic(name) == .noError) }
        _ = test.machine.run(for: .seconds(1)) { false }
        return test
    }

    /// Appends a record. With a producer, it is the first record of a transaction.
    private func produce(
        _ peer: RawPeer, to name: String, as producer: (ProducerID, ProducerEpoch)? = nil
    ) throws -> ErrorCode {
        var request = ProduceRequest()
        var options = RecordBatchBuilder.Options()
        if let producer {
            (options.producerID, options.producerEpoch) = producer
            options.baseSequence = 0
            options.isTransactional = true
            request.transactionalId = "orders"
        }
        var builder = RecordBatchBuilder(options)
        builder.append(timestamp: 1, key: nil, value: ByteSlice([1]))
        var partition = ProduceRequest.PartitionProduceData()
        partition.records = .bytes(try #require(try builder.finish(scratch: CompressionScratch())))
        var topic = ProduceRequest.TopicProduceData()
        topic.name = name
        topic.partitionData = [partition]
        request.acks = -1
        request.timeoutMs = 5000
        request.topicData = [topic]
        peer.send(.produce, 12) { request.encode(into: &$0, version: 12) }
        var reader = ByteReader(try #require(peer.answer()))
        _ = try reader.readInt32()
        try reader.skipTaggedFields()
        return try ProduceResponse(from: &reader, version: 12).responses[0].partitionResponses[0].errorCode
    }

    /// Two occasional producers write shortly after each other. Returns the peer that fetches the second record.
    private func writeTwice(_ test: TestNode) throws -> RawPeer {
        let (first, second, reader) = (RawPeer(test), RawPeer(test), RawPeer(test))
        for peer in [first, second] { #expect(try self.produce(peer, to: "other") == .noError) }
        _ = test.machine.run(for: .seconds(2)) { false }
        var request = AccessCase.fetch(try AccessCase.topicID(test))
        (request.minBytes, request.maxWaitMs) = (1, 5000)
        for (peer, offset) in [(first, 0), (second, 1)] as [(RawPeer, Offset)] {
            request.topics[0].partitions[0].fetchOffset = offset
            reader.send(.fetch, 12) { request.encode(into: &$0, version: 12) }
            #expect(reader.answer(within: .milliseconds(1)) == nil)
            #expect(try self.produce(peer, to: "events") == .noError)
            if peer === first { #expect(reader.answer(within: .milliseconds(1)) != nil) }
        }
        return reader
    }

    @Test(
        "apus.replica.linger.ms delays the record of the second occasional producer",
        arguments: [(0, 0..<1), (20, 18..<20), (100, 98..<100)] as [(Int, Range<Int64>)])
    func linger(lingerMs: Int, delayMs: Range<Int64>) throws {
        let test = try self.serving(["apus.replica.linger.ms": "\(lingerMs)"])
        let reader = try self.writeTwice(test)
        let start = test.machine.now
        #expect(reader.answer() != nil)
        #expect(delayMs.contains((test.machine.now - start).milliseconds))
    }

    @Test("An urgent append ends the delay of apus.replica.linger.ms", arguments: ["events", "other"])
    func urgentAppend(topic: String) throws {
        let test = try self.serving(["apus.replica.linger.ms": "100"])
        let reader = try self.writeTwice(test)
        #expect(reader.answer(within: .milliseconds(10)) == nil)
        // The first request of a connection is urgent.
        #expect(try self.produce(RawPeer(test), to: topic) == .noError)
        #expect(reader.answer(within: .milliseconds(1)) != nil)
    }

    private func initializeProducer(_ test: TestNode) throws -> (ProducerID, ProducerEpoch) {
        var search = FindCoordinatorRequest()
        search.keyType = 1
        search.coordinatorKeys = ["orders"]
        _ = try test.ask(search)
        _ = test.machine.run(for: .seconds(2)) { false }
        var request = InitProducerIdRequest()
        request.transactionalId = "orders"
        request.transactionTimeoutMs = 60_000
        var response = try test.ask(request)
        for _ in 0..<100 where response.errorCode != .noError {
            _ = test.machine.run(for: .milliseconds(20)) { false }
            response = try test.ask(request)
        }
        try #require(response.errorCode == .noError)
        return (response.producerId, response.producerEpoch)
    }

    @Test(
        "add.partitions.to.txn.retry.* set how long a record waits for the end of the previous transaction",
        arguments: [(200, 0, 0), (200, 500, 400), (300, 500, 300)] as [(Int, Int, Int64)])
    func additionRetries(backoffMs: Int, backoffMaxMs: Int, lastAttemptMs: Int64) throws {
        let test = try self.serving([
            "add.partitions.to.txn.retry.backoff.ms": "\(backoffMs)",
            "add.partitions.to.txn.retry.backoff.max.ms": "\(backoffMaxMs)",
            "transaction.state.log.num.partitions": "1", "transaction.state.log.replication.factor": "1",
            "transaction.state.log.min.isr": "1", "metadata.log.dir": "/data", "log.dirs": "/one,/two,/three",
        ])
        let (producer, peer) = (try self.initializeProducer(test), RawPeer(test))
        #expect(try self.produce(peer, to: "other", as: producer) == .noError)
        // Each partition has its own directory. The transaction cannot end without a marker in this one.
        let replica = try #require(test.node?.replicas.first { $0.topicPartition.topic == "other" })
        test.node?.parts.broker?.records.replication.storageWork.failures.report(replica)
        _ = test.machine.run(for: .seconds(1)) { false }
        var end = EndTxnRequest()
        end.transactionalId = "orders"
        (end.producerId, end.producerEpoch) = producer
        let next = try test.ask(end)
        try #require(next.errorCode == .noError)
        let start = test.machine.now
        let error = try self.produce(peer, to: "events", as: (next.producerId, next.producerEpoch))
        #expect(error == .concurrentTransactions)
        #expect((lastAttemptMs..<lastAttemptMs + 10).contains((test.machine.now - start).milliseconds))
    }

    @Test(
        "replication.quota.window.* set how long replicated bytes count",
        arguments: [(11, 1, 95), (2, 1, 0), (2, 10, 90)] as [(Int, Int, Int64)])
    func replicationWindows(count: Int, sizeSeconds: Int, waitSeconds: Int64) throws {
        let test = try self.serving([
            "replication.quota.window.num": "\(count)", "replication.quota.window.size.seconds": "\(sizeSeconds)",
        ])
        let services = try #require(test.node?.parts.broker?.records.replication)
        for throttle in [services.leaderThrottle, services.followerThrottle] {
            throttle.setLimit(100)
            throttle.copied(10_000, now: test.machine.now)
            #expect(throttle.wait(now: test.machine.now + .seconds(5)) == .seconds(waitSeconds))
        }
    }

    @Test(
        "Only early.start.listeners serve before the ACLs are loaded",
        arguments: [("CONTROLLER", true), ("PLAINTEXT", false)])
    func earlyStart(listener: String, isServed: Bool) throws {
        // The second voter never starts, so no metadata is committed.
        let test = try TestNode(
            seed: 36,
            properties: [
                "early.start.listeners": listener, "controller.quorum.voters": "1@127.0.0.1:9093,2@127.0.0.1:9094",
                "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                "super.users": "User:ANONYMOUS",
            ])
        try test.start()
        let peer = RawPeer(test, port: 9093)
        peer.send(.apiVersions, 0) { _ in }
        #expect((peer.answer(within: .seconds(2)) != nil) == isServed)
    }

    @Test(
        "controller.quorum.election.backoff.max.ms limits the pause after a lost election",
        arguments: [100, 1000] as [Int64])
    func electionBackoff(limitMs: Int64) throws {
        // The second voter never starts, so every election is lost.
        let test = try TestNode(
            seed: 36,
            properties: [
                "controller.quorum.election.backoff.max.ms": "\(limitMs)",
                "controller.quorum.election.timeout.ms": "100",
                "controller.quorum.voters": "1@127.0.0.1:9093,2@127.0.0.1:9094",
            ])
        try test.start()
        #expect(test.machine.run { test.node?.quorum.role == .prospective })
        var longestMs: Int64 = 0
        for _ in 0..<15 {
            #expect(test.machine.run { test.node?.quorum.role == .unattached })
            let start = test.machine.now
            #expect(test.machine.run { test.node?.quorum.role == .prospective })
            longestMs = max(longestMs, (test.machine.now - start).milliseconds)
        }
        #expect((limitMs / 2...limitMs).contains(longestMs))
    }
}
