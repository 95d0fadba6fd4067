import Coordination
import Core
import Messages
import Metadata
import Testing
import Wire

struct OffsetCleanupTests {
    private typealias Harness = GroupHarness
    private static let day = Interval.seconds(24 * 60 * 60)

    @Test("Offsets of a consumer with manual assignment expire seven days after each commit")
    func simpleGroup() throws {
        let harness = Harness()
        #expect(try harness.commit("g", [0: 1]) == [.noError])
        harness.advance(Self.day)
        #expect(try harness.commit("g", [1: 2]) == [.noError])
        harness.advance(.seconds(6 * 24 * 60 * 60 - 1))
        #expect(try harness.fetch("g", [0, 1]) == [1, 2])
        harness.advance(.seconds(600))
        #expect(try harness.fetch("g", [0, 1]) == [-1, 2])
        harness.advance(Self.day)
        #expect(try harness.state(of: "g") == "Dead")
        #expect(harness.coordinator.groupCount == 0)
    }

    @Test("An old offset stays while its record may exist, up to the limit")
    func withRecords() throws {
        var configuration = GroupConfiguration()
        configuration.offsetRetentionMax = .seconds(30 * 24 * 60 * 60)
        let harness = Harness(configuration)
        try harness.createTopics(["t": 3])
        #expect(try harness.commit("g", [0: 5, 1: 5, 2: 5]) == [.noError, .noError, .noError])
        // The leader of the last partition does not answer.
        harness.logStarts = [TopicPartition(topic: "t", partition: 0): 5, TopicPartition(topic: "t", partition: 1): 6]
        harness.advance(.seconds(6 * 24 * 60 * 60))
        #expect(try harness.fetch("g", [0, 1, 2]) == [5, 5, 5])
        harness.advance(.seconds(23 * 24 * 60 * 60))
        #expect(try harness.fetch("g", [0, 1, 2]) == [5, -1, 5])
        harness.advance(Self.day + .seconds(600))
        #expect(harness.coordinator.groupCount == 0)
    }

    @Test("Topics that no offset uses any more leave the memory, and the others keep their offsets")
    func unusedTopics() throws {
        let harness = Harness()
        for round in 0..<10 {
            #expect(try harness.commit("lasting", [PartitionIndex(Int32(round)): 7]) == [.noError])
            try harness.commitAndDelete(topicCount: 300, prefix: "round-\(round)")
            // The name of the lasting topic, and its id.
            #expect(harness.coordinator.storedTopicCount == 2)
        }
        #expect(try harness.fetch("lasting", [0, 9]) == [7, 7])
    }

    @Test("Topics also leave the memory if every check finds offsets that have expired")
    func steadyExpiry() throws {
        var configuration = GroupConfiguration()
        configuration.offsetRetention = .seconds(60)
        let harness = Harness(configuration)
        for round in 0..<20 {
            try harness.commit(topicCount: 100, prefix: "round-\(round)")
            harness.advance(.seconds(600))
        }
        #expect(harness.coordinator.storedTopicCount < 600)
    }

    @Test("Offsets of a classic group expire seven days after its last member left")
    func classicGroup() throws {
        let harness = Harness()
        let members = try harness.stableGroup("g", memberCount: 1, session: 1_800_000)
        #expect(try harness.commit("g", [0: 1], member: members[0], generation: 1) == [.noError])
        for _ in 0..<(8 * 24 * 3) {
            harness.advance(.seconds(1200))
            #expect(try harness.heartbeat("g", members[0], generation: 1) == .noError)
        }
        #expect(try harness.fetch("g", [0]) == [1])
        harness.advance(.seconds(1800))
        #expect(try harness.state(of: "g") == "Empty")
        harness.advance(.seconds(7 * 24 * 60 * 60 - 1))
        #expect(try harness.fetch("g", [0]) == [1])
        harness.advance(.seconds(601))
        #expect(try harness.fetch("g", [0]) == [-1])
    }

