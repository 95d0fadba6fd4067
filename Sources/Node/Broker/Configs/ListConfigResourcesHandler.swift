import Core
import Messages
import Metadata
import Serving

/// ListConfigResources, key 74, versions 0-1: the names of the resources that can have configs.
///
/// Version 0 lists the subscriptions to client metrics. Version 1 lists the requested types, or all.
struct ListConfigResourcesHandler: Sendable {
    let metadata: PublishedMetadata

    typealias Resource = ListConfigResourcesResponse.ConfigResource

    private static let types: [ConfigResource.Kind] = [.group, .clientMetrics, .topic, .brokerLogger, .broker]

    func handle(_ request: Request) throws {
        let message = try request.decode(ListConfigResourcesRequest.self)
        var response = ListConfigResourcesResponse()
        let requested: Set<ConfigResource.Kind> =
            request.apiVersion == 0 ? [.clientMetrics] : Set(message.resourceTypes.map(ConfigResource.Kind.init))
        if requested.isSubset(of: Self.types) {
            let image = self.metadata.current.image
            for type in Self.types where requested.isEmpty || requested.contains(type) {
                response.configResources += Self.names(of: type, in: image).map { name in
                    var resource = Resource()
                    resource.resourceName = name
                    resource.resourceType = type.rawValue
                    return resource
                }
            }
        } else {
            response.errorCode = .unsupportedVersion
        }
        request.respond(response)
    }

    private static func names(of type: ConfigResource.Kind, in image: MetadataImage) -> [String] {
        switch type {
        case .topic: image.topicIDs.sortedKeys()
        case .broker, .brokerLogger: image.brokerIDs.map(\.description)
        case .group, .clientMetrics: image.configurations.sortedKeys().filter { $0.kind == type }.map(\.name)
        default: []
        }
    }
}
