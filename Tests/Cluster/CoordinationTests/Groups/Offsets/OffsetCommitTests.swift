import Coordination
import Core
import Messages
import Metadata
import Testing
import Wire

struct OffsetCommitTests {
    private typealias Harness = GroupHarness

    @Test("Without a group, a consumer with manual assignment can commit, and others are rejected")
    func unknownGroup() throws {
        let harness = Harness()
        #expect(try harness.commit("g", [0: 5]) == [.noError])
        #expect(try harness.fetch("g", [0]) == [5])
        #expect(try harness.commit("none", [0: 5], member: "m", generation: 1, version: 9) == [.unknownMemberID])
        #expect(try harness.commit("none", [0: 5], member: "m", generation: 1, version: 8) == [.illegalGeneration])
        #expect(try harness.state(of: "g") == "Empty")
    }

    @Test("During the join phase a commit succeeds, and afterwards it returns REBALANCE_IN_PROGRESS")
    func duringRebalance() throws {
        let harness = Harness()
        let members = try harness.stableGroup("g", memberCount: 1)
        func commit(_ generation: Int32) throws -> [ErrorCode] {
            try harness.commit("g", [0: 1], member: members[0], generation: generation)
        }
        #expect(try commit(1) == [.noError])
        #expect(try commit(0) == [.illegalGeneration])
        #expect(try harness.commit("g", [0: 1]) == [.unknownMemberID])
        let newcomer = try harness.memberID("g")
        _ = harness.join(Harness.joinRequest("g", member: newcomer))
        #expect(try commit(1) == [.noError])
        _ = harness.join(Harness.joinRequest("g", member: members[0]))
        #expect(try commit(2) == [.rebalanceInProgress])
    }

    @Test("A commit extends the session of a classic member")
    func session() throws {
        let harness = Harness()
        let members = try harness.stableGroup("g", memberCount: 1)
        for _ in 0..<4 {
            harness.advance(.seconds(9))
            #expect(try harness.commit("g", [0: 1], member: members[0], generation: 1) == [.noError])
        }
    }

    @Test("Only a partition with too much metadata is rejected; the limit counts UTF-16 code units")
    func metadataLimit() throws {
        let harness = Harness()
        var request = Harness.commitRequest("g", [0: 1, 1: 2, 2: 3])
        let limit = String(repeating: "é", count: 4096)
        request.topics[0].partitions[0].committedMetadata = limit
        request.topics[0].partitions[1].committedMetadata = limit + "a"
        guard case .commitOffsets(let response) = try harness.ask(.commitOffsets(request)) else { return }
        #expect(response.topics[0].partitions.map(\.errorCode) == [.noError, .offsetMetadataTooLarge, .noError])
        #expect(try harness.fetch("g", [0, 1, 2]) == [1, -1, 3])
    }

    @Test("Duplicate partitions with metadata are returned once")
    func repeatedPartition() throws {
        let harness = Harness()
        var commit = Harness.commitRequest("g", [0: 1, 1: 2])
        commit.topics[0].partitions[0].committedMetadata = String(repeating: "a", count: 4096)
        _ = try harness.ask(.commitOffsets(commit))
        var request = OffsetFetchRequest.OffsetFetchRequestGroup()
        request.groupId = "g"
        var topic = OffsetFetchRequest.OffsetFetchRequestTopics()
        topic.name = "t"
        topic.partitionIndexes = [0, 1, 0, 0]
        request.topics = [topic, topic]
        guard case .fetchOffsets(let response) = try harness.ask(.fetchOffsets(request, requireStable: false)) else {
            return
        }
        #expect(response.topics.map { $0.partitions.map(\.partitionIndex) } == [[0, 1], [1]])
    }

