import Core
import Log
import SimulatedStorage
import System
import Testing
import Wire

@Suite("A folder whose files are damaged")
struct DamagedFolderTests {
    private let fileSystem = SimulatedFileSystem()

    private func path(_ kind: SegmentFileName.Kind) -> String { "/data/topic-0/\(SegmentFileName.name(0, kind))" }

    /// Puts `bytes` into a file, at its end where no position is given.
    private func write(_ bytes: [UInt8], to kind: SegmentFileName.Kind, at position: Int64? = nil) throws {
        let file = try self.fileSystem.open(self.path(kind), .readWrite)
        try file.write(bytes, at: position ?? file.size())
    }

    @Test("entries of a damaged transaction index do not come back once it is built anew")
    func transactionIndex() throws {
        let fixture = try LogFixture(self.fileSystem)
        let log = try fixture.open()
        let batch = BatchMaker.batch(producerID: 7, producerEpoch: 0, baseSequence: 0, isTransactional: true)
        let marker = BatchMaker.marker(commit: false, producerID: 7, producerEpoch: 0)
        for batch in [batch, marker] {
            _ = try log.appendAsLeader(batch, leaderEpoch: 0, origin: .coordinator, now: 0)
        }
        try log.append(5)
        let aborted = log.abortedTransactions(from: 0, to: log.logEndOffset)
        #expect(aborted.map(\.lastOffset) == [1])
        try log.close()
        // The first entry is of an unknown version. The second is sound by itself, and of no transaction of this log.
        let second = [UInt8](repeating: 0, count: 25) + [6] + [UInt8](repeating: 0, count: 8)
        #expect(second.count == AbortedTransaction.size)
        try self.write(second, to: .transactionIndex)
        try self.write([9], to: .transactionIndex, at: 0)
        for _ in 0..<2 {
            let opened = try fixture.open(recoveryPoint: 7, isClean: true)
            #expect(opened.abortedTransactions(from: 0, to: opened.logEndOffset) == aborted)
            try opened.close()
        }
    }

    @Test("an index of negative positions is not believed")
    func negativePositions() throws {
        let fixture = try LogFixture(self.fileSystem)
        let log = try fixture.open()
        for _ in 0..<30 { try log.append(1, valueSize: 60) }
        try log.close()
        let size = try #require(self.fileSystem.content(of: self.path(.offsetIndex))).count
        #expect(size > 16)
        // Negative positions that ascend, as the sound ones do.
        for entry in 0..<size / 8 { try self.write([0x80], to: .offsetIndex, at: Int64(entry * 8 + 4)) }
        let opened = try fixture.open(recoveryPoint: 30, isClean: true)
        #expect(opened.logEndOffset == 30)
        #expect(try opened.everything().count == 30)
    }

