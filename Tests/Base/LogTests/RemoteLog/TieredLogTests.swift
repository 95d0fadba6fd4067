import Core
import Log
import SimulatedStorage
import System
import Testing
import Wire

/// A segment has five batches with one small record each.
struct TieredLogTests {
    private func filled(_ count: Int, _ change: (inout LogConfiguration) -> Void = { _ in }) throws -> TieredLog {
        let tiered = try TieredLog(change)
        for index in 0..<count { try tiered.put(producer: 7, epoch: LeaderEpoch(Int32(index / 4))) }
        return tiered
    }

    @Test("An upload ends at any batch, with the producers and epochs of that offset, and keeps to local segments")
    func upload() throws {
        let tiered = try self.filled(14)
        try tiered.upload(to: 3)
        try tiered.upload(to: 8)
        #expect(tiered.manifest.segments.map(\.endOffset) == [3, 5, 8])
        try tiered.upload(from: 5, to: 9)
        #expect(tiered.manifest.segments.map(\.endOffset) == [3, 5, 9])
        #expect(try tiered.manifest.producerStates()[7]?.batches.map(\.lastOffset) == [4, 5, 6, 7, 8])
        #expect(tiered.manifest.epochs.map(\.startOffset) == [0, 4, 8])
        #expect(try tiered.remoteRecords() == (0..<9).map { "\($0) k=v" })
    }

    @Test("A manifest has a producer with old timestamps for as long as the log has it")
    func oldTimestamps() throws {
        let tiered = try TieredLog()
        try tiered.put(producer: 7, time: 1000)
        try tiered.upload()
        #expect(try tiered.manifest.producerStates().entries.map(\.id) == [7])
        for afterMs: Int64 in [0, 3_600_000] { tiered.log.removeExpiredProducers(now: TieredLog.now + afterMs) }
        try tiered.put()
        try tiered.upload()
        #expect(try tiered.manifest.producerStates().isEmpty)
    }

    @Test("An upload that begins after the manifest takes the producers from the log")
    func uploadAfterGap() throws {
        let tiered = try TieredLog()
        try tiered.put(producer: 9, isTransactional: true)
        for _ in 0..<11 { try tiered.put() }
        try tiered.upload(from: 10)
        #expect(try tiered.manifest.producerStates().firstUndecidedOffset == 0)
    }

    @Test("A transaction stays open in the manifest, and the segment with its abort marker names its start")
    func transaction() throws {
        let tiered = try TieredLog()
        try tiered.put()
        try tiered.put(producer: 9, isTransactional: true)
        for _ in 0..<10 { try tiered.put() }
        try tiered.upload()
        try tiered.dropSegments()
        #expect(try tiered.manifest.producerStates().firstUndecidedOffset == 1)
        #expect(tiered.log.lastStableOffset(highWatermark: 12) == 1)
        try tiered.abort(9)
        let aborted = AbortedTransaction(producerID: 9, firstOffset: 1, lastOffset: 12, lastStableOffset: 13)
        #expect(tiered.log.abortedTransactions(from: 0, to: 5) == [aborted])
        try tiered.upload()
        #expect(tiered.manifest.segments.map(\.firstAbortedOffset) == [nil, nil, nil, 1])
        #expect(try tiered.indexes(of: tiered.manifest.segments[3]).abortedTransactions == [aborted])
    }

    @Test("The indexes lead to a batch shortly before every offset and timestamp")
    func indexes() throws {
        let tiered = try self.filled(300) { $0.segmentBytes = 1 << 20 }
        try tiered.upload()
        let segment = tiered.manifest.segments[0]
        let (indexes, size) = (try tiered.indexes(of: segment), segment.batchBytes / 300)
        let distances = (0..<300).flatMap { (offset: Int) in
            [
                indexes.position(ofOffset: Offset(Int64(offset))),
                indexes.position(ofTimestamp: TieredLog.now + Int64(offset)),
            ]
            .map { offset * size - $0 }
        }
        #expect(distances.allSatisfy { (0...4096 + 2 * size).contains($0) && $0 % size == 0 })
    }

