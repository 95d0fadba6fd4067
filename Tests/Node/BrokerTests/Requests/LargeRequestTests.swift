import Assembly
import Core
import Messages
import Testing
import Wire

/// A loop serves many clients: none of them waits for the work of another one's request.
@Suite("Large requests")
struct LargeRequestTests {
    private let node: TestNode
    private static let partitionCount: Int32 = 100
    /// Ten turns of a coordinator.
    private static let mentions: Int32 = 20_000

    /// A node with a topic, and a coordinator that takes its offsets.
    init() throws {
        // New metadata is also work for the loop of large requests, on which the balancer runs.
        self.node = try TestNode(
            seed: 21,
            properties: [
                "offsets.topic.num.partitions": "1", "offsets.topic.replication.factor": "1",
                "metadata.max.idle.interval.ms": "0",
            ])
        try self.node.start()
        try #require(self.node.runUntilServing())
        try self.create(["many"], partitions: Self.partitionCount)
        var isReady = false
        for _ in 0..<100 where !isReady {
            var request = FindCoordinatorRequest()
            request.coordinatorKeys = ["readers"]
            _ = try self.node.ask(request)
            isReady = try Self.commit([1], on: RawPeer(self.node)) == [.noError]
            let end = self.node.machine.now + .milliseconds(20)
            _ = self.node.machine.run { self.node.machine.now >= end }
        }
        try #require(isReady)
    }

    private func create(_ names: [String], partitions: Int32) throws {
        var request = CreateTopicsRequest()
        request.topics = names.map { name in
            var topic = CreateTopicsRequest.CreatableTopic()
            topic.name = name
            topic.numPartitions = partitions
            topic.replicationFactor = 1
            return topic
        }
        request.timeoutMs = 10_000
        #expect(try self.node.ask(request).topics.allSatisfy { $0.errorCode == .noError })
    }

    // MARK: - Offsets

    /// Sends OffsetCommit, version 2, with these offsets for partition 0 and those after it, again and again.
    private static func send(_ offsets: [Int64], on peer: RawPeer) {
        peer.send(.offsetCommit, 2) { writer in
            writer.writeString("readers", compact: false)
            writer.writeInt32(-1)
            writer.writeString("", compact: false)
            writer.writeInt64(-1)
            writer.writeInt32(1)
            writer.writeString("many", compact: false)
            writer.writeInt32(Int32(offsets.count))
            for (index, offset) in offsets.enumerated() {
                writer.writeInt32(Int32(index) % Self.partitionCount)
                writer.writeInt64(offset)
                writer.writeString("", compact: false)
            }
        }
    }

