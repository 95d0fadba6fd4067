import Core
import Log
import SimulatedStorage
import System
import Testing
import Wire

/// A log whose topic has become local takes its records back. A segment has five batches.
struct RetrievalTests {
    /// A log with 14 batches, of which those below 10 are only in the store. The batch at 7 aborts that at 1.
    private func local() throws -> TieredLog {
        let tiered = try TieredLog()
        try tiered.put()
        try tiered.put(producer: 9, isTransactional: true)
        for _ in 2..<7 { try tiered.put() }
        try tiered.abort(9)
        for _ in 8..<14 { try tiered.put() }
        try tiered.upload(to: 7)
        try tiered.upload(from: 5, to: 10)
        try tiered.log.noteStored(tiered.manifest, in: KafkaUUID(high: 1, low: 1))
        try tiered.dropSegments()
        try tiered.log.flush()
        tiered.log.configuration.storage = .local
        return tiered
    }

    @Test(
        "After a crash at any point, the log has its old start, and continues with whole segments",
        arguments: [false, true])
    func crashes(losesPower: Bool) throws {
        for count in 0... {
            let tiered = try self.local()
            tiered.disk.crash(afterOperations: count)
            let isComplete = (try? tiered.retrieve()) != nil
            if losesPower {
                tiered.disk.restartAfterPowerLoss(seed: UInt64(count))
            } else {
                tiered.disk.restartAfterKill()
            }
            try tiered.reopen()
            #expect(tiered.log.logStartOffset == 0 && (!isComplete || !tiered.log.hasRemoteRecords))
            try tiered.retrieve()
            #expect(tiered.log.segmentExtents.map(\.offsets) == [0..<5, 5..<10, 10..<14], "after \(count) operations")
            #expect(tiered.log.abortedTransactions(from: 0, to: 14).map(\.firstOffset) == [1])
            if isComplete { return }
        }
    }

    @Test("A gap that compaction has left after a retrieved segment survives a crash", arguments: [false, true])
    func gapBetweenSegments(hasSkipped: Bool) throws {
        let tiered = try TieredLog { $0.cleanupPolicy = .compact }
        for offset in 0..<10 { try tiered.put(offset < 3 ? "\(offset)" : "k") }
        try tiered.upload()
        if hasSkipped { try tiered.truncate(.beginning(try tiered.manifest.beginning(in: .zero, now: TieredLog.now))) }
        for _ in 10..<14 { try tiered.put() }
        try tiered.dropSegments()
        try tiered.upload()
        try #require(try tiered.compact() && tiered.log.localStartOffset == 10)
        tiered.log.configuration.storage = .local
        try tiered.retrieve()
        tiered.disk.restartAfterKill()
        try tiered.reopen()
        #expect(tiered.log.localStartOffset == 0 && tiered.log.logEndOffset == 14)
    }

    @Test("A damaged object or a full disk leaves the log as it was")
    func refusals() throws {
        let tiered = try self.local()
        let ticket = try #require(tiered.log.prepareRetrieval(from: tiered.manifest))
        let (object, files) = (try #require(tiered.objects[ticket.key]), tiered.disk.files(under: "/log"))
        #expect(throws: LogError(.corruptBatch, "")) { try ticket.perform(object[0..<object.count - 1]) }
        #expect(ticket.hasRoom)
        tiered.disk.limit(room: ticket.remainingBytes)
        #expect(!ticket.hasRoom)
        tiered.disk.limit(room: 100)
        #expect(throws: LogError(.storage, "")) { try ticket.perform(object) }
        #expect(tiered.disk.files(under: "/log") == files && !tiered.log.isFailed)
    }

    @Test("A log is not compacted until it has the old values that its tombstones delete")
    func compaction() throws {
        let tiered = try self.local()
        tiered.log.configuration.cleanupPolicy = .compact
        #expect(!tiered.log.isCompactable)
        try tiered.retrieve()
        #expect(tiered.log.isCompactable)
    }

    @Test("A local log gives up what its local retention has removed, unless it was compacted or its mark is damaged")
    func expiredRecords() throws {
        let tiered = try TieredLog()
        for _ in 0..<14 { try tiered.put() }
        try tiered.upload()
        try tiered.log.dropSegments(2, now: TieredLog.now)
        tiered.log.configuration.storage = .local
        var starts = [tiered.log.startAsLocal]
        for policy: LogConfiguration.CleanupPolicy in [.delete, .compact, .delete] {
            tiered.log.configuration.cleanupPolicy = policy
            try tiered.reopen()
            starts.append(tiered.log.logStartOffset)
        }
        try tiered.disk.replaceContents(of: "/log/store-mark", with: [0, 0, 0])
        try tiered.reopen()
        #expect(starts + [tiered.log.logStartOffset] == [10, 10, 0, 0, 0])
    }
}