    @Test("A damaged batch is not uploaded")
    func damagedBatch() throws {
        let tiered = try self.filled(7)
        tiered.disk.corrupt("/log/\(SegmentFileName.name(0, .log))", at: 135)
        #expect(throws: LogError(.corruptBatch, "")) { try tiered.upload() }
    }

    /// A search by offset reads only headers, so it passes a batch whose offsets are damaged without checking it.
    @Test(
        "A batch with damaged offsets is not left out or moved", arguments: [3, 4], [(25, 0x01), (7, 0x04), (6, 0x01)])
    func damagedOffsets(batch: Int, bit: (position: Int, mask: UInt8)) throws {
        let tiered = try self.filled(7)
        let path = "/log/\(SegmentFileName.name(0, .log))"
        let size = try #require(tiered.disk.content(of: path)).count / 5
        try tiered.upload(to: Offset(Int64(batch)))
        tiered.disk.corrupt(path, at: batch * size + bit.position, flipping: bit.mask)
        #expect(throws: LogError(.corruptBatch, "")) { try tiered.upload() }
    }

    @Test("Only uploaded segments are deleted, and the log start and the epochs stay, also after a restart")
    func localRetention() throws {
        let tiered = try self.filled(18)
        try tiered.upload(to: 12)
        try tiered.dropSegments()
        for _ in 0..<2 {
            #expect(
                [tiered.log.logStartOffset, tiered.log.localStartOffset, tiered.log.end(of: 0).endOffset] == [0, 10, 4])
            #expect(throws: LogError(.offsetMoved, "")) {
                try tiered.log.read(from: 9, maxBytes: 100, minOneBatch: true, endOffset: 18)
            }
            tiered.disk.restartAfterKill()
            try tiered.reopen()
        }
        try tiered.disk.remove("/log/leader-epoch-checkpoint")
        try tiered.reopen()
        try tiered.log.adoptEpochs(of: tiered.manifest)
        #expect(tiered.log.epochs.entries.map(\.startOffset) == [0, 4, 8, 12, 16])
    }

    @Test("A timestamp in the future does not keep an uploaded segment on the disk")
    func futureTimestamps() throws {
        // The record at offset n is n milliseconds ahead of the clock.
        let tiered = try self.filled(18) { ($0.localRetentionBytes, $0.localRetentionMilliseconds) = (-1, 1) }
        try tiered.upload()
        let counts = [TieredLog.now + 1, TieredLog.now + 2].map {
            tiered.log.droppableSegmentCount(manifest: tiered.manifest, now: $0, highWatermark: 18)
        }
        #expect(counts == [0, 3])
    }

    @Test("A batch or a producer state that could not be read again is not uploaded")
    func limits() throws {
        let tiered = try self.filled(5)
        let ticket = try #require(tiered.log.prepareUpload(of: 0..<5, after: tiered.manifest, bytesMax: .max))
        func refusal(_ limit: Int) -> [Substring]? {
            do throws(LogError) {
                _ = try ticket.perform(now: TieredLog.now, partBytesMax: limit, producerBytesMax: limit)
                return nil
            } catch {
                return Array(error.message.split(separator: " ").prefix(2))
            }
        }
        // A batch has 70 bytes, and a producer with five batches 154.
        #expect([69, 153, 154].map(refusal) == [["the", "batch"], ["the", "state"], nil])
        #expect(ObjectLimits.producerCountMax * 154 <= ObjectLimits.partBytesMax)
    }

    @Test("An upload makes smaller objects if it has less memory")
    func objectSize() throws {
        let tiered = try self.filled(4)
        let ticket = try #require(tiered.log.prepareUpload(of: 0..<4, after: tiered.manifest, bytesMax: .max))
        let upload = try ticket.perform(now: TieredLog.now, objectBytesMax: 150)
        #expect(upload.objects.map(\.entry.batchBytes) == [140, 140])
    }

    @Test("A truncation below the local start does not raise the log start")
    func truncation() throws {
        let tiered = try self.filled(18)
        try tiered.upload()
        try tiered.dropSegments()
        try tiered.truncate(.end(7))
        #expect([tiered.log.logStartOffset, tiered.log.logEndOffset] == [0, 0])
    }

    @Test("A new log start never leaves a range that neither the log nor the store has, even after a crash")
    func lostLogStart() throws {
        let tiered = try self.filled(18)
        _ = try tiered.log.advanceLogStart(to: 14)
        try tiered.dropSegments()
        #expect(tiered.log.segmentBaseOffsets == [0, 5, 10, 15])
        try tiered.upload(to: 10)
        #expect(tiered.manifest.epochs.map(\.epoch) == [0, 1, 2])
        try tiered.truncate(.restart(40))
        tiered.disk.restartAfterPowerLoss(seed: 1)
        try tiered.reopen()
        #expect(tiered.log.logStartOffset == 40)
    }

    @Test("Without uploads, a log expires like a local one when the store has nothing older")
    func disabledUploads() throws {
        let tiered = try self.filled(18) { ($0.isUploadDisabled, $0.retentionBytes) = (true, 500) }
        try tiered.upload(to: 5)
        try tiered.dropSegments()
        try tiered.log.expireWithoutUpload(now: TieredLog.now, highWatermark: 18)
        #expect(tiered.log.logStartOffset == 0)
        _ = try tiered.log.advanceLogStart(to: 5)
        try tiered.log.expireWithoutUpload(now: TieredLog.now, highWatermark: 18)
        #expect(tiered.log.logStartOffset == 10)
    }

    @Test("A copy in another log directory has the log start of its original")
    func copy() throws {
        let (tiered, target) = (try self.filled(18), try TieredLog())
        try tiered.upload()
        try tiered.dropSegments()
        let copy = LogCopy(target.log)
        while !copy.position.isCaughtUp {
            let ticket = try #require(try tiered.log.prepareCopy(after: copy.position, bytesMax: 1000))
            _ = try copy.apply(ticket.perform(), now: TieredLog.now)
        }
        #expect([copy.position.logStartOffset, copy.position.firstOffset, copy.position.endOffset] == [0, 15, 18])
    }

    @Test("A log that starts after a manifest recognizes each of the last five batches of a producer")
    func beginning() throws {
        let (leader, follower) = (try self.filled(8), try self.filled(2))
        try leader.upload()
        try follower.truncate(.beginning(leader.manifest.beginning(in: .zero, now: TieredLog.now)))
        #expect([follower.log.logStartOffset, follower.log.localStartOffset, follower.log.logEndOffset] == [0, 8, 8])
        #expect(follower.log.epochs == leader.log.epochs)
        let outcome = try follower.put(producer: 7, sequence: 3, epoch: 2)
        #expect(outcome == .duplicate(baseOffset: 3, lastOffset: 3, timestamp: TieredLog.now + 3))
    }

    @Test("A log that skips to the end of a manifest notes that end and its store, so that an older copy shows")
    func markedBeginning() throws {
        let (former, current) = (KafkaUUID(high: 1, low: 1), KafkaUUID(high: 2, low: 2))
        let follower = try self.filled(2)
        for (count, store) in [(8, former), (5, current)] {
            let leader = try self.filled(count)
            try leader.upload()
            try follower.truncate(.beginning(leader.manifest.beginning(in: store, now: TieredLog.now)))
            #expect(follower.log.storeMark?.endOffset == leader.log.logEndOffset)
            #expect(follower.log.storeMark?.store == store)
        }
    }

    @Test("After a crash, a log never has the end of a manifest without its producers", arguments: [false, true])
    func interruptedBeginning(losesPower: Bool) throws {
        let leader = try self.filled(12)
        try leader.upload()
        for operations in 0... {
            let follower = try self.filled(7)
            try follower.log.flush()
            follower.disk.crash(afterOperations: operations)
            let result = Result {
                try follower.truncate(.beginning(leader.manifest.beginning(in: .zero, now: TieredLog.now)))
            }
            if losesPower {
                follower.disk.restartAfterPowerLoss(seed: UInt64(operations))
            } else {
                follower.disk.restartAfterKill()
            }
            try follower.reopen()
            let end = follower.log.logEndOffset
            #expect(follower.log.producerStates[7]?.batches.last?.lastOffset ?? -1 == end - 1, "after \(operations)")
            #expect(follower.log.logStartOffset == 0)
            guard case .success = result else { continue }
            #expect(end == 12)
            return
        }
    }

    @Test("A new replica that has skipped records keeps its directory in a power loss", arguments: [false, true])
    func newFolder(fromStore: Bool) throws {
        let leader = try self.filled(8)
        try leader.upload()
        let beginning = try leader.manifest.beginning(in: .zero, now: TieredLog.now)
        for seed: UInt64 in 0..<10 {
            let (disk, file) = (SimulatedFileSystem(), "/log/\(PartitionMetadata.name)")
            func open() throws -> PartitionLog {
                try PartitionLog.open(
                    PartitionLog.Origin(folder: "/log", configuration: leader.log.configuration, logStartOffset: 0),
                    cache: OpenFileCache(fileSystem: disk, capacity: 8), now: TieredLog.now)
            }
            try disk.createDirectory("/log")
            try disk.replaceContents(of: file, with: [1, 2, 3], durable: false)
            let log = try open()
            try log.completeTruncation(log.prepareTruncation(fromStore ? .beginning(beginning) : .restart(8)).perform())
            disk.restartAfterPowerLoss(seed: seed)
            let contents = try disk.contents(of: file, maxBytes: 3)
            try #require(contents?.array == [1, 2, 3])
            #expect(try open().logEndOffset == 8)
        }
    }

    @Test("Compaction keeps the newest committed record of each key, and a tombstone until its horizon")
    func compaction() throws {
        let tiered = try TieredLog {
            ($0.cleanupPolicy, $0.deleteRetentionMilliseconds, $0.cleanableDirtyRatioMin) = (.compact, 100, 0)
        }
        for round in 0..<3 {
            for key in ["a", "b", "c"] { try tiered.put(key, "\(round)") }
        }
        try tiered.put("a", "aborted", producer: 9, isTransactional: true)
        try tiered.put("b", nil)
        try tiered.upload()
        #expect(try !tiered.compact() || tiered.manifest.compactedEnd <= 9)
        // The marker is not uploaded.
        try tiered.abort(9)
        for _ in 0..<4 { try tiered.put("x") }
        try tiered.compact()
        #expect(try tiered.remoteRecords() == ["6 a=2", "8 c=2", "10 b=-"])
        #expect(tiered.manifest.compactedEnd == 11)
        try tiered.upload()
        try tiered.compact(after: 200)
        #expect(try tiered.remoteRecords() == ["6 a=2", "8 c=2", "14 x=v", "15 x=v"])
        #expect(try !tiered.compact(after: 200))
    }

    @Test("A replica drops its local copies of what was compacted, and does not compact them itself")
    func compactedCopies() throws {
        let tiered = try self.filled(13) { ($0.cleanupPolicy, $0.localRetentionBytes) = (.compact, -1) }
        try tiered.upload()
        try tiered.dropSegments()
        #expect(tiered.log.localStartOffset == 0 && !tiered.log.isCompactable)
        try tiered.compact()
        try tiered.dropSegments()
        #expect(tiered.log.localStartOffset == 10)
    }

    @Test("A damaged object stops a compaction with an error that names it")
    func damagedObject() throws {
        let tiered = try self.filled(13) { $0.cleanupPolicy = .compact }
        try tiered.upload()
        let key = tiered.manifest.segments[1].key(of: tiered.manifest.partition)
        var bytes = try #require(tiered.objects[key]).array
        bytes[9] ^= 1
        tiered.objects[key] = ByteSlice(bytes)
        #expect(throws: DamagedObject(key: key, reason: "the checksum of its batches is wrong")) {
            try tiered.compact()
        }
    }
}
