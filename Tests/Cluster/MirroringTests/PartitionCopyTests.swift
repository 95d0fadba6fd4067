import Core
import Messages
import Metadata
import Mirroring
import Testing
import Wire

/// A copy with its log, which tests answer in place of a source.
private struct Copier {
    var copy: PartitionCopy
    var rules = CopyRules(
        link: MirrorLink(name: "old", id: 7, file: "old"), leaderEpoch: 3, fillsGaps: false, tombstoneMilliseconds: nil)
    var log: [RecordBatchView] = []
    var seconds: Int64 = 0

    init(firstOffset: Offset = 0) {
        self.copy = PartitionCopy(safeSince: 0, time: 0, firstOffset: firstOffset)
        self.copy.prepared(endOffset: 0, tail: [])
    }

    var ranges: [String] { self.log.map { "\($0.header.baseOffset)..<\($0.header.nextOffset)" } }
    var failure: String { if case .failed(let reason) = self.copy.phase { reason } else { "" } }
    private var time: Timestamp { Timestamp(self.seconds * 1000) }
    private var now: Instant { Instant(nanoseconds: 0) + .seconds(self.seconds) }

    @discardableResult
    mutating func answer(_ bytes: [UInt8], start: Offset = 0, end: Offset, error: ErrorCode = .noError)
        -> PartitionCopy.Action
    {
        var answer = sourceAnswer(bytes, end: end, error: error)
        answer.logStartOffset = start
        return self.perform(
            self.copy.answered(answer, self.rules, scratch: CompressionScratch(), now: self.now, time: self.time))
    }

    mutating func sourceIsEmpty() { self.perform(self.copy.sourceIsEmpty(self.rules, now: self.now, time: self.time)) }

    /// As after a lost connection.
    mutating func restart() throws {
        self.copy.restart()
        let last = try #require(self.log.last)
        let tail = try RecordPrint.tail(of: last.bytes, link: self.rules.link, scratch: CompressionScratch())
        let mayBeLocal = try self.rules.mayBeLocal(last.bytes, scratch: CompressionScratch())
        self.copy.prepared(endOffset: last.header.nextOffset, tail: try #require(tail), mayBeLocal: mayBeLocal)
    }

    @discardableResult
    private mutating func perform(_ action: PartitionCopy.Action) -> PartitionCopy.Action {
        guard case .append(let batches) = action else { return action }
        self.log += RecordBatchSequence(batches.bytes)
        self.copy.appended(batches, time: self.time)
        return action
    }
}

/// The answer for partition 0, whose log begins at offset 0.
func sourceAnswer(_ bytes: [UInt8], end: Offset, error: ErrorCode = .noError) -> FetchResponse.PartitionData {
    var answer = FetchResponse.PartitionData()
    answer.errorCode = error
    answer.highWatermark = end
    answer.logStartOffset = 0
    answer.records = .bytes(ByteSlice(bytes))
    return answer
}

/// A batch with one record for each letter.
func batch(_ offset: Offset, _ letters: String, producer: ProducerID = .none, codec: CompressionCodec = .none)
    throws -> [UInt8]
{
    var options = RecordBatchBuilder.Options()
    (options.baseOffset, options.producerID, options.compression) = (offset, producer, CompressionSetting(codec))
    if producer != .none { (options.producerEpoch, options.baseSequence) = (0, 0) }
    var builder = RecordBatchBuilder(options)
    for letter in letters.utf8 { builder.append(timestamp: 1, key: ByteSlice([letter]), value: ByteSlice([letter])) }
    return try #require(try builder.finish(scratch: CompressionScratch())).array
}

/// One record of a transaction, or its commit marker.
func transactional(_ offset: Offset, producer: ProducerID, isMarker: Bool = false) throws -> [UInt8] {
    var options = RecordBatchBuilder.Options()
    options.baseOffset = offset
    options.producerID = producer
    options.producerEpoch = 0
    if !isMarker { options.baseSequence = 0 }
    options.isTransactional = true
    options.isControl = isMarker
    var builder = RecordBatchBuilder(options)
    builder.append(timestamp: 1, key: ByteSlice([0, 0, 0, 1]), value: ByteSlice([0, 0, 0, 0, 0, 0]))
    return try #require(try builder.finish(scratch: CompressionScratch())).array
}

private func legacy(_ bytes: [UInt8], magic: Int8) throws -> [UInt8] {
    var writer = LegacyRecordsWriter(for: .init(magic: magic, firstOffset: 0, bytesMax: 1 << 20, largeMessage: .whole))
    try writer.add(ByteSlice(bytes), scratch: CompressionScratch())
    return writer.finish().array
}

struct PartitionCopyTests {
    @Test("batches keep their offsets and gaps, and get our epoch and a producer id that no cluster hands out")
    func headers() throws {
        var copier = Copier()
        copier.answer(try batch(0, "ab", producer: 0) + batch(5, "c"), end: 6)
        #expect(copier.ranges == ["0..<2", "5..<6"])
        #expect(copier.log.map(\.header.leaderEpoch) == [3, 3])
        #expect(copier.log[0].header.producerID >= .firstMirrored && copier.log[1].header.producerID == .none)
        #expect(copier.log.allSatisfy { $0.hasValidChecksum })
    }

