import Core
import Log
import SimulatedStorage
import System
import Testing

@Suite("Damage below the recovery point")
struct FlushedSegmentTests {
    private let fileSystem = SimulatedFileSystem()
    private let fixture: LogFixture
    private let records: [KeyedRecord]
    /// The size of the last batch of each segment.
    private let batchSize: Int64

    /// Three segments at 0, 10 and 20, each with two aborted transactions and six records.
    init() throws {
        self.fixture = try LogFixture(self.fileSystem)
        let log = try self.fixture.open()
        var batchSize: Int64 = 0
        for round: Int64 in 0..<3 {
            if round > 0 { try log.endSegment() }
            for _ in 0..<2 {
                let writer = BatchWriter(id: 5, isTransactional: true)
                try log.put(["a": "aborted"], writer)
                try log.end(writer, commit: false)
            }
            for step: Int64 in 1...6 {
                let size = log.size
                try log.put(["b": "1"], BatchWriter(timestamp: self.fixture.now + (round * 10 + step)))
                batchSize = log.size - size
            }
        }
        (self.records, self.batchSize) = (try log.records(), batchSize)
        try log.close()
    }

    private func open(isClean: Bool, _ notices: Notices = Notices()) throws -> PartitionLog {
        try self.fixture.open(reportingTo: notices, recoveryPoint: 30, isClean: isClean)
    }

    @Test(
        "a transaction index that is missing, empty or shortened is rebuilt", arguments: [nil, 0, 34] as [Int64?],
        [true, false])
    func transactionIndex(size: Int64?, isClean: Bool) throws {
        for base: Offset in [0, 10, 20] {
            let path = self.fixture.path(base, .transactionIndex)
            if let size {
                try self.fileSystem.open(path, .readWrite).truncate(to: size)
            } else {
                try self.fileSystem.remove(path)
            }
            let log = try self.open(isClean: isClean)
            #expect(try log.records() == self.records)
            try log.close()
        }
        let notices = Notices()
        _ = try self.open(isClean: true, notices)
        #expect(notices.all.isEmpty)
    }

    enum Damage: CaseIterable {
        case zeroed, zeroedStart, zeroedEnd, empty, cutInBatch, cutBetweenBatches, cutBeforeIndexEntry
    }

    @Test(
        "a zeroed or shortened segment keeps the log closed and unchanged", arguments: Damage.allCases, [true, false])
    func segment(damage: Damage, isClean: Bool) throws {
        let path = self.fixture.path(10)
        let file = try self.fileSystem.open(path, .readWrite)
        let size = try file.size()
        switch damage {
        case .zeroed: try file.write([UInt8](repeating: 0, count: Int(size)), at: 0)
        case .zeroedStart: try file.write([UInt8](repeating: 0, count: 100), at: 0)
        case .zeroedEnd: try file.write([UInt8](repeating: 0, count: 100), at: size - 100)
        case .empty: try file.truncate(to: 0)
        case .cutInBatch: try file.truncate(to: size - 1)
        case .cutBetweenBatches: try file.truncate(to: size - self.batchSize)
        case .cutBeforeIndexEntry: try file.truncate(to: size - 5 * self.batchSize)
        }
        let (names, content) = (try self.fixture.fileNames, self.fileSystem.content(of: path))
        for _ in 0..<2 {
            let error = #expect(throws: LogError.self) { _ = try self.open(isClean: isClean) }
            #expect(error?.code == .corruptFile && error?.message.hasPrefix("\(path) is damaged") == true)
        }
        #expect(try self.fixture.fileNames == names && self.fileSystem.content(of: path) == content)
    }

    @Test("a log opens with a warning after its operator has removed a segment")
    func removedSegment() throws {
        for kind in SegmentFileName.Kind.allCases { try self.fileSystem.removeIfPresent(self.fixture.path(10, kind)) }
        let notices = Notices()
        #expect(
            try self.open(isClean: true, notices).records() == self.records.filter { !(10..<20).contains($0.offset) })
        #expect(notices.warnings.map { [$0.firstOffset, $0.lastOffset] } == [[10, 19]])
    }

    @Test("a damaged segment below the log start offset does not matter")
    func deletedRecords() throws {
        try self.fileSystem.open(self.fixture.path(0), .readWrite).write([UInt8](repeating: 0, count: 100), at: 0)
        #expect(try self.fixture.open(recoveryPoint: 30, logStartOffset: 10, isClean: true).logEndOffset == 30)
    }
}