    @Test("An unknown group has no offsets, which is not an error")
    func fetchUnknown() throws {
        let harness = Harness()
        var request = OffsetFetchRequest.OffsetFetchRequestGroup()
        request.groupId = "none"
        var topic = OffsetFetchRequest.OffsetFetchRequestTopics()
        topic.name = "t"
        topic.partitionIndexes = [4]
        request.topics = [topic]
        var partition = OffsetFetchResponse.OffsetFetchResponsePartitions()
        partition.partitionIndex = 4
        partition.committedOffset = -1
        partition.metadata = ""
        var answerTopic = OffsetFetchResponse.OffsetFetchResponseTopics()
        answerTopic.name = "t"
        answerTopic.partitions = [partition]
        var expected = OffsetFetchResponse.OffsetFetchResponseGroup()
        expected.groupId = "none"
        expected.topics = [answerTopic]
        #expect(try harness.ask(.fetchOffsets(request, requireStable: true)) == .fetchOffsets(expected))
        request.topics = nil
        expected.topics = []
        #expect(try harness.ask(.fetchOffsets(request, requireStable: false)) == .fetchOffsets(expected))
    }

    @Test("The empty group id can commit, fetch, be described and deleted; it cannot join or delete offsets")
    func emptyID() throws {
        let harness = Harness()
        #expect(try harness.commit("", [0: 7]) == [.noError])
        #expect(try harness.fetch("", [0]) == [7])
        #expect(try harness.state(of: "") == "Empty")
        var deletion = OffsetDeleteRequest()
        deletion.groupId = ""
        guard case .deleteOffsets(let refusal) = try harness.ask(.deleteOffsets(deletion)) else { return }
        #expect(refusal.errorCode == .invalidGroupID)
        #expect(try harness.delete("") == .noError)
        #expect(try harness.delete("") == .groupIDNotFound)
    }

    @Test("Group ids that only look the same are different")
    func canonicalEquivalence() throws {
        let harness = Harness()
        #expect(try harness.commit("caf\u{e9}", [0: 1]) == [.noError])
        #expect(try harness.fetch("cafe\u{301}", [0]) == [-1])
    }

    @Test("An offset of a deleted topic does not apply to a new topic with the same name")
    func otherTopicID() throws {
        let harness = Harness()
        let ids = [TopicID(KafkaUUID(high: 0, low: 5)), TopicID(KafkaUUID(high: 0, low: 6))]
        var request = Harness.commitRequest("g", [0: 9])
        request.topics[0].topicId = ids[0]
        _ = try harness.ask(.commitOffsets(request))
        #expect(try harness.fetch("g", [0], topicID: ids[0]) == [9])
        #expect(try harness.fetch("g", [0], topicID: ids[1]) == [-1])
        #expect(try harness.fetch("g", [0]) == [9])
    }
}

/// Offsets that wait for the end of a transaction.
struct TransactionalOffsetTests {
    private typealias Harness = GroupHarness
    static let producer = TransactionalProducer(id: 5, epoch: 0)

    static func request(
        _ offset: Offset, partition: PartitionIndex = 0, member: String = "", generation: Int32 = -1,
        producer: TransactionalProducer = Self.producer, topicID: TopicID = .zero
    ) -> GroupRequest {
        var request = TxnOffsetCommitRequest()
        request.memberId = member
        request.generationIdOrMemberEpoch = generation
        request.groupId = "g"
        request.transactionalId = "x"
        request.producerId = producer.id
        request.producerEpoch = producer.epoch
        var topic = TxnOffsetCommitRequest.TxnOffsetCommitRequestTopic()
        topic.name = "t"
        topic.topicId = topicID
        var entry = TxnOffsetCommitRequest.TxnOffsetCommitRequestPartition()
        entry.partitionIndex = partition
        entry.committedOffset = offset
        topic.partitions = [entry]
        request.topics = [topic]
        return .commitTransactionOffsets(request)
    }

    @Test(
        "They become visible when the transaction is committed, and never if it is aborted", arguments: [true, false])
    func outcome(isCommit: Bool) throws {
        let harness = Harness()
        #expect(try harness.commit("g", [0: 1]) == [.noError])
        _ = try harness.ask(Self.request(10))
        #expect(try harness.fetch("g", [0]) == [1])
        #expect(try harness.fetchStable("g", [0, 1]) == [.unstableOffsetCommit, .noError])
        // A coordinator change during the transaction has no effect.
        try harness.takeOver()
        #expect(try harness.fetchStable("g", [0, 1]) == [.unstableOffsetCommit, .noError])
        harness.endTransaction(of: Self.producer, isCommit: isCommit)
        #expect(try harness.fetch("g", [0]) == [isCommit ? 10 : 1])
        #expect(try harness.fetchStable("g", [0]) == [.noError])
        try harness.takeOver()
        #expect(try harness.fetch("g", [0]) == [isCommit ? 10 : 1])
    }

