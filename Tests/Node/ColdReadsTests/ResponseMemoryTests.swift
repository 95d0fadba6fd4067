import ApusCore
import KafkaPrimitives
import Testing

@testable import ColdReads

@Suite("Memory of responses with cold records")
struct ResponseMemoryTests {
    private let memory = ResponseMemory(capacity: 8000)
    private let slice = ByteSlice((0..<1000).map { UInt8($0 % 251) })

    private func bytes(of region: FileRegion) throws -> [UInt8] {
        let file = try #require(region.owner as? any RegionFile)
        return [UInt8](unsafeUninitializedCapacity: region.count) { room, count in
            count = file.readRegion(into: UnsafeMutableRawBufferPointer(room), at: region.offset)
        }
    }

    @Test("consumers that stop reading hold whole slices only at first, and only the share of their account")
    func stalledConsumers() throws {
        let records = self.slice[100..<110]
        func hold(as user: String) throws -> FileRegion { try self.memory.hold(records, for: Account(of: user)).get() }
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
}
