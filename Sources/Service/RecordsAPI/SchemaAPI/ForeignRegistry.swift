import API
import Administration
import Client
import Core
import Metadata
import Schemas
import Synchronization
import Wire

/// Watches for another registry that stores in `_schemas`. If both handed out ids, records would be decoded with the wrong
/// schema, and without an error. Thread-safe.
final class ForeignRegistry: Sendable {
    /// What was read of the topic.
    private struct Progress: Sendable {
        var topic = TopicID.zero
        var next = StartPosition.earliest
        var highestIDs: [ExactText: Int32] = [:]
    }

    private let clients: ServiceClients
    private let progress = Mutex(Progress())

    private static let timeout = Interval.seconds(4)
    private static let override = "To hand out ids all the same, set the mode READWRITE with force=true."

    init(clients: ServiceClients) { self.clients = clients }

    /// Why `registry` must not hand out a new id in a context; nil if it may.
    func obstacle(to registry: Registry, in context: ExactText, _ image: MetadataImage) async -> String? {
        guard let topic = image.topic(named: ForeignLog.topic) else { return nil }
        let cluster = self.clients.makeClient(id: "apus-schema-registry")
        defer { cluster.close() }
        do {
            let highest = try await self.highestIDs(of: topic.id, cluster)[context]
            guard highest != nil || context == Subject.defaultContext else { return nil }
            if image.topic(named: InternalTopic.offsets) != nil,
                try await Admin(cluster, timeout: Self.timeout).describeGroup(ForeignLog.group)?.members.isEmpty
                    == false
            {
                return
                    "Another registry runs in the group \(ForeignLog.group), and hands out ids too. Stop it, and run "
                    + "`apus schemas import`. \(Self.override)"
            }
            guard highest ?? 0 > registry.highestID(in: context)
            else { return nil }
            return
                "The topic \(ForeignLog.topic) has schemas that were not imported, whose ids would be used twice. Run "
                + "`apus schemas import`. \(Self.override)"
        } catch {
            return
                "The topic \(ForeignLog.topic) may have ids of another registry, and cannot be checked: \(error). \(Self.override)"
        }
    }

    private func highestIDs(of topic: TopicID, _ cluster: ClusterClient) async throws(ClientError) -> [ExactText: Int32]
    {
        let known = self.progress.withLock { $0.topic == topic ? $0 : Progress(topic: topic) }
        let partition = TopicPartition(topic: ForeignLog.topic, partition: 0)
        let progress = try await cluster.fold(partition, from: known.next, into: known, timeout: Self.timeout) {
            progress, record in
            var log = ForeignLog()
            log.add(key: record.key?.array ?? [], value: record.value?.array, at: record.offset)
            progress.highestIDs.merge(log.highestIDs, uniquingKeysWith: max)
            progress.next = .offset(record.offset + 1)
            // A long topic may take several attempts.
            self.progress.withLock { $0 = progress }
        }
        return progress.highestIDs
    }
}
