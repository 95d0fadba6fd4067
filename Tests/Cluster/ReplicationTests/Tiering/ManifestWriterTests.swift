import Core
import Testing
import Wire

@testable import Replication

/// A writer whose requests succeed at once. Every record has 100 bytes, and its offset as its timestamp.
private struct Leader {
    static let partition = TopicIDPartition(topicID: TopicID(KafkaUUID(high: 1, low: 2)), partition: 3)
    var writer: ManifestWriter
    var policy = TierPolicy()
    var number: Int64 = 0
    var now = Instant(nanoseconds: 0)
    var time: Timestamp = 0
    var pageCount = 0

    init(after manifest: Manifest = Manifest(partition: Self.partition), epoch: LeaderEpoch = 1, isCloud: Bool = false)
    {
        self.writer = ManifestWriter(
            after: manifest, epoch: epoch, writeAheadLog: isCloud ? KafkaUUID(high: 5, low: 5) : nil)
        if !isCloud { self.confirm(Self.log([0, 0])) }
    }

    static func log(_ bounds: [Int64], start: Offset? = nil, committed: Offset? = nil) -> LocalLog {
        let segments = zip(bounds, bounds.dropFirst()).map {
            LocalLog.Segment(offsets: Offset($0)..<Offset($1), byteCount: Int($1 - $0) * 100)
        }
        return LocalLog(
            segments: segments, logStartOffset: start ?? 0, committedEnd: committed ?? Offset(bounds[bounds.count - 1]),
            epochs: [Manifest.EpochStart(epoch: 1, startOffset: 0)])
    }

    var ranges: [Range<Offset>] { self.writer.current.segments.map { $0.baseOffset..<$0.endOffset } }

    mutating func next(_ log: LocalLog) -> Range<Offset>? {
        self.writer.nextUpload(of: log, policy: self.policy, now: self.now)?.offsets
    }

    mutating func segment(_ offsets: Range<Offset>) -> RemoteSegment {
        self.number += 1
        var segment = RemoteSegment(
            id: ObjectID(epoch: self.writer.epoch, number: self.number - 1), baseOffset: offsets.lowerBound,
            endOffset: offsets.upperBound)
        segment.batchBytes = Int(offsets.upperBound - offsets.lowerBound) * 100
        segment.newestTime = Timestamp(offsets.upperBound.rawValue - 1)
        return segment
    }

    mutating func upload(_ offsets: Range<Offset>) {
        self.writer.uploaded(
            ManifestWriter.Upload(offsets: offsets, byteCount: 0),
            segments: offsets.isEmpty ? [] : [self.segment(offsets)],
            endOffset: offsets.upperBound, epochs: [.init(epoch: 1, startOffset: 0)], producers: ByteSlice([7]))
    }

    @discardableResult
    mutating func confirm(_ log: LocalLog) -> Manifest? {
        let origin = ManifestWriter.Origin(topic: "t", configs: [:], metadataOffset: 9)
        let next = self.writer.nextManifest(
            of: log, policy: self.policy, origin: origin, time: self.time, number: &self.number)
        guard let next else { return nil }
        #expect(next.manifest.fault == nil)
        self.pageCount += next.pages.count
        _ = self.writer.manifestConfirmed(policy: self.policy, now: self.now)
        return next.manifest
    }

    static func key(_ kind: ObjectKeys.Kind, _ epoch: LeaderEpoch, _ number: Int64) -> String {
        ObjectKeys.key(kind, ObjectID(epoch: epoch, number: number), of: Self.partition)
    }
}

struct ManifestWriterTests {
    @Test("Closed segments below the high watermark are uploaded, and a tail if it is large, old or wanted")
    func dueUploads() {
        var leader = Leader()
        var found = [
            leader.next(Leader.log([0, 10])), leader.next(Leader.log([0, 10, 20, 25])),
            leader.next(Leader.log([0, 10, 20, 25], committed: 15)),
            leader.next(Leader.log([0, 700_000], committed: 600_000)),
        ]
        leader.now = leader.now + ManifestWriter.tailAgeMax
        found.append(leader.next(Leader.log([0, 10], committed: 8)))
        leader = Leader()
        leader.writer.want(upTo: 9)
        found.append(leader.next(Leader.log([0, 10], committed: 7)))
        leader.policy.isUploadDisabled = true
        found.append(leader.next(Leader.log([0, 10, 20])))
        #expect(found == [nil, 0..<20, 0..<10, 0..<600_000, 0..<8, 0..<7, nil])
    }

    @Test("A new leader with other segments continues at the end of the manifest")
    func otherSegments() {
        var old = Leader()
        old.upload(0..<10)
        old.confirm(Leader.log([0, 10, 12]))
        var new = Leader(after: old.writer.current, epoch: 2)
        #expect(new.next(Leader.log([0, 7, 14, 16])) == 10..<14)
    }

