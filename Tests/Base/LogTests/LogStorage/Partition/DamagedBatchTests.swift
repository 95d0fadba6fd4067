import Core
import Log
import SimulatedStorage
import System
import Testing
import Wire

@Suite("Batches that change on the disk")
struct DamagedBatchTests {
    private let disk = SimulatedFileSystem()
    private let path = "/data/topic-0/\(SegmentFileName.name(0, .log))"

    /// Six batches of two epochs in a closed segment, and one in the active segment.
    private func log(in folder: String = "/data/topic-0", epochs: [LeaderEpoch] = [4, 4, 4, 5, 5, 5]) throws
        -> PartitionLog
    {
        var fixture = try LogFixture(self.disk, folder: folder)
        fixture.configuration.indexIntervalBytes = 150
        let log = try fixture.open()
        for epoch in epochs { try log.append(2, valueSize: 1, epoch: epoch) }
        try log.endSegment()
        try log.append(2, valueSize: 1, epoch: 9)
        return log
    }

    /// What a reader gets; nil if it is refused.
    private func checkedRead(of log: PartitionLog, from offset: Offset) throws -> [UInt8]? {
        do throws(LogError) {
            let read = try log.read(from: offset, maxBytes: .max, minOneBatch: true, endOffset: log.logEndOffset)
            guard let region = read.region else { return [] }
            return try log.prepareCheck(from: offset).intactPart(of: region, at: read.position).contents().array
        } catch {
            #expect(error.code == .corruptBatch)
            return nil
        }
    }

    private func firstDamage(in log: PartitionLog, from start: Offset = 0, stepBytes: Int = 1) throws -> LogDamage? {
        var offset = start
        while let ticket = log.prepareScrub(from: offset) {
            switch try ticket.perform(bytesMax: stepBytes) {
            case .intact(let end, _): offset = end
            case .damaged(let damage): return damage
            }
        }
        return nil
    }

    private func repair(_ damage: LogDamage, from replica: PartitionLog) throws -> Bool {
        for offset in damage.baseOffsets {
            let copy = ByteSlice(try self.checkedRead(of: replica, from: offset) ?? [])
            guard let replacement = try damage.replacement(in: copy, from: offset) else { continue }
            try damage.overwrite(with: replacement)
            return true
        }
        return false
    }