    @Test("a log is kept whose last batch seems to lie below its start")
    func lastBatchBelowStart() throws {
        let fixture = try LogFixture(self.fileSystem)
        let log = try fixture.open()
        for _ in 0..<8 { try log.append(1) }
        try log.close()
        let content = try #require(self.fileSystem.content(of: self.path(.log)))
        let last = content.count / 8 * 7
        try self.write([0], to: .log, at: Int64(last + 7))
        #expect(throws: LogError(.corruptBatch, "")) {
            _ = try fixture.open(recoveryPoint: 8, logStartOffset: 5, isClean: true)
        }
        #expect(self.fileSystem.content(of: self.path(.log))?.count == content.count)
    }

    @Test("no turned bit of the newest index entry keeps a log from being opened")
    func newestIndexEntry() throws {
        let fixture = try LogFixture(self.fileSystem)
        let log = try fixture.open()
        for _ in 0..<8 { try log.append(1) }
        try log.close()
        let index = try #require(self.fileSystem.content(of: self.path(.offsetIndex)))
        for place in index.count - 8..<index.count {
            for bit in 0..<8 as Range<UInt8> {
                var rotten = index
                rotten[place] ^= 1 << bit
                try self.fileSystem.open(self.path(.offsetIndex), .createOrTruncate).write(rotten, at: 0)
                let opened = try fixture.open(recoveryPoint: 8, isClean: true)
                #expect(opened.logEndOffset == 8, "byte \(place), bit \(bit)")
            }
        }
    }

    /// Opens the log once for each bit of these bytes of a file, with that bit turned.
    private func forEachTurnedBit(
        of kind: SegmentFileName.Kind, _ places: (Int) -> Range<Int>, _ fixture: LogFixture, recoveryPoint: Offset,
        _ body: (PartitionLog, String) throws -> Void
    ) throws {
        var contents: [String: [UInt8]] = [:]
        for name in try fixture.fileNames {
            let path = "\(fixture.folder)/\(name)"
            contents[path] = self.fileSystem.content(of: path)
        }
        let index = try #require(contents[self.path(kind)])
        for place in places(index.count) {
            for bit in 0..<8 as Range<UInt8> {
                for name in try fixture.fileNames where contents["\(fixture.folder)/\(name)"] == nil {
                    try self.fileSystem.remove("\(fixture.folder)/\(name)")
                }
                for (path, content) in contents {
                    try self.fileSystem.open(path, .createOrTruncate).write(content, at: 0)
                }
                try self.write([index[place] ^ 1 << bit], to: kind, at: Int64(place))
                let log = try fixture.open(recoveryPoint: recoveryPoint, isClean: true)
                try body(log, "\(kind), byte \(place), bit \(bit)")
                try log.close()
            }
        }
    }

    private func abortTransaction(_ sequence: Int32, in log: PartitionLog) throws {
        let batch = BatchMaker.batch(
            producerID: 7, producerEpoch: 0, baseSequence: SequenceNumber(sequence), isTransactional: true)
        let marker = BatchMaker.marker(commit: false, producerID: 7, producerEpoch: 0)
        for batch in [batch, marker] {
            _ = try log.appendAsLeader(batch, leaderEpoch: 0, origin: .coordinator, now: 0)
        }
    }

    @Test(
        "no turned bit of the newest entry of an index keeps a log from growing",
        arguments: [
            (SegmentFileName.Kind.offsetIndex, 8), (.timeIndex, 12), (.transactionIndex, AbortedTransaction.size),
        ])
    func growth(kind: SegmentFileName.Kind, entrySize: Int) throws {
        let fixture = try LogFixture(self.fileSystem)
        let log = try fixture.open()
        for sequence in 0..<4 as Range<Int32> { try self.abortTransaction(sequence, in: log) }
        try log.close()
        try self.forEachTurnedBit(of: kind, { $0 - entrySize..<$0 }, fixture, recoveryPoint: 8) { log, change in
            for sequence in 4..<8 as Range<Int32> { try self.abortTransaction(sequence, in: log) }
            #expect(log.logEndOffset == 16, "\(change)")
            #expect(try log.everything().count == 16, "\(change)")
        }
    }

    @Test(
        "no turned bit of an earlier entry of an index changes the record that is found by time",
        arguments: [(SegmentFileName.Kind.offsetIndex, 8), (.timeIndex, 12)])
    func searchByTime(kind: SegmentFileName.Kind, entrySize: Int) throws {
        let fixture = try LogFixture(self.fileSystem)
        let log = try fixture.open()
        for index in 0..<20 { try log.append(1, timestamp: Timestamp(Int64(index) * 10)) }
        try log.close()
        try self.forEachTurnedBit(of: kind, { 0..<$0 - entrySize }, fixture, recoveryPoint: 20) { log, change in
            for time in stride(from: Int64(5), to: 190, by: 20) {
                let found = try log.lookup(notOlderThan: Timestamp(time)).perform()
                #expect(found?.timestamp == Timestamp(time + 5), "\(change), time \(time)")
            }
        }
    }
}