    @Test("after a recovery, the source must have our last record", arguments: [true, false])
    func recovered(hasRecord: Bool) throws {
        var copier = Copier()
        copier.answer(try batch(0, "ab"), end: 2)
        copier.rules.leaderEpoch = 100_003
        try copier.restart()
        copier.answer(try batch(0, hasRecord ? "ab" : "a") + batch(2, "c"), end: 3)
        #expect(copier.ranges.count == (hasRecord ? 2 : 1))
        #expect(copier.failure.isEmpty == hasRecord)
    }

    @Test("a transaction that a cut has reopened keeps its producer up to its marker")
    func reopenedTransaction() throws {
        var copier = Copier()
        copier.rules.link.formerIDs = [6]
        copier.rules.openProducers = [4]
        let copied = MirrorLink(name: "old", id: 6, file: "old").producerID(of: 4)
        // The source has handed out the id 4 too.
        var bytes = try transactional(0, producer: 4)
        bytes += try transactional(1, producer: copied)
        bytes += try transactional(2, producer: copied, isMarker: true)
        bytes += try transactional(3, producer: copied)
        copier.answer(bytes, end: 4)
        let link = copier.rules.link
        let expected: [ProducerID] = [link.producerID(of: 4), 4, 4, link.producerID(of: copied)]
        #expect(copier.log.map(\.header.producerID) == expected)
    }

    @Test("only after a turn does the source continue the records of our own clients", arguments: [false, true])
    func ownTail(isTurned: Bool) throws {
        var copier = Copier()
        if isTurned { copier.rules.link.formerIDs = [6] }
        copier.answer(try batch(0, "ab"), end: 2)
        copier.log = Array(RecordBatchSequence(ByteSlice(try batch(0, "ab", producer: 4))))
        try copier.restart()
        copier.answer(try batch(0, "ab", producer: .firstMirrored) + batch(2, "c"), end: 3)
        #expect(copier.failure.isEmpty == isTurned)
        #expect(copier.log.count == (isTurned ? 2 : 1))
    }

    @Test(
        "a copy begins at its start, at the source's end or within a batch, and counts no skip",
        arguments: [false, true])
    func laterStart(isAtEnd: Bool) throws {
        var copier = Copier(firstOffset: 5)
        #expect(copier.copy.position == 5)
        if isAtEnd { copier.answer([], end: 5) } else { copier.answer(try batch(4, "ab"), end: 6) }
        #expect(copier.ranges == [isAtEnd ? "4..<5" : "4..<6"])
        #expect(copier.copy.deletableEnd == 5)
        #expect(copier.copy.skippedCount == 0)
        try copier.restart()
        #expect(copier.copy.position == 5)
    }

