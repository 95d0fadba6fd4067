import Coordination
import Core
import Messages
import Metadata
import Networking
import Serving

/// FindCoordinator, key 10, versions 0-6: the coordinator of a group, a transactional id or a share partition.
///
/// Version 0: groups only. 1: key type. 4: several keys. 6: share partitions, for brokers. The
/// first request creates the internal topic and returns COORDINATOR_NOT_AVAILABLE, after which clients retry.
struct FindCoordinatorHandler: Sendable {
    let metadata: PublishedMetadata
    let topicCreation: AutoTopicCreation

    private typealias Coordinator = FindCoordinatorResponse.Coordinator

    /// The raw values are defined by the protocol.
    private enum KeyType: Int8 {
        case group = 0
        case transaction = 1
        case share = 2

        func denial(of key: String, to request: Request) -> ErrorCode? {
            switch self {
            case .group: request.denial(.group, key)
            case .transaction: request.denial(.transactionalID, key)
            case .share: request.clusterDenial()
            }
        }

        var topic: String {
            switch self {
            case .group: InternalTopic.offsets
            case .transaction: InternalTopic.transactions
            case .share: InternalTopic.shares
            }
        }
    }

    func handle(_ request: Request) throws {
        let message = try request.decode(FindCoordinatorRequest.self)
        let type = KeyType(rawValue: message.keyType)
        let view = ListenerView(
            image: self.metadata.current.image, listener: request.connection.listenerName)
        var response = FindCoordinatorResponse()
        guard request.apiVersion >= 4 else {
            let found = self.coordinator(of: message.key, type, view, request)
            self.createTopic(of: type, for: [found], view)
            response.errorCode = found.errorCode
            response.errorMessage = found.errorMessage
            response.nodeId = found.nodeId
            response.host = found.host
            response.port = found.port
            request.respond(response)
            return
        }
        // Duplicate keys are answered only once, which limits the size of the response.
        response.coordinators = message.coordinatorKeys.withoutRepetitions.map {
            self.coordinator(of: $0, type, view, request)
        }
        self.createTopic(of: type, for: response.coordinators, view)
        request.respond(response)
    }

    /// Creates the internal topic if a client needs it.
    private func createTopic(of type: KeyType?, for coordinators: [Coordinator], _ view: ListenerView) {
        guard let type, view.image.topic(named: type.topic)?.partitions.isEmpty ?? true,
            coordinators.contains(where: { $0.errorCode == .coordinatorNotAvailable })
        else { return }
        self.topicCreation.create([type.topic], for: nil)
    }

    private func coordinator(
        of key: String, _ type: KeyType?, _ view: ListenerView, _ request: Request
    ) -> Coordinator {
        var answer = Coordinator()
        answer.key = key
        answer.nodeId = .none
        answer.port = -1
        guard let type, type != .share || request.apiVersion >= 6 else {
            answer.errorCode = .invalidRequest
            answer.errorMessage = "the key types are group (0), transaction (1) and, from version 6 on, share (2)"
            return answer
        }
        if let denial = type.denial(of: key, to: request) {
            answer.errorCode = denial
            return answer
        }
        guard let key = type == .share ? SharePartitionKey(coordinatorKey: key)?.coordinatorKey : key else {
            answer.errorCode = .invalidRequest
            answer.errorMessage = "the key of a share partition has the form group:topicId:partition"
            return answer
        }
        guard let topic = view.image.topic(named: type.topic), !topic.partitions.isEmpty else {
            answer.errorCode = .coordinatorNotAvailable
            answer.errorMessage = self.topicCreation.absence(of: type.topic)
            return answer
        }
        let partition = topic[CoordinatorKey.partition(of: key, count: topic.partitions.count)]
        guard let partition, view.leaderError(of: partition, missingListener: .listenerNotFound) == .noError,
            let endpoint = view.endpoint(of: partition.leader)
        else {
            answer.errorCode = .coordinatorNotAvailable
            answer.errorMessage = "the coordinator's partition has no leader"
            return answer
        }
        answer.nodeId = partition.leader
        answer.host = endpoint.host
        answer.port = Int32(endpoint.port)
        return answer
    }
}
