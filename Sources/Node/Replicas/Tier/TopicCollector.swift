import ApusCore
import ClusterMetadata
import ObjectStore
import StoredObjects
import Telemetry

/// Deletes the objects of deleted topics, and all notices but the newest.
///
/// A leader announces before it writes. So a look after the listing of the topics yields metadata that has the creation of
/// each of them, and a topic that this metadata lacks was deleted.
final class TopicCollector: @unchecked Sendable {
    // Unchecked: only the loop of the `RemoteTier` accesses it.
    private let objects: RetryingStore
    private let fence: StoreFence
    private let log: Logger
    private let errand: Errand
    private var isRunning = false
    /// The ticks until the next pass.
    private var countdown = 0

    /// A pass follows each deletion of a topic. The others only find what late requests have written.
    private static let ticksPerPass = 10

    init(objects: RetryingStore, fence: StoreFence, log: Logger, errand: Errand) {
        self.objects = objects
        self.fence = fence
        self.log = log
        self.errand = errand
    }

    func tick() {
        self.countdown -= 1
        guard self.countdown <= 0, !self.isRunning else { return }
        self.collect()
        self.countdown = Self.ticksPerPass
    }

    /// Starts a pass, and another one with the next tick.
    func collect() {
        self.countdown = 0
        guard !self.isRunning else { return }
        self.isRunning = true
        self.fence.verify {
            self.objects.folders(prefix: ObjectKeys.topics, for: self.errand) { folders in
                self.fence.look(for: self.errand) {
                    let image = self.fence.image
                    let topics = folders.compactMap(ObjectKeys.topicID(ofFolder:))
                    self.delete(topics.filter { image.topic(id: $0) == nil }[...])
                }
            }
        }
    }

    private func delete(_ topics: ArraySlice<TopicID>) {
        guard let topic = topics.first else { return self.deleteNotices() }
        self.objects.folders(prefix: ObjectKeys.topic(topic), for: self.errand) { partitions in
            self.delete(partitions[...], of: topic, deleted: (0, 0)) { self.delete(topics.dropFirst()) }
        }
    }

    /// One partition after the other, so that a listing stays small.
    private func delete(
        _ partitions: ArraySlice<String>, of topic: TopicID, deleted: (objects: Int, bytes: Int),
        completion: @escaping @Sendable () -> Void
    ) {
        guard let prefix = partitions.first else {
            if deleted.objects > 0 {
                self.log.info(
                    "deleted the objects of a deleted topic",
                    [
                        "topic_id": LogValue("\(topic)"), "objects": LogValue(deleted.objects),
                        "bytes": LogValue(deleted.bytes),
                    ])
            }
            return completion()
        }
        self.objects.list(prefix: prefix, for: self.errand) { entries in
            var (manifests, others, bytes) = ([String](), [String](), 0)
            for entry in entries {
                guard case .partition(_, let kind, _) = ObjectKeys.parse(entry.key) else { continue }
                if kind == .manifest { manifests.append(entry.key) } else { others.append(entry.key) }
                bytes = bytes.addingClamped(entry.size)
            }
            let sum = (deleted.objects + manifests.count + others.count, deleted.bytes.addingClamped(bytes))
            // The manifests go last, because they say what the other objects were.
            self.objects.delete(others, for: self.errand) { [manifests] in
                self.objects.delete(manifests, for: self.errand) {
                    self.delete(partitions.dropFirst(), of: topic, deleted: sum, completion: completion)
                }
            }
        }
    }

    private func deleteNotices() {
        self.objects.list(prefix: ObjectKeys.notices, for: self.errand) { entries in
            let notices = entries.map(\.key).filter { ObjectKeys.parse($0) != nil }
            self.objects.delete(notices.dropLast(), for: self.errand) { self.isRunning = false }
        }
    }
}
