import Core
import Metadata
import Wire

/// The objects that a draft becomes, and the table after them.
struct TableCommit {
    private(set) var content: TableContent
    /// Manifests and their list.
    private(set) var objects: [TableKey: ByteSlice] = [:]
    private var random: SeededRandom
    private let isUpgraded: Bool

    /// Readers parse the metadata and open the manifests for each query.
    private static let metadataBytesMax = 8 << 20
    private static let manifestCountMax = 100
    /// Each commit writes about 750 bytes for each snapshot. By default, a table therefore keeps at most this many for
    /// each second between its commits.
    private static let snapshotsPerLagSecond = 200
    /// A manifest of up to the first number of files is always joined with new ones. None is joined beyond the second,
    /// because the removal of one file rewrites it.
    private static let entryCounts: ClosedRange<Int64> = 4...4000

    /// The files that can share a manifest.
    private struct Group: Hashable {
        var specID: Int32
        var hasDeletes: Bool

        var rank: Int { Int(self.specID) * 2 + (self.hasDeletes ? 1 : 0) }
    }

    /// A draft without changes gets no snapshot, unless it is the first. Throws if a manifest cannot be encoded.
    ///
    /// - Parameter isUpgraded: whether to list removed files. Release 0.4.0 takes one that a sweep has deleted for a loss.
    init(_ draft: TableDraft, at time: Timestamp, isUpgraded: Bool, seed: UInt64) throws(IcebergError) {
        self.content = draft.content
        self.isUpgraded = isUpgraded
        self.random = SeededRandom(seed: seed)
        self.content.key.number += 1
        self.content.key.id = KafkaUUID.random(using: &self.random)
        let ledger = draft.content.ledger
        self.content.metadata.properties[TableLedger.property] = String(
            decoding: Base64.encode(ledger.payload.array), as: UTF8.self)
        guard draft.isChanged || self.content.metadata.currentSnapshot == nil else { return }
        self.content.metadata.evolve(fields: ledger.columns.fields, terms: ledger.partitioning.terms)
        let snapshot = self.snapshot(of: draft, at: time)
        self.content.manifests.removeAll { $0.file.liveFileCount == 0 }
        let groups = (draft.added + draft.removed.map { $0.file }).map { Self.group(of: $0) }
        for group in Set(groups).sorted(by: { $0.rank < $1.rank }) { try self.rewrite(group, draft, for: snapshot) }
        let manifests = self.content.manifests.map { $0.file }
        let listedCount = manifests.reduce(Int64(0)) { $0 + $1.liveFileCount }
        precondition(listedCount == Int64(self.content.files.count), "the manifests list each file once")
        self.objects[snapshot.manifestList] = ManifestFile.writeList(
            manifests, of: snapshot, location: self.content.metadata.location)
        self.content.metadata.add(snapshot)
    }

    /// Removes the snapshots that were replaced longer ago than the table's history, or than `delay` if it has none.
    ///
    /// - Parameter shareBytes: the table's share of the coordinator's memory, which also limits its snapshots.
    mutating func expire(at time: Timestamp, config: TableConfig, delay: Interval, shareBytes: Int) {
        let limit: Int64 = time.rawValue - (config.historyMilliseconds ?? delay.milliseconds)
        var count: Int = 1 + self.content.metadata.snapshots.count(where: { $0.timestampMs > limit })
        let lagSeconds: Int = max(Int(config.lag.milliseconds) / 1000, 1)
        if config.historyMilliseconds == nil { count = min(count, lagSeconds * Self.snapshotsPerLagSecond) }
        self.content.metadata.expire(keeping: count, bytesMax: min(shareBytes / 4, Self.metadataBytesMax))
    }

    private static func group(of file: TableFile) -> Group {
        Group(specID: file.partition.specID, hasDeletes: file.key.kind == .deletes)
    }

    private mutating func newKey(_ kind: TableKey.Kind) -> TableKey {
        var key = self.content.key
        key.kind = kind
        key.id = KafkaUUID.random(using: &self.random)
        return key
    }