    @Test(
        "no changed byte is read or makes a reader skip records, and each is found and repaired", arguments: [1, 0x80])
    func everyByte(mask: UInt8) throws {
        let log = try self.log()
        let replica = try self.log(in: "/data/replica-0")
        let whole = try #require(self.disk.content(of: self.path))
        let size = whole.count / 6
        for position in whole.indices {
            self.disk.corrupt(self.path, at: position, flipping: mask)
            for offset in 0..<12 {
                guard let read = try self.checkedRead(of: log, from: Offset(Int64(offset))) else {
                    let found = try self.firstDamage(in: log, from: Offset(Int64(offset)))
                    #expect(found != nil, "byte \(position) refuses offset \(offset), but the scrub finds nothing")
                    continue
                }
                #expect(
                    !read.isEmpty && whole[(offset / 2 * size)...].starts(with: read),
                    "byte \(position), offset \(offset)")
            }
            let damage = try #require(try self.firstDamage(in: log), "byte \(position)")
            #expect(damage.position == position / size * size, "byte \(position)")
            #expect(try self.repair(damage, from: replica), "byte \(position)")
            try #require(self.disk.content(of: self.path) == whole, "byte \(position)")
        }
    }

    @Test("the batches before and after a damaged one remain readable")
    func neighbours() throws {
        let log = try self.log()
        let whole = try #require(self.disk.content(of: self.path))
        let size = whole.count / 6
        self.disk.corrupt(self.path, at: 3 * size - 1)
        #expect(try self.checkedRead(of: log, from: 0) == Array(whole[..<(2 * size)]))
        #expect(try self.checkedRead(of: log, from: 4) == nil)
        #expect(try self.checkedRead(of: log, from: 6) == Array(whole[(3 * size)...]))
    }

    @Test("batches whose epochs the log has forgotten are no damage")
    func forgottenEpochs() throws {
        let log = try self.log(epochs: [1, 4, 5, 6, 2, 2])
        #expect(try self.checkedRead(of: log, from: 0) == self.disk.content(of: self.path))
    }

    @Test("a batch that is larger than the buffer is checked to its end")
    func largeBatch() throws {
        let log = try LogFixture(self.disk).open()
        for _ in 0..<2 { try log.append(300, valueSize: 1000) }
        try log.endSegment()
        let whole = try #require(self.disk.content(of: self.path))
        #expect(try self.checkedRead(of: log, from: 0) == whole)
        #expect(try self.firstDamage(in: log) == nil)
        self.disk.corrupt(self.path, at: whole.count - 1)
        #expect(try self.checkedRead(of: log, from: 0)?.count == whole.count / 2)
        #expect(try self.firstDamage(in: log)?.position == whole.count / 2)
    }

    @Test("a copy is checked across its blocks, also within a header", arguments: [0, 1, 12, 21, 60, 61, 62])
    func headerInTwoBlocks(frontCount: Int) throws {
        let log = try LogFixture(self.disk).open()
        let start = RecycledBlocks.blockBytes - frontCount
        let overhead = BatchMaker.batch(valueSize: 60_000).header.sizeInBytes - 60_000
        for size in [start - overhead, 100_000, 20] { try log.append(valueSize: size) }
        func intactCount() throws -> Int {
            let read = try log.read(from: 0, maxBytes: .max, minOneBatch: true, endOffset: 3)
            let copy = try #require(read.region).copied()
            return try log.prepareCheck(from: 0).intactPart(of: copy, at: read.position).count
        }
        #expect(try intactCount() == self.disk.content(of: self.path)?.count)
        // The magic, the checksum, the end of the header, and records in the second and the third block.
        for position in [16, 17, 60, 1000, 100_000] {
            self.disk.corrupt(self.path, at: start + position)
            #expect(try intactCount() == start, "byte \(position)")
            self.disk.corrupt(self.path, at: start + position)
        }
    }

    @Test("zeros over several batches are repaired at once, and the repair survives a power loss")
    func zeros() throws {
        let log = try self.log()
        try log.flush()
        let whole = try #require(self.disk.content(of: self.path))
        let file = try self.disk.open(self.path, .readWrite)
        try file.write([UInt8](repeating: 0, count: whole.count / 2), at: 100)
        try file.synchronize()
        let damage = try #require(try self.firstDamage(in: log))
        #expect(try self.repair(damage, from: try self.log(in: "/data/replica-0")))
        self.disk.restartAfterPowerLoss(seed: 1, misdirecting: false)
        #expect(self.disk.content(of: self.path) == whole)
    }

    @Test("a replica with another history repairs nothing")
    func otherEpoch() throws {
        let log = try self.log()
        let size = try #require(self.disk.content(of: self.path)).count / 6
        self.disk.corrupt(self.path, at: 4 * size - 1)
        let damage = try #require(try self.firstDamage(in: log))
        #expect(try !self.repair(damage, from: try self.log(in: "/data/replica-0", epochs: [4, 4, 4, 4, 4, 4])))
    }

    @Test("a truncation outdates the damage that was found before it")
    func truncated() throws {
        let log = try self.log()
        self.disk.corrupt(self.path, at: 70)
        let damage = try #require(try self.firstDamage(in: log))
        #expect(log.isCurrent(damage))
        _ = try log.truncate(to: 12)
        #expect(!log.isCurrent(damage))
    }

    @Test("a batch that claims another offset is not repaired with the batches of that offset")
    func claimedOffset() throws {
        let logs = try ["/data/topic-0", "/data/replica-0"].map { (folder: String) throws -> PartitionLog in
            var fixture = try LogFixture(self.disk, folder: folder)
            fixture.configuration.cleanupPolicy = .compact
            let log = try fixture.open()
            for key in ["a", "b", "c", "c", "c", "c", "c"] { try log.put([key: "1"]) }
            try log.endSegment()
            return log
        }
        try logs[0].compact()
        let whole = try #require(self.disk.content(of: self.path))
        self.disk.corrupt(self.path, at: 7, flipping: 4)
        #expect(try self.repair(try #require(try self.firstDamage(in: logs[0])), from: logs[1]))
        #expect(self.disk.content(of: self.path) == whole)
    }

    @Test("a repair does not reach into batches that are not written yet")
    func queuedBatch() throws {
        let logs = try ["/data/topic-0", "/data/replica-0"].map { try LogFixture(self.disk, folder: $0).open() }
        for log in logs { try log.append(2, valueSize: 1, epoch: 4) }
        try logs[0].deferChanges()
        for log in logs { try log.append(2, valueSize: 1, epoch: 4) }
        self.disk.corrupt(self.path, at: RecordBatchHeader.size)
        #expect(try !self.repair(try #require(try self.firstDamage(in: logs[0])), from: logs[1]))
    }

    @Test("beside the gaps of compaction, only the same batch repairs a damaged one")
    func compacted() throws {
        func keyed(in folder: String, isCompacted: Bool) throws -> PartitionLog {
            var fixture = try LogFixture(self.disk, folder: folder)
            fixture.configuration.cleanupPolicy = .compact
            let log = try fixture.open()
            try log.put(["a": "1"])
            try log.put(["b": "1"])
            try log.put(["a": "2"])
            try log.put(["a": "3", "c": "1"])
            try log.put(["c": "2"])
            try log.endSegment()
            if isCompacted { try log.compact() }
            return log
        }
        let log = try keyed(in: "/data/topic-0", isCompacted: true)
        let replica = try keyed(in: "/data/replica-0", isCompacted: false)
        let whole = try #require(self.disk.content(of: self.path))
        let ends = RecordBatchSequence(ByteSlice(whole)).map(\.header.sizeInBytes)
        #expect(try log.everything().map(\.base) == [1, 3, 5])
        #expect(try self.checkedRead(of: log, from: 0) == whole && self.firstDamage(in: log) == nil)

        // The replica's first batch has the same size, but this log has removed it.
        self.disk.corrupt(self.path, at: ends[0] - 1)
        #expect(try self.repair(try #require(try self.firstDamage(in: log)), from: replica))
        #expect(self.disk.content(of: self.path) == whole)

        // Its version of this batch has one more record.
        self.disk.corrupt(self.path, at: ends[0] + ends[1] - 1)
        #expect(try !self.repair(try #require(try self.firstDamage(in: log)), from: replica))
    }
}
