package import Core
import Log
import Metadata
package import System
package import Wire

/// Reading manifests.
extension RemoteTier {
    /// How long a refresh lets its callers wait for a slow store, and how long for one that has nothing new.
    private static let refreshWaitMax = Interval.seconds(5)
    private static let refreshPause = Interval.milliseconds(50)

    /// Reads the current manifest of a partition with its pages; nil if there is none. Only a leader that has announced
    /// its epoch may rely on it.
    ///
    /// Segments without a manifest are damage: a leader that began empty would delete them.
    package func readManifest(
        of id: TopicIDPartition, lane: ObjectLane = .bulk, for scope: CancellationScope,
        completion: @escaping @Sendable (Result<Manifest?, DamagedObject>) -> Void
    ) {
        self.readManifest(of: id, after: nil, lane: lane, for: scope) { result in
            guard case .success(nil) = result, self.image.partition(id)?.leaderEpoch != 0 else {
                return completion(result)
            }
            self.objects.list(prefix: ObjectKeys.folder(.segment, of: id), lane: lane, for: scope) { entries in
                guard entries.contains(where: { ObjectKeys.parse($0.key) != nil }) else { return completion(result) }
                // A later leader may have written both meanwhile.
                self.readManifest(of: id, after: nil, lane: lane, for: scope) { result in
                    guard case .success(nil) = result else { return completion(result) }
                    completion(.failure(.missingManifest(of: id)))
                }
            }
        }
    }

    /// The same for a reader that has read `known` before.
    func readManifest(
        of id: TopicIDPartition, after known: Manifest?, for scope: CancellationScope,
        completion: @escaping @Sendable (Result<Manifest?, DamagedObject>) -> Void
    ) {
        guard let known else { return self.readManifest(of: id, for: scope, completion: completion) }
        self.readManifest(of: id, after: known.key, lane: .bulk, for: scope) { completion($0.map { $0 ?? known }) }
    }

    /// Reads the current manifest of a partition, if every later one will continue it; otherwise nil.
    package func readTrustedManifest(
        of id: TopicIDPartition, for scope: CancellationScope, completion: @escaping @Sendable (Manifest?) -> Void
    ) {
        self.readTrustedManifest(of: id, after: nil, for: scope, completion: completion)
    }

    /// Brings the manifest of a replica up to date, and calls `completion` after one attempt. From any thread.
    package func refresh(_ partition: Partition, completion: @escaping @Sendable () -> Void) {
        self.loop.execute {
            // The fetchers learn of a replica before the tier does.
            if self.replicas[partition.id] == nil, partition.storage != .local,
                self.services.replicas[partition.id] === partition
            {
                return self.objects.after(Self.refreshPause, for: self.lifetime) {
                    self.refresh(partition, completion: completion)
                }
            }
            // A leader has the latest manifest, or is about to write it.
            guard self.replicas[partition.id] === partition, self.leaders[partition.id] == nil else {
                return self.objects.after(Self.refreshPause, for: self.lifetime, completion)
            }
            self.beginRefresh(of: partition)
            self.refreshes[partition.id]?.waiters.append(completion)
            guard let (scope, waiters) = self.refreshes[partition.id], waiters.count == 1 else { return }
            self.objects.after(Self.refreshWaitMax, for: scope) {
                let waiters = self.refreshes[partition.id]?.waiters ?? []
                self.refreshes[partition.id]?.waiters = []
                for waiter in waiters { waiter() }
            }
        }
    }

    /// Completes with the end of the current manifest, which is 0 without a readable one; with nil if the store does not answer in
    /// time. From any thread.
    package func findEnd(of id: TopicIDPartition, completion: @escaping @Sendable (Offset?) -> Void) {
        self.loop.execute {
            let scope = CancellationScope()
            let finish: @Sendable (Offset?) -> Void = { end in
                scope.cancel()
                completion(end)
            }
            self.objects.after(Self.refreshWaitMax, for: scope) { finish(nil) }
            self.readManifest(of: id, lane: .read, for: scope) { result in
                guard case .success(let manifest?) = result else { return finish(0) }
                finish(manifest.endOffset)
            }
        }
    }

    func beginRefresh(of partition: Partition) {
        guard self.refreshes[partition.id] == nil else { return }
        let scope = CancellationScope()
        self.refreshes[partition.id] = (scope, [])
        self.readTrustedManifest(of: partition.id, after: partition.remoteManifest?.key, for: scope) {
            manifest in
            guard let manifest else {
                return self.objects.after(Self.refreshPause, for: scope) { self.endRefresh(of: partition.id) }
            }
            partition.adopt(manifest, store: self.storeID)
            self.endRefresh(of: partition.id)
            self.offLoop(on: partition, for: self.lifetime) {
                self.trim(partition, mayRoll: false)
            } then: {
            }
        }
    }

    func endRefresh(of id: TopicIDPartition) {
        guard let (scope, waiters) = self.refreshes.removeValue(forKey: id) else { return }
        scope.cancel()
        for waiter in waiters { waiter() }
    }

    private func readTrustedManifest(
        of id: TopicIDPartition, after known: String?, for scope: CancellationScope,
        completion: @escaping @Sendable (Manifest?) -> Void
    ) {
        self.readManifest(of: id, after: known, lane: .read, for: scope) { result in
            // The leader reports a damaged manifest.
            guard case .success(let manifest?) = result else { return completion(nil) }
            self.look(for: scope) { image in
                completion(image.partition(id)?.leaderEpoch == manifest.id.epoch ? manifest : nil)
            }
        }
    }

    /// - Parameter vanished: an object that the last attempt has missed. That is normal if a later manifest has replaced it.
    private func readManifest(
        of id: TopicIDPartition, after known: String?, vanished: String? = nil, lane: ObjectLane,
        for scope: CancellationScope,
        completion: @escaping @Sendable (Result<Manifest?, DamagedObject>) -> Void
    ) {
        self.loop.assertInEventLoop()
        @Sendable func missing(_ key: String, of manifest: String) {
            guard vanished != manifest else {
                return completion(.failure(DamagedObject(key: key, reason: "it is missing")))
            }
            self.readManifest(of: id, after: known, vanished: manifest, lane: lane, for: scope, completion: completion)
        }
        self.objects.list(prefix: ObjectKeys.folder(.manifest, of: id), after: known, lane: lane, for: scope) {
            entries in
            guard let key = entries.last(where: { ObjectKeys.parse($0.key) != nil })?.key else {
                return completion(.success(nil))
            }
            self.objects.get(key, lane: lane, for: scope) { bytes in
                guard let bytes else { return missing(key, of: key) }
                let stored: StoredManifest
                do throws(DamagedObject) {
                    stored = try StoredManifest(bytes, key: key)
                } catch {
                    return completion(.failure(error))
                }
                self.objects.get(stored.pageKeys, lane: lane, for: scope) { pages in
                    if let index = pages.firstIndex(where: { $0 == nil }) {
                        return missing(stored.pageKeys[index], of: key)
                    }
                    completion(
                        Result { () throws(DamagedObject) in try stored.complete(pages: pages.compactMap(\.self)) })
                }
            }
        }
    }
}