    private mutating func snapshot(of draft: TableDraft, at time: Timestamp) -> TableSnapshot {
        let metadata = self.content.metadata
        var id = TableSnapshot.id(from: self.random.next())
        while metadata.snapshots.contains(where: { $0.id == id }) { id = TableSnapshot.id(from: self.random.next()) }
        var summary = TableSnapshot.counts(
            added: draft.added, removed: draft.removed.map { $0.file }, after: metadata.currentSnapshot)
        summary["apus.topic-id"] = self.content.key.table.description
        summary["apus.positions"] = self.content.ledger.positions.sorted { $0.key < $1.key }
            .map { "\($0.key):\($0.value.offset):\($0.value.epoch)" }.joined(separator: ",")
        var operation = TableSnapshot.Operation.append
        if draft.isMerge {
            operation = .replace
        } else if !draft.removed.isEmpty || draft.added.contains(where: { $0.key.kind == .deletes }) {
            operation = draft.added.contains(where: { $0.key.kind == .rows }) ? .overwrite : .delete
        }
        return TableSnapshot(
            id: id, parentID: metadata.currentSnapshot?.id, sequenceNumber: metadata.lastSequenceNumber + 1,
            timestampMs: time.rawValue, manifestList: self.newKey(.manifestList), schemaID: metadata.schema.id,
            operation: operation, summary: summary)
    }

    /// The manifests that lose files, and those no larger than the new one. So the number of manifests, and of the times
    /// that an entry is written, grows with the logarithm of the files.
    private func replacedManifests(of group: Group, _ draft: TableDraft, addedCount: Int) -> [TableContent.Manifest] {
        let touched = Set(draft.removed.compactMap { $0.manifest })
        let all = self.content.manifests.filter {
            Group(specID: $0.file.specID, hasDeletes: $0.file.hasDeletes) == group
        }
        var replaced = all.filter { touched.contains($0.file.key) }
        var count = replaced.reduce(Int64(addedCount)) { $0 + $1.file.liveFileCount }
        for manifest in all.sorted(by: { $0.file.liveFileCount < $1.file.liveFileCount })
        where !touched.contains(manifest.file.key) {
            let size = manifest.file.liveFileCount
            let fits = size <= max(count, Self.entryCounts.lowerBound) && count + size <= Self.entryCounts.upperBound
            guard fits || self.content.manifests.count - replaced.count >= Self.manifestCountMax else { break }
            replaced.append(manifest)
            count += size
        }
        return replaced
    }

    private mutating func rewrite(_ group: Group, _ draft: TableDraft, for snapshot: TableSnapshot) throws(IcebergError)
    {
        var entries = draft.added.filter { Self.group(of: $0) == group }.map {
            ManifestEntry(
                status: .added, snapshotID: snapshot.id, sequenceNumber: snapshot.sequenceNumber,
                fileSequenceNumber: snapshot.sequenceNumber, file: $0)
        }
        var removed: [ManifestEntry] = []
        for manifest in self.replacedManifests(of: group, draft, addedCount: entries.count) {
            self.content.manifests.removeAll { $0.file.key == manifest.file.key }
            for var entry in try ManifestFile.entries(in: manifest.bytes) {
                if self.content.files[entry.file.key]?.manifest == manifest.file.key {
                    entry.status = .existing
                    entries.append(entry)
                } else {
                    entry.status = .deleted
                    entry.snapshotID = snapshot.id
                    removed.append(entry)
                }
            }
        }
        try self.write(entries, for: snapshot)
        // Removed files have their own manifests, so that the next snapshot can leave them out without a rewrite.
        if self.isUpgraded { try self.write(removed, for: snapshot) }
    }

    private mutating func write(_ entries: [ManifestEntry], for snapshot: TableSnapshot) throws(IcebergError) {
        let partSize = Int(Self.entryCounts.upperBound)
        for start in stride(from: 0, to: entries.count, by: partSize) {
            let part = Array(entries[start...].prefix(partSize))
            let key = self.newKey(.manifest)
            let written = try ManifestFile.write(
                part, key: key, snapshotID: snapshot.id, sequenceNumber: snapshot.sequenceNumber,
                table: self.content.metadata)
            self.objects[key] = written.bytes
            self.content.insert(TableContent.Manifest(file: written.manifest, bytes: written.bytes), entries: part)
        }
    }
}