    @Test("A retention time of the client is used and stored in a version 1 record")
    func ownRetention() throws {
        let harness = Harness()
        var request = Harness.commitRequest("g", [0: 1])
        request.retentionTimeMs = 60_000
        _ = try harness.ask(.commitOffsets(request))
        #expect(harness.log.last?.record.value?.array.prefix(2) == [0, 1])
        request.retentionTimeMs = .max
        request.topics[0].partitions[0].partitionIndex = 1
        _ = try harness.ask(.commitOffsets(request))
        try harness.takeOver()
        harness.advance(.seconds(600))
        #expect(try harness.fetch("g", [0, 1]) == [-1, 1])
    }

    @Test("An empty group without offsets is deleted, even if a member id was assigned")
    func emptyGroup() throws {
        let harness = Harness()
        harness.advance(.seconds(595))
        let member = try harness.memberID("g")
        harness.advance(.seconds(5))
        #expect(harness.joined(harness.join(Harness.joinRequest("g", member: member)))?.errorCode == .unknownMemberID)
    }

    @Test("The offsets of a deleted topic are deleted, but not those of a new one; failed tombstones are repeated")
    func deletedTopic() throws {
        let harness = Harness()
        try harness.createTopics(["t": 2])
        let ids = [TopicID(KafkaUUID(high: 0, low: 5)), Harness.topicID(1)]
        for (partition, id) in ids.enumerated() {
            var request = Harness.commitRequest("g", [PartitionIndex(Int32(partition)): 9])
            request.topics[0].topicId = id
            _ = try harness.ask(.commitOffsets(request))
        }
        harness.appendError = .notEnoughReplicas
        harness.deleteTopic("t", id: ids[0], leaving: harness.image)
        harness.advance(.seconds(1))
        #expect(try harness.fetch("g", [0, 1]) == [9, 9])
        harness.appendError = nil
        harness.advance(.seconds(10))
        #expect(try harness.fetch("g", [0, 1]) == [-1, 9])
    }

    @Test("Offsets without a topic id are deleted only if they are older than the deletion of the topic")
    func withoutTopicID() throws {
        let harness = Harness()
        #expect(try harness.commit("g", [0: 1, 1: 2, 2: 3]) == [.noError, .noError, .noError])
        harness.appendError = .notEnoughReplicas
        harness.deleteTopic("t", id: Harness.topicID(1))
        harness.advance(.seconds(1))
        harness.appendError = nil
        // The topic exists again.
        #expect(try harness.commit("g", [1: 5]) == [.noError])
        _ = try harness.ask(TransactionalOffsetTests.request(6, partition: 2))
        _ = try harness.ask(TransactionalOffsetTests.request(7, partition: 3))
        harness.advance(.seconds(10))
        harness.endTransaction(of: TransactionalOffsetTests.producer, isCommit: true)
        #expect(try harness.fetch("g", [0, 1, 2, 3]) == [-1, 5, 6, 7])
    }

    @Test("A rejected OffsetDelete does not repeat an earlier cleanup")
    func rejectedRequest() throws {
        let harness = Harness()
        #expect(try harness.commit("g", [0: 1]) == [.noError])
        harness.deleteTopic("t", id: Harness.topicID(1))
        harness.advance(.seconds(1))
        #expect(try harness.fetch("g", [0]) == [-1])
        #expect(try harness.commit("g", [0: 2]) == [.noError])
        var request = OffsetDeleteRequest()
        request.groupId = "g"
        var topic = OffsetDeleteRequest.OffsetDeleteRequestTopic()
        topic.name = "t"
        topic.partitions = [.init()]
        request.topics = [topic]
        harness.appendError = .notEnoughReplicas
        let call = harness.send(.deleteOffsets(request))
        #expect(harness.refusedCalls == [call])
        #expect(harness.coordinator.nextDeadline > harness.now + .seconds(10))
        harness.appendError = nil
        harness.advance(.seconds(11))
        #expect(try harness.fetch("g", [0]) == [2])
    }

