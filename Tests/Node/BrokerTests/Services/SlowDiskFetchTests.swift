import Assembly
import Core
import Messages
import Metadata
import Serving
import Testing
import Wire

/// Two topics get different disks. The slow disk is the disk of the first topic in a fetch.
@Suite("A fetch from a slow disk")
struct SlowDiskFetchTests {
    private let node: TestNode
    private let peer: RawPeer

    init() throws {
        self.node = try TestNode(seed: 3, properties: ["metadata.log.dir": "/data", "log.dirs": "/one,/two"])
        try self.node.start()
        try #require(self.node.runUntilServing())
        self.peer = RawPeer(self.node)
    }

    /// Writes a batch, and waits until the idle log has released its memory.
    private func write(to topic: String) throws {
        try self.node.put([("k", String(repeating: "v", count: 40_000))], to: topic)
        _ = self.node.machine.run(for: .milliseconds(2100)) { false }
    }

    private func create(_ name: String, replicas: [NodeID] = [1]) throws {
        var topic = CreateTopicsRequest.CreatableTopic()
        topic.name = name
        topic.numPartitions = -1
        topic.replicationFactor = -1
        topic.assignments = [CreateTopicsRequest.CreatableReplicaAssignment()]
        topic.assignments[0].partitionIndex = 0
        topic.assignments[0].brokerIds = replicas
        var request = CreateTopicsRequest()
        request.topics = [topic]
        request.timeoutMs = 5000
        try #require(try self.node.ask(request).topics.first?.errorCode == .noError)
        try self.write(to: name)
    }

    private func fetch(_ offsets: KeyValuePairs<String, Offset>, _ change: (inout FetchRequest) -> Void = { _ in }) {
        var request = FetchRequest()
        request.minBytes = 1
        request.maxWaitMs = 60_000
        request.topics = offsets.map { name, offset in
            var topic = FetchRequest.FetchTopic()
            topic.topic = name
            topic.partitions = [FetchRequest.FetchPartition()]
            topic.partitions[0].fetchOffset = offset
            topic.partitions[0].partitionMaxBytes = 1 << 20
            return topic
        }
        change(&request)
        self.peer.send(.fetch, 11) { request.encode(into: &$0, version: 11) }
    }

    private func isWaiting() -> Bool { self.peer.answer(within: .milliseconds(100)) == nil && !self.peer.isClosed }

    private func response() throws -> FetchResponse {
        var reader = ByteReader(try #require(self.peer.answer()))
        _ = try reader.readInt32()
        return try FetchResponse(from: &reader, version: 11)
    }

    private func topicsWithRecords(in response: FetchResponse) -> [String] {
        response.responses.filter { $0.partitions[0].records.count > 0 }.map(\.topic)
    }

    @Test("goes on with the other disk, and the session gets the late records and the current high watermark")
    func session() throws {
        try self.create("slow")
        try self.create("fast")
        self.node.machine.holdsNextJob = true
        self.fetch(["slow": 0, "fast": 0]) { $0.sessionEpoch = 0 }
        let first = try self.response()
        #expect(self.topicsWithRecords(in: first) == ["fast"])
        #expect(first.responses.map { $0.partitions[0].highWatermark } == [1, 1])

        try self.write(to: "slow")
        self.fetch(["fast": 1]) { ($0.sessionId, $0.sessionEpoch) = (first.sessionId, 1) }
        try #require(self.isWaiting())
        self.node.machine.releaseJobs()
        let second = try self.response()
        try #require(self.topicsWithRecords(in: second) == ["slow"])
        let late = second.responses[0].partitions[0]
        #expect(late.records.count / 40_000 == 1)
        #expect(late.highWatermark == 2)
    }

    @Test("does not give the late records to a consumer that has moved on")
    func seek() throws {
        try self.create("slow")
        try self.create("fast")
        self.node.machine.holdsNextJob = true
        self.fetch(["slow": 0, "fast": 0])
        #expect(self.topicsWithRecords(in: try self.response()) == ["fast"])
        self.node.machine.releaseJobs()
        try self.node.put([("k", String(repeating: "v", count: 50_000))], to: "slow")
        self.fetch(["slow": 1, "fast": 1])
        #expect(try self.response().responses[0].partitions[0].records.count / 10_000 == 5)
    }

    @Test("still refuses a follower what its first read has refused")
    func refusedFollower() throws {
        try self.node.registerFollower()
        try self.create("slow", replicas: [1, 2])
        try self.create("foreign")
        self.node.machine.holdsNextJob = true
        self.fetch(["slow": 0, "foreign": 0]) { $0.replicaId = 2 }
        let response = try self.response()
        #expect(response.responses.map { $0.partitions[0].errorCode } == [.noError, .notLeaderOrFollower])
        #expect(self.topicsWithRecords(in: response).isEmpty)
    }

    @Test("waits for its minimum of bytes although records arrive during each search")
    func minBytes() throws {
        try self.create("slow")
        // The position of the first batch is no longer in memory.
        try self.node.put(Array(repeating: ("k", "v"), count: 70), to: "slow")
        _ = self.node.machine.run(for: .milliseconds(100)) { false }
        self.fetch(["slow": 0]) { $0.minBytes = 150_000 }
        for _ in 0..<2 {
            self.node.machine.holdsNextJob = true
            try #require(self.isWaiting())
            try self.write(to: "slow")
            self.node.machine.releaseJobs()
        }
        try #require(self.isWaiting())
        try self.write(to: "slow")
        #expect(try self.response().responses[0].partitions[0].records.count >= 150_000)
    }
}
