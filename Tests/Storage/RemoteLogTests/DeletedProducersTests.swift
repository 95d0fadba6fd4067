import ApusCore
import KafkaPrimitives
import KafkaRecords
import LogStorage
import SimulatedStorage
import StoredObjects
import Testing

/// What a log knows of the producers in its deleted segments. A segment has five batches with one small record each.
struct DeletedProducersTests {
    /// Producer 9 begins a transaction at offset 1. Nothing is flushed.
    private func filled(_ count: Int, _ change: (inout LogConfiguration) -> Void = { _ in }) throws -> TieredLog {
        let tiered = try TieredLog(change)
        try tiered.put()
        try tiered.put(producer: 9, isTransactional: true)
        for _ in 2..<count { try tiered.put() }
        return tiered
    }

    private func kill(_ tiered: TieredLog) throws {
        tiered.disk.restartAfterKill()
        try tiered.reopen()
    }

    /// The first snapshot is lost with the process, or gives way to later ones that wait for the same flush.
    @Test(
        "A transaction that begins in the store stays aborted, although no flush wrote the snapshot after it",
        arguments: [(7, true), (32, false)])
    func unwrittenSnapshot(count: Int, isKilled: Bool) throws {
        let tiered = try self.filled(count)
        if isKilled { try self.kill(tiered) }
        try tiered.upload(to: 5)
        try tiered.dropSegments()
        #expect(tiered.log.localStartOffset == 5)
        try tiered.truncate(.end(7))
        try tiered.abort(9)
        try self.kill(tiered)
        let aborted = AbortedTransaction(producerID: 9, firstOffset: 1, lastOffset: 7, lastStableOffset: 8)
        #expect(tiered.log.abortedTransactions(from: 0, to: 5) == [aborted])
    }

    @Test("A transaction that begins in the store stays open after a power loss")
    func powerLoss() throws {
        for seed: UInt64 in 0..<50 {
            let tiered = try self.filled(5)
            try tiered.log.flush()
            try tiered.put()
            try tiered.upload(to: 5)
            try tiered.dropSegments()
            tiered.disk.restartAfterPowerLoss(seed: seed)
            try tiered.reopen()
            #expect(tiered.log.producerStates.firstUndecidedOffset == 1, "seed \(seed)")
        }
    }

    @Test("A local log remembers the producer of deleted records through two crashes")
    func localLog() throws {
        let local = try self.filled(7) { $0.storage = .local }
        try self.kill(local)
        try local.log.deleteSegments(1, now: TieredLog.now)
        try self.kill(local)
        #expect(local.log.producerStates[9]?.lastSequence == 0)
    }

    @Test("A segment without a snapshot after it can be deleted although it is damaged")
    func damagedSegment() throws {
        let local = try self.filled(7) { $0.storage = .local }
        try self.kill(local)
        let path = "/log/\(SegmentFileName.name(0, .log))"
        let size = try #require(local.disk.content(of: path)).count / 5
        // The length of the third batch.
        local.disk.corrupt(path, at: 2 * size + 8, flipping: 0x40)
        try local.log.deleteSegments(1, now: TieredLog.now)
        #expect(local.log.segmentBaseOffsets == [5])
    }
}
