import Core
import Messages
import Testing

@testable import Client

@Suite struct ClientMetadataTests {
    private static let id = TopicID(KafkaUUID(high: 1, low: 2))
    private static let otherID = TopicID(KafkaUUID(high: 3, low: 4))

    /// A Metadata response for the topic `t` with these leaders and epochs by partition.
    private static func answer(
        _ leaders: [(NodeID, LeaderEpoch)], id: TopicID = ClientMetadataTests.id, error: ErrorCode = .noError
    ) -> MetadataResponse {
        var response = MetadataResponse()
        response.brokers = [NodeID(1), NodeID(2)].map { node in
            var broker = MetadataResponse.MetadataResponseBroker()
            broker.nodeId = node
            broker.host = "h\(node)"
            broker.port = 9092
            return broker
        }
        var topic = MetadataResponse.MetadataResponseTopic()
        topic.name = "t"
        topic.topicId = id
        topic.errorCode = error
        // Brokers return partitions in any order.
        topic.partitions = leaders.enumerated().reversed().map { index, leader in
            var partition = MetadataResponse.MetadataResponsePartition()
            partition.partitionIndex = PartitionIndex(Int32(index))
            partition.leaderId = leader.0
            partition.leaderEpoch = leader.1
            return partition
        }
        response.topics = [topic]
        return response
    }

    private static func leaders(_ snapshot: ClientMetadata) -> [NodeID] {
        snapshot.topics["t"]?.partitions.map(\.leader) ?? []
    }

    @Test("A response provides brokers and leaders")
    func aResponseProvidesBrokersAndLeaders() {
        var snapshot = ClientMetadata()
        snapshot.apply(Self.answer([(1, 4), (2, 5)]))
        #expect(
            snapshot.topics == [
                "t": TopicMetadata(
                    name: "t", id: Self.id,
                    partitions: [
                        DescribedPartition(leader: 1, leaderEpoch: 4), DescribedPartition(leader: 2, leaderEpoch: 5),
                    ])
            ])
        #expect(snapshot.name(of: Self.id) == "t")
        #expect(
            snapshot.brokers == [
                1: BrokerEndpoint(node: 1, host: "h1", port: 9092), 2: BrokerEndpoint(node: 2, host: "h2", port: 9092),
            ])
    }

    @Test("An older leader epoch does not replace a newer one")
    func anOlderLeaderEpochDoesNotReplaceANewerOne() {
        var snapshot = ClientMetadata()
        snapshot.apply(Self.answer([(1, 4), (1, 4)]))
        snapshot.apply(Self.answer([(2, 3), (2, 5)]))
        #expect(Self.leaders(snapshot) == [1, 2])
    }

    @Test("A recreated topic begins with old epochs again")
    func aRecreatedTopicBeginsWithOldEpochsAgain() {
        var snapshot = ClientMetadata()
        snapshot.apply(Self.answer([(1, 4)]))
        snapshot.apply(Self.answer([(2, 0)], id: Self.otherID))
        #expect(Self.leaders(snapshot) == [2])
        #expect(snapshot.name(of: Self.id) == nil)
        #expect(snapshot.name(of: Self.otherID) == "t")
    }

    @Test("A hint counts only if its epoch is newer")
    func aHintCountsOnlyIfItsEpochIsNewer() {
        var snapshot = ClientMetadata()
        snapshot.apply(Self.answer([(1, 4)]))
        let refused = [
            snapshot.learn(leader: 2, epoch: 4, of: "t", 0), snapshot.learn(leader: .none, epoch: 9, of: "t", 0),
            snapshot.learn(leader: 2, epoch: 9, of: "t", 1),
        ]
        #expect(refused == [false, false, false])
        #expect(Self.leaders(snapshot) == [1])
        let isNews = snapshot.learn(leader: 2, epoch: 5, of: "t", 0)
        #expect(isNews)
        #expect(Self.leaders(snapshot) == [2])
    }

    @Test("A deleted topic is removed and one with another error is kept")
    func aDeletedTopicIsRemovedAndOneWithAnotherErrorIsKept() {
        var snapshot = ClientMetadata()
        snapshot.apply(Self.answer([(1, 4)]))
        snapshot.apply(Self.answer([], error: .leaderNotAvailable))
        #expect(Self.leaders(snapshot) == [1])
        snapshot.apply(Self.answer([], error: .unknownTopicOrPartition))
        #expect(snapshot.topics.isEmpty)
        #expect(snapshot.failures == ["t": .unknownTopicOrPartition])
    }
}
