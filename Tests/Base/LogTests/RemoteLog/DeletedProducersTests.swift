import Core
import Log
import SimulatedStorage
import System
import TestSupport
import Testing
import Wire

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

    /// The snapshots must suffice, without their spare.
    private func kill(_ tiered: TieredLog) throws {
        tiered.disk.restartAfterKill()
        try tiered.disk.removeIfPresent("/log/spare-producers")
        try tiered.reopen()
        tiered.log.highWatermarkAdvanced(to: tiered.log.logEndOffset)
    }

    /// The first snapshot is lost with the process, or gives way to later ones that wait for the same flush.
    @Test(
        "A transaction that begins in the store stays aborted, although no flush wrote the snapshot after it",
        arguments: [(7, true), (32, false)])
    func unwrittenSnapshot(count: Int, isKilled: Bool) throws {
        let tiered = try self.filled(count)
        if isKilled { try self.kill(tiered) }
        try tiered.abort(9)
        try tiered.upload(to: 5)
        try tiered.dropSegments()
        #expect(tiered.log.localStartOffset == 5)
        try tiered.truncate(.end(7))
        try tiered.abort(9)
        try self.kill(tiered)
        let aborted = AbortedTransaction(producerID: 9, firstOffset: 1, lastOffset: 7, lastStableOffset: 8)
        #expect(tiered.log.abortedTransactions(from: 0, to: 5) == [aborted])
    }

    @Test("A transaction stays open after a crash at any point of the deletion of its start", arguments: [false, true])
    func interruptedDeletion(losesPower: Bool) throws {
        for operations in 0... {
            var isComplete = false
            for seed: UInt64 in 0..<(losesPower ? 10 : 1) {
                let tiered = try self.filled(5)
                try tiered.log.flush()
                for _ in 5..<12 { try tiered.put() }
                try tiered.upload(to: 10)
                tiered.disk.crash(afterOperations: operations)
                isComplete = (try? tiered.dropSegments()) != nil
                if losesPower { tiered.disk.restartAfterPowerLoss(seed: seed) } else { tiered.disk.restartAfterKill() }
                try tiered.reopen()
                #expect(tiered.log.producerStates.firstUndecidedOffset == 1, "after \(operations), seed \(seed)")
            }
            if isComplete { return }
        }
    }

    @Test("A transaction that has ended stays so if a power loss keeps only the snapshot of a deleted segment")
    func outdatedSnapshot() throws {
        let tiered = try self.filled(7)
        try tiered.abort(9)
        try tiered.log.flush()
        let path = "/log/\(SegmentFileName.name(5, .producerSnapshot))"
        let outdated = try #require(tiered.disk.content(of: path))
        for _ in 8..<12 { try tiered.put() }
        try tiered.upload(to: 10)
        try tiered.dropSegments()
        try tiered.disk.replaceContents(of: path, with: outdated)
        try tiered.disk.replaceContents(of: "/log/\(SegmentFileName.name(10, .producerSnapshot))", with: [])
        try self.kill(tiered)
        #expect(tiered.log.producerStates.firstUndecidedOffset == nil)
    }

    @Test(
        "A local log remembers the producer of deleted records, although no flush wrote the snapshot after them",
        arguments: [(7, true), (32, false)])
    func localLog(count: Int, isKilled: Bool) throws {
        let local = try self.filled(count) { $0.storage = .local }
        if isKilled { try self.kill(local) }
        try local.log.deleteSegments(1, now: TieredLog.now)
        try self.kill(local)
        #expect(local.log.producerStates[9]?.lastSequence == 0)
    }

    @Test("A snapshot that is added for a deletion has all remembered batches of a producer")
    func rewoundBatches() throws {
        let local = try TieredLog { $0.storage = .local }
        for _ in 0..<7 { try local.put(producer: 9) }
        try self.kill(local)
        try local.log.deleteSegments(1, now: TieredLog.now)
        try self.kill(local)
        #expect(local.log.producerStates[9]?.batches.map(\.lastOffset) == [2, 3, 4, 5, 6])
    }

    @Test("A transaction goes on where a truncation has left it, although its start was deleted without a snapshot")
    func truncatedTransaction() throws {
        let tiered = try self.filled(6)
        try tiered.put(producer: 9, isTransactional: true)
        try tiered.abort(9)
        try self.kill(tiered)
        try tiered.upload(to: 5)
        try tiered.dropSegments()
        try tiered.truncate(.end(6))
        let table = tiered.log.producerStates
        #expect(table.hasTransaction(of: 9, epoch: 0) && table[9]?.lastSequence == 0)
        #expect(table[9]?.batches.map(\.timestamp) == [TieredLog.now + 1])
        #expect(table.hasLateTransaction(now: TieredLog.now + 600_000, transactionTimeoutMaxMs: 0))
    }

    @Test("A retry is recognized after the truncation of a marker whose time a snapshot has given to its producer")
    func retryBeforeMarker() throws {
        let tiered = try self.filled(6)
        try tiered.abort(9)
        try self.kill(tiered)
        try tiered.log.close()
        try tiered.reopen(isClean: true)
        try tiered.upload(to: 5)
        try tiered.dropSegments()
        try tiered.truncate(.end(6))
        let outcome = try tiered.put(producer: 9, sequence: 0, isTransactional: true, time: TieredLog.now + 1)
        #expect(outcome == .duplicate(baseOffset: 1, lastOffset: 1, timestamp: .none))
    }

    @Test("After the truncation of a marker that has raised the epoch, its transaction is open with a lower one")
    func truncatedMarker() throws {
        let tiered = try self.filled(6)
        try tiered.end(9, isAbort: true, raisesEpoch: true)
        try self.kill(tiered)
        try tiered.upload(to: 5)
        try tiered.dropSegments()
        try tiered.truncate(.end(6))
        let entry = try #require(tiered.log.producerStates[9])
        #expect(entry.epoch < 1 && entry.transactionFirstOffset == 1)
    }

    @Test("A segment without a snapshot after it stays while the commit of its transaction is not replicated")
    func unreplicatedCommit() throws {
        let tiered = try self.filled(6)
        try tiered.end(9, isAbort: false)
        tiered.disk.restartAfterKill()
        try tiered.reopen()
        try tiered.upload(to: 5)
        var starts: [Offset] = []
        for highWatermark: Offset in [6, 7] {
            tiered.log.highWatermarkAdvanced(to: highWatermark)
            try tiered.dropSegments()
            starts.append(tiered.log.localStartOffset)
        }
        #expect(starts == [0, 5])
    }

    @Test("A later snapshot replaces a first one that is lost, and an empty one is not trusted")
    func lostSnapshots() throws {
        let tiered = try self.filled(17)
        try tiered.log.flush()
        try tiered.upload(to: 5)
        try tiered.dropSegments()
        for offset: Offset in [5, 15] {
            try tiered.disk.replaceContents(of: "/log/\(SegmentFileName.name(offset, .producerSnapshot))", with: [])
        }
        try self.kill(tiered)
        try tiered.upload(to: 15)
        try tiered.dropSegments()
        try self.kill(tiered)
        #expect(tiered.log.localStartOffset == 15 && tiered.log.producerStates.firstUndecidedOffset == 1)
    }

    @Test(
        "Crashes between deletions and retrievals change no transaction and no sequence",
        arguments: 1...scaled(20, thorough: 100))
    func randomHistory(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        let tiered = try TieredLog()
        // It keeps all its segments.
        let model = try TieredLog()
        func state(of log: PartitionLog) -> [String] {
            let aborted = log.abortedTransactions(from: tiered.log.localStartOffset, to: log.logEndOffset)
            return aborted.map { "\($0.firstOffset)...\($0.lastOffset)" }
                + log.producerStates.entries.map {
                    "\($0) \($1.epoch) \($1.lastSequence) \($1.transactionFirstOffset ?? -1)"
                }
        }
        for step in 0..<150 {
            let producer = ProducerID(Int64.random(in: 1...4, using: &random))
            let choice = Int.random(in: 0..<20, using: &random)
            switch choice {
            case 0..<5: for log in [tiered, model] { try log.put(producer: producer, isTransactional: true) }
            case 5..<8:
                for log in [tiered, model] { try log.end(producer, isAbort: choice > 5, raisesEpoch: seed % 2 == 0) }
            case 8..<15: for log in [tiered, model] { try log.put() }
            case 15..<17 where tiered.manifest.endOffset < tiered.log.logEndOffset:
                try tiered.upload()
                try tiered.dropSegments()
            case 17:
                tiered.log.configuration.storage = .local
                try tiered.retrieve(countMax: 2)
                tiered.log.configuration.storage = .tiered
            default:
                try self.kill(tiered)
                try #require(state(of: tiered.log) == state(of: model.log), "step \(step)")
            }
        }
    }
}
