import Core
import Messages
import Metadata
import Networking
import Replicas
import Serving

/// DescribeCluster, key 60, versions 0-2, on a broker's listener: the brokers of the cluster.
///
/// Version 1: endpoint type. 2: fenced brokers, if requested.
struct DescribeClusterHandler: Sendable {
    let metadata: PublishedMetadata
    let clusterID: String
    let seeds: SeedSource

    func handle(_ request: Request) throws {
        let message = try request.decode(DescribeClusterRequest.self)
        let snapshot = self.metadata.current
        var response = DescribeClusterResponse()
        if message.endpointType == ClusterEndpointType.brokers {
            self.describeBrokers(snapshot, message, request, &response)
        } else if message.endpointType == ClusterEndpointType.controllers {
            response.errorCode = .mismatchedEndpointType
            response.errorMessage =
                "The request was sent to an endpoint of type BROKER, but we wanted an endpoint of type CONTROLLER"
        } else {
            response.errorCode = .unsupportedEndpointType
            response.errorMessage = "Unsupported endpoint type \(message.endpointType)"
        }
        request.respond(response)
    }

    private func describeBrokers(
        _ snapshot: PublishedMetadata.Snapshot, _ message: DescribeClusterRequest, _ request: Request,
        _ response: inout DescribeClusterResponse
    ) {
        response.clusterId = self.clusterID
        if message.includeClusterAuthorizedOperations {
            response.clusterAuthorizedOperations = request.authorizedClusterOperations()
        }
        let view = ListenerView(image: snapshot.image, listener: request.caller.listener)
        var random = SeededRandom(seed: self.seeds.next())
        response.controllerId = view.brokerForController(random: &random)
        for id in snapshot.image.brokerIDs {
            guard let registration = snapshot.image.brokers[id],
                !registration.isFenced || message.includeFencedBrokers,
                let endpoint = registration.endpoint(listener: view.listener)
            else { continue }
            var answer = DescribeClusterResponse.DescribeClusterBroker()
            answer.brokerId = id
            answer.host = endpoint.host
            answer.port = Int32(endpoint.port)
            answer.rack = registration.rack
            answer.isFenced = registration.isFenced
            response.brokers.append(answer)
        }
    }
}

/// The endpoint types of DescribeCluster. Brokers and controllers each support only their own type.
enum ClusterEndpointType {
    static let brokers: Int8 = 1
    static let controllers: Int8 = 2
}
