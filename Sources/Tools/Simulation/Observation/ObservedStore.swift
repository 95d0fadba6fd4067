import Core
import SimulatedStorage
import Wire

/// Reads the simulated object store as a new leader would, but at one instant. Each object is decoded once.
final class ObservedStore {
    let objects: SimulatedObjectStore
    private let conditions: StoreConditions
    /// The objects of partitions that were put after a later manifest. Leaders search for them only every few hours.
    private var latecomers: Set<String> = []
    /// The files of tables that a broker has deleted. A late put may have brought one back.
    var deletedTableKeys: Set<String> = []
    private var manifests: [String: Manifest] = [:]
    private var segments: [String: Segment] = [:]
    private var writeAheads: [String: [Chunk]] = [:]

    struct Segment {
        let bytes: ByteSlice
        let batches: [BatchDigest]
    }

    struct Chunk {
        let partition: TopicIDPartition
        let epoch: LeaderEpoch
        let offsets: Range<Offset>
        let batches: [BatchDigest]
    }

    init(_ conditions: StoreConditions) {
        self.objects = conditions.objects
        self.conditions = conditions
    }

    /// Whether an object was put after a later manifest, or may have been copied back.
    func isLatecomer(_ key: String) -> Bool { self.latecomers.contains(key) || self.conditions.newer[key] != nil }

    /// Whether an older copy has ever replaced the store.
    var wasReverted: Bool { !self.conditions.newer.isEmpty }

    /// Whether an older copy has replaced the store, and no leader of the partition has written a manifest since.
    func isOutdated(_ id: TopicIDPartition) -> Bool {
        let folder = ObjectKeys.folder(.manifest, of: id)
        guard let last = self.conditions.newer.keys.filter({ $0.hasPrefix(folder) }).max() else { return false }
        return self.objects.keys(prefix: folder).last ?? "" <= last
    }

    func notePut(of key: String) {
        guard case .partition(let id, _, let object) = ObjectKeys.parse(key),
            let newest = self.objects.keys(prefix: ObjectKeys.folder(.manifest, of: id)).last,
            newest > ObjectKeys.key(.manifest, object, of: id)
        else { return }
        self.latecomers.insert(key)
    }

    /// The manifest with the highest key; nil if there is none.
    func manifest(of id: TopicIDPartition) throws(DamagedObject) -> Manifest? {
        guard let key = self.objects.keys(prefix: ObjectKeys.folder(.manifest, of: id)).last else { return nil }
        if let known = self.manifests[key] { return known }
        let stored = try StoredManifest(self.object(key), key: key)
        let manifest = try stored.complete(pages: stored.pageKeys.map(self.object))
        self.manifests[key] = manifest
        return manifest
    }

    func segment(_ entry: RemoteSegment, of id: TopicIDPartition) throws(DamagedObject) -> Segment {
        let key = entry.key(of: id)
        let object = try self.object(key)
        if let known = self.segments[key] { return known }
        let bytes = try entry.batches(in: object, key: key)
        let segment = Segment(bytes: bytes, batches: try Self.batches(in: bytes, key: key))
        self.segments[key] = segment
        return segment
    }

    /// The consecutive batches at the start of a segment that no manifest lists yet, so that their size is unknown.
    func batches(ofUnlisted key: String) -> [BatchDigest] {
        guard let object = self.objects.object(key) else { return [] }
        let start = RemoteSegment.header.count
        var scanner = LogEntryScanner(object[min(start, object.count)..<object.count])
        var batches: [BatchDigest] = []
        do throws(RecordError) {
            while case .batch(let batch)? = try scanner.next(),
                batches.last.map({ $0.endOffset == batch.header.baseOffset }) ?? true
            {
                batches.append(BatchDigest(batch))
            }
        } catch {
            // The indexes follow the last batch.
        }
        return batches
    }

    /// The chunks of a write-ahead object that exists or was read before.
    func chunks(of key: String) throws(DamagedObject) -> [Chunk] {
        if let known = self.writeAheads[key] { return known }
        let chunks = try WriteAheadObject(self.object(key), key: key).chunks.map { (chunk) throws(DamagedObject) in
            Chunk(
                partition: chunk.partition, epoch: chunk.leaderEpoch, offsets: chunk.offsets,
                batches: try Self.batches(in: chunk.batches, key: key))
        }
        self.writeAheads[key] = chunks
        return chunks
    }

    /// The batches that follow a manifest in its write-ahead log without a gap.
    func tail(after manifest: Manifest) throws(DamagedObject) -> BatchList {
        var tail = BatchList(startingAt: manifest.endOffset)
        guard let writeAheadLog = manifest.writeAheadLog else { return tail }
        for key in self.objects.keys(prefix: ObjectKeys.writeAheadLog(writeAheadLog)) {
            for chunk in try self.chunks(of: key)
            where chunk.partition == manifest.partition && chunk.epoch == manifest.id.epoch
                && chunk.offsets.contains(tail.endOffset)
            {
                for batch in chunk.batches where batch.baseOffset == tail.endOffset { tail.append(batch) }
            }
        }
        return tail
    }

    private func object(_ key: String) throws(DamagedObject) -> ByteSlice {
        guard let bytes = self.objects.object(key) else { throw DamagedObject(key: key, reason: "it is missing") }
        return bytes
    }

    private static func batches(in bytes: ByteSlice, key: String) throws(DamagedObject) -> [BatchDigest] {
        var scanner = LogEntryScanner(bytes)
        var batches: [BatchDigest] = []
        do throws(RecordError) {
            while case .batch(let batch)? = try scanner.next() { batches.append(BatchDigest(batch)) }
        } catch {
            throw DamagedObject(key: key, reason: error.message)
        }
        return batches
    }
}
