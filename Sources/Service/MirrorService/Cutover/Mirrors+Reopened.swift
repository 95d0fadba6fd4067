import ApusCore
import ClusterMetadata
import KafkaAdmin
import KafkaClient
import Mirroring

extension Mirrors {
    /// Aborts the transactions that a cut has opened again, and whose markers have not come from the source yet.
    ///
    /// They have producer ids of this cluster. After a failover, the next commit of such a producer would commit them too.
    func abortReopenedTransactions(in topics: [MirrorStatus.Topic], of link: MirrorLink) async throws(MirrorRefusal) {
        guard !link.formerIDs.isEmpty else { return }
        let chosen = Set(topics.map(\.id))
        let affected = Set(await self.logsWithOwnTransactions(in: chosen, of: link).map(\.id.topicID))
        guard !affected.isEmpty else { return }
        // Until a topic is stopped, its transactions may still be those of a coordinator.
        let unsealed = Set(topics.filter { link.state == .turning && $0.mirror.state == .stopping }.map(\.id))
        _ = try await self.move(affected.sorted().map { MovedTopic($0, .hold) }, of: link)
        let admin = Admin(self.clients.makeClient(id: "apus-mirror"), timeout: Self.timeout)
        defer { admin.cluster.close() }
        var cause = "its leader has not written the marker"
        let isDone = await self.wait {
            do {
                let logs = await self.logsWithOwnTransactions(in: affected, of: link)
                return try await self.abort(in: logs, unsealed: unsealed, admin) == 0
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
    }

    private func logsWithOwnTransactions(in topics: Set<TopicID>, of link: MirrorLink) async -> [TurningLog] {
        let logs: [TurningLog] = await self.logs(of: link).sorted { $0.key < $1.key }.flatMap(\.value)
        return logs.filter { log in
            log.isLeader && topics.contains(log.id.topicID) && log.openProducers.contains { $0 < .firstMirrored }
        }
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
                guard producer.id < .firstMirrored, !unsealed.contains(topic.id) || !live.contains(producer.id) else {
                    continue
                }
                try await admin.abortTransaction(of: producer, in: name)
                count += 1
            }
        }
        return count
    }
}
