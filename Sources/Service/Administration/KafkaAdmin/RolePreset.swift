package import Client
import Core
package import Metadata

/// The ACLs of a ready-made role.
package enum RolePreset: String, CaseIterable, Sendable {
    /// Sees everything except records, because topics such as those of Kafka Connect contain passwords.
    case viewer
    /// Does everything with the topics, groups and transactional ids of a prefix.
    case developer
    /// Does everything except what only brokers do.
    case `operator`

    /// The ACLs for a role of this kind, sorted.
    ///
    /// - Throws: `invalidArgument` for an invalid name, or a prefix that is missing, invalid or of no use.
    package func entries(ofRole role: String, prefix: String?) throws(ClientError) -> [AccessControlEntry] {
        if let problem = RoleMember.problem(withRole: role) ?? self.problem(withPrefix: prefix) {
            throw ClientError(.invalidArgument, problem)
        }
        let principal = Principal(type: Principal.roleType, name: role).description
        var entries: [AccessControlEntry] = []
        for type in [ResourceType.topic, .group, .transactionalID, .cluster] {
            let name = type == .cluster ? ResourceType.clusterName : prefix ?? AccessControlEntry.wildcard
            for operation in self.operations(on: type) {
                entries.append(
                    AccessControlEntry(
                        resourceType: type, resourceName: name, patternType: prefix == nil ? .literal : .prefixed,
                        principal: principal, host: AccessControlEntry.wildcard, operation: operation,
                        permission: .allow))
            }
        }
        return entries.sorted()
    }

    private func operations(on type: ResourceType) -> [AccessOperation] {
        switch self {
        case .viewer: return type == .transactionalID ? [.describe] : [.describe, .describeConfigs]
        case .developer: return type == .cluster ? [] : [.all]
        case .operator: return type == .cluster ? [.create, .alter, .alterConfigs] : [.all]
        }
    }

    private func problem(withPrefix prefix: String?) -> String? {
        guard self == .developer else { return prefix == nil ? nil : "only the preset developer has a prefix" }
        guard let prefix, !prefix.isEmpty else { return "the preset developer needs a prefix, such as 'shop.'" }
        let isPlain = prefix.utf8.allSatisfy { $0 < 128 }
        guard isPlain, prefix.utf8.count <= TopicPartition.topicLengthMax,
            prefix.allSatisfy({ $0.isLetter || $0.isNumber || "._-".contains($0) })
        else { return "the prefix must be the start of a topic name, such as 'shop.', without *" }
        return prefix == "_" || prefix.hasPrefix("__") ? "the prefix would cover internal topics; choose another" : nil
    }
}
