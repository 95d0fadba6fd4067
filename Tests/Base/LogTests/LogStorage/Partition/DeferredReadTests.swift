import Core
import Log
import SimulatedStorage
import System
import Testing
import Wire

@Suite("Reads that access files")
struct DeferredReadTests {
    @Test("find their batch with an index of several blocks")
    func indexed() throws {
        var fixture = try LogFixture(SimulatedFileSystem())
        fixture.configuration.indexIntervalBytes = 1
        let log = try fixture.open()
        for _ in 0..<2000 { try log.append() }
        try log.close()
        let reopened = try fixture.open(recoveryPoint: 2000, isClean: true)
        for offset in [Offset(0), 1, 743, 744, 1255, 1256, 1990] {
            #expect(
                try reopened.read(from: offset, maxBytes: 50, minOneBatch: true, endOffset: 1995).baseOffset == offset)
        }
    }

    @Test("end with the written batches, take the others from memory, and perform no queued write")
    func unwritten() throws {
        var fixture = try LogFixture(SimulatedFileSystem())
        fixture.configuration.segmentBytes = 12_000
        let log = try fixture.open()
        for _ in 0..<50 { try log.append() }
        try log.deferChanges()
        for _ in 0..<250 { try log.append() }
        #expect(log.segmentCount > 1)
        func read(_ offset: Offset, to end: Offset) throws -> FileRegion {
            let found = try log.read(from: offset, maxBytes: 1 << 20, minOneBatch: true, endOffset: end)
            #expect(found.baseOffset == offset)
            return try #require(found.region)
        }
        let size = try read(0, to: 1).count
        let regions = try [read(10, to: 300), read(10, to: 60), read(50, to: 60), read(55, to: 60), read(299, to: 300)]
        #expect(regions.map { $0.count / size } == [40, 40, 10, 5, 1])
        #expect(regions.map { $0.owner.isInMemory } == [false, false, true, true, true])
        #expect(!log.changes.hasPerformed(1))
    }
}
