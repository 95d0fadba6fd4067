import ApusCore
package import ClusterMetadata
package import Configuration
package import Controller
package import KafkaProtocol
package import Serving

/// AlterConfigs or IncrementalAlterConfigs.
package protocol ConfigChangeRequest: RefusableRequest {
    associatedtype Target

    var resources: [Target] { get set }

    static func resource(of target: Target) -> ConfigResource

    /// Throws what the controller responds to a malformed entry.
    static func change(
        _ target: Target, in image: MetadataImage, rules: any ConfigurationRules
    ) throws(ControllerError) -> ConfigurationChange

    /// Adds an entry with INVALID_REQUEST, Kafka's code for invalid configs of brokers.
    static func refuse(_ resource: ConfigResource, _ message: String, in response: inout Response)
}

extension AlterConfigsRequest: ConfigChangeRequest {
    package static func resource(of target: AlterConfigsResource) -> ConfigResource {
        ConfigResource(kind: .init(rawValue: target.resourceType), name: target.resourceName)
    }

    package static func change(
        _ target: AlterConfigsResource, in image: MetadataImage, rules: any ConfigurationRules
    ) throws(ControllerError) -> ConfigurationChange {
        try ConfigurationChange(target, in: image)
    }

    package static func refuse(_ resource: ConfigResource, _ message: String, in response: inout AlterConfigsResponse) {
        var answer = AlterConfigsResponse.AlterConfigsResourceResponse()
        answer.resourceType = resource.kind.rawValue
        answer.resourceName = resource.name
        answer.errorCode = .invalidRequest
        answer.errorMessage = message
        response.responses.append(answer)
    }
}

extension IncrementalAlterConfigsRequest: ConfigChangeRequest {
    package static func resource(of target: AlterConfigsResource) -> ConfigResource {
        ConfigResource(kind: .init(rawValue: target.resourceType), name: target.resourceName)
    }

    package static func change(
        _ target: AlterConfigsResource, in image: MetadataImage, rules: any ConfigurationRules
    ) throws(ControllerError) -> ConfigurationChange {
        try ConfigurationChange(target, in: image, rules: rules)
    }

    package static func refuse(
        _ resource: ConfigResource, _ message: String, in response: inout IncrementalAlterConfigsResponse
    ) {
        var answer = IncrementalAlterConfigsResponse.AlterConfigsResourceResponse()
        answer.resourceType = resource.kind.rawValue
        answer.resourceName = resource.name
        answer.errorCode = .invalidRequest
        answer.errorMessage = message
        response.responses.append(answer)
    }
}

extension ConfigLayers {
    /// These static configs with `dynamic`.
    package func with(_ dynamic: DynamicNodeConfigs) -> ConfigLayers {
        var layers = self
        layers.dynamicDefault = dynamic.clusterDefaults
        layers.dynamicBroker = dynamic.overrides
        return layers
    }
}