    @Test("Small neighbours are merged within a local segment, but never after a compaction has begun")
    func merges() {
        var leader = Leader()
        for end: Int64 in 1...8 {
            let log = Leader.log(end > 6 ? [0, 6, end] : [0, end])
            leader.writer.want(upTo: Offset(end))
            while let offsets = leader.next(log) { leader.upload(offsets) }
            leader.confirm(log)
        }
        #expect(leader.ranges == [0..<5, 5..<6, 6..<8])
        leader.writer.want(upTo: 12)
        let merged = leader.next(Leader.log([0, 6, 12]))
        leader.writer.compactionBegins()
        let protected = leader.next(Leader.log([0, 6, 12]))
        #expect([merged, protected] == [6..<12, 8..<12])
    }

    @Test("The first manifest of a cloud partition waits for the whole log")
    func takeover() {
        var leader = Leader(isCloud: true)
        let log = Leader.log([0, 10])
        leader.upload(0..<6)
        let early = leader.confirm(log)
        leader.upload(6..<10)
        let whole = leader.confirm(log)
        #expect([early?.endOffset, whole?.endOffset] == [nil, 10])
    }

    @Test("Retention counts both tiers, and leaves the end, the last epoch and the producers")
    func retention() throws {
        let rows: [(bytes: Int64, milliseconds: Int64, deleted: Offset, start: Offset, count: Int)] = [
            (-1, -1, 0, 0, 3), (2500, -1, 0, 10, 2), (2501, -1, 0, 0, 3), (-1, 81, 0, 10, 2), (-1, 80, 0, 20, 1),
            (-1, -1, 15, 15, 2), (-1, -1, 33, 30, 0), (0, -1, 0, 30, 0),
        ]
        for row in rows {
            var leader = Leader()
            for offsets: Range<Offset> in [0..<10, 10..<20, 20..<30] { leader.upload(offsets) }
            (leader.policy.retention.bytes, leader.policy.retention.milliseconds, leader.time) = (
                row.bytes, row.milliseconds, 100
            )
            let next = leader.confirm(Leader.log([20, 30, 35], start: row.deleted))
            let manifest = try #require(next)
            #expect(manifest.logStartOffset == row.start && manifest.segments.count == row.count, "\(row)")
            #expect(manifest.endOffset == 30 && manifest.epochs.count == 1 && manifest.producers.array == [7])
        }
    }

    @Test("Retention keeps the segments with records that a table lacks")
    func retentionWithTable() {
        var leader = Leader()
        for offsets: Range<Offset> in [0..<10, 10..<20] { leader.upload(offsets) }
        leader.policy.retention.bytes = 0
        leader.policy.retention.heldOffset = 19
        #expect(leader.confirm(Leader.log([10, 25]))?.logStartOffset == 10)
    }

    @Test("Retention does not count on an estimate of a segment that is partly uploaded")
    func retentionOfPartialSegment() {
        var leader = Leader()
        for offsets: Range<Offset> in [0..<10, 10..<20] { leader.upload(offsets) }
        leader.policy.retention.bytes = 1001
        #expect(leader.confirm(Leader.log([10, 25]))?.logStartOffset == 0)
    }

    @Test("If the log lacks the records at the manifest's end, the manifest continues where the log begins")
    func jump() {
        var leader = Leader()
        let log = Leader.log([40, 45])
        let offsets = leader.next(log)
        leader.upload(40..<40)
        let manifest = leader.confirm(log)
        #expect(offsets == 40..<40 && manifest?.logStartOffset == 40 && manifest?.endOffset == 40)
    }

