import Core
import Metadata
import Replicas
import Serving
import Wire

extension Mirrors {
    /// Answers `logs` for this broker. An image is published after its replicas have taken it, so the answer for a link
    /// is never from before that link.
    func serveLogs(of replicas: ReplicaRegistry) {
        self.calls.serve(.mirrorLogs) { [metadata = self.metadata, weak replicas] payload, reply in
            guard let replicas else { return reply(.failure(.stopping)) }
            let query: TurningLog.Query
            do {
                query = try TurningLog.Query(payload: payload)
            } catch {
                return reply(.failure(.unsupported))
            }
            let topics = query.topicIDs(in: metadata.current.image)
            let logs: [TurningLog] = replicas.partitions(of: topics).compactMap { $0.turningLog }
            reply(.success(logs.payload))
        }
    }

    /// The logs of the link's topics, from every replica whose broker answers and knows the link.
    func logs(of link: MirrorLink) async -> [TopicIDPartition: [TurningLog]] { await self.collectLogs(.link(link.id)) }

    /// The logs of any topics, from every replica whose broker answers.
    func logs(ofTopics ids: [TopicID]) async -> [TopicIDPartition: [TurningLog]] {
        await self.collectLogs(.topics(ids))
    }

    private func collectLogs(_ query: TurningLog.Query) async -> [TopicIDPartition: [TurningLog]] {
        let answers: [NodeID: [TurningLog]] = await self.askBrokers(.mirrorLogs, query.payload)
        return Dictionary(grouping: answers.sorted { $0.key < $1.key }.flatMap(\.value)) { $0.id }
    }
}

extension TurningLog.Query {
    fileprivate func topicIDs(in image: MetadataImage) -> Set<TopicID> {
        switch self {
        case .topics(let ids): return Set(ids)
        case .link(let id):
            guard let link = image.mirrorLink(id: id) else { return [] }
            return Set(image.mirrorTopics(of: link.name).map { $0.topic.id })
        }
    }
}
