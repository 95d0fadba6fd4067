import Core
import Log
import SimulatedStorage
import System
import Testing
import Wire

@Suite("Producer state of a log")
struct ProducersInLogTests {
    private func batch(
        _ sequence: Int32, count: Int = 1, epoch: ProducerEpoch = 0, producer: ProducerID = 7,
        transactional: Bool = false
    ) -> LeaderBatch {
        BatchMaker.batch(
            count: count, producerID: producer, producerEpoch: epoch, baseSequence: SequenceNumber(sequence),
            isTransactional: transactional)
    }

    private func append(_ batch: LeaderBatch, to log: PartitionLog) throws -> AppendOutcome {
        let origin: AppendOrigin = batch.header.isControl ? .coordinator : .client
        return try log.appendAsLeader(batch, leaderEpoch: 0, origin: origin, now: 0).outcome
    }

    @Test("a retry is recognized, and a sequence gap and an old epoch are rejected")
    func idempotence() throws {
        let log = try LogFixture(SimulatedFileSystem()).open()
        #expect(try self.append(self.batch(0, count: 3), to: log) == .appended(baseOffset: 0, lastOffset: 2))
        #expect(
            try self.append(self.batch(0, count: 3), to: log)
                == .duplicate(baseOffset: 0, lastOffset: 2, timestamp: 1_700_000_000_002))
        #expect(try self.append(self.batch(4), to: log) == .refused(.outOfOrderSequenceNumber))
        #expect(try self.append(self.batch(0, epoch: 1), to: log) == .appended(baseOffset: 3, lastOffset: 3))
        #expect(try self.append(self.batch(3), to: log) == .refused(.invalidProducerEpoch))
        #expect(log.logEndOffset == 4)
        let outcomes = try [1, 1, 2].map { try self.append(self.batch($0, epoch: 1), to: log) }
        #expect(
            outcomes == [
                .appended(baseOffset: 4, lastOffset: 4),
                .duplicate(baseOffset: 4, lastOffset: 4, timestamp: 1_700_000_000_000),
                .appended(baseOffset: 5, lastOffset: 5),
            ])
        #expect(try log.everything().map(\.base) == [0, 3, 4, 5])
    }

    @Test(
        "with a store, a batch that only has the sequence numbers of an earlier one is refused",
        arguments: [false, true])
    func repeatedEpoch(hasStore: Bool) throws {
        var fixture = try LogFixture(SimulatedFileSystem())
        fixture.configuration.storage = hasStore ? .tiered : .local
        let log = try fixture.open()
        let first = self.batch(0, transactional: true)
        var later = first
        later.header.maxTimestamp = 1_800_000_000_000
        let marker = BatchMaker.marker(commit: true, producerID: 7, producerEpoch: 0)
        let outcomes = try [first, first, later, marker, first].map { try self.append($0, to: log) }
        let duplicate = AppendOutcome.duplicate(baseOffset: 0, lastOffset: 0, timestamp: 1_700_000_000_000)
        let other = hasStore ? AppendOutcome.refused(.outOfOrderSequenceNumber) : duplicate
        #expect([outcomes[1], outcomes[2], outcomes[4]] == [duplicate, other, other])
    }

    /// Writes six batches for each of two producers, and retries all batches in the log that `restart` returns.
    private func expectRetries(
        after restart: (PartitionLog, LogFixture, SimulatedFileSystem) throws -> PartitionLog
    ) throws {
        let disk = SimulatedFileSystem()
        var fixture = try LogFixture(disk)
        fixture.configuration.segmentBytes = 300
        let log = try fixture.open()
        let batches = (0..<Int32(6)).flatMap { [self.batch($0), self.batch($0, producer: 8, transactional: true)] }
        for batch in batches { _ = try self.append(batch, to: log) }
        try #require(log.segmentCount > 2)
        let restarted = try restart(log, fixture, disk)
        for (index, batch) in batches.enumerated() {
            let offset = Offset(Int64(index))
            let duplicate = AppendOutcome.duplicate(
                baseOffset: offset, lastOffset: offset, timestamp: 1_700_000_000_000)
            let expected = index < 2 ? AppendOutcome.refused(.outOfOrderSequenceNumber) : duplicate
            #expect(try self.append(batch, to: restarted) == expected)
        }
        #expect(try self.append(self.batch(6), to: restarted) == .appended(baseOffset: 12, lastOffset: 12))
    }

    @Test("a retry of any of the last five batches is recognized after a clean restart")
    func retriesAfterClose() throws {
        try self.expectRetries { log, fixture, _ in
            try log.close()
            return try fixture.open(recoveryPoint: 12, isClean: true)
        }
    }

    @Test("a retry of any of the last five batches is recognized after a kill behind the snapshot of a roll")
    func retriesAfterKill() throws {
        try self.expectRetries { log, fixture, disk in
            try log.flush()
            disk.restartAfterKill()
            return try fixture.open(recoveryPoint: 12, isClean: false)
        }
    }

    @Test("the last stable offset stops at an open transaction, and at an unreplicated marker")
    func lastStable() throws {
        let log = try LogFixture(SimulatedFileSystem()).open()
        try log.append(2)
        _ = try self.append(self.batch(0, count: 3, transactional: true), to: log)
        try log.append(1)
        #expect(log.lastStableOffset(highWatermark: 6) == 2)
        #expect(log.lastStableOffset(highWatermark: 1) == 1)
        _ = try self.append(BatchMaker.marker(commit: false, producerID: 7, producerEpoch: 0), to: log)
        #expect(log.lastStableOffset(highWatermark: 6) == 2)
        log.highWatermarkAdvanced(to: 7)
        #expect(log.lastStableOffset(highWatermark: 7) == 7)
        let aborted = AbortedTransaction(producerID: 7, firstOffset: 2, lastOffset: 6, lastStableOffset: 7)
        #expect(log.abortedTransactions(from: 0, to: 7) == [aborted])
        #expect(log.abortedTransactions(from: 0, to: 2) == [])
        let read = try log.read(from: 3, maxBytes: .max, minOneBatch: true, endOffset: 7, listsAborted: true)
        #expect(read.abortedTransactions == [aborted])
    }

    @Test("a fetch lists an aborted transaction that ended two segments later, and one that began two segments earlier")
    func abortOverSegments() throws {
        var fixture = try LogFixture(SimulatedFileSystem())
        fixture.configuration.segmentBytes = 300
        let log = try fixture.open()
        _ = try self.append(self.batch(0, transactional: true), to: log)
        while log.segmentCount < 3 { try log.append(1) }
        _ = try self.append(self.batch(1, transactional: true), to: log)
        let marker = log.logEndOffset
        _ = try self.append(BatchMaker.marker(commit: false, producerID: 7, producerEpoch: 0), to: log)
        log.highWatermarkAdvanced(to: log.logEndOffset)
        let aborted = AbortedTransaction(
            producerID: 7, firstOffset: 0, lastOffset: marker, lastStableOffset: marker + 1)
        for offset in [0, 1, marker + -1] as [Offset] {
            let read = try log.read(
                from: offset, maxBytes: 1, minOneBatch: true, endOffset: log.logEndOffset, listsAborted: true)
            #expect(read.abortedTransactions == [aborted])
        }
    }

    /// A log with aborted transactions of one record each: the first begins at offset 0, the next at 2.
    private func aborts(_ count: Int, _ fixture: LogFixture) throws -> PartitionLog {
        let log = try fixture.open()
        for sequence in 0..<Int32(count) {
            _ = try self.append(self.batch(sequence, transactional: true), to: log)
            _ = try self.append(BatchMaker.marker(commit: false, producerID: 7, producerEpoch: 0), to: log)
        }
        log.highWatermarkAdvanced(to: log.logEndOffset)
        return log
    }

    @Test("a read lists only the aborted transactions that begin before its end, whether the segment is closed or not")
    func abortsOfARead() throws {
        var fixture = try LogFixture(SimulatedFileSystem())
        fixture.configuration.segmentBytes = 20_000
        let log = try self.aborts(200, fixture)
        #expect(log.segmentCount == 2)
        for offset in [0, 100, log.logEndOffset + -100, log.logEndOffset + -2] as [Offset] {
            let read = try log.read(
                from: offset, maxBytes: 400, minOneBatch: true, endOffset: log.logEndOffset, listsAborted: true)
            let inRead = try #require(try read.bytes.map { RecordBatchSequence($0).map(\.header) })
                .filter { !$0.isControl }.map(\.baseOffset)
            let listed = read.abortedTransactions.map(\.firstOffset)
            #expect(listed.starts(with: inRead), "\(offset)")
            // The end of the read is known to the precision of the index, which has an entry every 200 bytes.
            #expect(listed.count <= inRead.count + 3, "\(offset)")
        }
        let empty = try log.read(from: 0, maxBytes: 1, minOneBatch: false, endOffset: 0, listsAborted: true)
        #expect(empty.abortedTransactions.isEmpty)
    }

    @Test("thousands of aborted transactions are listed, truncated and extended")
    func manyAborts() throws {
        let fixture = try LogFixture(SimulatedFileSystem())
        var log = try self.aborts(2100, fixture)
        func firstOffsets() -> [Offset] {
            log.abortedTransactions(from: 1, to: log.logEndOffset).map(\.firstOffset)
        }
        for kept in [2100, 2049, 2048, 1025, 1024, 1] as [Int32] {
            if kept < 2100 { _ = try log.truncate(to: Offset(Int64(kept) * 2)) }
            #expect(firstOffsets() == (0..<Int64(kept)).map { Offset($0 * 2) })
            _ = try self.append(self.batch(kept, transactional: true), to: log)
            _ = try self.append(BatchMaker.marker(commit: false, producerID: 7, producerEpoch: 0), to: log)
            #expect(firstOffsets() == (0...Int64(kept)).map { Offset($0 * 2) })
        }
        let end = log.logEndOffset
        try log.close()
        log = try fixture.open(recoveryPoint: end, isClean: true)
        #expect(firstOffsets() == [0, 2])
    }

    @Test("no turned bit of an offset index hides an aborted transaction")
    func abortsWithDamagedIndex() throws {
        let fileSystem = SimulatedFileSystem()
        let fixture = try LogFixture(fileSystem)
        let log = try self.aborts(20, fixture)
        try log.close()
        let path = "/data/topic-0/\(SegmentFileName.name(0, .offsetIndex))"
        let index = try #require(fileSystem.content(of: path))
        for place in index.indices.dropLast(8) {
            for bit in 0..<8 as Range<UInt8> {
                var rotten = index
                rotten[place] ^= 1 << bit
                try fileSystem.open(path, .createOrTruncate).write(rotten, at: 0)
                let opened = try fixture.open(recoveryPoint: 40, isClean: true)
                let read = try opened.read(from: 8, maxBytes: 600, minOneBatch: true, endOffset: 40, listsAborted: true)
                let last = try #require(try read.bytes.map { RecordBatchSequence($0).map(\.header) }?.last)
                let expected = opened.abortedTransactions(from: 8, to: last.nextOffset)
                #expect(read.abortedTransactions.starts(with: expected), "byte \(place), bit \(bit)")
            }
        }
    }

    @Test("deleting records moves the last stable offset past the start of an open transaction")
    func deletedStart() throws {
        let log = try LogFixture(SimulatedFileSystem()).open()
        _ = try self.append(self.batch(0, transactional: true), to: log)
        try log.append(4)
        #expect(log.lastStableOffset(highWatermark: 5) == 0)
        _ = try log.advanceLogStart(to: 3)
        #expect(log.lastStableOffset(highWatermark: 5) == 3)
    }

    @Test("producer state and aborted transactions are the same after a kill, a clean shutdown, and on a follower")
    func survive() throws {
        let fileSystem = SimulatedFileSystem()
        var fixture = try LogFixture(fileSystem)
        fixture.configuration.segmentBytes = 600
        let log = try fixture.open()
        var other = try LogFixture(fileSystem, folder: "/data/topic-1")
        other.configuration = fixture.configuration
        let follower = try other.open()
        for round in 0..<12 as Range<Int32> {
            let producer = ProducerID(Int64(round % 3))
            _ = try self.append(self.batch(round / 3 * 2, count: 2, producer: producer, transactional: true), to: log)
            if round % 4 != 3 {
                _ = try self.append(
                    BatchMaker.marker(commit: round % 2 == 0, producerID: producer, producerEpoch: 0), to: log)
            }
        }
        while follower.logEndOffset < log.logEndOffset {
            let read = try log.read(
                from: follower.logEndOffset, maxBytes: 400, minOneBatch: true, endOffset: log.logEndOffset)
            _ = try follower.appendAsFollower(try #require(try read.bytes), now: 0)
        }
        let aborted = log.abortedTransactions(from: 0, to: log.logEndOffset)
        #expect(aborted.count == 3)
        #expect(follower.producerStates == log.producerStates)
        #expect(follower.abortedTransactions(from: 0, to: log.logEndOffset) == aborted)
        #expect(log.segmentCount > 3)
        for recoveryPoint in [0, 9, log.logEndOffset] as [Offset] {
            let killed = try other.open(recoveryPoint: recoveryPoint)
            self.expectEqual(killed.producerStates, log.producerStates)
            #expect(killed.abortedTransactions(from: 0, to: log.logEndOffset) == aborted)
        }
        try log.close()
        let again = try fixture.open(recoveryPoint: log.logEndOffset, isClean: true)
        self.expectEqual(again.producerStates, log.producerStates)
        #expect(again.abortedTransactions(from: 0, to: log.logEndOffset) == aborted)
        #expect(try fixture.fileNames.contains("\(SegmentFileName.name(log.logEndOffset, .producerSnapshot))"))
    }

    /// Snapshots contain only the latest batch of each producer.
    private func expectEqual(_ found: ProducerStateTable, _ expected: ProducerStateTable) {
        #expect(found.endOffset == expected.endOffset)
        #expect(found.firstUndecidedOffset == expected.firstUndecidedOffset)
        #expect(found.entries.map(\.id) == expected.entries.map(\.id))
        #expect(found.entries.map(\.entry.lastSequence) == expected.entries.map(\.entry.lastSequence))
        #expect(
            found.entries.map(\.entry.transactionFirstOffset) == expected.entries.map(\.entry.transactionFirstOffset))
    }

    @Test("a truncation reverts the changes of removed batches")
    func truncation() throws {
        var fixture = try LogFixture(SimulatedFileSystem())
        fixture.configuration.segmentBytes = 300
        let log = try fixture.open()
        for sequence in 0..<10 as Range<Int32> { _ = try self.append(self.batch(sequence), to: log) }
        try log.flush()
        let names = try fixture.fileNames.filter { $0.hasSuffix(".snapshot") }
        #expect(names.count == 3)
        _ = try log.truncate(to: 4)
        #expect(log.producerStates[7]?.lastSequence == 3)
        #expect(try fixture.fileNames.filter { $0.hasSuffix(".snapshot") } == [names[0]])
        #expect(try self.append(self.batch(4), to: log) == .appended(baseOffset: 4, lastOffset: 4))
        try log.truncateFully(startingAt: 100)
        #expect(log.producerStates.isEmpty)
        #expect(try fixture.fileNames.contains { $0.hasSuffix(".snapshot") } == false)
    }

    @Test("a restarted log has none of its earlier producers after a crash", arguments: CrashTests.Ending.allCases)
    func crashedRestart(ending: CrashTests.Ending) throws {
        for operations in 0... {
            let fileSystem = SimulatedFileSystem()
            var fixture = try LogFixture(fileSystem)
            fixture.configuration.segmentBytes = 300
            let log = try fixture.open()
            for sequence in 0..<5 as Range<Int32> { _ = try self.append(self.batch(sequence), to: log) }
            try log.flush()
            fileSystem.crash(afterOperations: operations)
            do {
                try log.truncateFully(startingAt: 5)
            } catch {
                #expect(fileSystem.isCrashed)
            }
            let isCrashed = fileSystem.isCrashed
            ending.restart(fileSystem, seed: UInt64(operations))
            let found = try LogFixture(fileSystem).open()
            #expect(found.logStartOffset < 5 || found.producerStates.isEmpty, "operation \(operations)")
            guard isCrashed else { break }
        }
    }

    @Test("completed transactions stay stable when records above the high watermark are truncated")
    func stableAfterTruncation() throws {
        let log = try LogFixture(SimulatedFileSystem()).open()
        _ = try self.append(self.batch(0, transactional: true), to: log)
        _ = try self.append(BatchMaker.marker(commit: true, producerID: 7, producerEpoch: 0), to: log)
        log.highWatermarkAdvanced(to: 2)
        try log.append(1)
        #expect(try log.truncate(to: 2))
        #expect(log.lastStableOffset(highWatermark: 2) == 2)
    }

    @Test("a corrupt snapshot is replaced by an older one and the log")
    func damagedSnapshot() throws {
        let fileSystem = SimulatedFileSystem()
        var fixture = try LogFixture(fileSystem)
        fixture.configuration.segmentBytes = 300
        let log = try fixture.open()
        for sequence in 0..<10 as Range<Int32> { _ = try self.append(self.batch(sequence), to: log) }
        try log.close()
        fileSystem.corrupt("/data/topic-0/\(SegmentFileName.name(10, .producerSnapshot))", at: 12)
        #expect(try fixture.open(recoveryPoint: 10, isClean: true).producerStates[7]?.lastSequence == 9)
    }
}
