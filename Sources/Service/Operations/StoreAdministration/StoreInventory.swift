package import Core
package import System
import Tables
package import Wire

/// What a store contains. It reads the listings and the current manifests, but no records.
package struct StoreInventory: Sendable {
    package struct Partition: Sendable {
        package let manifest: Manifest
        /// The sizes of all its objects by key, including those that wait for their deletion.
        package let objects: [String: Int]
    }

    package struct Topic: Sendable {
        package let id: TopicID
        /// Those with a manifest, ascending. There is at least one.
        package let partitions: [Partition]

        /// The manifest that was written last, which has the topic's name and configs.
        package var newest: Manifest {
            self.partitions.map(\.manifest).reduce(self.partitions[0].manifest) {
                $1.metadataOffset > $0.metadataOffset ? $1 : $0
            }
        }

        package var isCloud: Bool { self.newest.writeAheadLog != nil }
    }

    package let identities: [StoreIdentity]
    /// By name, and then from old to new: a deleted topic stays until it is collected.
    package private(set) var topics: [Topic] = []
    package let writeAheadLogs: [KafkaUUID: [ObjectEntry]]
    /// The keys in ascending order.
    package let backups: [Backup.Subject: [String]]
    package private(set) var hasTables = false
    package private(set) var objectCount = 0
    package private(set) var byteCount: Int64 = 0
    /// Identities, manifests and pages that cannot be read, and partitions without a manifest.
    package private(set) var damage: [DamagedObject] = []

    /// A leader that writes manifests all the time may delete one between the listing and the read.
    private static let attemptCountMax = 5

    /// - Throws: if the store cannot be read, or has no identity.
    package init(_ session: StoreSession) throws(StoreFailure) {
        let listings = try session.list([
            ObjectKeys.identities, ObjectKeys.writeAheadLogs, Backup.prefix, ObjectKeys.notices, TableKey.root,
        ])
        let identityKeys = listings[0].map(\.key).filter { ObjectKeys.parse($0) != nil }
        guard !identityKeys.isEmpty else {
            throw StoreFailure(
                "\(session.store.name) is not the store of a cluster: it has no identity. Check its name, that a broker has "
                    + "used it, and that a directory is mounted"
            )
        }
        var (identities, writeAheadLogs, backups) = (
            [StoreIdentity](), [KafkaUUID: [ObjectEntry]](), [Backup.Subject: [String]]()
        )
        for (key, bytes) in zip(identityKeys, try session.get(identityKeys)) {
            do throws(DamagedObject) {
                if let bytes { identities.append(try StoreIdentity(bytes, key: key)) }
            } catch {
                self.damage.append(error)
            }
        }
        for entry in listings[1] {
            if case .writeAheadObject(let id, _) = ObjectKeys.parse(entry.key) {
                writeAheadLogs[id, default: []].append(entry)
            }
        }
        for key in listings[2].map(\.key) {
            if let subject = Backup.subject(of: key) { backups[subject, default: []].append(key) }
        }
        (self.identities, self.writeAheadLogs, self.backups) = (identities, writeAheadLogs, backups)
        self.hasTables = !listings[4].isEmpty
        self.count(listings.joined())
        for folder in try session.folders(ObjectKeys.topics) {
            if let id = ObjectKeys.topicID(ofFolder: folder) { try self.addTopic(id, session) }
        }
        self.topics = self.topics.map { ($0, $0.newest) }
            .sorted { ($0.1.topic, $0.1.metadataOffset) < ($1.1.topic, $1.1.metadataOffset) }.map(\.0)
    }

    /// The current manifest of a partition with its objects; nil if it has neither a manifest nor segments.
    ///
    /// - Parameter listing: the objects of the partition, if they were just listed.
    /// - Parameter bytes: the manifest with the highest key in that listing, if it was just read.
    static func partition(
        _ id: TopicIDPartition, _ session: StoreSession, listing: [ObjectEntry]? = nil, bytes: ByteSlice? = nil
    ) throws(StoreFailure) -> Result<Partition, DamagedObject>? {
        var (listing, bytes, vanished) = (listing, bytes, "")
        var lacksManifest = false
        for _ in 0..<Self.attemptCountMax {
            let entries = if let known = listing.take() { known } else { try session.list(ObjectKeys.partition(id)) }
            guard let key = Self.lastKey(.manifest, in: entries) else {
                guard Self.lastKey(.segment, in: entries) != nil else { return nil }
                // A listing passes the manifests first, so it may have missed the first one.
                if lacksManifest { return .failure(.missingManifest(of: id)) }
                lacksManifest = true
                continue
            }
            vanished = key
            guard let object = if let known = bytes.take() { known } else { try session.get(key) } else { continue }
            let stored = Result { () throws(DamagedObject) in try StoredManifest(object, key: key) }
            let pageKeys = if case .success(let stored) = stored { stored.pageKeys } else { [String]() }
            let pages = try session.get(pageKeys)
            if let index = pages.firstIndex(where: { $0 == nil }) {
                vanished = pageKeys[index]
                continue
            }
            let sizes = Dictionary(entries.map { ($0.key, $0.size) }) { first, _ in first }
            return Result { () throws(DamagedObject) in
                Partition(manifest: try stored.get().complete(pages: pages.compactMap(\.self)), objects: sizes)
            }
        }
        return .failure(DamagedObject(key: vanished, reason: "it is missing"))
    }

    private static func lastKey(_ kind: ObjectKeys.Kind, in entries: [ObjectEntry]) -> String? {
        entries.last { if case .partition(_, kind, _) = ObjectKeys.parse($0.key) { true } else { false } }?.key
    }

    private mutating func addTopic(_ topic: TopicID, _ session: StoreSession) throws(StoreFailure) {
        let ids = try session.folders(ObjectKeys.topic(topic)).compactMap { folder -> TopicIDPartition? in
            let index = Int32(folder.dropFirst(ObjectKeys.topic(topic).count).dropLast())
            let id = index.map { TopicIDPartition(topicID: topic, partition: PartitionIndex($0)) }
            return id.flatMap { $0.partition >= 0 && ObjectKeys.partition($0) == folder ? $0 : nil }
        }
        let listings = try session.list(ids.map(ObjectKeys.partition))
        self.count(listings.joined())
        let keys = listings.map { Self.lastKey(.manifest, in: $0) }
        var objects = try session.get(keys.compactMap(\.self))[...]
        var partitions: [Partition] = []
        for ((id, listing), key) in zip(zip(ids, listings), keys) {
            let bytes = key == nil ? nil : objects.removeFirst()
            switch try Self.partition(id, session, listing: listing, bytes: bytes) {
            case .success(let partition): partitions.append(partition)
            case .failure(let damage): self.damage.append(damage)
            case nil: break
            }
        }
        if !partitions.isEmpty { self.topics.append(Topic(id: topic, partitions: partitions)) }
    }

    private mutating func count(_ entries: some Sequence<ObjectEntry>) {
        for entry in entries {
            self.objectCount += 1
            self.byteCount = self.byteCount.addingClamped(Int64(entry.size))
        }
    }
}

extension StoreInventory {
    /// The newest backup of a subject that can be read, and the damage in newer ones.
    package func backup(
        of subject: Backup.Subject, _ session: StoreSession
    ) throws(StoreFailure) -> (backup: Backup?, damage: [DamagedObject]) {
        var damage: [DamagedObject] = []
        for key in self.backups[subject, default: []].reversed() {
            guard let bytes = try session.get(key) else { continue }
            do throws(DamagedObject) {
                return (try Backup(bytes, key: key), damage)
            } catch {
                damage.append(error)
            }
        }
        return (nil, damage)
    }
}
