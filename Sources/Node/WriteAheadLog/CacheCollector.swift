import ApusCore
import ClusterMetadata
import Configuration
import LogStorage
import RemoteTier
import Replicas
import StoredObjects
import Tiering

/// Compares the closed caches of this broker with the manifests of their successors, once in each task interval. It deletes
/// those that the store has, and fails the health check for those that are the only copy of acknowledged records.
struct CacheCollector: Sendable {
    let tier: RemoteTier
    let store: LogStore
    /// Its claims end with the same manifests.
    let inquiry: FormerOwnerInquiry

    func start() {
        self.tier.objects.after(self.tier.taskInterval, for: self.tier.lifetime) {
            let claimed = self.inquiry.owners.map { Array($0.report.claims.keys) } ?? []
            let ids = Set(self.store.partitionsWithClosedCaches + claimed).sorted()
            // A takeover may have settled a cache that was reported.
            for case .cache(let id) in self.tier.problems.subjects where self.store.closedCaches(of: id).isEmpty {
                self.tier.problems.report(nil, of: .cache(id))
            }
            self.collect(ids[...])
        }
    }

    private func collect(_ ids: ArraySlice<TopicIDPartition>) {
        guard let id = ids.first else { return self.start() }
        let next: @Sendable () -> Void = { self.collect(ids.dropFirst()) }
        // A cache is known only with its topic, so the topic was deleted.
        guard self.tier.image.partition(id) != nil else { return self.evaluate(id, by: nil, completion: next) }
        self.tier.readTrustedManifest(of: id, for: self.tier.lifetime) { manifest in
            if let manifest { self.evaluate(id, by: manifest, completion: next) } else { next() }
        }
    }

    /// - Parameter manifest: nil if the topic was deleted.
    private func evaluate(_ id: TopicIDPartition, by manifest: Manifest?, completion: @escaping @Sendable () -> Void) {
        self.inquiry.settle(id, by: manifest)
        let identity = self.tier.storeID
        let isUnclean = manifest.map { self.tier.allowsUncleanElection(of: $0.topic) } ?? false
        let hasSeenOlderStore = self.inquiry.hasSeenOlderStore
        let seed = self.tier.services.seeds.next()
        self.tier.offLoop(for: self.tier.lifetime) {
            var random = SeededRandom(seed: seed)
            var problem: String?
            var isLacking = false
            // A log whose mark a power loss has emptied comes last. It may have what another log shows as missing.
            for cache in self.store.closedCaches(of: id).reversed() where self.store.hasDirectory(of: cache) {
                let disposition: ClosedCache.Disposition
                switch manifest {
                case nil:
                    disposition = .delete
                case _ where cache.mark.isOfOtherStore(than: identity):
                    disposition = .keep
                case let manifest? where manifest.id.epoch > cache.mark.epoch:
                    let missing = cache.claim.missing(from: manifest.epochs, endOffset: manifest.endOffset)
                    isLacking = isLacking || missing != nil
                    if let missing, !isUnclean {
                        problem = Self.problem(of: cache, missing: missing)
                        continue
                    }
                    // An owner that ran during a rollback writes manifests that list lost segments. The next start
                    // cannot tell that from any other older store.
                    let isStored = missing == nil && cache.claim.isFinal
                    disposition = hasSeenOlderStore ? .keep : isStored ? .delete : isLacking ? .keep : .expire
                case _?:
                    continue
                }
                self.store.settle(cache, disposition, id: .random(using: &random))
            }
            return problem
        } then: { problem in
            self.tier.problems.report(problem, of: .cache(id))
            completion()
        }
    }

    private static func problem(of cache: ClosedCache, missing: Range<Offset>) -> String {
        "partition \(cache.folder.partition): \(cache.describe(missing: missing)). If the partition has no newer records, "
            + "move it to this broker, which uploads them. Otherwise save them with 'apus dump-log', and move that "
            + "directory out of log.dirs"
    }
}
