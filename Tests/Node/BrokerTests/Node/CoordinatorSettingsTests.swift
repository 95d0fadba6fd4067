import Assembly
import Core
import Messages
import Metadata
import Testing

@testable import Serving

/// Settings of groups, transactions and their internal topics.
@Suite struct CoordinatorSettingsTests {
    /// Starts a node and waits until its coordinators are ready.
    private func serving(_ properties: [String: String]) throws -> TestNode {
        let defaults = [
            "offsets.topic.num.partitions": "1", "offsets.topic.replication.factor": "1",
            "transaction.state.log.num.partitions": "1", "transaction.state.log.replication.factor": "1",
            "transaction.state.log.min.isr": "1", "group.initial.rebalance.delay.ms": "0",
        ]
        let test = try TestNode(seed: 34, properties: defaults.merging(properties) { $1 })
        try test.start()
        #expect(test.runUntilServing())
        #expect(try test.createTopic("events") == .noError)
        for type: Int8 in [0, 1] {
            var request = FindCoordinatorRequest()
            request.keyType = type
            request.coordinatorKeys = ["reports"]
            var error = ErrorCode.coordinatorNotAvailable
            for _ in 0..<100 where error != .noError {
                error = try test.ask(request).coordinators.first?.errorCode ?? .unknownServerError
                _ = test.machine.run(for: .milliseconds(50)) { false }
            }
            #expect(error == .noError)
        }
        _ = test.machine.run(for: .seconds(1)) { false }
        return test
    }

    private func join(_ test: TestNode, sessionTimeoutMs: Int32 = 10_000) throws -> ErrorCode {
        var classic = JoinGroupRequest.JoinGroupRequestProtocol()
        classic.name = "range"
        var request = JoinGroupRequest()
        request.groupId = "reports"
        request.protocolType = "consumer"
        request.protocols = [classic]
        request.sessionTimeoutMs = sessionTimeoutMs
        request.rebalanceTimeoutMs = 1000
        let first = try test.ask(request)
        guard first.errorCode == .memberIDRequired else { return first.errorCode }
        request.memberId = first.memberId
        return try test.ask(request).errorCode
    }

    /// The messages of two FindCoordinator requests, between which the controller refuses the offsets topic.
    private func messages(_ properties: [String: String]) throws -> [String?] {
        let test = try TestNode(seed: 34, properties: properties)
        try test.start()
        #expect(test.runUntilServing())
        var request = FindCoordinatorRequest()
        request.coordinatorKeys = ["reports"]
        return try (0..<2).map { _ in
            defer { _ = test.machine.run(for: .seconds(1)) { false } }
            return try test.ask(request).coordinators.first?.errorMessage
        }
    }

    @Test(
        "FindCoordinator says why the internal topic cannot be created, and asks for brokers only if they are missing")
    func refusedTopic() throws {
        let messages =
            try self.messages(["offsets.topic.replication.factor": "2"])
            + self.messages(["offsets.topic.replication.factor": "1", "offsets.topic.num.partitions": "20000"])
        let waiting = "the topic __consumer_offsets is being created"
        let tooLarge =
            "the topic __consumer_offsets cannot be created: Excessively large number of partitions per request."
        let refusal = """
            the topic __consumer_offsets cannot be created: Unable to replicate the partition 2 time(s): The target \
            replication factor of 2 cannot be reached because only 1 broker(s) are registered or some brokers have all \
            their log directories cordoned. It needs offsets.topic.replication.factor brokers that are neither cordoned \
            nor decommissioned; start, uncordon or recommission brokers, or lower that config
            """
        #expect(messages == [waiting, refusal, waiting, tooLarge])
    }

    @Test("Session timeouts outside of the limits are rejected")
    func sessionTimeoutLimits() throws {
        let test = try self.serving(["group.min.session.timeout.ms": "5000", "group.max.session.timeout.ms": "7000"])
        #expect(try self.join(test, sessionTimeoutMs: 4999) == .invalidSessionTimeout)
        #expect(try self.join(test, sessionTimeoutMs: 7001) == .invalidSessionTimeout)
        #expect(try self.join(test, sessionTimeoutMs: 5000) == .noError)
    }

