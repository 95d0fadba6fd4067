package import Core
package import Log
import Metadata
package import Replication
import Synchronization
import System

/// The log of a cloud partition that this broker has served and closed. It is a stray directory with a `StoreMark`, and stays
/// until the store is known to have its acknowledged records.
package struct ClosedCache: ClosedLog, Sendable {
    package let id: TopicIDPartition
    /// The index of its log directory.
    let index: Int
    package let directory: LogDirectory
    package let folder: PartitionFolder
    package let mark: StoreMark

    package var path: String { self.directory.path(of: self.folder) }

    package var claim: CacheClaim {
        CacheClaim(epoch: self.mark.epoch, endOffset: self.mark.endOffset, isFinal: self.mark.isFinal)
    }

    package func isOfOtherStore(than identity: KafkaUUID) -> Bool { self.mark.isOfOtherStore(than: identity) }
}

extension StoreMark {
    /// Makes this the mark of a closed cache.
    mutating func close(at highWatermark: Offset?, isFinal: Bool) {
        self.isClosed = true
        guard let highWatermark else { return }
        let claim = CacheClaim(epoch: self.epoch, endOffset: highWatermark, isFinal: isFinal)
        self.endOffset = max(self.endOffset, claim.endOffset)
        self.isFinal = claim.isFinal
    }
}

extension LogStore {
    /// The partitions with closed caches, ascending.
    package var partitionsWithClosedCaches: [TopicIDPartition] { self.closedCaches.withLock { $0.keys.sorted() } }

    /// The oldest comes first.
    package func closedCaches(of id: TopicIDPartition) -> [ClosedCache] {
        self.closedCaches.withLock { $0[id] ?? [] }.sorted {
            ($0.mark.epoch, $0.mark.endOffset, $0.path) < ($1.mark.epoch, $1.mark.endOffset, $1.path)
        }
    }

    /// For a cache that has lost its mark, the high watermark in the checkpoint at the start; otherwise 0. Without a leader
    /// epoch it claims nothing, but a store that ends before it is worth a report. Uses no file.
    package func unmarkedEnd(of cache: ClosedCache) -> Offset {
        let place = self.directories[cache.index]
        let name = cache.folder.partition
        guard cache.mark.epoch < 0, place.topicID(of: name) == cache.id.topicID else { return 0 }
        return place.highWatermarks[name] ?? 0
    }

    func addClosedCache(_ folder: PartitionFolder, of id: TopicIDPartition, in index: Int, mark: StoreMark) {
        let cache = ClosedCache(
            id: id, index: index, directory: self.directories[index].directory, folder: folder, mark: mark)
        self.closedCaches.withLock { $0[id, default: []].append(cache) }
    }

    /// Notes the checkpoint in the mark of a cache that was found at the start, before the cache is set aside. That survives
    /// `kill -9` when this returns.
    ///
    /// A cache with records and without a mark may have lost it. It gets an empty mark, which claims nothing, but keeps the
    /// log if the store turns out to be older.
    ///
    /// - Returns: false if the cache has neither a mark nor records.
    func closeCache(_ name: TopicPartition, in place: Opened) throws(LogError) -> Bool {
        let found = try place.directory.storeMark(of: PartitionFolder(name))
        if found == nil, try !place.directory.hasBatches(in: PartitionFolder(name)) { return false }
        var mark = found ?? StoreMark()
        mark.close(at: place.highWatermarks[name], isFinal: place.isClean)
        try place.directory.setStoreMark(mark, of: PartitionFolder(name))
        return true
    }

    /// Closes the mark of a future log that was found at the start. The log may be incomplete, so it loses its mark if an
    /// original has one of the same leader epoch. That survives `kill -9` when this returns.
    ///
    /// - Returns: why it is set aside.
    func closeCache(copy: FoundFuture) throws(LogError) -> StrayCause {
        let (name, directory) = (copy.folder.partition, self.directories[copy.directory].directory)
        var mark = try directory.storeMark(of: copy.folder)
        mark?.isClosed = true
        for place in self.directories where place.topicID(of: name) == copy.id.topicID {
            if try place.directory.storeMark(of: PartitionFolder(name))?.epoch == mark?.epoch { mark = nil }
        }
        try directory.setStoreMark(mark, of: copy.folder)
        return mark == nil ? .cache : .servedCache
    }

    /// Finds the closed caches with the first metadata, after the start has set its own aside. That of a topic that the
    /// metadata lacks follows the rule for other stray directories.
    func findClosedCaches(_ image: MetadataImage, isOnlyVoter: Bool) {
        do throws(LogError) {
            try self.forEachInService { (index, place) throws(LogError) in
                for folder in try place.directory.partitionFolders() where folder.state == .stray {
                    guard case .log(let topicID) = try place.directory.content(of: folder),
                        try place.directory.deletableSince(folder) == nil,
                        let mark = try place.directory.storeMark(of: folder)
                    else { continue }
                    if let topic = image.topic(id: topicID) {
                        let id = TopicIDPartition(topicID: topicID, partition: folder.partition.partition)
                        if image.isCloudTopic(topic.name) { self.addClosedCache(folder, of: id, in: index, mark: mark) }
                    } else if mark.isClosed {
                        let isDeleted = !place.mayHaveLostMetadata(image, isOnlyVoter: isOnlyVoter)
                        try self.release(folder, in: place.directory, isDeletable: isDeleted)
                    }
                }
            }
        } catch {
            self.log.error("cannot search for the closed logs of cloud partitions", ["error": LogValue(error)])
        }
    }

    private func release(_ folder: PartitionFolder, in directory: LogDirectory, isDeletable: Bool) throws(LogError) {
        if isDeletable, try !directory.isLink(folder) { return try directory.markDeletable(folder) }
        try directory.setStoreMark(nil, of: folder)
        self.log.warn(
            "keeping the log of a cloud partition until an operator deletes it; the object store may lack its records",
            ["path": LogValue(directory.path(of: folder))])
    }

    /// Whether the directory of a closed cache still exists. One that an operator has removed is forgotten. Blocks on the disk.
    package func hasDirectory(of cache: ClosedCache) -> Bool {
        do throws(LogError) {
            if try cache.directory.content(of: cache.folder) != nil { return true }
        } catch {
            // The records may be on a disk that has failed.
            return true
        }
        self.forget(cache)
        return false
    }

    /// Ends the watch over a closed cache. Blocks on the disk. After a crash or an error, the next start finds it again.
    package func settle(_ cache: ClosedCache, _ disposition: StoreAgreement.Disposition, id: KafkaUUID) {
        guard self.forget(cache) else { return }
        do throws(LogError) {
            switch disposition {
            case .delete:
                let folder = try cache.directory.rename(cache.folder, to: .deleted, id: id, durable: false)
                self.deleteRenamed(folder, in: cache.index)
            case .expire, .keep:
                try self.release(cache.folder, in: cache.directory, isDeletable: disposition == .expire)
            }
        } catch {
            self.log.error(
                "cannot release the closed log of a cloud partition",
                ["path": LogValue(cache.path), "error": LogValue(error)])
        }
    }

    /// Returns false if it was forgotten before.
    @discardableResult
    private func forget(_ cache: ClosedCache) -> Bool {
        self.closedCaches.withLock { caches in
            guard let position = caches[cache.id]?.firstIndex(where: { $0.path == cache.path }) else { return false }
            caches[cache.id]?.remove(at: position)
            if caches[cache.id]?.isEmpty == true { caches[cache.id] = nil }
            return true
        }
    }
}