    @Test("They keep their topic when the coordinator forgets unused ones")
    func forgottenTopics() throws {
        let harness = Harness()
        _ = try harness.ask(Self.request(10))
        try harness.commitAndDelete(topicCount: 300, prefix: "passing")
        harness.endTransaction(of: Self.producer, isCommit: true)
        #expect(try harness.fetch("g", [0]) == [10])
    }

    @Test("If the request contains a member, it must belong to the current generation of the group")
    func members() throws {
        let harness = Harness()
        func code(_ request: GroupRequest, version: Int16 = 6) throws -> ErrorCode? {
            let answer = try harness.ask(request, version: version)
            guard case .commitTransactionOffsets(let response) = answer else { return nil }
            return response.topics[0].partitions[0].errorCode
        }
        #expect(try code(Self.request(1, member: "m", generation: 1), version: 5) == .illegalGeneration)
        #expect(try code(Self.request(1, member: "m", generation: 1)) == .groupIDNotFound)
        let members = try harness.stableGroup("g", memberCount: 1)
        #expect(try code(Self.request(1, member: members[0], generation: 1)) == .noError)
        #expect(try code(Self.request(1, member: members[0], generation: 0)) == .illegalGeneration)
        #expect(try code(Self.request(1, member: "m", generation: 1)) == .unknownMemberID)
        #expect(try code(Self.request(1)) == .noError, "older producers do not send their member")
    }

    @Test("A stale member epoch has its own error code from version 6 on")
    func staleEpoch() throws {
        let harness = Harness()
        _ = try harness.beat(Harness.joinRequest(consumer: "a"))
        for (version, code) in [(5, .illegalGeneration), (6, .staleMemberEpoch)] as [(Int16, ErrorCode)] {
            let answer = try harness.ask(Self.request(1, member: "a", generation: 99), version: version)
            guard case .commitTransactionOffsets(let response) = answer else {
                Issue.record("another type of response")
                return
            }
            #expect(response.topics[0].partitions[0].errorCode == code)
        }
    }

    @Test("A normal commit after a transactional one is not replaced when the transaction is committed")
    func plainCommitIsNewer() throws {
        let harness = Harness()
        _ = try harness.ask(Self.request(10))
        #expect(try harness.commit("g", [0: 20]) == [.noError])
        harness.endTransaction(of: Self.producer, isCommit: true)
        #expect(try harness.fetch("g", [0]) == [20])
    }

    @Test("A partition is unstable until the transactions of all its producers end")
    func severalProducers() throws {
        let harness = Harness()
        let producers = ([1, 2, 3] as [ProducerID]).map { TransactionalProducer(id: $0, epoch: 0) }
        for (index, producer) in producers.enumerated() {
            _ = try harness.ask(Self.request(Offset(Int64(index)), producer: producer))
        }
        for index in [0, 2, 1] {
            #expect(try harness.fetchStable("g", [0]) == [.unstableOffsetCommit])
            harness.endTransaction(of: producers[index], isCommit: true)
        }
        #expect(try harness.fetchStable("g", [0]) == [.noError])
        #expect(try harness.fetch("g", [0]) == [2])
        // A tombstone deletes the pending offsets of all producers.
        for producer in producers { _ = try harness.ask(Self.request(5, producer: producer)) }
        #expect(try harness.delete("g") == .noError)
        for producer in producers { harness.endTransaction(of: producer, isCommit: true) }
        #expect(try harness.fetch("g", [0]) == [-1])
    }

    @Test("A transactional offset is stored with the id of its topic")
    func topicID() throws {
        let harness = Harness()
        try harness.createTopics(["t": 1])
        _ = try harness.ask(Self.request(10, topicID: Harness.topicID(1)))
        harness.endTransaction(of: Self.producer, isCommit: true)
        try harness.takeOver()
        #expect(try harness.fetch("g", [0], topicID: Harness.topicID(1)) == [10])
        #expect(try harness.fetch("g", [0], topicID: Harness.topicID(2)) == [-1])
    }

