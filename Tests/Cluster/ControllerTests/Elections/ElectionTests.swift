import Controller
import Core
import Messages
import Metadata
import Testing

struct ElectionTests {
    private func request(_ type: Int8, _ partitions: [(String, [PartitionIndex])]?) -> ElectLeadersRequest {
        var request = ElectLeadersRequest()
        request.electionType = type
        request.topicPartitions = partitions?.map { name, indexes in
            var topic = ElectLeadersRequest.TopicPartitions()
            topic.topic = name
            topic.partitions = indexes
            return topic
        }
        return request
    }

    private func codes(_ response: ElectLeadersResponse) -> [[ErrorCode]] {
        response.replicaElectionResults.map { $0.partitionResult.map(\.errorCode) }
    }

    /// A cluster in which broker 2 was down: it is back in the ISR of `t-0` but has no leaders.
    private func displaced() throws -> (TestController, TopicID) {
        var test = try TestController {
            $0.idleIntervalMax = .zero
            $0.leaderImbalanceCheckInterval = .seconds(5)
        }
        try test.start([0, 1, 2])
        let topic = try test.createTopic("t", replicas: [[2, 0, 1], [0, 1, 2]])
        try test.heartbeat(2, wantFence: true)
        try test.heartbeat(2)
        let request = try test.alterPartition(topic, isr: [0, 1, 2])
        try test.run { $0.alterPartition(request, context: $1) }
        return (test, topic)
    }

    @Test("A preferred election restores the preferred leader or reports why it is not necessary or possible")
    func preferred() throws {
        var (test, topic) = try self.displaced()
        let asked = self.request(0, [("t", [0, 1, 9]), ("none", [0])])
        let result = try test.run { $0.electLeaders(asked, context: $1) }
        #expect(result.records == [partitionChange(topic, leader: 2)])
        #expect(
            self.codes(result.response)
                == [[.noError, .electionNotNeeded, .unknownTopicOrPartition], [.unknownTopicOrPartition]])
        let all = self.request(0, nil)
        #expect(self.codes(try test.run { $0.electLeaders(all, context: $1) }.response) == [[]])
        try test.heartbeat(2, wantFence: true)
        let again = try test.run { $0.electLeaders(asked, context: $1) }
        #expect(
            self.codes(again.response)[0] == [
                .preferredLeaderNotAvailable, .electionNotNeeded, .unknownTopicOrPartition,
            ])
    }

    @Test("An answer explains the first errors only, and names no partition twice")
    func manyErrors() throws {
        var (test, _) = try self.displaced()
        let name = String(repeating: "x", count: 30_000)
        let asked = self.request(0, [("t", [9, 9, 9]), (name, (0..<500).map { PartitionIndex($0) })])
        let response = try test.run { $0.electLeaders(asked, context: $1) }.response
        #expect(self.codes(response) == [1, 500].map { Array(repeating: .unknownTopicOrPartition, count: $0) })
        let messages = response.replicaElectionResults.flatMap(\.partitionResult).compactMap(\.errorMessage)
        #expect(messages == ["No such partition as t-9"] + Array(repeating: "No such topic as \(name)", count: 4))
    }

    @Test("Preferred leaders are elected automatically if the imbalance is too large at the next check")
    func balancing() throws {
        var (test, topic) = try self.displaced()
        #expect(try test.tick(after: .milliseconds(4999)) == [])
        #expect(try test.tick(after: .milliseconds(1)) == [partitionChange(topic, leader: 2)])
        #expect(try test.tick(after: .seconds(1)) == [])
    }

    @Test("A replica that leaves the ISR below the minimum remains eligible, but no others")
    func eligibleLeaders() throws {
        var test = try TestController { $0.idleIntervalMax = .zero }
        try test.start([0, 1, 2])
        let topic = try test.createTopic("t", replicas: [[0, 1, 2]])
        #expect(try test.heartbeat(0, wantFence: true).records.first == partitionChange(topic, isr: [1, 2], leader: 1))
        #expect(
            try test.heartbeat(1, wantFence: true).records.first
                == partitionChange(topic, isr: [2], leader: 2, elr: [1]))
        #expect(
            try test.heartbeat(2, wantFence: true).records.first
                == partitionChange(topic, isr: [], leader: -1, elr: [1, 2], lastKnownELR: [2]))
        // Broker 0 left the ISR while two others were in it, so it may lack acknowledged records.
        #expect(try test.heartbeat(0).records.count == 1)
        #expect(
            try test.heartbeat(1).records.last
                == partitionChange(topic, isr: [1], leader: 1, elr: [2], lastKnownELR: []))
        let request = try test.alterPartition(topic, isr: [1, 0])
        #expect(
            try test.run { $0.alterPartition(request, context: $1) }.records
                == [partitionChange(topic, isr: [1, 0], elr: [])])
        #expect(try test.replay() == test.image)
    }

    @Test("An unclean election selects any live replica, which then has to recover")
    func unclean() throws {
        var test = try TestController(minInsyncReplicas: 1) { $0.idleIntervalMax = .zero }
        try test.start([0, 1])
        let topic = try test.createTopic("t", replicas: [[0, 1]])
        try test.heartbeat(1, wantFence: true)
        try test.heartbeat(0, wantFence: true)
        try test.heartbeat(1)
        let asked = self.request(1, [("t", [0])])
        let result = try test.run { $0.electLeaders(asked, context: $1) }
        #expect(
            result.records.first == partitionChange(topic, isr: [1], leader: 1, elr: [], lastKnownELR: [], recovery: 1))
        #expect(self.codes(result.response) == [[.noError]])
        let recovered = try test.alterPartition(topic, isr: [1])
        #expect(
            try test.run { $0.alterPartition(recovered, context: $1) }.records == [partitionChange(topic, recovery: 0)])
        #expect(self.codes(try test.run { $0.electLeaders(asked, context: $1) }.response) == [[.electionNotNeeded]])
    }

    @Test("After enabling unclean elections, leaders are elected when the replicas have had their time")
    func allowingUnclean() throws {
        var test = try TestController(minInsyncReplicas: 1) { $0.idleIntervalMax = .zero }
        try test.start([0, 1])
        let topic = try test.createTopic("t", replicas: [[0, 1]])
        try test.heartbeat(1, wantFence: true)
        try test.heartbeat(0, wantFence: true)
        try test.heartbeat(1)
        var setting = IncrementalAlterConfigsRequest.AlterableConfig()
        setting.name = "unclean.leader.election.enable"
        setting.value = "true"
        var resource = IncrementalAlterConfigsRequest.AlterConfigsResource()
        resource.resourceType = 2
        resource.resourceName = "t"
        resource.configs = [setting]
        var request = IncrementalAlterConfigsRequest()
        request.resources = [resource]
        let asked = request
        try test.run { $0.alterConfigs(asked, context: $1) }
        #expect(try test.tick() == [])
        #expect(
            try test.tick(after: .seconds(5)).first
                == partitionChange(topic, isr: [1], leader: 1, elr: [], lastKnownELR: [], recovery: 1))
    }
}