    @Test("Garbage is what a confirmed manifest has dropped or passed, and it waits for the delay")
    func garbage() {
        var leader = Leader()
        leader.upload(0..<10)
        leader.upload(10..<20)
        leader.confirm(Leader.log([0, 20]))
        leader.confirm(Leader.log([0, 20], start: 10))
        let (kept, pending, later) = (
            Leader.key(.segment, 1, 2), Leader.key(.segment, 1, 5), Leader.key(.manifest, 2, 0)
        )
        let leftover = Leader.key(.segment, 0, 7)
        let foreign = ObjectKeys.partition(Leader.partition) + "notes.txt"
        leader.writer.sweep(
            [leftover, Leader.key(.segment, 1, 1), kept, Leader.key(.manifest, 1, 4), pending, later, foreign],
            policy: leader.policy, now: leader.now)
        let early = leader.writer.takeGarbage(now: leader.now + .seconds(59))
        let due = leader.writer.takeGarbage(now: leader.now + .seconds(60))
        #expect(early == [])
        #expect(
            due == [Leader.key(.manifest, 1, 0), Leader.key(.segment, 1, 1), Leader.key(.manifest, 1, 3), leftover])
    }

    @Test("Pages are written once, shrink with retention, and are written again after a compaction")
    func pages() throws {
        var leader = Leader()
        for offset: Int64 in 0..<2100 { leader.upload(Offset(offset)..<Offset(offset + 1)) }
        var counts = [leader.confirm(Leader.log([0, 2100]))?.pages.map(\.count)]
        counts.append(leader.confirm(Leader.log([0, 2100], start: 400))?.pages.map(\.count))
        #expect(leader.pageCount == 2)
        let range = try #require(leader.writer.range(of: leader.writer.draft.segments[700..<702].map(\.id)))
        let segment = leader.segment(1100..<1102)
        leader.writer.compacted(range, into: segment, compactedEnd: 1102)
        counts.append(leader.confirm(Leader.log([0, 2100]))?.pages.map(\.count))
        counts.append(leader.confirm(Leader.log([0, 2100], start: 1000))?.pages.map(\.count))
        #expect(counts == [[1000, 1000], [600, 1000], [600, 1000], [1000]])
        #expect(leader.pageCount == 3)
    }

    @Test("A log contradicts a manifest if it is shorter, or has another epoch at its end")
    func contradictions() {
        var manifest = Manifest(partition: Leader.partition)
        (manifest.endOffset, manifest.epochs) = (
            10, [.init(epoch: 1, startOffset: 0), .init(epoch: 3, startOffset: 5)]
        )
        let rows: [(end: Int64, epochs: [(LeaderEpoch, Offset)], agrees: Bool)] = [
            (10, [(1, 0), (3, 5)], true), (12, [(3, 8), (4, 10)], true), (12, [(4, 10)], true),
            (9, [(1, 0), (3, 5)], false),
            (12, [(1, 0), (2, 5)], false), (12, [(1, 0), (3, 5), (4, 9)], false),
        ]
        for row in rows {
            var log = Leader.log([0, row.end])
            log.epochs = row.epochs.map { .init(epoch: $0, startOffset: $1) }
            #expect((log.contradiction(to: manifest) == nil) == row.agrees, "\(row)")
        }
    }

    @Test("A manifest with records that ends below the local start leaves a gap, unless the log start is above it")
    func gaps() {
        var leader = Leader()
        let blank = leader.writer.current
        leader.upload(0..<10)
        let manifest = leader.writer.draft
        let gaps = [
            Leader.log([10, 30]).gap(after: manifest), Leader.log([20, 30]).gap(after: manifest),
            Leader.log([20, 30], start: 15).gap(after: manifest), Leader.log([20, 30], start: 20).gap(after: manifest),
            Leader.log([20, 30]).gap(after: blank),
        ]
        #expect(gaps == [nil, 10..<20, 15..<20, nil, nil])
    }

    @Test("Only records that the confirmed manifest still has count as expired")
    func expiredRecords() {
        var leader = Leader()
        let log = Leader.log([0, 10, 20])
        leader.upload(0..<10)
        leader.confirm(log)
        var found = [leader.writer.hasExpiredRecords(of: log, policy: leader.policy, time: 0)]
        leader.policy.retention.bytes = 1000
        found.append(leader.writer.hasExpiredRecords(of: log, policy: leader.policy, time: 0))
        leader.confirm(log)
        found.append(leader.writer.hasExpiredRecords(of: log, policy: leader.policy, time: 0))
        #expect(found == [false, true, false])
    }

    @Test("Uploads wait for memory and for the rate limit, but only behind those of their kind")
    func queue() {
        var queue = UploadQueue(bytesMax: 128 << 20)
        let start = Instant(nanoseconds: 0)
        for ticket: UInt64 in 1...3 { queue.add(ticket, .cloud, byteCount: 64 << 20) }
        for ticket: UInt64 in 4...5 { queue.add(ticket, .tiered, byteCount: 1500) }
        queue.add(6, .takeover, byteCount: 1 << 30)
        var results = [queue.admit(rate: 1000, now: start)]
        queue.finished(1, byteCount: 0)
        results.append(queue.admit(rate: 1000, now: start + .seconds(1)))
        results.append(queue.admit(rate: 1000, now: start + .milliseconds(1500)))
        #expect(results.map(\.tickets) == [[6, 1, 2, 4], [3], [5]])
        #expect(results.map(\.retryAt) == [start + .seconds(1), start + .milliseconds(1500), nil])
    }

    @Test("Listings become rare, and frequent again after a deletion")
    func sweeps() {
        var schedule = SweepSchedule()
        let ticks = (0..<100).filter { tick in
            if tick == 70 { schedule.objectsDeleted() }
            return schedule.tick()
        }
        #expect(ticks == [0, 4, 12, 28, 60, 85])
    }
}
