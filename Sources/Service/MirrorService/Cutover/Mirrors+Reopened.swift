import API
import Administration
import Client
import Core
import Metadata
import Mirroring

extension Mirrors {
    /// Aborts the `ReopenedTransactions` before a failover. Returns the topics that it could not check.
    func abortReopenedTransactions(in topics: [MirrorStatus.Topic], of link: MirrorLink) async throws(MirrorRefusal)
        -> [Omission]
    {
        guard !link.formerIDs.isEmpty else { return [] }
        let first = await self.reopenedTransactions(in: topics.map(\.id), of: link, known: [])
        let affected: [TopicID] = Set(first.partitions.map(\.topicID)).sorted()
        guard !affected.isEmpty else { return first.omissions }
        // Until a topic is stopped, its transactions may still be those of a coordinator.
        let unsealed = Set(topics.filter { link.state == .turning && $0.mirror.state == .stopping }.map(\.id))
        _ = try await self.move(affected.map { MovedTopic($0, .hold) }, of: link)
        let admin = Admin(self.clients.makeClient(id: "apus-mirror"), timeout: Self.timeout)
        defer { admin.cluster.close() }
        var cause = "its leader has not written the marker"
        let isDone = await self.wait {
            do {
                let found = await self.reopenedTransactions(in: affected, of: link, known: first.partitions)
                cause = found.obstacle ?? cause
                let count = try await self.abort(in: found.abortable, unsealed: unsealed, admin)
                return count == 0 && found.obstacle == nil
            } catch {
                cause = "\(error)"
                return false
            }
        }
        guard isDone else {
            throw MirrorRefusal(
                .requestTimedOut,
                "a transaction from before the failback cannot be aborted, and its topic is stopped: \(cause); repeat the "
                    + "command, or fail over the other topics with --topics")
        }
        return first.omissions
    }

    func reopenedTransactions(in topics: [TopicID], of link: MirrorLink, known: Set<TopicIDPartition>) async
        -> ReopenedTransactions
    {
        let logs = await self.logs(of: link)
        let image = self.image
        return ReopenedTransactions(in: topics.compactMap { image.topic(id: $0) }, logs: logs, known: known)
    }

    /// Returns the number of markers that it has sent. A leader that does not know of the hold yet drops them.
    private func abort(in logs: [TurningLog], unsealed: Set<TopicID>, _ admin: Admin) async throws -> Int {
        var live: Set<ProducerID> = []
        if logs.contains(where: { unsealed.contains($0.id.topicID) }) {
            live = Set(try await admin.transactions(states: ["Ongoing", "PrepareCommit"]).map(\.producerID))
        }
        var count = 0
        for log in logs {
            guard let topic = self.image.topic(id: log.id.topicID) else { continue }
            let name = TopicPartition(topic: topic.name, partition: log.id.partition)
            for producer in try await admin.producers(of: name) where log.openProducers.contains(producer.id) {
                if unsealed.contains(topic.id), live.contains(producer.id) { continue }
                try await admin.abortTransaction(of: producer, in: name)
                count += 1
            }
        }
        return count
    }
}
