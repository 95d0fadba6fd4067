import Assembly
import Core
import Messages
import Metadata
import Serving
import Testing
import Wire

extension TestNode {
    /// Broker 2 stays fenced, and so outside of the ISR.
    func registerFollower(isUpgraded: Bool = true) throws {
        var request = BrokerRegistrationRequest()
        request.brokerId = 2
        request.clusterId = "test-cluster"
        request.incarnationId = .init(high: 2, low: 2)
        request.logDirs = [.init(high: 3, low: 3)]
        request.listeners = [BrokerRegistrationRequest.Listener()]
        request.listeners[0].name = "PLAINTEXT"
        request.listeners[0].host = "127.0.0.1"
        request.listeners[0].port = 9094
        let leader = try #require(self.node?.metadata.image.brokers[1])
        request.features = leader.features.sorted { $0.key < $1.key }.map { name, range in
            var feature = BrokerRegistrationRequest.Feature()
            feature.name = name
            feature.minSupportedVersion = range.min
            feature.maxSupportedVersion = range.max
            return feature
        }
        if !isUpgraded { request.features.removeAll { $0.name == ReleaseFeature.name } }
        let controller = try ControllerClient(self, on: "127.0.0.1")
        defer { controller.close() }
        try #require(try controller.ask(request).errorCode == .noError)
    }
}