    @Test("A classic group has group.max.size members at most")
    func classicGroupSize() throws {
        let test = try self.serving(["group.max.size": "1"])
        #expect(try self.join(test) == .noError)
        #expect(try self.join(test) == .groupMaxSizeReached)
    }

    @Test("A new group waits for members for group.initial.rebalance.delay.ms")
    func initialRebalanceDelay() throws {
        for (delay, isLong) in [("0", false), ("4000", true)] {
            let test = try self.serving(["group.initial.rebalance.delay.ms": delay])
            let start = test.machine.now
            #expect(try self.join(test) == .noError)
            #expect((test.machine.now - start >= .seconds(1)) == isLong)
        }
    }

    @Test("Committed offsets have a limit for their metadata and expire")
    func offsetLimits() throws {
        let test = try self.serving([
            "offset.metadata.max.bytes": "10", "offsets.retention.minutes": "2",
            "offsets.retention.check.interval.ms": "1000",
        ])
        var commit = AccessCase.offsetCommit(try AccessCase.topicID(test))
        commit.topics[0].partitions[0].committedOffset = 7
        commit.topics[0].partitions[0].committedMetadata = String(repeating: "x", count: 11)
        #expect(
            try test.ask(commit).topics.first?.partitions.first?.errorCode == .offsetMetadataTooLarge)
        commit.topics[0].partitions[0].committedMetadata = String(repeating: "x", count: 10)
        #expect(try test.ask(commit).topics.first?.partitions.first?.errorCode == .noError)
        func committed() throws -> [Offset] {
            var group = OffsetFetchRequest.OffsetFetchRequestGroup()
            group.groupId = "reports"
            group.topics = nil
            var request = OffsetFetchRequest()
            request.groups = [group]
            return try test.ask(request).groups.flatMap { $0.topics.flatMap { $0.partitions.map(\.committedOffset) } }
        }
        _ = test.machine.run(for: .seconds(110)) { false }
        #expect(try committed() == [7])
        _ = test.machine.run(for: .seconds(15)) { false }
        #expect(try committed() == [])
    }

    private func heartbeat(_ test: TestNode, _ member: String, assignor: String? = nil) throws
        -> ConsumerGroupHeartbeatResponse
    {
        var request = ConsumerGroupHeartbeatRequest()
        request.groupId = "readers"
        request.memberId = member
        request.rebalanceTimeoutMs = 1000
        request.subscribedTopicNames = ["events"]
        request.serverAssignor = assignor
        request.topicPartitions = []
        return try test.ask(request)
    }

    @Test(
        "Consumer groups have their interval, size and assignors from the settings",
        arguments: ["range", "org.apache.kafka.coordinator.group.assignor.RangeAssignor"])
    func consumerGroupSettings(assignor: String) throws {
        let test = try self.serving([
            "group.consumer.heartbeat.interval.ms": "6000", "group.consumer.max.size": "1",
            "group.consumer.assignors": assignor,
        ])
        #expect(try self.heartbeat(test, "a", assignor: "uniform").errorCode == .unsupportedAssignor)
        let first = try self.heartbeat(test, "a", assignor: "range")
        #expect(first.errorCode == .noError && first.heartbeatIntervalMs == 6000)
        #expect(try self.heartbeat(test, "b").errorCode == .groupMaxSizeReached)
    }

    @Test("A silent member of a consumer group leaves it after group.consumer.session.timeout.ms")
    func consumerSessionTimeout() throws {
        for (timeout, isGone) in [("45000", false), ("2000", true)] {
            let test = try self.serving([
                "group.consumer.session.timeout.ms": timeout, "group.consumer.min.session.timeout.ms": "1000",
                "group.consumer.heartbeat.interval.ms": "500", "group.consumer.min.heartbeat.interval.ms": "100",
                "group.consumer.max.size": "1",
            ])
            #expect(try self.heartbeat(test, "a").errorCode == .noError)
            _ = test.machine.run(for: .seconds(3)) { false }
            #expect((try self.heartbeat(test, "b").errorCode == .noError) == isGone)
        }
    }

    @Test("Consumer groups can be turned off by group.coordinator.rebalance.protocols")
    func rebalanceProtocols() throws {
        let test = try self.serving(["group.coordinator.rebalance.protocols": "classic"])
        #expect(try self.heartbeat(test, "a").errorCode == .unsupportedVersion)
    }

    @Test("Transactions have a maximum timeout, and their ids expire")
    func transactionLimits() throws {
        let test = try self.serving([
            "transaction.max.timeout.ms": "5000", "transactional.id.expiration.ms": "20000",
            "transaction.remove.expired.transaction.cleanup.interval.ms": "1000",
        ])
        var request = InitProducerIdRequest()
        request.transactionalId = "reports"
        request.transactionTimeoutMs = 5001
        #expect(try test.ask(request).errorCode == .invalidTransactionTimeout)
        request.transactionTimeoutMs = 5000
        #expect(try test.ask(request).errorCode == .noError)
        var description = DescribeTransactionsRequest()
        description.transactionalIds = ["reports"]
        _ = test.machine.run(for: .seconds(15)) { false }
        #expect(try test.ask(description).transactionStates.map(\.errorCode) == [.noError])
        _ = test.machine.run(for: .seconds(10)) { false }
        #expect(try test.ask(description).transactionStates.map(\.errorCode) == [.transactionalIDNotFound])
    }

    @Test("Internal topics are created with the settings of their coordinators")
    func internalTopics() throws {
        let test = try self.serving([
            "offsets.topic.num.partitions": "2", "offsets.topic.segment.bytes": "2000000",
            "transaction.state.log.num.partitions": "3", "transaction.state.log.segment.bytes": "3000000",
        ])
        let image = try #require(test.node?.metadata.image)
        for (name, count, segment) in [("__consumer_offsets", 2, "2000000"), ("__transaction_state", 3, "3000000")] {
            #expect(try test.ask(AccessCase.metadata(name)).topics.first?.partitions.count == count)
            #expect(image.configuration(of: .topic(name))["segment.bytes"] == segment)
        }
    }

    @Test(
        "The settings of a group must be within the limits of the broker",
        arguments: [
            ("max", "heartbeat.interval.ms", 7000), ("max", "session.timeout.ms", 50_000),
            ("max", "assignment.interval.ms", 2000), ("min", "assignment.interval.ms", 500),
        ])
    func groupSettingLimits(bound: String, name: String, limit: Int) throws {
        let test = try self.serving(["group.consumer.\(bound).\(name)": "\(limit)"])
        let errors = try [limit, bound == "max" ? limit + 1 : limit - 1].flatMap { value -> [ErrorCode] in
            var config = IncrementalAlterConfigsRequest.AlterableConfig()
            config.name = "consumer.\(name)"
            config.value = "\(value)"
            var resource = IncrementalAlterConfigsRequest.AlterConfigsResource()
            resource.resourceType = ConfigResource.Kind.group.rawValue
            resource.resourceName = "readers"
            resource.configs = [config]
            var request = IncrementalAlterConfigsRequest()
            request.resources = [resource]
            return try test.ask(request).responses.map(\.errorCode)
        }
        #expect(errors == [.noError, .invalidConfig])
    }

    @Test(
        "A transaction that has timed out is aborted at the next cleanup",
        arguments: [("500", "CompleteAbort"), ("60000", "Ongoing")])
    func abortInterval(interval: String, state: String) throws {
        let test = try self.serving(["transaction.abort.timed.out.transaction.cleanup.interval.ms": interval])
        var request = InitProducerIdRequest()
        request.transactionalId = "reports"
        request.transactionTimeoutMs = 1000
        let producer = try test.ask(request)
        var addition = AddOffsetsToTxnRequest()
        addition.transactionalId = "reports"
        addition.groupId = "reports"
        addition.producerId = producer.producerId
        addition.producerEpoch = producer.producerEpoch
        #expect(try test.ask(addition).errorCode == .noError)
        _ = test.machine.run(for: .seconds(3)) { false }
        var description = DescribeTransactionsRequest()
        description.transactionalIds = ["reports"]
        #expect(try test.ask(description).transactionStates.map(\.transactionState) == [state])
    }
}
