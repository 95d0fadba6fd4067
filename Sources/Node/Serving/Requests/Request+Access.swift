package import Core
import Messages
package import Metadata

extension Request {
    /// Whether it comes from the inspection of a broker. Its client id alone does not prove that.
    package var isFromInspection: Bool {
        self.envelope == nil && self.caller.identity.access.knowsInspection(self.caller)
            && self.allows(.clusterAction, on: .cluster, ResourceType.clusterName, audit: .probe)
    }

    /// Whether it has the client id of a broker's connection to another node, and the rights of a node.
    var isFromNode: Bool {
        guard let id = self.caller.clientID else { return false }
        let isNamed = id.hasPrefix("broker-") && id.dropFirst("broker-".count).first?.isNumber == true
        return (isNamed || id == "apus-dead-letters")
            && self.allows(.clusterAction, on: .cluster, ResourceType.clusterName, audit: .probe)
    }

    /// The authorization error for a resource; nil if the caller is authorized.
    ///
    /// `AccessTable` must have an entry for the API and the resource type.
    package func denial(_ type: ResourceType, _ name: String) -> ErrorCode? {
        self.allowsNeed(type, name, audit: .request) ? nil : AccessNeed.denial(of: type)
    }

    /// Whether a response that lists all resources of a type may contain this one. Omitted resources are not logged as
    /// denied.
    package func mayList(_ type: ResourceType, _ name: String) -> Bool {
        self.allowsNeed(type, name, audit: .probe)
    }

    /// The authorization error for a request that requires a cluster operation; nil if the caller is authorized.
    package func clusterDenial() -> ErrorCode? { self.denial(.cluster, ResourceType.clusterName) }

    /// Whether the caller is allowed `operation`. For checks that `AccessTable` does not contain.
    package func allows(
        _ operation: AccessOperation, on type: ResourceType, _ name: String, audit: AccessControl.Audit = .request
    ) -> Bool {
        let access = self.caller.identity.access
        guard access.isEnabled else { return true }
        let question = AccessControl.Question(
            api: self.apiKey, operation: operation, type: type, name: name)
        return access.allows(question, to: self.caller.identity, audit: audit)
    }

    /// Whether the caller is allowed `operation` on any resource of `type`.
    package func allowsAny(_ operation: AccessOperation, on type: ResourceType) -> Bool {
        self.caller.identity.access.allowsAny(operation, to: self.caller.identity, on: type)
    }

    /// The authorized cluster operations for a response; none if the caller is not allowed to describe the cluster.
    package func authorizedClusterOperations() -> Int32 {
        let name = ResourceType.clusterName
        guard self.allows(.describe, on: .cluster, name, audit: .probe) else { return 0 }
        return self.authorizedOperations(on: .cluster, name)
    }

    /// The authorized operations on a resource as a bit field (KIP-430).
    package func authorizedOperations(on type: ResourceType, _ name: String) -> Int32 {
        let allowed = self.caller.identity.access.operations(allowedTo: self.caller.identity, on: type, name)
        return Int32(truncatingIfNeeded: allowed.intersection(.known(to: type)).rawValue)
    }

    private func allowsNeed(_ type: ResourceType, _ name: String, audit: AccessControl.Audit) -> Bool {
        guard self.caller.identity.access.isEnabled else { return true }
        guard let need = AccessTable.need(of: self.apiKey, on: type) else {
            preconditionFailure("AccessTable has no entry for \(self.apiKey) and \(type)")
        }
        if need.isCoveredByCluster,
            self.allows(need.operation, on: .cluster, ResourceType.clusterName, audit: .probe)
        {
            return true
        }
        return self.allows(need.operation, on: type, name, audit: audit)
    }
}

extension Request {
    /// The authorization error for the configuration of a resource; nil if the caller is authorized or if the resource
    /// type has no configuration.
    package func configDenial(_ type: Int8, _ name: String) -> ErrorCode? {
        switch ConfigResource.Kind(rawValue: type) {
        case .topic: return self.denial(.topic, name)
        case .group: return self.denial(.group, name)
        case .role:
            // Like ACLs. With AlterConfigs alone, a caller could give itself any role.
            let operation: AccessOperation = self.apiKey == .describeConfigs ? .describe : .alter
            return self.allows(operation, on: .cluster, ResourceType.clusterName) ? nil : .clusterAuthorizationFailed
        case .broker, .brokerLogger, .clientMetrics: return self.clusterDenial()
        default: return nil
        }
    }
}
