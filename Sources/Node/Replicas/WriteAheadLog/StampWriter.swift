import Configuration
import Core
import Metadata
import Replication
import System

/// Compares the `StoreStamp` of this broker's disks with the store, and counts it up while a topic uses the store.
struct StampWriter: Sendable {
    let tier: RemoteTier
    let store: LogStore
    let inquiry: FormerOwnerInquiry

    private var localID: NodeID { self.tier.services.configuration.nodeID }

    private var isStoreUsed: Bool {
        let image = self.tier.image
        var isFound = false
        image.topics.forEach { _, topic in isFound = isFound || image.needsObjectStore(topic: topic.name) }
        return isFound
    }

    func start() {
        self.tier.offLoop(for: self.tier.lifetime) {
            self.store.readStamps()
        } then: {
            self.compare($0)
        }
    }

    private func compare(_ stamps: [StoreStamp]) {
        guard self.isStoreUsed else {
            self.inquiry.storeExamined(isOlder: false)
            return self.compareLater([])
        }
        self.tier.verifyIdentity {
            let identity = self.tier.storeID
            let folder = StoreStamp.folder(of: self.localID)
            let known = stamps.filter { $0.store == identity }.map(\.number).max() ?? 0
            let prefix = known == 0 ? StoreStamp.prefix : folder
            self.tier.objects.list(prefix: prefix, lane: .writeAhead, for: self.tier.lifetime) { entries in
                let all = entries.map(\.key).filter { StoreStamp.number(of: $0) != nil }
                let keys = all.filter { $0.hasPrefix(folder) }
                let stored = keys.compactMap(StoreStamp.number).max() ?? 0
                self.inquiry.storeExamined(isOlder: stored < known, stamps: known == 0 ? all : [])
                guard self.inquiry.owners?.mayStamp == true else { return self.compareLater(stamps) }
                self.write(StoreStamp(store: identity, number: max(stored, known) + 1), replacing: keys)
            }
        }
    }

    private func write(_ stamp: StoreStamp, replacing keys: [String]) {
        self.tier.objects.put(stamp.key(of: self.localID), [], for: self.tier.lifetime) {
            self.tier.offLoop(for: self.tier.lifetime) {
                self.store.write(stamp)
            } then: {
                self.tier.objects.delete(keys, for: self.tier.lifetime) { self.compareLater([stamp]) }
            }
        }
    }

    private func compareLater(_ stamps: [StoreStamp]) {
        self.tier.objects.after(self.tier.checkInterval, for: self.tier.lifetime) { self.compare(stamps) }
    }
}
