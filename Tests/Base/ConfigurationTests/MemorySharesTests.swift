import Configuration
import Testing

@Suite("The shares of a node's memory")
struct MemorySharesTests {
    /// The memory for reads from the store and for the keys of compaction, in MiB.
    private func sizes(of memory: MemoryShares, _ extra: String = "") throws -> [Int] {
        let text = BrokerConfigurationTests.combined + "\napus.cloud.store=/store\n" + extra
        var layers = try BrokerConfigurationTests.load(text).layers
        layers.memory = memory
        let cloud = try #require(try BrokerConfiguration(layers).cloud)
        return [cloud.cacheBytes >> 20, Int(LogCleanerConfiguration(layers).dedupeBufferBytes >> 20)]
    }

    @Test("all budgets together leave an eighth of the memory", arguments: [64, 256, 1000, 4096, 1 << 20])
    func sum(mebibytes: Int) {
        #expect(MemoryShares(totalBytes: mebibytes << 20).remainingBytes >= 0)
    }

    @Test("the defaults of configs shrink with the memory, and configured sizes stay")
    func configs() throws {
        let small = MemoryShares(totalBytes: 256 << 20)
        #expect(try self.sizes(of: .ample) == [128, 128])
        #expect(try self.sizes(of: small) == [12, 4])
        #expect(try self.sizes(of: small, "log.cleaner.threads=8") == [12, 16])
        let configured = "apus.cloud.cache.bytes=134217728\nlog.cleaner.dedupe.buffer.size=134217728"
        #expect(try self.sizes(of: small, configured) == [128, 128])
    }
}
