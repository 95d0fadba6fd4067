import Core
import Log
import Metadata
import Replicas
import Serving
import Wire

/// A valid batch on its way to the log.
struct ProducedBatch {
    let content: LeaderBatch
    let partition: Partition
    let place: ProducePlace

    var header: RecordBatchHeader { self.content.header }
}

/// Why a batch does not reach the log.
enum ProduceRefusal: Error {
    case code(ErrorCode)
    case records(RecordError)
}

/// The sender of a batch.
enum ProduceWriter {
    case client
    /// One of Kafka's tools that repair internal topics.
    case administrator
    /// A broker that probes or writes history.
    case inspector

    init(of request: Request) {
        if request.caller.clientID == "__admin_client" {
            self = .administrator
        } else {
            self = request.isFromInspection ? .inspector : .client
        }
    }

    /// Protects the internal topics, where records of clients could prevent a coordinator from loading.
    func checkAccess(to partition: Partition) throws(ProduceRefusal) {
        guard partition.isInternal else { return }
        let name = partition.topicPartition.topic
        let mayWrite =
            switch self {
            case .client: false
            case .administrator: !InternalTopic.isOwn(name)
            case .inspector: name == InternalTopic.probe || name == InternalTopic.history
            }
        guard mayWrite else { throw ProduceRefusal.code(.invalidTopicException) }
    }
}
