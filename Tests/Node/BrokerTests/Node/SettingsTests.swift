import Assembly
import Core
import Messages
import Metadata
import Replicas
import SimulatedStorage
import Testing

@testable import Serving

/// Settings have the documented effect, from the file and after dynamic changes.
@Suite struct SettingsTests {
    private func serving(_ seed: UInt64, _ properties: [String: String]) throws -> TestNode {
        let test = try TestNode(seed: seed, properties: properties)
        try test.start()
        #expect(test.runUntilServing())
        #expect(try test.createTopic("events") == .noError)
        return test
    }

    @Test("Without delete.topic.enable a topic stays")
    func topicDeletionDisabled() throws {
        let test = try self.serving(20, ["delete.topic.enable": "false"])
        var target = DeleteTopicsRequest.DeleteTopicState()
        target.name = "events"
        var request = DeleteTopicsRequest()
        request.topics = [target]
        request.timeoutMs = 1000
        #expect(try test.ask(request).responses.map(\.errorCode) == [.topicDeletionDisabled])
        #expect(test.node?.metadata.image.topic(named: "events") != nil)
    }

    @Test("No more fetch sessions are kept than max.incremental.fetch.session.cache.slots says")
    func fetchSessionSlots() throws {
        for (slots, count) in [("0", 0), ("2", 2), ("1000", 3)] {
            let test = try self.serving(21, ["max.incremental.fetch.session.cache.slots": slots])
            var partition = FetchRequest.FetchPartition()
            partition.partitionMaxBytes = 1000
            var topic = FetchRequest.FetchTopic()
            topic.topicId = try #require(test.node?.metadata.image.topic(named: "events")?.id)
            topic.partitions = [partition]
            var request = FetchRequest()
            request.sessionEpoch = 0
            request.topics = [topic]
            let sessions = try (0..<3).map { _ in try test.ask(request).sessionId }
            #expect(sessions.filter { $0 != 0 }.count == count)
            #expect(test.node?.fetchSessionCount == count)
        }
    }

    @Test("An idle producer is forgotten after producer.id.expiration.ms, also where that is changed later")
    func producerExpiration()
        throws
    {
        let test = try self.serving(22, ["producer.id.expiration.check.interval.ms": "100"])
        try test.produce("a", to: "events")
        let partition = try #require(test.node?.replicas.first)
        _ = test.machine.run(for: .seconds(2)) { false }
        #expect(partition.producerCount == 1)
        #expect(try test.alterBroker("producer.id.expiration.ms", to: "1000") == .noError)
        #expect(test.machine.run(for: .seconds(2)) { partition.producerCount == 0 })
        try test.produce("b", to: "events")
        #expect(partition.producerCount == 1)
        #expect(test.machine.run(for: .seconds(2)) { partition.producerCount == 0 })
    }

    @Test("A broker that finds no controller ends after initial.broker.registration.timeout.ms")
    func registrationTimeout() throws {
        let test = try TestNode(
            seed: 23,
            properties: [
                "process.roles": "broker", "listeners": "PLAINTEXT://127.0.0.1:9092",
                "controller.quorum.voters": "2@127.0.0.1:9093", "initial.broker.registration.timeout.ms": "3000",
            ])
        try test.start()
        _ = test.machine.run(for: .milliseconds(2900)) { false }
        #expect(test.hasEndedCleanly == nil)
        #expect(test.machine.run(for: .seconds(1)) { test.hasEndedCleanly == false })
    }

    @Test("The recovery point is written as often as log.flush.offset.checkpoint.interval.ms says")
    func recoveryCheckpointInterval() throws {
        let file = "/data/recovery-point-offset-checkpoint"
        for (interval, isWritten) in [("200", true), ("60000", false)] {
            let test = try self.serving(
                24,
                [
                    "log.flush.offset.checkpoint.interval.ms": interval,
                    "replica.high.watermark.checkpoint.interval.ms": "60000",
                ])
            #expect(test.machine.run(for: .seconds(1)) { test.disk.content(of: file) != nil } == isWritten)
        }
    }

    @Test("A cordoned directory takes no new replicas, and a broker without another one gets none")
    func cordonedDirectories() throws {
        let test = try self.serving(25, ["log.dirs": "/data,/data-2", "cordoned.log.dirs": "/data"])
        for name in ["a", "b", "c"] { #expect(try test.createTopic(name) == .noError) }
        _ = test.machine.run(for: .seconds(3)) { false }
        #expect(test.disk.files(under: "/data-2/").filter { $0.hasSuffix("-0/00000000000000000000.log") }.count == 4)
        #expect(test.node?.metadata.image.brokers[1]?.cordonedLogDirectories?.count == 1)
        #expect(try test.alterBroker("cordoned.log.dirs", to: "*", broker: "1") == .noError)
        #expect(test.machine.run(for: .seconds(5)) { test.node?.metadata.image.brokers[1]?.isCordoned == true })
        #expect(try test.createTopic("d") == .invalidReplicationFactor)
        #expect(try test.alterBroker("cordoned.log.dirs", to: "", broker: "1") == .noError)
        #expect(test.machine.run(for: .seconds(5)) { test.node?.metadata.image.brokers[1]?.isCordoned == false })
        #expect(try test.createTopic("d") == .noError)
    }

    @Test(
        "The log start offsets are written every log.flush.start.offset.checkpoint.interval.ms",
        arguments: [("200", true), ("60000", false)])
    func startOffsetCheckpointInterval(interval: String, isWritten: Bool) throws {
        let test = try self.serving(26, ["log.flush.start.offset.checkpoint.interval.ms": interval])
        let file = "/data/log-start-offset-checkpoint"
        #expect(test.machine.run(for: .seconds(1)) { test.disk.content(of: file) != nil } == isWritten)
    }

    @Test("A node without controlled.shutdown.enable still ends cleanly")
    func immediateShutdown() throws {
        #expect(try self.serving(27, ["controlled.shutdown.enable": "false"]).shutDown() == true)
    }
}