    private static func codes(_ answer: ByteSlice?) throws -> [ErrorCode] {
        var reader = ByteReader(try #require(answer))
        _ = try reader.readInt32()
        return try OffsetCommitResponse(from: &reader, version: 2).topics.flatMap { $0.partitions.map(\.errorCode) }
    }

    private static func commit(_ offsets: [Int64], on peer: RawPeer) throws -> [ErrorCode] {
        self.send(offsets, on: peer)
        return try self.codes(peer.answer())
    }

    /// What OffsetFetch, version 1, tells of so many mentions of the partitions.
    private func committed(_ count: Int32) throws -> [Offset] {
        let peer = RawPeer(self.node)
        peer.send(.offsetFetch, 1) { writer in
            writer.writeString("readers", compact: false)
            writer.writeInt32(1)
            writer.writeString("many", compact: false)
            writer.writeInt32(count)
            for index in 0..<count { writer.writeInt32(index % Self.partitionCount) }
        }
        var reader = ByteReader(try #require(peer.answer()))
        _ = try reader.readInt32()
        let topics = try OffsetFetchResponse(from: &reader, version: 1).topics
        #expect(topics.map(\.name) == ["many"])
        return topics.flatMap { $0.partitions.map(\.committedOffset) }
    }

    /// Other clients of the loop are served between the turns.
    @Test("very many offsets are committed in several turns")
    func offsetsInTurns() throws {
        let peer = RawPeer(self.node)
        let offsets = (0..<Int64(Self.mentions)).map { $0 }
        let before = self.node.machine.turns.count
        Self.send(offsets, on: peer)
        #expect(try Self.codes(peer.answer()) == Array(repeating: .noError, count: offsets.count))
        #expect(self.node.machine.turns[before...].count { $0.contains("data-") } >= 10)
        // The last mention of each partition counts, and each question has its answer.
        let last = (0..<Self.partitionCount).map { Offset(Int64(Self.mentions - Self.partitionCount + $0)) }
        #expect(try self.committed(Self.mentions) == (0..<Int(Self.mentions)).map { last[$0 % last.count] })
        self.node.kill()
    }

    @Test("the next request of a connection is begun when the large one is done")
    func orderIsKept() throws {
        let peer = RawPeer(self.node)
        Self.send(Array(repeating: 7, count: Int(Self.mentions)), on: peer)
        Self.send([8], on: peer)
        #expect(try Self.codes(peer.answer()).count == Int(Self.mentions))
        #expect(try Self.codes(peer.answer()) == [.noError])
        #expect(try self.committed(2) == [8, 7])
        self.node.kill()
    }

    // MARK: - Metadata

    /// The topics that Metadata, version 1, lists, and how many turns of data loops that took.
    private func listTopics() throws -> (names: [String], turnCount: Int) {
        let peer = RawPeer(self.node)
        let before = self.node.machine.turns.count
        peer.send(.metadata, 1) { $0.writeInt32(-1) }
        var reader = ByteReader(try #require(peer.answer()))
        _ = try reader.readInt32()
        let names = try MetadataResponse(from: &reader, version: 1).topics.compactMap(\.name)
        return (names, self.node.machine.turns[before...].count { $0.contains("data-") })
    }

    /// The turns of the quickest of several lists. Others share their turns with the end of earlier connections.
    private func turnCountOfList() throws -> Int {
        try (0..<8).map { _ in try self.listTopics().turnCount }.min() ?? 0
    }

    @Test("a list of very many topics is made in several turns")
    func topicList() throws {
        let few = try self.listTopics()
        #expect(few.names == ["__consumer_offsets", "many"])
        let fewTurns = try self.turnCountOfList()
        let names = (0..<800).map { "t\($0)" }
        try self.create(names, partitions: 1)
        // The broker learns of the topics a moment after the controller has made them.
        var all = try self.listTopics()
        for _ in 0..<1000 where all.names.count < 802 { all = try self.listTopics() }
        #expect(all.names == few.names + names.sorted())
        #expect(try self.turnCountOfList() >= fewTurns + 3)
        self.node.kill()
    }

    // MARK: - Many elements

    /// Whether the loop for large requests had work since `turn`.
    private func hasUsedLargeLoop(since turn: Int) -> Bool {
        self.node.machine.turns[turn...].contains { $0.hasSuffix(" large") }
    }

    @Test("a fetch of very many partitions is handled on a loop without connections", arguments: [10, 6000] as [Int32])
    func manyPartitions(count: Int32) throws {
        let peer = RawPeer(self.node)
        let before = self.node.machine.turns.count
        peer.send(.fetch, 4) { writer in
            for value in [-1, 500, 1, 1 << 20] as [Int32] { writer.writeInt32(value) }
            writer.writeInt8(0)
            writer.writeInt32(1)
            writer.writeString("many", compact: false)
            writer.writeInt32(count)
            for index in 0..<count {
                writer.writeInt32(index)
                writer.writeInt64(0)
                writer.writeInt32(1000)
            }
        }
        var reader = ByteReader(try #require(peer.answer()))
        _ = try reader.readInt32()
        let codes = try FetchResponse(from: &reader, version: 4).responses.flatMap { $0.partitions.map(\.errorCode) }
        #expect(codes.count == Int(count))
        #expect(codes.count { $0 == .noError } == Int(min(count, Self.partitionCount)))
        #expect(self.hasUsedLargeLoop(since: before) == (count > 5000))
        self.node.kill()
    }

    @Test("the next request is served after one with very many batches and no response")
    func withoutResponse() throws {
        var builder = RecordBatchBuilder(RecordBatchBuilder.Options())
        builder.append(timestamp: 1, key: nil, value: ByteSlice([1]))
        let batch = try #require(try builder.finish(scratch: CompressionScratch()))
        var partition = ProduceRequest.PartitionProduceData()
        partition.records = .bytes(batch)
        var topic = ProduceRequest.TopicProduceData()
        topic.name = "many"
        topic.partitionData = (0..<6000).map { index in
            partition.index = PartitionIndex(Int32(index) % Self.partitionCount)
            return partition
        }
        var request = ProduceRequest()
        request.topicData = [topic]
        let peer = RawPeer(self.node)
        peer.send(.produce, 3) { request.encode(into: &$0, version: 3) }
        peer.send(.listOffsets, 1) { writer in
            writer.writeInt32(-1)
            writer.writeInt32(1)
            writer.writeString("many", compact: false)
            writer.writeInt32(1)
            writer.writeInt32(99)
            writer.writeInt64(-1)
        }
        var reader = ByteReader(try #require(peer.answer()))
        _ = try reader.readInt32()
        #expect(try ListOffsetsResponse(from: &reader, version: 1).topics.first?.partitions.first?.offset == 60)
        self.node.kill()
    }

    @Test("a request for the controller has a limit, and is refused by the broker")
    func controllerLimit() throws {
        var request = DeleteTopicsRequest()
        for (count, code) in [(100_000, ErrorCode.unknownTopicOrPartition), (100_001, .policyViolation)] {
            request.topicNames = (0..<count).map { "t\($0)" }
            let peer = RawPeer(self.node)
            peer.send(.deleteTopics, 1) { request.encode(into: &$0, version: 1) }
            var reader = ByteReader(try #require(peer.answer()))
            _ = try reader.readInt32()
            #expect(Set(try DeleteTopicsResponse(from: &reader, version: 1).responses.map(\.errorCode)) == [code])
        }
        self.node.kill()
    }
}