    @Test(
        "no replica gets the records below the source's start, so no new leader can show them",
        arguments: [CompressionCodec.none, CompressionCodec.gzip])
    func deletedRecords(codec: CompressionCodec) throws {
        var copier = Copier()
        copier.answer([], end: .unknown, error: .offsetOutOfRange)
        copier.copy.located(start: 2, hasOpenTransaction: false)
        let bytes: [UInt8] = try batch(0, "abcd", producer: 4, codec: codec) + batch(4, "e")
        copier.answer(bytes, start: 2, end: 5)
        var offsets: [Offset] = []
        for stored in copier.log {
            #expect(stored.hasValidChecksum)
            var records = try RecordIterator(stored, scratch: CompressionScratch())
            while let record = try records.next() { offsets.append(record.offset) }
        }
        #expect(offsets == [2, 3, 4])
        #expect(copier.ranges == ["0..<4", "4..<5"])
        #expect(copier.log.first?.header.producerID == copier.rules.link.producerID(of: 4))
    }

    @Test("records beyond the start that the source deletes before the first fetch are counted")
    func overtakenStart() {
        var copier = Copier(firstOffset: 5)
        copier.answer([], end: .unknown, error: .offsetOutOfRange)
        copier.copy.located(start: 8, hasOpenTransaction: false)
        #expect(copier.copy.skippedCount == 3)
        #expect(copier.copy.position == 8)
    }

    @Test("in a cloud topic, empty batches fill the gaps")
    func fillers() throws {
        var copier = Copier()
        copier.rules.fillsGaps = true
        copier.answer(try batch(2, "a") + batch(5, "c"), end: 6)
        #expect(copier.ranges == ["0..<2", "2..<3", "3..<5", "5..<6"])
    }

    @Test("an old compressed message loses the records that our log has", arguments: [0, 1] as [Int8])
    func oldMessage(magic: Int8) throws {
        var copier = Copier()
        copier.answer(try legacy(batch(0, "ab"), magic: magic), end: 2)
        copier.answer(try legacy(batch(0, "abcd", codec: .gzip), magic: magic), end: 4)
        #expect(copier.ranges == ["0..<1", "1..<2", "2..<4"])
        #expect(copier.log.last?.header.recordCount == 2)
    }

    @Test("a fragment raises the limit of the next fetch")
    func fragment() throws {
        var copier = Copier()
        let whole = try batch(0, "abcdef")
        copier.answer(Array(whole.prefix(20)), end: 6)
        #expect(copier.copy.fragmentSize == whole.count && copier.log.isEmpty)
        copier.answer(whole, end: 6)
        #expect(copier.copy.fragmentSize == 0 && copier.ranges == ["0..<6"])
    }

    @Test("a source that was truncated and has grown again fails the copy, and one with our records does not")
    func truncation() throws {
        var copier = Copier()
        copier.answer(try batch(0, "ab"), end: 2)
        try copier.restart()
        copier.answer(try batch(0, "ab") + batch(2, "cd"), end: 4)
        try copier.restart()
        copier.answer(try batch(2, "cx") + batch(4, "y"), end: 5)
        #expect(copier.failure.contains("another record at offset 3"))
        #expect(copier.ranges == ["0..<2", "2..<4"])
    }

    @Test("a low high watermark is waited for, but a source without our end fails the copy")
    func shorterSource() throws {
        var copier = Copier()
        copier.answer(try batch(0, "ab"), end: 2)
        try copier.restart()
        copier.answer([], end: 0)
        #expect(copier.copy.phase == .probing && copier.copy.position == 2)
        copier.answer([], end: .unknown, error: .offsetOutOfRange)
        copier.copy.located(start: 0, hasOpenTransaction: false)
        #expect(copier.failure.contains("ends before offset 2"))
    }