    @Test("A new coordinator deletes the offsets of topics that were deleted before")
    func missedDeletion() throws {
        let harness = Harness()
        try harness.createTopics(["t": 2])
        for (partition, id) in [TopicID(KafkaUUID(high: 0, low: 5)), Harness.topicID(1)].enumerated() {
            var request = Harness.commitRequest("g", [PartitionIndex(Int32(partition)): 9])
            request.topics[0].topicId = id
            _ = try harness.ask(.commitOffsets(request))
        }
        harness.advance(.seconds(1))
        #expect(try harness.fetch("g", [0, 1]) == [9, 9])
        try harness.takeOver()
        harness.advance(.seconds(1))
        #expect(try harness.fetch("g", [0, 1]) == [-1, 9])
    }

    @Test("A pending offset prevents the expiry of the committed one and of the group")
    func pendingOffset() throws {
        let harness = Harness()
        #expect(try harness.commit("g", [0: 1]) == [.noError])
        var request = TxnOffsetCommitRequest()
        request.groupId = "g"
        request.producerId = 1
        var topic = TxnOffsetCommitRequest.TxnOffsetCommitRequestTopic()
        topic.name = "t"
        topic.partitions = [.init()]
        request.topics = [topic]
        _ = try harness.ask(.commitTransactionOffsets(request))
        harness.advance(.seconds(8 * 24 * 60 * 60))
        #expect(try harness.fetch("g", [0]) == [1])
        harness.endTransaction(of: TransactionalProducer(id: 1, epoch: 0), isCommit: false)
        harness.advance(.seconds(600))
        #expect(harness.coordinator.groupCount == 0)
    }

    @Test("Offsets are deleted on request, except those of subscribed topics")
    func deletion() throws {
        let harness = Harness()
        let members = try harness.stableGroup("g", memberCount: 1)
        var commit = Harness.commitRequest("g", [0: 1], member: members[0], generation: 1)
        commit.topics.append(commit.topics[0])
        commit.topics[1].name = "other"
        _ = try harness.ask(.commitOffsets(commit))
        var request = OffsetDeleteRequest()
        request.groupId = "g"
        request.topics = ["t", "other"].map { name in
            var topic = OffsetDeleteRequest.OffsetDeleteRequestTopic()
            topic.name = name
            topic.partitions = [.init()]
            return topic
        }
        guard case .deleteOffsets(let response) = try harness.ask(.deleteOffsets(request)) else { return }
        #expect(response.topics.flatMap(\.partitions).map(\.errorCode) == [.groupSubscribedToTopic, .noError])
        #expect(try harness.delete("g") == .nonEmptyGroup)
        var all = OffsetFetchRequest.OffsetFetchRequestGroup()
        all.groupId = "g"
        all.topics = nil
        guard case .fetchOffsets(let left) = try harness.ask(.fetchOffsets(all, requireStable: false)) else { return }
        #expect(left.topics.map(\.name) == ["t"])
    }

    @Test("Many offsets are deleted in steps of limited size")
    func boundedSteps() throws {
        var configuration = GroupConfiguration()
        configuration.offsetRetentionCheckInterval = .seconds(8 * 24 * 60 * 60)
        let harness = Harness(configuration)
        for first in stride(from: Int32(0), to: 12_000, by: 4000) {
            var request = Harness.commitRequest("g", [:])
            request.topics[0].partitions = (first..<first + 4000).map { index in
                var partition = OffsetCommitRequest.OffsetCommitRequestPartition()
                partition.partitionIndex = PartitionIndex(index)
                return partition
            }
            _ = try harness.ask(.commitOffsets(request))
        }
        harness.advance(.seconds(8 * 24 * 60 * 60))
        #expect(harness.coordinator.groupCount == 0)
        #expect(harness.log.count == 24_001)
    }
}
