import Core
import Log
import SimulatedStorage
import System
import Testing

/// The log has four segments with three batches each, and each batch almost fills a block.
@Suite("The blocks of a log")
struct BlockTests {
    private let disk = SimulatedFileSystem()
    private let fixture: LogFixture
    private let log: PartitionLog

    init() throws {
        var fixture = try LogFixture(self.disk)
        fixture.configuration.segmentBytes = 3072
        self.fixture = fixture
        self.log = try fixture.open()
        for _ in 0..<12 { try self.log.append(valueSize: 930) }
    }

    @Test("keep their numbers through rolls, deletions and truncations")
    func numbers() throws {
        #expect(self.log.blocks == 0..<12)
        let first = try self.log.read(from: 0, maxBytes: 0, minOneBatch: false, endOffset: 0).position
        let later = try self.log.read(from: 7, maxBytes: 0, minOneBatch: false, endOffset: 7).position
        try self.log.append()
        try self.log.dropSegments(1, now: 0)
        #expect(self.log.blocks == 3..<13)
        _ = try self.log.truncate(to: 8)
        #expect(self.log.blocks == 3..<8)
        #expect(self.log.blocks(from: later, byteCount: 1000) == 6..<8)
        #expect(self.log.blocks(from: later, byteCount: 2000) == nil)
        #expect(self.log.blocks(from: first, byteCount: 1) == nil)
        #expect([0, 6, 99].map(self.log.estimatedBlock) == [3, 6, 7])
        try self.log.truncateFully(startingAt: 100)
        #expect(self.log.blocks.lowerBound > 13)
    }

    @Test("count as written after a flush of their segment, a write-out or a restart")
    func written() throws {
        #expect(self.log.firstUnwrittenBlock(writingOut: 0) == 0)
        try self.log.flush()
        let ticket = self.log.prepareWriteOut()
        #expect([ticket.byteCount, 0].map(self.log.firstUnwrittenBlock) == [9, 11])
        #expect(try self.fixture.open().firstUnwrittenBlock(writingOut: 0) == 11)
    }

    @Test("are released and loaded across segments")
    func pages() throws {
        func missing() throws -> [Int] {
            try (0..<12).filter { block in
                let file = try self.disk.open(self.fixture.path(Offset(Int64(block / 3 * 3))), .readOnly)
                return !file.isResident(at: Int64(block % 3 * 1024))
            }
        }
        self.log.pages(of: [0..<1, 2..<7, 8..<9]).release()
        #expect(try missing() == [0, 2, 3, 4, 5, 6, 8])
        self.log.pages(of: [3..<6]).load()
        #expect(try missing() == [0, 2, 6, 8])
    }
}