    @Test(
        "deletions before the first copied record count from the first start that was seen", arguments: [false, true])
    func overtakenWhileEmpty(isNewLeader: Bool) {
        var copier = Copier()
        var mirror = MirrorTopic(link: "old", sourceID: .zero, followsConfigs: true, at: 0)
        if isNewLeader {
            mirror.addSeenStarts([Offset.unknown, Offset(0)])
            mirror.addSeenStarts([Offset.unknown, Offset(8)])
        } else {
            copier.answer([], end: 0)
        }
        copier.answer([], end: .unknown, error: .offsetOutOfRange)
        copier.copy.located(start: 8, expected: mirror.expectedStart(at: 1), hasOpenTransaction: false)
        #expect(copier.copy.skippedCount == 8)
        #expect(mirror.expectedStart(at: 0) == nil)
    }

    @Test("the regular requests for the start of a Kafka 0.10 hide no deletion from an empty copy")
    func overtakenBetweenStarts() {
        var copier = Copier()
        copier.copy.located(start: 0, hasOpenTransaction: false)
        copier.copy.located(start: 8, hasOpenTransaction: false)
        copier.answer([], end: .unknown, error: .offsetOutOfRange)
        copier.copy.located(start: 8, hasOpenTransaction: false)
        #expect(copier.copy.skippedCount == 8)
    }

    @Test("a partition that is empty at offset one million ends there too")
    func emptySource() {
        var copier = Copier()
        copier.answer([], end: .unknown, error: .offsetOutOfRange)
        copier.copy.located(start: 1_000_000, hasOpenTransaction: false)
        copier.answer([], end: 1_000_000)
        #expect(copier.copy.endOffset == 1_000_000 && copier.copy.skippedCount == 0)
    }

    @Test(
        "records that the source deletes first are counted, and fail a copy with an open transaction",
        arguments: [false, true])
    func overtaken(hasOpenTransaction: Bool) throws {
        var copier = Copier()
        copier.answer(try batch(0, "ab"), end: 2)
        copier.answer([], end: .unknown, error: .offsetOutOfRange)
        copier.copy.located(start: 10, hasOpenTransaction: hasOpenTransaction)
        #expect(copier.failure.isEmpty != hasOpenTransaction)
        #expect(copier.copy.skippedCount == (hasOpenTransaction ? 0 : 8))
    }

    @Test(
        "holes fail a compacted copy that has been behind for longer than delete.retention.ms",
        arguments: [59, 61] as [Int64])
    func tombstones(seconds: Int64) throws {
        var copier = Copier()
        copier.rules.tombstoneMilliseconds = 60_000
        copier.answer(try batch(0, "a"), end: 1)
        copier.seconds = seconds
        copier.answer(try batch(4, "b"), end: 5)
        #expect(copier.failure.contains("tombstones") == (seconds > 60))
        #expect(copier.log.count == (seconds > 60 ? 1 : 2))
    }

    @Test(
        "a short delete.retention.ms counts as it is, and no time is short enough after another leader",
        arguments: [(1, false, false), (2, false, true), (1, true, true)] as [(Int64, Bool, Bool)])
    func shortRetention(seconds: Int64, hasNewLeader: Bool, fails: Bool) throws {
        var copier = Copier()
        copier.rules.tombstoneMilliseconds = 2000
        copier.answer(try batch(0, "a"), end: 1)
        copier.seconds = seconds
        if hasNewLeader { copier.copy.sourceLeaderChanged() }
        copier.answer(try batch(4, "b"), end: 5)
        #expect(copier.copy.cause == (fails ? .missedTombstones : nil))
    }

    @Test(
        "a lower delete.retention.ms that comes late counts for recent holes",
        arguments: [10_000, 900_000] as [Timestamp])
    func loweredRetention(time: Timestamp) throws {
        var copier = Copier()
        copier.answer(try batch(0, "a"), end: 1)
        copier.seconds = 5
        copier.answer(try batch(4, "b"), end: 5)
        copier.copy.keepsTombstones(for: 100, insteadOf: nil, time: time)
        #expect(copier.copy.cause == (time == 10_000 ? .missedTombstones : nil))
        #expect(copier.copy.hasFailedLate == (time == 10_000))
    }

