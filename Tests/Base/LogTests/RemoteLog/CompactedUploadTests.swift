import Core
import Log
import SimulatedStorage
import TestSupport
import Testing
import Wire

/// A log that was compacted locally before its topic became tiered.
struct CompactedUploadTests {
    /// Gaps are at the start or after the first batch, between single batches and runs, and at the end of the first segment.
    private static let keys = ["..a...b.cde....f..", "a...b.cde....f...."]

    private func compacted(_ keys: String) throws -> TieredLog {
        let tiered = try TieredLog {
            $0.storage = .local
            $0.cleanupPolicy = .compact
            $0.segmentBytes = 1300
        }
        for key in keys + String(repeating: ".", count: 19) { try tiered.put(String(key)) }
        try tiered.log.flush()
        let end = tiered.log.logEndOffset
        let ticket = try #require(
            tiered.log.prepareCompaction(lastStableOffset: end, durableEnd: end, now: TieredLog.now))
        let pass = CompactionPass(ticket, memory: CompactionMemory(), secret: (1, 2))
        while let replacement = try pass.step(bytesMax: .max).replacement {
            #expect(try tiered.log.replace(replacement))
            pass.replaced()
        }
        if tiered.log.complete(pass.outcome) { try pass.outcome.writeRanges() }
        tiered.log.configuration.storage = .tiered
        return tiered
    }

    /// A follower's copy, by default in one segment.
    private func copied(_ keys: String, segmentBytes: Int = 1300) throws -> TieredLog {
        let leader = try self.compacted(keys)
        let follower = try TieredLog { $0.segmentBytes = segmentBytes }
        for base in leader.log.segmentBaseOffsets {
            let bytes = try #require(leader.disk.content(of: "/log/\(SegmentFileName.name(base, .log))"))
            _ = try follower.log.appendAsFollower(ByteSlice(Array(bytes)), now: TieredLog.now)
        }
        return follower
    }

    @Test("An upload passes the gaps of compaction", arguments: Self.keys, [false, true])
    func intact(keys: String, isCopied: Bool) throws {
        let tiered = try isCopied ? self.copied(keys) : self.compacted(keys)
        try tiered.upload()
        let kept = keys.enumerated().filter { $0.element != "." }.map { "\($0.offset) \($0.element)=v" }
        #expect(try tiered.remoteRecords() == kept + ["35 .=v", "36 .=v"])
    }

    @Test(
        "No changed bit of a base offset makes an upload leave out or move a batch", arguments: Self.keys,
        [false, true])
    func damaged(keys: String, isCopied: Bool) throws {
        let path = "/log/\(SegmentFileName.name(0, .log))"
        let offsets = keys.enumerated().filter { $0.element != "." }.map(\.offset)
        for batch in offsets.indices {
            for bit in stride(from: 0, to: 7, by: scaled(6, thorough: 1)) {
                // The upload that meets the damage begins at the start of the log, or with the damaged batch.
                for start in batch > 0 ? [0, offsets[batch - 1] + 1] : [0] {
                    let tiered = try isCopied ? self.copied(keys) : self.compacted(keys)
                    if start > 0 { try tiered.upload(to: Offset(Int64(start))) }
                    tiered.disk.corrupt(path, at: batch * Self.batchSize + 7, flipping: 1 << bit)
                    #expect(throws: LogError(.corruptBatch, ""), "bit \(bit) of batch \(batch), from \(start)") {
                        try tiered.upload(to: Offset(Int64(offsets[batch] + 1)))
                    }
                }
            }
        }
    }

    @Test("A segment that comes back from the store is kept and uploaded again, also if it begins in a compacted range")
    func retrieved() throws {
        let tiered = try self.compacted(Self.keys[0])
        let other = try self.copied(Self.keys[0], segmentBytes: 6 * Self.batchSize)
        try other.upload(to: 36)
        tiered.manifest = other.manifest
        tiered.objects = other.objects
        try tiered.log.deleteSegments(2, now: TieredLog.now)
        tiered.log.configuration.storage = .local
        try tiered.retrieve()
        try tiered.reopen()
        #expect(tiered.log.segmentBaseOffsets == [0, 16, 36])
        let records = try other.remoteRecords()
        try tiered.upload(from: 0, to: 36)
        #expect(try tiered.remoteRecords() == records)
    }

    private static let batchSize = 70
}
