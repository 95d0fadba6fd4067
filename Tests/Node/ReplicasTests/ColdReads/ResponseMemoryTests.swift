import Core
import Testing
import Wire

@testable import Replicas

@Suite("Memory of responses with cold records")
struct ResponseMemoryTests {
    private let memory = ResponseMemory(capacity: 8000)
    private let partition = TopicIDPartition(topicID: TopicID(KafkaUUID(high: 1, low: 1)), partition: 0)
    private let slice = ByteSlice((0..<1000).map { UInt8($0 % 251) })

    private func start(_ offset: Offset) -> ResponseMemory.Start { .init(partition: self.partition, offset: offset) }

    private func bytes(of region: FileRegion) throws -> [UInt8] {
        try #require(region.owner.isInMemory)
        return [UInt8](unsafeUninitializedCapacity: region.count) { room, count in
            count = region.owner.readRegion(into: UnsafeMutableRawBufferPointer(room), at: region.offset)
        }
    }

    @Test("consumers that stop reading hold whole slices only at first, and only the share of their account")
    func stalledConsumers() throws {
        let records = self.slice[100..<110]
        func hold(as user: String) throws -> FileRegion {
            try self.memory.hold(records, at: self.start(0), for: Account(of: user)).get()
        }
        var held = try (0..<3).map { _ in try hold(as: "acme") }
        #expect(self.memory.byteCount == 3000)
        held += try (0..<100).map { _ in try hold(as: "acme") }
        #expect(self.memory.byteCount == 4000)
        #expect(throws: ColdDelay.self) { try hold(as: "acme.reports") }
        held += try (0..<2).map { _ in try hold(as: "bob") }
        #expect(self.memory.byteCount == 5010)
        #expect(try held.allSatisfy { try self.bytes(of: $0) == records.array })
        held = []
        #expect(self.memory.byteCount == 0)
    }

    @Test("a read whose response had to wait downloads no more until it has room, and delays no other read")
    func noFutileDownloads() throws {
        let (acme, bob) = (Account(of: "acme"), Account(of: "bob"))
        var held = [bob, acme, acme, acme, acme].map { self.memory.hold(self.slice, at: self.start(0), for: $0) }
        #expect(throws: ColdDelay.self) { try self.memory.checkRoom(for: acme, at: self.start(0)) }
        try self.memory.checkRoom(for: acme, at: self.start(1))
        try self.memory.checkRoom(for: bob, at: self.start(0))
        held.remove(at: 1)
        try withExtendedLifetime(held) { try self.memory.checkRoom(for: acme, at: self.start(0)) }
    }
}