    @Test("holes wait for the source's own delete.retention.ms", arguments: [100, 60_000] as [Int64])
    func askedRetention(kept: Int64) throws {
        var copier = Copier()
        copier.answer(try batch(0, "a"), end: 1)
        var copy = copier.copy
        let answer = sourceAnswer(try batch(4, "b"), end: 5)
        let action = copy.answered(
            answer, copier.rules, scratch: CompressionScratch(), now: Instant(nanoseconds: 0), time: 5000)
        guard case .append(let batches) = action else { throw MirrorProblem("it is not taken") }
        #expect(copy.needsRetention(for: batches))
        copy.sourceKeepsTombstones(for: kept, copier.rules, time: 5000)
        #expect(copy.cause == (kept == 100 ? .missedTombstones : nil))
    }

    @Test("a new leader continues the count of skipped records, and counts none twice")
    func recalledSkips() throws {
        var copier = Copier()
        copier.answer(try batch(0, "ab"), end: 2)
        copier.copy.recall(CopyGaps.Skip(partition: 0, count: 9, endOffset: 10))
        copier.answer([], end: .unknown, error: .offsetOutOfRange)
        copier.copy.located(start: 12, hasOpenTransaction: false)
        #expect(copier.copy.skippedCount == 11)
    }

    @Test("records wait for each new schema, and an id that the source lacks is asked for again later")
    func schemas() throws {
        var builder = RecordBatchBuilder(RecordBatchBuilder.Options())
        for id: UInt8 in [0, 1, 2, 1] { builder.append(timestamp: 1, key: nil, value: ByteSlice([0, 0, 0, 0, id])) }
        let (scratch, now) = (CompressionScratch(), Instant(nanoseconds: 0))
        let bytes = try #require(try builder.finish(scratch: scratch))
        var watch = SchemaWatch()
        let needs = watch.needs(of: bytes, in: "t", scratch: scratch)
        try #require(needs.count == 2)
        for need in needs { watch.settle(need, isCopied: need == needs[0], now: now) }
        #expect(watch.needs(of: bytes, in: "t", scratch: scratch) == [])
        watch.tick(now: now + .seconds(60))
        #expect(watch.needs(of: bytes, in: "t", scratch: scratch) == [needs[1]])
        // The source may have come back with an older disk.
        #expect(watch.needs(of: bytes, in: "t", connection: 1, scratch: scratch) == needs)
        for need in needs { watch.settle(need, isCopied: true, connection: 2, now: now) }
        #expect(watch.needs(of: bytes, in: "t", connection: 1, scratch: scratch) == [])
        // The subject of another topic may be in another context.
        #expect(watch.needs(of: bytes, in: "u", scratch: scratch).count == 2)
    }

    @Test("a first copy takes old holes at any retention, but no new ones", arguments: ["none", "copied", "ahead"])
    func firstCopy(removed: String) throws {
        var copier = Copier()
        copier.rules.tombstoneMilliseconds = 0
        let (a, b, c) = (try batch(0, "a"), try batch(4, "b"), try batch(8, "c"))
        for bytes in [a, b, c] { copier.answer(bytes, end: 9) }
        #expect(copier.copy.position == 0)
        copier.answer(removed == "copied" ? b : a + b, end: 9)
        #expect(copier.copy.position == 1)
        copier.answer(removed == "ahead" ? c : b + c, end: 9)
        #expect(copier.failure.isEmpty == (removed == "none"))
        #expect(copier.log.count == (removed == "none" ? 3 : 1))
    }

    @Test("a higher delete.retention.ms brings no tombstone back")
    func raisedRetention() throws {
        var copier = Copier()
        copier.seconds = 1_000_000
        copier.answer(try batch(0, "a"), end: 1)
        copier.seconds += 61
        copier.rules.tombstoneMilliseconds = 86_400_000
        copier.copy.keepsTombstones(for: 86_400_000, insteadOf: 60_000, time: 0)
        copier.answer(try batch(4, "b"), end: 5)
        #expect(copier.failure.contains("tombstones"))
    }

