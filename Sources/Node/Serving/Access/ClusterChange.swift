import Core
package import Messages
import Metadata

/// A request for an administrative change of the cluster, which is logged with its result.
package protocol ClusterChange {
    /// The changed resources, such as `topic:orders`. Empty if the request only validates. Never contains secrets.
    var subjects: [String] { get }
}

/// What is logged about one such request, without its outcome.
package struct ClusterChangeSummary: Sendable {
    /// The maximum number of resources whose rules are logged.
    static let subjectsMax = 10

    /// The changed resources; empty if the request changes nothing.
    let subjects: [String]
    /// The rules that allowed or denied the change.
    let rules: String

    package init(_ subjects: [String], rules: String) {
        self.subjects = subjects
        self.rules = rules
    }

    /// The resources of each line. Changed resources are all named, so that a request cannot hide one behind others.
    static func lines(of subjects: [String], isComplete: Bool) -> [String] {
        var lines: [String] = []
        var room = 0
        for (index, subject) in subjects.enumerated() {
            let text = AuditText.shortened(subject, to: AuditText.resourcesBytesMax)
            let size = AuditText.size(of: text) + 1
            if size <= room {
                lines[lines.count - 1] += ",\(text)"
            } else if isComplete || lines.isEmpty {
                lines.append(text)
                room = AuditText.resourcesBytesMax
            } else {
                return ["\(lines[0]),and \(subjects.count - index) more"]
            }
            room -= size
        }
        return lines
    }
}

extension DeleteRecordsRequest: ClusterChange {
    package var subjects: [String] { self.topics.map { "topic:\($0.name)" } }
}

extension DeleteGroupsRequest: ClusterChange {
    package var subjects: [String] { self.groupsNames.map { "group:\($0)" } }
}

extension OffsetDeleteRequest: ClusterChange {
    package var subjects: [String] { ["group:\(self.groupId)"] + self.topics.map { "topic:\($0.name)" } }
}

extension AlterShareGroupOffsetsRequest: ClusterChange {
    package var subjects: [String] { ["group:\(self.groupId)"] + self.topics.map { "topic:\($0.topicName)" } }
}

extension DeleteShareGroupOffsetsRequest: ClusterChange {
    package var subjects: [String] { ["group:\(self.groupId)"] + self.topics.map { "topic:\($0.topicName)" } }
}

extension CreateTopicsRequest: ClusterChange {
    package var subjects: [String] { self.validateOnly ? [] : self.topics.map { "topic:\($0.name)" } }
}

extension DeleteTopicsRequest: ClusterChange {
    package var subjects: [String] {
        self.topicNames.map { "topic:\($0)" } + self.topics.map { "topic:\($0.name ?? "\($0.topicId)")" }
    }
}

extension CreatePartitionsRequest: ClusterChange {
    package var subjects: [String] { self.validateOnly ? [] : self.topics.map { "topic:\($0.name)" } }
}

extension AlterConfigsRequest: ClusterChange {
    package var subjects: [String] {
        self.validateOnly ? [] : self.resources.map { ConfigResource.text($0.resourceType, $0.resourceName) }
    }
}

extension IncrementalAlterConfigsRequest: ClusterChange {
    /// A role has one subject for each member, such as `role:ops add User:bob`.
    package var subjects: [String] {
        guard !self.validateOnly else { return [] }
        return self.resources.flatMap { resource -> [String] in
            let text = ConfigResource.text(resource.resourceType, resource.resourceName)
            if resource.resourceType == ConfigResource.Kind.bin.rawValue {
                return resource.configs.map { "\(text) \(($0.value ?? "").auditedName)" }
            }
            guard resource.resourceType == ConfigResource.Kind.role.rawValue else { return [text] }
            // A name with a space could pass for a change of another role.
            guard RoleMember.problem(withRole: resource.resourceName) == nil else { return ["invalid role"] }
            return resource.configs.map {
                "\(text) \($0.configOperation == 0 ? "add" : "remove") \($0.name.auditedName)"
            }
        }
    }
}

extension ConfigResource {
    static func text(_ type: Int8, _ name: String) -> String {
        let kind =
            switch Kind(rawValue: type) {
            case .topic: "topic"
            case .broker: "broker"
            case .brokerLogger: "broker-logger"
            case .clientMetrics: "client-metrics"
            case .group: "group"
            case .role: "role"
            case .bin: "bin"
            default: "type-\(type)"
            }
        return "\(kind):\(name.isEmpty ? "<default>" : name)"
    }
}

extension ElectLeadersRequest: ClusterChange {
    package var subjects: [String] { self.topicPartitions.map { $0.map { "topic:\($0.topic)" } } ?? ["all topics"] }
}

extension AlterPartitionReassignmentsRequest: ClusterChange {
    package var subjects: [String] { self.topics.map { "topic:\($0.name)" } }
}

extension UpdateFeaturesRequest: ClusterChange {
    package var subjects: [String] { self.validateOnly ? [] : self.featureUpdates.map { "feature:\($0.feature)" } }
}

extension AddRaftVoterRequest: ClusterChange {
    package var subjects: [String] { ["voter:\(self.voterId)@\(self.voterDirectoryId)"] }
}

extension RemoveRaftVoterRequest: ClusterChange {
    package var subjects: [String] { ["voter:\(self.voterId)@\(self.voterDirectoryId)"] }
}

extension UnregisterBrokerRequest: ClusterChange {
    package var subjects: [String] { ["broker:\(self.brokerId)"] }
}

extension UnregisterControllerRequest: ClusterChange {
    package var subjects: [String] { ["controller:\(self.controllerId)"] }
}

extension CreateAclsRequest: ClusterChange {
    package var subjects: [String] {
        self.creations.map { creation in
            var entry = AccessControlEntry(creation)
            (entry.principal, entry.resourceName) = (entry.principal.auditedName, entry.resourceName.auditedName)
            entry.host = entry.host.auditedHost
            return "acl:\(entry)"
        }
    }
}

extension DeleteAclsRequest: ClusterChange {
    package var subjects: [String] {
        self.filters.map { requested in
            var filter = AccessControlFilter(requested)
            (filter.principal, filter.resourceName) = (filter.principal?.auditedName, filter.resourceName?.auditedName)
            filter.host = filter.host?.auditedHost
            return "acl:\(filter)"
        }
    }
}

extension String {
    fileprivate var auditedName: String { AuditText.shortened(self, to: AuditText.nameBytesMax) }

    /// No valid host is longer.
    fileprivate var auditedHost: String { AuditText.shortened(self, to: 64) }
}

extension AlterUserScramCredentialsRequest: ClusterChange {
    package var subjects: [String] {
        self.deletions.map { "user:\($0.name)" } + self.upsertions.map { "user:\($0.name)" }
    }
}

extension AlterClientQuotasRequest: ClusterChange {
    package var subjects: [String] {
        guard !self.validateOnly else { return [] }
        return self.entries.map { entry in
            "quota:\(ClientQuotaEntity(entry.entity.map { .init(type: $0.entityType, name: $0.entityName?.auditedName) }))"
        }
    }
}