    @Test("A fetch of all offsets omits partitions with only a pending offset")
    func fetchAll() throws {
        let harness = Harness()
        #expect(try harness.commit("g", [3: 4]) == [.noError])
        _ = try harness.ask(Self.request(10, partition: 1))
        var request = OffsetFetchRequest.OffsetFetchRequestGroup()
        request.groupId = "g"
        request.topics = nil
        guard case .fetchOffsets(let all) = try harness.ask(.fetchOffsets(request, requireStable: false)) else {
            return
        }
        #expect(all.topics.flatMap(\.partitions).map(\.partitionIndex) == [3])
    }
}

extension GroupHarness {
    static func commitRequest(
        _ group: String, _ offsets: KeyValuePairs<PartitionIndex, Offset>, member: String = "", generation: Int32 = -1
    ) -> OffsetCommitRequest {
        var request = OffsetCommitRequest()
        request.groupId = group
        request.memberId = member
        request.generationIdOrMemberEpoch = generation
        var topic = OffsetCommitRequest.OffsetCommitRequestTopic()
        topic.name = "t"
        topic.partitions = offsets.map { partition, offset in
            var entry = OffsetCommitRequest.OffsetCommitRequestPartition()
            entry.partitionIndex = partition
            entry.committedOffset = offset
            return entry
        }
        request.topics = [topic]
        return request
    }

    /// Lets the group `passing` commit offsets of new topics.
    func commit(topicCount: Int, prefix: String) throws {
        var request = Self.commitRequest("passing", [0: 1])
        let model = request.topics[0]
        request.topics = (0..<topicCount).map { index in
            var topic = model
            topic.name = "\(prefix)-\(index)"
            return topic
        }
        _ = try self.ask(.commitOffsets(request), version: 9)
        #expect(self.coordinator.storedTopicCount > topicCount)
    }

    /// The same, and then deletes the group and waits for the next check of the offsets.
    func commitAndDelete(topicCount: Int, prefix: String) throws {
        try self.commit(topicCount: topicCount, prefix: prefix)
        #expect(try self.delete("passing") == .noError)
        self.advance(.seconds(600))
    }

    /// Commits offsets of topic `t`.
    ///
    /// - Returns: an error for each partition.
    func commit(
        _ group: String, _ offsets: KeyValuePairs<PartitionIndex, Offset>, member: String = "", generation: Int32 = -1,
        version: Int16 = 10
    ) throws -> [ErrorCode] {
        let request = Self.commitRequest(group, offsets, member: member, generation: generation)
        guard case .commitOffsets(let response) = try self.ask(.commitOffsets(request), version: version) else {
            return []
        }
        return response.topics.flatMap(\.partitions).map(\.errorCode)
    }

    private func partitions(
        _ group: String, _ partitions: [PartitionIndex], topicID: TopicID, requireStable: Bool
    ) throws -> [OffsetFetchResponse.OffsetFetchResponsePartitions] {
        var request = OffsetFetchRequest.OffsetFetchRequestGroup()
        request.groupId = group
        var topic = OffsetFetchRequest.OffsetFetchRequestTopics()
        topic.name = "t"
        topic.topicId = topicID
        topic.partitionIndexes = partitions
        request.topics = [topic]
        let answer = try self.ask(.fetchOffsets(request, requireStable: requireStable))
        guard case .fetchOffsets(let response) = answer else { return [] }
        return response.topics.flatMap(\.partitions)
    }

    /// The offsets of partitions of topic `t`.
    func fetch(
        _ group: String, _ partitions: [PartitionIndex], topicID: TopicID = .zero
    ) throws -> [Offset] {
        try self.partitions(group, partitions, topicID: topicID, requireStable: false).map(\.committedOffset)
    }

    /// The errors of a fetch with `requireStable`.
    func fetchStable(_ group: String, _ partitions: [PartitionIndex]) throws -> [ErrorCode] {
        try self.partitions(group, partitions, topicID: .zero, requireStable: true).map(\.errorCode)
    }

    func delete(_ group: String) throws -> ErrorCode {
        guard case .deleteGroup(let result) = try self.ask(.deleteGroup(group)) else { return .unknownServerError }
        return result.errorCode
    }
}
