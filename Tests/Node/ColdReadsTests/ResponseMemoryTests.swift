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

    @Test("consumers that stop reading hold whole slices only until half of the memory is used")
    func stalledConsumers() throws {
        let records = self.slice[100..<110]
        var held = try (0..<5).map { _ in try self.memory.hold(records).get() }
        #expect(self.memory.byteCount == 5000)
        held += try (0..<300).map { _ in try self.memory.hold(records).get() }
        #expect(self.memory.byteCount == 8000)
        #expect(throws: ColdDelay.self) { try self.memory.hold(records).get() }
        #expect(try held.allSatisfy { try self.bytes(of: $0) == records.array })
        held = []
        #expect(self.memory.byteCount == 0)
    }
}
