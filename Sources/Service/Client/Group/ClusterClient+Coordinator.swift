import Core
import Messages
import System
import Wire

extension ClusterClient {
    /// Asks any broker for the coordinator of a group, and learns its address. The result is nil if it is worth asking again.
    func findCoordinator(of group: String, completion: @escaping (Result<NodeID?, ClientError>) -> Void) {
        self.anyBroker.ask(
            FindCoordinatorRequest(group: group), deadline: self.loop.now + .seconds(5), attemptTimeout: .seconds(1)
        ) { [weak self] result in
            switch result.map(\.only) {
            case .success(let found) where found.errorCode == .noError:
                self?.learn([BrokerEndpoint(node: found.nodeId, host: found.host, port: found.port, rack: nil)])
                completion(.success(found.nodeId))
            case .success(let found) where GroupErrorAction(found.errorCode) == .fail:
                completion(
                    .failure(.refused(found.errorCode, found.errorMessage, "finding the coordinator of the group")))
            case .failure(let error) where error.code != .timedOut && error.code != .disconnected:
                completion(.failure(error))
            case .success, .failure: completion(.success(nil))
            }
        }
    }
}
