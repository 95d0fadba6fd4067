import Core
import Metadata
import Replicas
import SimulatedStorage
import Wire

/// The brokers' own work on the object store. It is quiet when the store has no garbage.
final class StorageWorkload: Workload {
    let name = "store"
    private let store: ObservedStore
    private let watch: ClusterWatch

    init(_ store: ObservedStore, watch: ClusterWatch) {
        self.store = store
        self.watch = watch
    }

    private var memory: ClusterMemory { self.watch.memory }

    func begin() {}

    func windDown() {}

    var isQuiet: Bool { self.garbage == nil }

    var unfinished: String { "the store still has \(self.garbage ?? "no garbage")" }

    /// The first object that nothing needs.
    private var garbage: String? {
        let keys = self.store.objects.keys(prefix: "")
        let newestNotice = keys.last { $0.hasPrefix(ObjectKeys.notices) }
        do throws(DamagedObject) {
            for key in keys where key != newestNotice {
                if try self.isGarbage(key) { return key }
            }
            return nil
        } catch {
            return "\(error)"
        }
    }

    private func isGarbage(_ key: String) throws(DamagedObject) -> Bool {
        switch ObjectKeys.parse(key) {
        case .notice: return true
        case .identity, nil: return false
        case .partition(let id, _, let object):
            guard self.memory.metadata.topic(id: id.topicID) != nil else { return !self.watch.isHeldInBin(id.topicID) }
            guard !self.store.isLatecomer(key), let manifest = try self.manifestOfLeader(id) else {
                return false
            }
            return manifest.id != object && !manifest.segments.contains { $0.id == object }
                && !manifest.pages.contains { $0.id == object }
        case .writeAheadObject:
            let chunks = try self.store.chunks(of: key)
            if chunks.contains(where: { self.watch.isHeldInBin($0.partition.topicID) }) { return false }
            for chunk in chunks where self.memory.metadata.partition(chunk.partition) != nil {
                guard let manifest = try self.manifestOfLeader(chunk.partition),
                    manifest.id.epoch > chunk.epoch || manifest.endOffset >= chunk.offsets.upperBound
                else { return false }
            }
            return true
        }
    }

    /// The current manifest if the present leader wrote it, and still looks after the store. Otherwise the objects stay.
    private func manifestOfLeader(_ id: TopicIDPartition) throws(DamagedObject) -> Manifest? {
        let image = self.memory.metadata
        guard let state = image.partition(id), state.hasLeader, let topic = image.topic(id: id.topicID) else {
            return nil
        }
        guard TierPurpose(image.configuration(of: .topic(topic.name))) != nil else { return nil }
        return try self.store.manifest(of: id).flatMap { $0.id.epoch == state.leaderEpoch ? $0 : nil }
    }
}
