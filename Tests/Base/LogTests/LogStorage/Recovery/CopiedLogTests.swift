import Core
import Log
import SimulatedStorage
import System
import TestSupport
import Testing
import Wire

/// The directory has the files of a later copy, and those of an earlier one that the later one lacks.
@Suite("A compacted log that was copied over an older copy")
struct CopiedLogTests {
    private let disk = SimulatedFileSystem()
    private var fixture: LogFixture

    init() throws {
        self.fixture = try LogFixture(self.disk)
        self.fixture.configuration.cleanupPolicy = .compact
        self.fixture.configuration.deleteRetentionMilliseconds = 0
    }

    private func copy() throws -> [String: [UInt8]] {
        try self.fixture.fileNames.reduce(into: [:]) { files, name in
            files[name] = try self.disk.contents(of: "\(self.fixture.folder)/\(name)", maxBytes: 1 << 20)?.array
        }
    }

    private func write(_ bytes: [UInt8], to name: String) throws {
        try self.disk.replaceContents(of: "\(self.fixture.folder)/\(name)", with: bytes)
    }

    private func reopen(
        _ log: PartitionLog, over older: [String: [UInt8]], isClean: Bool = true, notices: Notices = Notices()
    ) throws -> PartitionLog {
        try log.flush()
        if isClean { try log.close() }
        let newer = Set(try self.fixture.fileNames)
        for (name, bytes) in older where !newer.contains(name) { try self.write(bytes, to: name) }
        return try LogFixture(self.fixture).open(
            reportingTo: notices, recoveryPoint: log.recoveryPoint, isClean: isClean)
    }

    /// Segments with two records each. The keys `0` to `3` stay, and `k` changes.
    private func filled() throws -> PartitionLog {
        let log = try self.fixture.open()
        for key in ["0", "1", "2", "3"] {
            try log.put(["k": key])
            try log.put([key: "v"])
            try log.endSegment()
        }
        return log
    }

    @Test(
        "has the records of the later copy whenever the first was made, and is compacted again",
        arguments: [UInt64](0..<scaled(2, thorough: 12)), [false, true])
    func everyMoment(seed: UInt64, isClean: Bool) throws {
        var random = SeededRandom(seed: seed)
        let log = try self.fixture.open()
        log.configuration.segmentBytes = 600
        var older: [String: [UInt8]] = [:]
        for round in 0..<6 {
            for number in 0..<Int.random(in: 5...15, using: &random) {
                let key = "\(Int.random(in: 0..<6, using: &random))"
                switch Int.random(in: 0..<5, using: &random) {
                case 0: try log.put([key: nil])
                case 1:
                    let writer = BatchWriter(id: 5, isTransactional: true)
                    try log.put([key: "\(round) \(number) in a transaction"], writer)
                    try log.end(writer, commit: Bool.random(using: &random))
                default: try log.put([key: "\(round) \(number)"])
                }
                if Int.random(in: 0..<12, using: &random) == 0 { older.merge(try self.copy()) { $1 } }
            }
            try log.endSegment()
            try log.compact(now: self.fixture.now + Int64(round))
        }
        let records = try log.records()
        let values = try log.newestValues()
        let found = try self.reopen(log, over: older, isClean: isClean)
        #expect(try found.records() == records, "seed \(seed)")
        try found.put(["new": "v"])
        try found.endSegment()
        #expect(try found.compact(now: self.fixture.now + 10))
        #expect(try found.newestValues() == values.merging(["new": "v"]) { $1 }, "seed \(seed)")
    }

    @Test("sets overlapped segments aside, also one that was copied in the middle of a batch")
    func overlap() throws {
        let log = try self.filled()
        var older = try self.copy()
        older[SegmentFileName.name(4, .log)]?.removeLast(5)
        older[SegmentFileName.name(4, .offsetIndex)] = nil
        try log.compact()
        let records = try log.records()
        let notices = Notices()
        let found = try self.reopen(log, over: older, notices: notices)
        #expect(found.segmentBaseOffsets == [0, 8])
        #expect(try found.records() == records)
        let names = [2, 4, 6].map { SegmentFileName.name($0, .log) }
        #expect(notices.warnings.flatMap(\.names) == names)
        #expect(
            try self.fixture.fileNames.filter { $0.hasSuffix(".set-aside") }.sorted() == names.map { $0 + ".set-aside" }
        )
    }

    @Test("keeps the compacted segment if the older copy has a .swap file for it")
    func oldSwap() throws {
        let log = try self.filled()
        let first = try #require(try self.copy()[SegmentFileName.name(0, .log)])
        try log.compact()
        let records = try log.records()
        let found = try self.reopen(log, over: [SegmentFileName.name(0, .log) + ".swap": first])
        #expect(try found.records() == records)
    }

    @Test("does not hide committed records by the transaction index of a replaced segment")
    func oldTransactionIndex() throws {
        let log = try self.fixture.open()
        let writer = BatchWriter(id: 5, isTransactional: true)
        for isCommit in [false, true] {
            try log.put(["k": "\(isCommit)"], writer)
            try log.end(writer, commit: isCommit)
        }
        try log.endSegment()
        let older = try self.copy()
        for round: Int64 in 0..<4 {
            try log.put(["other": "v"])
            try log.endSegment()
            try log.compact(now: self.fixture.now + round)
        }
        try #require(log.abortedTransactions(from: 0, to: 4) == [])
        #expect(try self.reopen(log, over: older).abortedTransactions(from: 0, to: 4) == [])
    }

    @Test("keeps its records after a deleted segment that was copied in the middle of a batch")
    func tornBelowStart() throws {
        let log = try self.filled()
        let records = try log.records()
        try log.close()
        let name = SegmentFileName.name(0, .log)
        try self.write(try #require(try self.copy()[name]).dropLast(5), to: name)
        try self.disk.remove(self.fixture.path(0, .offsetIndex))
        let found = try LogFixture(self.fixture).open(recoveryPoint: 8, logStartOffset: 2, isClean: true)
        #expect(try found.records() == Array(records[2...]))
    }

    @Test("does not take a damaged base offset for an overlap")
    func damagedOffset() throws {
        let log = try self.filled()
        try log.compact()
        for key in ["4", "5"] {
            try log.put([key: "v"])
            try log.endSegment()
        }
        log.configuration.segmentBytes = 100
        try log.compact()
        try #require(log.segmentBaseOffsets == [0, 8, 9, 10])
        self.disk.corrupt(self.fixture.path(8), at: 7, flipping: 0x01)
        #expect(try self.reopen(log, over: [:]).segmentBaseOffsets == [0, 8, 9, 10])
    }

    @Test("keeps a segment that has begun in a compacted range after a truncation")
    func truncatedRange() throws {
        let log = try self.fixture.open()
        for key in ["a", "k", "k"] {
            try log.put([key: "v"])
            try log.endSegment()
        }
        log.configuration.segmentBytes = 150
        try log.compact()
        try #require(log.segmentBaseOffsets == [0, 2, 3])
        let listed = try #require(try self.copy()["compacted-ranges"])
        _ = try log.truncate(to: 1)
        #expect(try self.copy()["compacted-ranges"] != listed)
        try log.endSegment()
        try log.put(["b": "v"])
        try log.endSegment()
        try log.flush()
        let records = try log.records()
        #expect(try self.reopen(log, over: [:]).records() == records)
    }
}

extension LogFixture {
    /// The same directory without the open files.
    fileprivate init(_ other: LogFixture) throws {
        try self.init(other.fileSystem, folder: other.folder)
        self.configuration = other.configuration
    }
}
