package import Core
package import Wire

/// Decides what the leader of a partition uploads, expires and deletes in one leader epoch.
///
/// It keeps a draft of the next manifest. The driver does one thing at a time: it stores the objects of `nextUpload` or of
/// a compaction and reports them, then stores `nextManifest`, looks, and calls `manifestConfirmed`.
///
/// The draft names only objects that are stored. An object becomes garbage only through a confirmed manifest.
package struct ManifestWriter: Sendable {
    /// A part of the log to upload.
    package struct Upload: Equatable, Sendable {
        /// They begin before the end of the draft if its last segments are merged, and after it if the log lacks records.
        package var offsets: Range<Offset>
        /// An estimate.
        package var byteCount: Int64
    }

    /// What a manifest says about its topic and its writer.
    package struct Origin: Equatable, Sendable {
        package var topic: String
        package var configs: [String: String]
        package var metadataOffset: Offset

        package init(topic: String, configs: [String: String], metadataOffset: Offset) {
            self.topic = topic
            self.configs = configs
            self.metadataOffset = metadataOffset
        }
    }

    package let epoch: LeaderEpoch
    package private(set) var draft: Manifest
    /// The first manifest that was confirmed.
    private var firstID: ObjectID?
    /// The replicas that need nothing of the store any more.
    private var complete: Set<NodeID> = []
    /// The manifest that was read at the start or confirmed last.
    package private(set) var current: Manifest
    /// The records below are uploaded whatever their size.
    private var wantedEnd: Offset = 0
    /// The first manifest has the records below.
    private var requiredEnd: Offset = 0
    /// Segments below are not merged, because that would undo their compaction.
    private var protectedEnd: Offset = 0
    private var tailSince: Instant?
    private var garbage: [(due: Instant, keys: [String])] = []

    /// A tail is uploaded after this time, whatever its size.
    package static let tailAgeMax = Interval.seconds(3600)
    /// Smaller segments are uploaded again with the next records.
    package static let mergedBytesMax = 4 << 20
    /// The newest entries stay out of pages, because merges replace them.
    private static let unpagedCount = 32

    /// - Parameters:
    ///   - manifest: the current manifest after the announcement, or a blank one.
    ///   - writeAheadLog: for a cloud partition, the write-ahead log of this process.
    package init(after manifest: Manifest, epoch: LeaderEpoch, writeAheadLog: KafkaUUID?) {
        precondition(manifest.id.epoch <= epoch, "the partition has a later leader")
        self.epoch = epoch
        self.current = manifest
        self.draft = manifest
        self.draft.writeAheadLog = writeAheadLog
    }

    /// Whether a manifest of this writer was confirmed.
    package var isEstablished: Bool { self.firstID != nil }

    private var isCloud: Bool { self.draft.writeAheadLog != nil }

    /// Whether this is a takeover, whose first manifest must have the whole log: it replaces the old write-ahead log.
    package var isTakingOver: Bool { self.isCloud && !self.isEstablished }

    // MARK: - Uploads

    package mutating func want(upTo offset: Offset) { self.wantedEnd = max(self.wantedEnd, offset) }

    /// Uploads the committed records below `offset` before the first manifest, because other replicas may have left them to
    /// the store.
    ///
    /// - Parameter anew: whether they replace all segments of the current manifest.
    package mutating func require(upTo offset: Offset, anew: Bool) {
        precondition(!self.isEstablished && !self.isCloud, "only a new tiered leader can do that")
        self.requiredEnd = offset
        self.want(upTo: offset)
        if anew { self.draft = Manifest(partition: self.draft.partition) }
    }

    /// What to upload now. It is below the high watermark.
    package mutating func nextUpload(of log: LocalLog, policy: TierPolicy, now: Instant) -> Upload? {
        let end = self.draft.endOffset
        // Followers wait for the first manifest of a tiered leader, so it waits for no other upload.
        guard self.isEstablished || self.isCloud || end < self.requiredEnd else { return nil }
        let first = log.segmentBase(of: log.logStartOffset)
        if first > end, !self.isCloud { return Upload(offsets: first..<first, byteCount: 0) }
        guard end < log.committedEnd, !policy.isUploadDisabled else {
            self.tailSince = nil
            return nil
        }
        let since = self.tailSince ?? now
        self.tailSince = since
        let pending = log.byteCount(from: end)
        let isWanted = self.isTakingOver || end < max(self.wantedEnd, self.isCloud ? log.logStartOffset : 0)
        let isDue = isWanted || pending >= RemoteSegment.batchBytesMax || now - since >= Self.tailAgeMax
        let target = isDue ? log.committedEnd : log.segmentBase(of: log.committedEnd)
        guard target > end else { return nil }
        var upload = Upload(offsets: end..<target, byteCount: pending - log.byteCount(from: target))
        // Each merge at least makes a segment half as large again, so a record is uploaded only a few times.
        let floor = max(log.segmentBase(of: end), self.draft.compactedEnd, self.protectedEnd)
        for segment in self.draft.segments.reversed() {
            let size = Int64(segment.batchBytes)
            guard segment.baseOffset >= floor, segment.endOffset == upload.offsets.lowerBound,
                size <= 2 * upload.byteCount, size + upload.byteCount <= Self.mergedBytesMax
            else { break }
            upload = Upload(offsets: segment.baseOffset..<target, byteCount: upload.byteCount + size)
        }
        return upload
    }

    /// The segments of an upload are stored. They may end before its offsets do.
    ///
    /// - Parameter epochs: those of the log below `endOffset`.
    package mutating func uploaded(
        _ upload: Upload, segments: [RemoteSegment], endOffset: Offset, epochs: [Manifest.EpochStart],
        producers: ByteSlice
    ) {
        precondition(endOffset >= self.draft.endOffset, "an upload must not shorten the manifest")
        let start = upload.offsets.lowerBound
        if start > self.draft.endOffset {
            if self.draft.segments.isEmpty { self.draft.logStartOffset = start }
            // The old last epoch need not be that of the skipped records.
            if self.draft.segments.isEmpty || epochs.isEmpty { self.draft.epochs = [] }
        }
        self.draft.segments.removeSubrange(self.draft.segmentIndex(endingAfter: start)...)
        self.draft.segments += segments
        self.draft.endOffset = endOffset
        self.draft.producers = producers
        for entry in epochs where entry.epoch > self.draft.epochs.last?.epoch ?? .unknown {
            let start = max(entry.startOffset, self.draft.epochs.last?.startOffset ?? 0)
            self.draft.epochs.append(Manifest.EpochStart(epoch: entry.epoch, startOffset: start))
        }
        self.tailSince = nil
    }

    // MARK: - Compaction

    package mutating func compactionBegins() { self.protectedEnd = self.draft.endOffset }

    /// The place of these segments in the draft; nil if retention or a merge has removed one.
    package func range(of sources: [ObjectID]) -> Range<Int>? {
        guard let first = sources.first else { return 0..<0 }
        guard let index = self.draft.segments.firstIndex(where: { $0.id == first }),
            self.draft.segments[index...].lazy.map(\.id).starts(with: sources)
        else { return nil }
        return index..<index + sources.count
    }

    /// The compacted version of the segments in `range` is stored; nil if nothing remains of them.
    package mutating func compacted(_ range: Range<Int>, into segment: RemoteSegment?, compactedEnd: Offset?) {
        self.draft.segments.replaceSubrange(range, with: segment.map { [$0] } ?? [])
        self.draft.compactedEnd = max(self.draft.compactedEnd, compactedEnd ?? 0)
    }

    // MARK: - Switching off

    /// Whether the store still has records of a topic that has become local, which its replicas may need.
    package var awaitsReceipts: Bool { self.isEstablished && self.draft.endOffset > 0 }

    /// Takes the keys of receipts. When all replicas have answered a manifest of this writer, the next one is blank.
    package mutating func received(_ keys: [String], replicas: [NodeID]) {
        guard let first = self.firstID else { preconditionFailure("receipts answer a confirmed manifest") }
        for key in keys {
            if let receipt = ObjectKeys.parseReceipt(key), receipt.manifest >= first {
                self.complete.insert(receipt.broker)
            }
        }
        if self.complete.isSuperset(of: replicas) { self.draft = Manifest(partition: self.draft.partition) }
    }

    // MARK: - Manifests

    /// Applies retention, and returns the manifest to store after its new pages; nil if nothing has changed.
    ///
    /// - Parameter number: the next number for an object of this process.
    package mutating func nextManifest(
        of log: LocalLog, policy: TierPolicy, origin: Origin, time: Timestamp, number: inout Int64
    ) -> (manifest: Manifest, pages: [(id: ObjectID, entries: ArraySlice<RemoteSegment>)])? {
        guard !self.isTakingOver || self.draft.endOffset >= log.endOffset else { return nil }
        guard self.draft.endOffset >= self.requiredEnd || self.isEstablished || policy.isUploadDisabled else {
            return nil
        }
        self.expire(log, policy: policy, time: time)
        (self.draft.topic, self.draft.configs) = (origin.topic, origin.configs)
        guard !self.isEstablished || self.draft != self.current else { return nil }
        func nextID() -> ObjectID {
            defer { number += 1 }
            return ObjectID(epoch: self.epoch, number: number)
        }
        self.draft.pages = self.unchangedPages()
        var paged = self.draft.pages.reduce(0) { $0 + $1.count }
        var pages: [(id: ObjectID, entries: ArraySlice<RemoteSegment>)] = []
        while self.draft.segments.count - paged >= Manifest.Page.countMax + Self.unpagedCount {
            let page = Manifest.Page(id: nextID(), count: Manifest.Page.countMax)
            pages.append((page.id, self.draft.segments[paged..<paged + page.count]))
            self.draft.pages.append(page)
            paged += page.count
        }
        self.draft.id = nextID()
        self.draft.metadataOffset = origin.metadataOffset
        return (self.draft, pages)
    }

    /// The last manifest is stored, and the look has shown that this broker still leads in its epoch.
    ///
    /// - Returns: the number of segments that it has dropped.
    package mutating func manifestConfirmed(policy: TierPolicy, now: Instant) -> Int {
        let kept = Set(self.draft.segments.map(\.id) + self.draft.pages.map(\.id))
        let (old, partition) = (self.current, self.current.partition)
        let segments = old.segments.filter { !kept.contains($0.id) }.map { $0.key(of: partition) }
        let pages = old.pages.filter { !kept.contains($0.id) }.map { ObjectKeys.key(.page, $0.id, of: partition) }
        self.discard(segments + pages + (old.id.epoch >= 0 ? [old.key] : []), policy: policy, now: now)
        self.current = self.draft
        self.firstID = self.firstID ?? self.draft.id
        return segments.count
    }

    /// Whether the next manifest would raise the log start offset.
    package func hasExpiredRecords(of log: LocalLog, policy: TierPolicy, time: Timestamp) -> Bool {
        var next = self
        next.expire(log, policy: policy, time: time)
        return self.isEstablished && next.draft.logStartOffset > self.current.logStartOffset
    }

    private mutating func expire(_ log: LocalLog, policy: TierPolicy, time: Timestamp) {
        let expired = self.draft.expiredSegments(of: log, retention: policy.retention, time: time)
        let start = max(
            self.draft.logStartOffset, min(log.logStartOffset, self.draft.endOffset), expired.last?.endOffset ?? 0)
        if !expired.isEmpty { self.draft.segments.removeFirst(expired.count) }
        self.draft.logStartOffset = start
        guard let holder = self.draft.epochs.lastIndex(where: { $0.startOffset < start }) else { return }
        self.draft.epochs.removeFirst(holder)
    }

    /// The pages of the current manifest that still begin the draft.
    private func unchangedPages() -> [Manifest.Page] {
        var (old, new) = (self.current.segments[...], self.draft.segments[...])
        var pages: [Manifest.Page] = []
        for page in self.current.pages {
            let entries = old.prefix(page.count).drop { $0.endOffset <= self.draft.logStartOffset }
            guard new.starts(with: entries) else { break }
            (old, new) = (old.dropFirst(page.count), new.dropFirst(entries.count))
            if !entries.isEmpty { pages.append(Manifest.Page(id: page.id, count: entries.count)) }
        }
        return pages
    }

    // MARK: - Garbage

    /// Finds the leftovers of earlier leaders and of late requests among the keys of the partition.
    ///
    /// An object with a higher id than the confirmed manifest is on its way into a later one, or belongs to a successor.
    package mutating func sweep(_ keys: [String], policy: TierPolicy, now: Instant) {
        precondition(self.isEstablished, "only a confirmed manifest makes garbage")
        let manifest = self.current
        let kept = Set(manifest.segments.map(\.id) + manifest.pages.map(\.id))
        let known = Set(self.garbage.flatMap(\.keys))
        let leftovers = keys.filter { key in
            guard case .partition(manifest.partition, _, let id) = ObjectKeys.parse(key) else { return false }
            return id < manifest.id && !kept.contains(id) && !known.contains(key)
        }
        self.discard(leftovers, policy: policy, now: now)
    }

    /// The keys to delete now.
    package mutating func takeGarbage(now: Instant) -> [String] {
        defer { self.garbage.removeAll { $0.due <= now } }
        return self.garbage.filter { $0.due <= now }.flatMap(\.keys)
    }

    private mutating func discard(_ keys: [String], policy: TierPolicy, now: Instant) {
        if !keys.isEmpty { self.garbage.append((now + policy.deleteDelay, keys)) }
    }
}
