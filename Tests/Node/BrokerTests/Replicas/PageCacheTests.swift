import Assembly
import Core
import Messages
import SimulatedStorage
import System
import Testing
import Wire

/// The simulated disk is the witness. A batch has about 1,000 bytes, and a segment ten of them.
@Suite("The page cache of a broker")
struct PageCacheTests {
    private let node: TestNode
    private let consumer: RawPeer

    init() throws {
        self.node = try TestNode(seed: 3, properties: ["apus.log.cache.tail.bytes": "5120"])
        try self.node.start()
        try #require(self.node.runUntilServing())
        self.consumer = RawPeer(self.node)
        try #require(
            try self.node.createTopic("t", ["internal.segment.bytes": "10240", "index.interval.bytes": "0"]) == .noError
        )
    }

    private var use: SimulatedFileSystem.CacheUse { self.node.disk.cacheUse(of: "t-0") }

    private func write(_ count: Int, size: Int = 929, to topic: String = "t") throws {
        try self.node.put(Array(repeating: ("k", String(repeating: "v", count: size)), count: count), to: topic)
    }

    /// Fetches one batch at a time.
    private func read(_ offsets: Range<Int64>) throws {
        for offset in offsets {
            var request = FetchRequest()
            request.topics = [FetchRequest.FetchTopic()]
            request.topics[0].topic = "t"
            request.topics[0].partitions = [FetchRequest.FetchPartition()]
            request.topics[0].partitions[0].fetchOffset = Offset(offset)
            request.topics[0].partitions[0].partitionMaxBytes = 1
            self.consumer.send(.fetch, 11) { request.encode(into: &$0, version: 11) }
            try #require(self.consumer.answer()?.count ?? 0 > 1000)
        }
    }

    private func pass(_ time: Interval) { _ = self.node.machine.run(for: time) { false } }

    private func metric(_ name: MetricName, _ labels: MetricLabels = [:]) -> Double? {
        self.node.node?.metrics.samples(of: name).first { $0.labels == labels }?.value
    }

    @Test("keeps what a lagging consumer has not read, and releases it afterwards")
    func laggingConsumer() throws {
        try self.write(1)
        try self.read(0..<1)
        try self.write(100)
        self.pass(.seconds(30))
        #expect(self.metric("apus_log_cache_bytes", ["cache": "hot"]) == Double(99 * 1024))
        try self.read(1..<101)
        self.pass(.seconds(2))
        #expect(self.use.missedBytes + self.use.readAheadBytes == 0)
        #expect(self.use.cachedBytes < 7000)
        #expect(self.metric("apus_log_cache_fetched_bytes_total", ["result": "hit"]) == 101_000)
    }

    @Test("reads ahead of a cold consumer, and releases behind it")
    func coldConsumer() throws {
        try self.write(101)
        try self.read(0..<80)
        #expect(self.use.readAheadBytes > 70_000 && self.use.missedBytes <= 10_000)
        #expect(self.use.cachedBytes < 25_000)
        // Four batches touch the three blocks before the first read-ahead.
        #expect(self.metric("apus_log_cache_fetched_bytes_total", ["result": "miss"]) == 4000)
    }

    @Test("counts the bytes that it has released, not whole blocks")
    func releasedBytes() throws {
        try self.write(101)
        self.pass(.seconds(2))
        #expect(self.metric("apus_log_cache_released_bytes_total") == Double(101_000 - self.use.cachedBytes))
    }

    @Test("releases what a search by timestamp has read")
    func search() throws {
        try self.write(31)
        self.pass(.seconds(2))
        let before = self.use.cachedBytes
        var request = ListOffsetsRequest()
        request.replicaId = -1
        request.topics = [ListOffsetsRequest.ListOffsetsTopic()]
        request.topics[0].name = "t"
        request.topics[0].partitions = [ListOffsetsRequest.ListOffsetsPartition()]
        request.topics[0].partitions[0].timestamp = 0
        #expect(try self.node.ask(request).topics.first?.partitions.first?.offset == 0)
        #expect(self.use.cachedBytes > before)
        self.pass(.seconds(22))
        #expect(self.use.cachedBytes == before)
    }

    @Test("releases the active segment as it is written to the disk")
    func activeSegment() throws {
        try #require(try self.node.createTopic("large") == .noError)
        try self.write(10, size: 900_000, to: "large")
        #expect(self.node.disk.cacheUse(of: "large-0").cachedBytes < 7000)
    }

    @Test("shares the tail among the replicas, and follows a change of its budget")
    func budgets() throws {
        #expect(self.metric("apus_log_cache_budget_bytes", ["cache": "hot"]) == Double(1 << 28))
        try #require(try self.node.alterBroker("apus.log.cache.tail.bytes", to: "\(Int64.max)") == .noError)
        try #require(try self.node.createTopic("other", ["internal.segment.bytes": "10240"]) == .noError)
        for topic in ["t", "other"] { try self.write(41, to: topic) }
        self.pass(.seconds(2))
        #expect(self.use.cachedBytes == 41_000)
        try #require(try self.node.alterBroker("apus.log.cache.tail.bytes", to: "20480") == .noError)
        self.pass(.seconds(2))
        #expect(["t-0", "other-0"].map { self.node.disk.cacheUse(of: $0).cachedBytes } == [11_000, 11_000])
        for topic in ["t", "other"] { try #require(try self.node.deleteTopic(topic) == .noError) }
        self.pass(.seconds(2))
        #expect(self.metric("apus_log_cache_bytes", ["cache": "tail"]) == 0)
    }

    @Test("lends free memory to the tail, unless its budget is configured")
    func freeMemory() throws {
        for (configured, expected) in [("5120", 5120.0...5120.0), ("-1", 25e6...26e6)] {
            try #require(try self.node.alterBroker("apus.log.cache.tail.bytes", to: configured) == .noError)
            try self.write(21)
            self.pass(.seconds(2))
            #expect(expected.contains(self.metric("apus_log_cache_budget_bytes", ["cache": "tail"]) ?? 0))
        }
    }
}
