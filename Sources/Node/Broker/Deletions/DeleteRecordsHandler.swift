import Core
import Messages
import Metadata
import Networking
import Replicas
import Replication
import Serving

/// DeleteRecords, key 21, versions 0-2: advances the log start offset, and responds when all live replicas have
/// followed.
struct DeleteRecordsHandler: Sendable {
    let replicas: LocalReplicas
    let waits: RecordDeletionWaits
    let tier: RemoteTier?

    func handle(_ request: Request) throws {
        let message = try request.decode(DeleteRecordsRequest.self)
        let waiting = WaitingDeletion(
            request, change: request.summary(of: message), waits: self.waits, loop: request.loop,
            topics: message.topics.map(\.name))
        // As in Kafka, a partition has one result, and its last offset counts.
        var offsets: [TopicPartition: Offset] = [:]
        for topic in message.topics {
            for wanted in topic.partitions {
                offsets[TopicPartition(topic: topic.name, partition: wanted.partitionIndex)] = wanted.offset
            }
        }
        for (index, topic) in message.topics.enumerated() {
            let denial = request.denial(.topic, topic.name)
            for wanted in topic.partitions {
                let name = TopicPartition(topic: topic.name, partition: wanted.partitionIndex)
                guard let offset = offsets.removeValue(forKey: name) else { continue }
                switch denial.map({ ReplicaLookup.missing($0) }) ?? self.lookup(name) {
                case .missing(let error):
                    waiting.add(name.partition, ofTopic: index, nil, DeletionReply(error: error))
                case .here(let partition):
                    let reply = partition.deleteRecords(before: offset)
                    self.tier?.logStartAdvanced(of: partition.id)
                    waiting.add(name.partition, ofTopic: index, partition, reply)
                }
            }
        }
        waiting.begin(timeout: .milliseconds(Int64(max(0, message.timeoutMs))))
    }

    /// Only the coordinators may delete records of internal topics.
    private func lookup(_ name: TopicPartition) -> ReplicaLookup {
        InternalTopic.isInternal(name.topic) ? .missing(.invalidTopicException) : self.replicas.replica(name)
    }
}
