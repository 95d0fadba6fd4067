import ApusCore
import Authorization
import ClusterMetadata
import KafkaProtocol

/// A request for an administrative change of the cluster, which is logged with its result.
protocol ClusterChange {
    /// The changed resources, such as `topic:orders`. Empty if the request only validates. Never contains secrets.
    var subjects: [String] { get }
}

/// The log line for one such request, without its outcome.
struct ClusterChangeSummary: Sendable {
    /// The maximum number of resources in a line.
    static let subjectsMax = 10
    /// The maximum length of a resource in characters.
    private static let subjectLengthMax = 100

    /// The changed resources; nil if the request changes nothing.
    let subjects: String?
    /// The rules that allowed or denied the change.
    let rules: String

    init(_ subjects: [String], rules: String) {
        var text = subjects.prefix(Self.subjectsMax).map { String($0.prefix(Self.subjectLengthMax)) }
        if subjects.count > text.count { text.append("and \(subjects.count - text.count) more") }
        self.subjects = subjects.isEmpty ? nil : text.joined(separator: ",")
        self.rules = rules
    }
}

extension Request {
    /// The rules that decide about the change in `message`. Call it before the change.
    func rules(deciding message: some KafkaRequest) -> String {
        self.caller.identity.access.rules(deciding: message, by: self.caller.identity, api: self.apiKey)
    }

    /// Prepares the log line of a change. Call it before the change.
    func summary(of message: some KafkaRequest & ClusterChange) -> ClusterChangeSummary {
        ClusterChangeSummary(message.subjects, rules: self.rules(deciding: message))
    }

    /// Logs a change with the error codes of its response.
    func note(_ change: ClusterChangeSummary, response: some KafkaResponse) {
        var errors: [ErrorCode] = []
        response.reportErrors { errors.append($0) }
        self.caller.identity.access.noteChange(change, errors: errors, by: self.caller.identity, api: self.apiKey)
    }
}

extension DeleteRecordsRequest: ClusterChange {
    var subjects: [String] { self.topics.map { "topic:\($0.name)" } }
}

extension DeleteGroupsRequest: ClusterChange {
    var subjects: [String] { self.groupsNames.map { "group:\($0)" } }
}

extension OffsetDeleteRequest: ClusterChange {
    var subjects: [String] { ["group:\(self.groupId)"] + self.topics.map { "topic:\($0.name)" } }
}

extension CreateTopicsRequest: ClusterChange {
    var subjects: [String] { self.validateOnly ? [] : self.topics.map { "topic:\($0.name)" } }
}

extension DeleteTopicsRequest: ClusterChange {
    var subjects: [String] {
        self.topicNames.map { "topic:\($0)" } + self.topics.map { "topic:\($0.name ?? "\($0.topicId)")" }
    }
}

extension CreatePartitionsRequest: ClusterChange {
    var subjects: [String] { self.validateOnly ? [] : self.topics.map { "topic:\($0.name)" } }
}

extension AlterConfigsRequest: ClusterChange {
    var subjects: [String] {
        self.validateOnly ? [] : self.resources.map { ConfigResource.text($0.resourceType, $0.resourceName) }
    }
}

extension IncrementalAlterConfigsRequest: ClusterChange {
    var subjects: [String] {
        self.validateOnly ? [] : self.resources.map { ConfigResource.text($0.resourceType, $0.resourceName) }
    }
}

extension ConfigResource {
    fileprivate static func text(_ type: Int8, _ name: String) -> String {
        let kind =
            switch Kind(rawValue: type) {
            case .topic: "topic"
            case .broker: "broker"
            case .brokerLogger: "broker-logger"
            case .clientMetrics: "client-metrics"
            case .group: "group"
            default: "type-\(type)"
            }
        return "\(kind):\(name.isEmpty ? "<default>" : name)"
    }
}

extension ElectLeadersRequest: ClusterChange {
    var subjects: [String] { self.topicPartitions.map { $0.map { "topic:\($0.topic)" } } ?? ["all topics"] }
}

extension AlterPartitionReassignmentsRequest: ClusterChange {
    var subjects: [String] { self.topics.map { "topic:\($0.name)" } }
}

extension UpdateFeaturesRequest: ClusterChange {
    var subjects: [String] { self.validateOnly ? [] : self.featureUpdates.map { "feature:\($0.feature)" } }
}

extension UnregisterBrokerRequest: ClusterChange {
    var subjects: [String] { ["broker:\(self.brokerId)"] }
}

extension CreateAclsRequest: ClusterChange {
    var subjects: [String] {
        self.creations.map { "acl:\(ResourceType(rawValue: $0.resourceType)):\($0.resourceName):\($0.principal)" }
    }
}

extension DeleteAclsRequest: ClusterChange {
    var subjects: [String] {
        self.filters.map {
            "acl:\(ResourceType(rawValue: $0.resourceTypeFilter)):\($0.resourceNameFilter ?? "*"):"
                + ($0.principalFilter ?? "*")
        }
    }
}

extension AlterUserScramCredentialsRequest: ClusterChange {
    var subjects: [String] { self.deletions.map { "user:\($0.name)" } + self.upsertions.map { "user:\($0.name)" } }
}

extension AlterClientQuotasRequest: ClusterChange {
    var subjects: [String] {
        guard !self.validateOnly else { return [] }
        return self.entries.map { entry in
            "quota:\(ClientQuotaEntity(entry.entity.map { .init(type: $0.entityType, name: $0.entityName) }))"
        }
    }
}
