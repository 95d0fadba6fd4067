import Configuration
import Core
import Log
import Metadata
import Replication
import Wire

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
        guard self.inquiry.owners?.knowsStoreAge == true else { return completion() }
        let identity = self.tier.storeID
        let isUnclean = manifest.map { self.tier.allowsUncleanElection(of: $0.topic) } ?? false
        let hasSeenOlderStore = self.inquiry.hasSeenOlderStore
        let seed = self.tier.services.seeds.next()
        self.tier.offLoop(for: self.tier.lifetime) {
            var random = SeededRandom(seed: seed)
            var problem: String?
            let verdicts = StoreAgreement.review(
                self.store.closedCaches(of: id).filter { self.store.hasDirectory(of: $0) }, by: manifest,
                store: identity, allowsUncleanElection: isUnclean, hasSeenOlderStore: hasSeenOlderStore)
            for (cache, verdict) in verdicts {
                let storedEnd: Offset = manifest?.endOffset ?? 0
                switch verdict {
                // A takeover has yet to upload these records, or to report their loss.
                case .success(.expire) where self.store.unmarkedEnd(of: cache) > storedEnd: break
                case .success(let disposition): self.store.settle(cache, disposition, id: .random(using: &random))
                case .failure(let found): problem = "partition \(cache.folder.partition): \(found.problem)"
                }
            }
            return problem
        } then: { problem in
            self.tier.problems.report(problem, of: .cache(id))
            completion()
        }
    }
}
