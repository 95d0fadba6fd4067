import Controller
import Core
import Messages
import Metadata
import Testing

struct ReassignmentTests {
    private func request(
        _ topic: String, _ index: PartitionIndex = 0, to replicas: [NodeID]?
    ) -> AlterPartitionReassignmentsRequest {
        var partition = AlterPartitionReassignmentsRequest.ReassignablePartition()
        partition.partitionIndex = index
        partition.replicas = replicas
        var target = AlterPartitionReassignmentsRequest.ReassignableTopic()
        target.name = topic
        target.partitions = [partition]
        var request = AlterPartitionReassignmentsRequest()
        request.topics = [target]
        return request
    }

    private func directories(_ brokers: [NodeID]) -> [KafkaUUID] {
        brokers.map { TestController.directory(of: $0) }
    }

    @Test("A reassignment is complete when the new replica is in sync, as in the log of Kafka 4.3.1")
    func move() throws {
        var test = try TestController(minInsyncReplicas: 1)
        try test.start([0, 1, 2])
        let topic = try test.createTopic("beta", replicas: [[0, 1]])
        let asked = self.request("beta", to: [2])
        #expect(
            try test.run { $0.alterPartitionReassignments(asked, context: $1) }.records == [
                partitionChange(
                    topic, replicas: [2, 0, 1], adding: [2], removing: [0, 1], directories: self.directories([2, 0, 1]))
            ])
        let listed = Controller.listPartitionReassignments(ListPartitionReassignmentsRequest(), in: test.image)
        #expect(listed.topics.map(\.name) == ["beta"])
        #expect(listed.topics[0].partitions.map(\.addingReplicas) == [[2]])
        let inSync = try test.alterPartition(topic, isr: [0, 1, 2])
        let result = try test.run { $0.alterPartition(inSync, context: $1) }
        #expect(
            result.records == [
                partitionChange(
                    topic, isr: [2], leader: 2, replicas: [2], adding: [], removing: [],
                    directories: self.directories([2]))
            ])
        #expect(result.response.topics[0].partitions.map(\.errorCode) == [.newLeaderElected])
        #expect(try test.replay() == test.image)
    }

    @Test("The election of an eligible leader ends a reassignment that waits only for it")
    func endsWithEligibleLeader() throws {
        var test = try TestController(minInsyncReplicas: 2)
        try test.start([0, 1])
        let topic = try test.createTopic("t", replicas: [[0, 1]])
        for broker: NodeID in [0, 1] { try test.heartbeat(broker, wantFence: true) }
        let asked = self.request("t", to: [0])
        try test.run { $0.alterPartitionReassignments(asked, context: $1) }
        #expect(try test.partition(topic).eligibleLeaders == [0, 1])
        try test.heartbeat(0)
        let state = try test.partition(topic)
        #expect(state.leader == 0 && state.leaderRecoveryState == .recovered)
        #expect(state.replicas == [0] && !state.isReassigning && state.eligibleLeaders.isEmpty)
    }

    @Test("A partition keeps its eligible leaders when partition 0 has fewer replicas than the minimum")
    func unequalFactors() throws {
        var test = try TestController(minInsyncReplicas: 2)
        try test.start([0, 1])
        let topic = try test.createTopic("t", replicas: [[0, 1], [0, 1]])
        let asked = self.request("t", to: [0])
        try test.run { $0.alterPartitionReassignments(asked, context: $1) }
        try test.heartbeat(1, wantFence: true)
        #expect(try test.partition(topic, 0).replicas == [0])
        #expect(try test.partition(topic, 1).eligibleLeaders == [1])
    }

    @Test("A cordoned broker keeps its replicas, and no manual assignment gives it another")
    func cordonedBroker() throws {
        var test = try TestController()
        try test.start([0, 1, 2])
        try test.createTopic("t", replicas: [[0, 1], [1, 2]])
        try test.heartbeat(0) { $0.cordonedLogDirs = self.directories([0]) }
        for (index, expected): (PartitionIndex, ErrorCode) in [(0, .noError), (1, .invalidReplicaAssignment)] {
            let asked = self.request("t", index, to: [0, 2])
            let response = try test.run { $0.alterPartitionReassignments(asked, context: $1) }.response
            #expect(response.responses.flatMap(\.partitions).map(\.errorCode) == [expected])
        }
        var creation = CreateTopicsRequest()
        creation.topics = [TestController.creatable("u", partitions: -1, factor: -1, assignments: [[1, 0]])]
        let response = try test.run { [creation] in $0.createTopics(creation, context: $1) }.response
        #expect(response.topics.map(\.errorCode) == [.invalidReplicaAssignment])
    }

    @Test("After an unclean election the old replica stays through other changes, until the request is repeated")
    func outlastsUncleanElection() throws {
        var test = try TestController(minInsyncReplicas: 1)
        try test.start([0, 1, 2])
        let topic = try test.createTopic("t", replicas: [[2, 0]])
        for broker: NodeID in [2, 0] { try test.heartbeat(broker, wantFence: true) }
        let asked = self.request("t", to: [2, 1])
        try test.run { $0.alterPartitionReassignments(asked, context: $1) }
        let name = TopicPartition(topic: "t", partition: 0)
        let recovery = RecoveryRequest(partitions: [name], leader: 1, isDryRun: false, principal: "User:a")
        try test.run { $0.recover(recovery, context: $1) }
        try test.heartbeat(1, wantFence: true)
        try test.heartbeat(1)
        _ = try test.electPreferred("t", 0)
        let state = try test.partition(topic)
        #expect(state.leader == 1 && state.replicas == [2, 1, 0] && state.isReassigning)
        try test.run { $0.alterPartitionReassignments(asked, context: $1) }
        #expect(try test.partition(topic).replicas == [2, 1])
    }

    @Test("Partitions that are added during a reassignment get the replication factor without it")
    func addedPartitions() throws {
        var test = try TestController(minInsyncReplicas: 1)
        try test.start([0, 1, 2])
        let topic = try test.createTopic("t", replicas: [[0]])
        let asked = self.request("t", to: [1])
        try test.run { $0.alterPartitionReassignments(asked, context: $1) }
        for (replicas, expected) in [([1, 2], .invalidReplicaAssignment), ([2], .noError)] as [([NodeID], ErrorCode)] {
            var assignment = CreatePartitionsRequest.CreatePartitionsAssignment()
            assignment.brokerIds = replicas
            var addition = CreatePartitionsRequest.CreatePartitionsTopic()
            addition.name = "t"
            addition.count = 2
            addition.assignments = [assignment]
            var request = CreatePartitionsRequest()
            request.topics = [addition]
            request.validateOnly = true
            let result = try test.run { $0.createPartitions(request, context: $1) }
            #expect(result.response.results.map(\.errorCode) == [expected])
        }
        try test.addPartitions("t", count: 2)
        // After a change of the target, broker 1 counts as an old replica of partition 0.
        let redirected = self.request("t", to: [2])
        try test.run { $0.alterPartitionReassignments(redirected, context: $1) }
        try test.addPartitions("t", count: 3)
        #expect(test.image.topic(id: topic)?.partitions.map(\.replicas.count) == [3, 1, 1])
    }

    @Test("A replica that is being added does not make its partition under-replicated")
    func underReplication() throws {
        var test = try TestController(minInsyncReplicas: 1)
        try test.start([0, 1, 2])
        let topic = try test.createTopic("t", replicas: [[0, 1]])
        let asked = self.request("t", to: [0, 2])
        try test.run { $0.alterPartitionReassignments(asked, context: $1) }
        #expect(test.image.topic(id: topic)?.partitions.map(\.isUnderReplicated) == [false])
        let shrunk = try test.alterPartition(topic, isr: [0])
        try test.run { $0.alterPartition(shrunk, context: $1) }
        #expect(test.image.topic(id: topic)?.partitions.map(\.isUnderReplicated) == [true])
    }

    @Test("A reassignment that only adds replicas does not change the leader epoch")
    func addition() throws {
        var test = try TestController()
        try test.start([0, 1, 2])
        let topic = try test.createTopic("t", replicas: [[2, 0]])
        let asked = self.request("t", to: [0, 1, 2])
        #expect(
            try test.run { $0.alterPartitionReassignments(asked, context: $1) }.records
                == [
                    partitionChange(topic, replicas: [0, 1, 2], adding: [1], directories: self.directories([0, 1, 2]))
                ])
        let inSync = try test.alterPartition(topic, isr: [0, 1, 2])
        #expect(
            try test.run { $0.alterPartition(inSync, context: $1) }.records
                == [partitionChange(topic, isr: [0, 1, 2], adding: [])])
    }

    @Test("A cancelled reassignment keeps the old replicas and increments the leader epoch if replicas were added")
    func cancellation() throws {
        var test = try TestController()
        try test.start([0, 1, 2])
        let topic = try test.createTopic("t", replicas: [[0, 1]])
        let asked = self.request("t", to: [2, 1])
        try test.run { $0.alterPartitionReassignments(asked, context: $1) }
        let cancel = self.request("t", to: nil)
        #expect(
            try test.run { $0.alterPartitionReassignments(cancel, context: $1) }.records == [
                partitionChange(
                    topic, leader: 0, replicas: [1, 0], adding: [], removing: [], directories: self.directories([1, 0]))
            ])
        let again = try test.run { $0.alterPartitionReassignments(cancel, context: $1) }
        #expect(again.records == [])
        #expect(again.response.responses[0].partitions.map(\.errorCode) == [.noReassignmentInProgress])
    }

    @Test("A reassignment is not cancelled while only the added replicas are in sync")
    func cancellationWithoutTheOldReplicas() throws {
        var test = try TestController(minInsyncReplicas: 2)
        try test.start([0, 1, 2, 3])
        let topic = try test.createTopic("t", replicas: [[0, 1]])
        try test.run { [asked = self.request("t", to: [2, 3])] in
            $0.alterPartitionReassignments(asked, context: $1)
        }
        for isr: [NodeID] in [[0, 1, 2], [0, 2]] {
            let change = try test.alterPartition(topic, isr: isr)
            try test.run { $0.alterPartition(change, context: $1) }
        }
        try test.heartbeat(0, wantFence: true)
        #expect(try test.partition(topic).isr == [2])
        #expect(try test.partition(topic).eligibleLeaders == [0])
        let before = test.image
        let cancelled = try test.run { [cancel = self.request("t", to: nil)] in
            $0.alterPartitionReassignments(cancel, context: $1)
        }
        #expect(cancelled.response.responses[0].partitions.map(\.errorCode) == [.invalidReplicaAssignment])
        #expect(test.image == before)
    }

    @Test("A cancellation that deletes no replica leaves an unclean election to the recovery, which reports it")
    func cancellationWithoutLeader() throws {
        let outage = try UncleanRecoveryTests.Outage(isAllowed: true)
        var test = outage.test
        let topic = outage.topic
        for asked in [self.request("t", to: [1, 2]), self.request("t", to: nil)] {
            try test.run { $0.alterPartitionReassignments(asked, context: $1) }
        }
        let state = try test.partition(topic)
        #expect(!state.isReassigning && !state.hasLeader && state.eligibleLeaders == [0])
        try test.tick()
        try test.tick(after: .seconds(5))
        #expect(try test.partition(topic).leader == 1)
        #expect(test.image.lossReports.all.map(\.leader) == [1])
    }

    @Test("A second reassignment replaces the first one and does not wait for its replicas")
    func replacement() throws {
        var test = try TestController(minInsyncReplicas: 1)
        try test.start([0, 1, 2, 3])
        let topic = try test.createTopic("t", replicas: [[0, 1]])
        for target: [NodeID] in [[0, 2], [0, 3]] {
            let asked = self.request("t", to: target)
            try test.run { $0.alterPartitionReassignments(asked, context: $1) }
        }
        let state = try test.partition(topic)
        #expect(state.replicas == [0, 3, 1, 2])
        #expect(state.addingReplicas == [3])
        #expect(state.removingReplicas == [1, 2])
        let inSync = try test.alterPartition(topic, isr: [0, 1, 3])
        try test.run { $0.alterPartition(inSync, context: $1) }
        #expect(try test.partition(topic).replicas == [0, 3])
        #expect(try test.partition(topic).isr == [0, 3])
    }

    @Test("Invalid reassignments are rejected with Kafka's error messages")
    func refusals() throws {
        var test = try TestController()
        try test.start([0, 1])
        try test.createTopic("t", replicas: [[0, 1]])
        var fixed = self.request("t", to: [0])
        fixed.allowReplicationFactorChange = false
        let cases: [(AlterPartitionReassignmentsRequest, ErrorCode, String)] = [
            (self.request("x", to: [0]), .unknownTopicOrPartition, "Unable to find a topic named x."),
            (self.request("t", 3, to: [0]), .unknownTopicOrPartition, "Unable to find partition t:3."),
            (
                self.request("t", to: []), .invalidReplicaAssignment,
                "The manual partition assignment includes an empty replica list."
            ),
            (fixed, .invalidReplicationFactor, "The replication factor is changed from 2 to 1"),
        ]
        for (asked, code, message) in cases {
            let result = try test.run { $0.alterPartitionReassignments(asked, context: $1) }
            #expect(result.records == [])
            #expect(result.response.responses[0].partitions.map(\.errorCode) == [code])
            #expect(result.response.responses[0].partitions.map(\.errorMessage) == [message])
        }
    }

    @Test("A replaced reassignment keeps a fixed replication factor, however it ends", arguments: [false, true])
    func replacedWithFixedFactor(isCancelled: Bool) throws {
        var test = try TestController(minInsyncReplicas: 1)
        try test.start([0, 1, 2, 3])
        let topic = try test.createTopic("t", replicas: [[0, 1]])
        let targets: [[NodeID]?] = isCancelled ? [[0, 2], [0, 3], nil] : [[0, 2], [0, 3]]
        for target in targets {
            var asked = self.request("t", to: target)
            asked.allowReplicationFactorChange = false
            try test.run { $0.alterPartitionReassignments(asked, context: $1) }
        }
        if !isCancelled {
            let inSync = try test.alterPartition(topic, isr: [0, 1, 3])
            try test.run { $0.alterPartition(inSync, context: $1) }
        }
        let expected: [NodeID] = isCancelled ? [0, 1] : [0, 3]
        #expect(test.image.partition(TopicPartition(topic: "t", partition: 0))?.replicas == expected)
    }
}