    @Test("a compacted log that ends in a gap gets the same end, but only after a while", arguments: [false, true])
    func finalGap(fillsGaps: Bool) throws {
        var copier = Copier()
        copier.rules.fillsGaps = fillsGaps
        copier.rules.tombstoneMilliseconds = 60_000
        copier.answer(try batch(0, "a"), end: 9)
        copier.answer([], end: 9)
        copier.sourceIsEmpty()
        #expect(copier.copy.endOffset == 1)
        copier.seconds = 10
        copier.sourceIsEmpty()
        #expect(copier.copy.endOffset == 9)
        #expect(copier.ranges == ["0..<1", fillsGaps ? "1..<9" : "8..<9"])
    }

    @Test("a stalled partition gets one filler at the source's end, if it is compacted", arguments: [false, true])
    func stalled(isCompacted: Bool) throws {
        var copier = Copier()
        copier.rules.tombstoneMilliseconds = isCompacted ? 60_000 : nil
        copier.answer(try batch(0, "a"), end: 9)
        #expect(!copier.copy.isStalled)
        copier.answer([], end: 9)
        #expect(copier.copy.isStalled)
        copier.seconds = 10
        copier.sourceIsEmpty()
        copier.sourceIsEmpty()
        let expected: [String] = isCompacted ? ["0..<1", "8..<9"] : ["0..<1"]
        #expect(copier.ranges == expected)
        #expect(copier.copy.isStalled != isCompacted)
    }

    @Test("the wait for a filler begins again after records, and after a lost connection", arguments: [false, true])
    func interruptedStall(isLost: Bool) throws {
        var copier = Copier()
        copier.rules.tombstoneMilliseconds = 60_000
        copier.answer(try batch(0, "a"), end: 9)
        copier.answer([], end: 9)
        copier.seconds = 9
        if isLost { try copier.restart() } else { copier.answer(try batch(1, "b"), end: 9) }
        #expect(!copier.copy.isStalled)
        let end = copier.copy.endOffset
        copier.answer([], end: 9)
        copier.seconds = 18
        copier.sourceIsEmpty()
        #expect(copier.copy.endOffset == end)
        copier.seconds = 19
        copier.sourceIsEmpty()
        #expect(copier.copy.endOffset == 9)
    }

    @Test(
        "the copy ends before a batch with a wrong bit in its records or its offset, and names it", arguments: [2, 65])
    func damage(place: Int) throws {
        var copier = Copier()
        var damaged = try batch(1, "b")
        damaged[place] ^= 1
        copier.answer(try batch(0, "a") + damaged, end: 2)
        guard case .reread(let reason) = copier.answer(damaged, end: 2) else { throw MirrorProblem("it is taken") }
        #expect(reason.contains("is damaged") && copier.ranges == ["0..<1"] && copier.failure.isEmpty)
    }
}

struct LogDigestTests {
    private func digest(_ bytes: [UInt8], isCompacted: Bool) throws -> LogDigest {
        var digest = LogDigest(isCompacted: isCompacted)
        for batch in RecordBatchSequence(ByteSlice(bytes)) {
            var records = try RecordIterator(batch, scratch: CompressionScratch())
            while let record = try records.next() { digest.add(record, producer: .none) }
        }
        return digest
    }

    @Test("only in a compacted log may the older records of a key be missing", arguments: [false, true])
    func compaction(isCompacted: Bool) throws {
        let whole = try self.digest(batch(0, "aba"), isCompacted: isCompacted)
        #expect(whole.difference(from: whole) == nil)
        #expect(
            (try self.digest(batch(1, "ba"), isCompacted: isCompacted).difference(from: whole) == nil) == isCompacted)
        #expect(try self.digest(batch(2, "a"), isCompacted: isCompacted).difference(from: whole) != nil)
    }
}
