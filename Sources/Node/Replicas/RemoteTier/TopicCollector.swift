import Core
package import Metadata
import Replication
import System
import Wire

/// Drives `AbsentTopics`: deletes the objects of deleted topics that have left the bin, and all notices but the newest.
///
/// A leader announces before it writes. So a look after the listing of the topics yields metadata that has the creation of
/// each of them, and a topic that this metadata lacks was deleted, unless the controllers have lost metadata.
final class TopicCollector: @unchecked Sendable {
    // Unchecked: only the loop of the `RemoteTier` accesses it.

    /// The deletion of the objects of one topic, one partition after the other.
    private struct Deletion {
        let topic: TopicID
        /// The folders that remain, with the current one last.
        var partitions: [String] = []
        /// Those of the current partition. They go last, because they say what the other objects were.
        var manifests: [String] = []
        var objectCount = 0
        var byteCount = 0
    }

    private let objects: RetryingStore
    private let fence: StoreFence
    private let log: Logger
    private let scope: CancellationScope
    private let clock: NodeClock
    private var topics: AbsentTopics
    private var isListing = false
    /// The requests for marks. Each pass replaces those of the one before.
    private var marking = CancellationScope()
    /// The topics that wait for their deletion, with the next one last.
    private var garbage: [TopicID] = []
    private var isDeleting = false
    /// The ticks until the next pass.
    private var countdown = 0

    /// A pass follows each deletion of a topic. The others only find what late requests have written.
    private static let ticksPerPass = 10
    /// The objects of a partition are listed and deleted in parts of this size, so that the memory does not grow with them.
    private static let entryCountMin = 5000

    init(
        objects: RetryingStore, fence: StoreFence, clock: NodeClock, strayDelay: Interval?, log: Logger,
        scope: CancellationScope
    ) {
        self.objects = objects
        self.fence = fence
        self.clock = clock
        self.topics = AbsentTopics(strayDelay: strayDelay)
        self.log = log
        self.scope = scope
    }

    /// Every broker notes deletions, because it may become the collector.
    func topicsDeleted(_ ids: [TopicID]) { self.topics.topicsDeleted(ids) }

    func tick() {
        self.countdown -= 1
        guard self.countdown <= 0, !self.isListing else { return }
        self.collect()
        self.countdown = Self.ticksPerPass
    }

    /// Starts a pass, and another one with the next tick. A topic gets its mark also while another is being deleted.
    func collect() {
        self.countdown = 0
        guard !self.isListing else { return }
        self.isListing = true
        self.fence.verify {
            self.objects.list(prefix: TopicMark.prefix, for: self.scope) { marks in
                self.objects.folders(prefix: ObjectKeys.topics, for: self.scope) { folders in
                    self.fence.look(for: self.scope) {
                        self.listed(folders, marks: marks.compactMap { TopicMark(key: $0.key) })
                    }
                }
            }
        }
    }

    private func listed(_ folders: [String], marks: [TopicMark]) {
        precondition(self.isListing, "a pass has one listing")
        self.isListing = false
        let image = self.fence.image
        if image.mayLackTopics { self.topics.keepStrays() }
        let absent = folders.compactMap(ObjectKeys.topicID(ofFolder:)).filter { image.keptName(of: $0) == nil }
        let plan = self.topics.plan(absent: absent, marks: marks, now: self.clock.monotonic, time: self.clock.wall)
        for topic in plan.newStrays { self.warn(ofStray: topic) }
        self.marking.cancel()
        self.marking = CancellationScope(within: self.scope)
        for mark in plan.newMarks {
            self.objects.put(mark.key, ObjectEnvelope.seal(.topicMark, []), for: self.marking) {}
        }
        self.objects.delete(plan.obsoleteMarks.map(\.key), for: self.marking) {}
        self.garbage = plan.garbage.reversed()
        guard !self.isDeleting else { return }
        self.isDeleting = true
        self.deleteNextTopic()
    }

    private func warn(ofStray topic: TopicID) {
        let kept = self.topics.strayDelay == nil ? "until an operator deletes it" : "for apus.log.stray.delete.delay.ms"
        self.log.warn(
            "the object store has a topic that the metadata lacks; if it was not deleted, save its records with "
                + "'apus cloud export'",
            ["folder": LogValue(ObjectKeys.topic(topic)), "kept": LogValue(kept)])
    }

    private func deleteNextTopic() {
        precondition(self.isDeleting, "one topic is deleted at a time")
        guard let topic = self.garbage.popLast() else { return self.deleteNotices() }
        self.objects.folders(prefix: ObjectKeys.topic(topic), for: self.scope) { partitions in
            self.proceed(with: Deletion(topic: topic, partitions: partitions.reversed()), after: nil)
        }
    }

    /// - Parameter last: the last key that was listed in the current partition.
    private func proceed(with deletion: Deletion, after last: String?) {
        guard let prefix = deletion.partitions.last else { return self.finish(deletion) }
        self.objects.list(prefix: prefix, after: last, countMin: Self.entryCountMin, for: self.scope) { entries in
            var next = deletion
            var others: [String] = []
            for entry in entries {
                guard case .partition(_, let kind, _) = ObjectKeys.parse(entry.key) else { continue }
                if kind == .manifest { next.manifests.append(entry.key) } else { others.append(entry.key) }
                next.objectCount += 1
                next.byteCount = next.byteCount.addingClamped(entry.size)
            }
            self.objects.delete(others, for: self.scope) { [next] in
                guard entries.count >= Self.entryCountMin else { return self.deleteManifests(of: next) }
                self.proceed(with: next, after: entries.last?.key)
            }
        }
    }

    private func deleteManifests(of deletion: Deletion) {
        self.objects.delete(deletion.manifests, for: self.scope) {
            var next = deletion
            next.manifests = []
            next.partitions.removeLast()
            self.proceed(with: next, after: nil)
        }
    }

    private func finish(_ deletion: Deletion) {
        if deletion.objectCount > 0 {
            // The next pass removes its mark.
            self.countdown = 0
            self.log.info(
                "deleted the objects of a deleted topic",
                [
                    "topic_id": LogValue("\(deletion.topic)"), "objects": LogValue(deletion.objectCount),
                    "bytes": LogValue(deletion.byteCount),
                ])
        }
        self.deleteNextTopic()
    }

    private func deleteNotices() {
        self.objects.list(prefix: ObjectKeys.notices, for: self.scope) { entries in
            let notices = entries.map(\.key).filter { ObjectKeys.parse($0) != nil }
            self.objects.delete(notices.dropLast(), for: self.scope) {
                guard self.garbage.isEmpty else { return self.deleteNextTopic() }
                self.isDeleting = false
            }
        }
    }
}

extension RemoteTier {
    /// Notes the topics that committed records have deleted, including those that a start replays. From any thread.
    package func noteDeletions(in delta: MetadataDelta) {
        let ids = Array(delta.deletedTopics.keys) + Array(delta.transientTopics) + delta.changedBinEntries
        guard !ids.isEmpty else { return }
        self.loop.execute { self.collector.topicsDeleted(ids) }
    }
}
