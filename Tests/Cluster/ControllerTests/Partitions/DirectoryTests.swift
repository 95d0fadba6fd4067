import Controller
import Core
import Messages
import Metadata
import Testing

struct DirectoryTests {
    private let good = KafkaUUID(high: 5, low: 1)
    private let bad = KafkaUUID(high: 5, low: 2)

    private func request(_ broker: NodeID, _ epoch: BrokerEpoch, _ directory: KafkaUUID, _ topics: [TopicID])
        -> AssignReplicasToDirsRequest
    {
        var data = AssignReplicasToDirsRequest.DirectoryData()
        data.id = directory
        data.topics = topics.map { id in
            var topic = AssignReplicasToDirsRequest.TopicData()
            topic.topicId = id
            topic.partitions = [AssignReplicasToDirsRequest.PartitionData()]
            return topic
        }
        var request = AssignReplicasToDirsRequest()
        request.brokerId = broker
        request.brokerEpoch = epoch
        request.directories = [data]
        return request
    }

    @Test("A broker reports the log directories of its replicas; a replica in a failed one leaves the ISR")
    func assignment() throws {
        var test = try TestController(minInsyncReplicas: 1)
        try test.start([0])
        var registration = TestController.registration(1)
        registration.logDirs = [self.good, self.bad]
        let asked = registration
        try test.run { $0.registerBroker(asked, context: $1) }
        try test.heartbeat(1)
        let topic = try test.createTopic("t", replicas: [[1, 0]])
        let other = try test.createTopic("other", replicas: [[0]])
        #expect(try test.partition(topic).directories == [DirectoryID.unassigned, TestController.directory(of: 0)])
        let epoch = try #require(test.image.brokers[1]?.epoch)
        let placed = self.request(1, epoch, self.bad, [topic, other, TopicID(KafkaUUID(high: 9, low: 9))])
        let result = try test.run { $0.assignReplicasToDirectories(placed, context: $1) }
        #expect(
            result.records
                == [partitionChange(topic, directories: [self.bad, TestController.directory(of: 0)])])
        #expect(
            result.response.directories[0].topics.map { $0.partitions.map(\.errorCode) }
                == [[.noError], [.notLeaderOrFollower], [.unknownTopicID]])
        let failure = try test.heartbeat(1) { $0.offlineLogDirs = [self.bad] }
        #expect(
            failure.records
                == [partitionChange(topic, isr: [0], leader: 0), brokerChange(1, epoch: epoch, logDirs: [self.good])])
        #expect(try test.replay() == test.image)
    }

    @Test("A replica whose log directory was removed is not an eligible leader, also after a clean shutdown")
    func removedDirectory() throws {
        var test = try TestController()
        try test.start([0])
        var registration = TestController.registration(1)
        registration.logDirs = [self.good, self.bad]
        let first = registration
        try test.run { $0.registerBroker(first, context: $1) }
        try test.heartbeat(1)
        let topic = try test.createTopic("t", replicas: [[0, 1]])
        let epoch = try #require(test.image.brokers[1]?.epoch)
        let placed = self.request(1, epoch, self.bad, [topic])
        try test.run { $0.assignReplicasToDirectories(placed, context: $1) }
        try test.heartbeat(1) { $0.offlineLogDirs = [self.bad] }
        #expect(try test.partition(topic).isr == [0])
        #expect(try test.partition(topic).eligibleLeaders == [1])

        try test.heartbeat(1) { $0.wantShutDown = true }
        registration.logDirs = [self.good]
        registration.incarnationId = KafkaUUID(high: 7, low: 7)
        registration.previousBrokerEpoch = epoch
        let second = registration
        try test.run { $0.registerBroker(second, context: $1) }
        try test.heartbeat(1)
        #expect(try test.partition(topic).eligibleLeaders == [1])
        let created = self.request(1, try #require(test.image.brokers[1]?.epoch), self.good, [topic])
        try test.run { $0.assignReplicasToDirectories(created, context: $1) }
        #expect(try test.partition(topic).directory(of: 1) == self.good)
        #expect(try test.partition(topic).eligibleLeaders.isEmpty)
    }

    @Test("The controller remembers that the last leader has returned with a new log directory")
    func replacedDirectory() throws {
        var test = try TestController()
        try test.start([0, 1])
        let topic = try test.createTopic("t", replicas: [[0, 1]])
        for broker: NodeID in [1, 0] { try test.heartbeat(broker, wantFence: true) }
        #expect(try test.partition(topic).lastKnownEligibleLeaders == [0])
        test.controller.brokerConnectionLost(0, now: test.now)
        try test.tick(after: .milliseconds(200))
        var registration = TestController.registration(0)
        registration.logDirs = [self.good]
        registration.incarnationId = KafkaUUID(high: 7, low: 7)
        let replaced = registration
        try test.run { $0.registerBroker(replaced, context: $1) }
        let created = self.request(0, try #require(test.image.brokers[0]?.epoch), self.good, [topic])
        try test.run { $0.assignReplicasToDirectories(created, context: $1) }
        #expect(try test.partition(topic).lastKnownEligibleLeaders == [0, 1])
    }

    @Test("A replica in an offline log directory cannot join the ISR")
    func failedDirectoryStaysOut() throws {
        var test = try TestController(minInsyncReplicas: 1)
        try test.start([0])
        var registration = TestController.registration(1)
        registration.logDirs = [self.good, self.bad]
        let asked = registration
        try test.run { $0.registerBroker(asked, context: $1) }
        try test.heartbeat(1)
        let topic = try test.createTopic("t", replicas: [[0, 1]])
        let epoch = try #require(test.image.brokers[1]?.epoch)
        let placed = self.request(1, epoch, self.bad, [topic])
        try test.run { $0.assignReplicasToDirectories(placed, context: $1) }
        try test.heartbeat(1) { $0.offlineLogDirs = [self.bad] }
        let before = try test.partition(topic)
        #expect(before.isr == [0])
        var data = AlterPartitionRequest.PartitionData()
        data.leaderEpoch = before.leaderEpoch
        data.partitionEpoch = before.partitionEpoch
        data.newIsrWithEpochs = [NodeID(0), 1].map { id in
            var member = AlterPartitionRequest.BrokerState()
            member.brokerId = id
            return member
        }
        var topicData = AlterPartitionRequest.TopicData()
        topicData.topicId = topic
        topicData.partitions = [data]
        var request = AlterPartitionRequest()
        request.brokerId = 0
        request.brokerEpoch = try #require(test.image.brokers[0]?.epoch)
        request.topics = [topicData]
        let proposal = request
        let result = try test.run { $0.alterPartition(proposal, context: $1) }
        #expect(result.response.topics.map { $0.partitions.map(\.errorCode) } == [[.ineligibleReplica]])
    }

    @Test("A replica that is assigned to an offline log directory leaves the ISR immediately")
    func offlineDirectory() throws {
        var test = try TestController(minInsyncReplicas: 1)
        try test.start([0, 1])
        let topic = try test.createTopic("t", replicas: [[1, 0]])
        let epoch = try #require(test.image.brokers[1]?.epoch)
        let lost = self.request(1, epoch, DirectoryID.lost, [topic])
        #expect(
            try test.run { $0.assignReplicasToDirectories(lost, context: $1) }.records == [
                partitionChange(topic, directories: [DirectoryID.lost, TestController.directory(of: 0)]),
                partitionChange(topic, isr: [0], leader: 0),
            ])
        let stale = self.request(1, epoch - 1, self.good, [topic])
        #expect(
            try test.run { $0.assignReplicasToDirectories(stale, context: $1) }.response.errorCode == .staleBrokerEpoch)
    }
}
