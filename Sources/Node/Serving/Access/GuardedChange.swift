import Core
import Messages
import Metadata

/// A request for a change that is authorized for each of its resources, and not as a whole.
protocol GuardedChange {
    /// The resources whose ACLs decide whether `principal` may make the change.
    func guardedResources(for principal: Principal, in image: MetadataImage) -> [GuardedResource]
}

/// A resource whose ACLs decide about a change.
struct GuardedResource {
    let type: ResourceType
    let name: String
    /// The required operation, if it is not the one in `AccessTable`.
    var operation: AccessOperation?

    static let cluster = GuardedResource(type: .cluster, name: ResourceType.clusterName)

    static func topic(_ name: String) -> GuardedResource { GuardedResource(type: .topic, name: name) }

    static func group(_ name: String) -> GuardedResource { GuardedResource(type: .group, name: name) }

    static func config(_ type: Int8, _ name: String) -> GuardedResource {
        switch ConfigResource.Kind(rawValue: type) {
        case .topic: .topic(name)
        case .bin: GuardedResource(type: .topic, name: name, operation: .delete)
        case .group: .group(name)
        case .role: GuardedResource(type: .cluster, name: ResourceType.clusterName, operation: .alter)
        default: .cluster
        }
    }
}

extension CreateTopicsRequest: GuardedChange {
    func guardedResources(for principal: Principal, in image: MetadataImage) -> [GuardedResource] {
        self.topics.map { .topic($0.name) }
    }
}

extension DeleteTopicsRequest: GuardedChange {
    func guardedResources(for principal: Principal, in image: MetadataImage) -> [GuardedResource] {
        let names: [String] = self.topics.compactMap { $0.name ?? image.topic(id: $0.topicId)?.name }
        return (self.topicNames + names).map { .topic($0) }
    }
}

extension CreatePartitionsRequest: GuardedChange {
    func guardedResources(for principal: Principal, in image: MetadataImage) -> [GuardedResource] {
        self.topics.map { .topic($0.name) }
    }
}

extension DeleteRecordsRequest: GuardedChange {
    func guardedResources(for principal: Principal, in image: MetadataImage) -> [GuardedResource] {
        self.topics.map { .topic($0.name) }
    }
}

extension AlterConfigsRequest: GuardedChange {
    func guardedResources(for principal: Principal, in image: MetadataImage) -> [GuardedResource] {
        self.resources.map { .config($0.resourceType, $0.resourceName) }
    }
}

extension IncrementalAlterConfigsRequest: GuardedChange {
    func guardedResources(for principal: Principal, in image: MetadataImage) -> [GuardedResource] {
        self.resources.map { .config($0.resourceType, $0.resourceName) }
    }
}

extension DeleteGroupsRequest: GuardedChange {
    func guardedResources(for principal: Principal, in image: MetadataImage) -> [GuardedResource] {
        self.groupsNames.map { .group($0) }
    }
}

extension OffsetDeleteRequest: GuardedChange {
    func guardedResources(for principal: Principal, in image: MetadataImage) -> [GuardedResource] {
        [GuardedResource.group(self.groupId)] + self.topics.map { GuardedResource.topic($0.name) }
    }
}

extension AlterShareGroupOffsetsRequest: GuardedChange {
    func guardedResources(for principal: Principal, in image: MetadataImage) -> [GuardedResource] {
        [GuardedResource.group(self.groupId)] + self.topics.map { GuardedResource.topic($0.topicName) }
    }
}

extension DeleteShareGroupOffsetsRequest: GuardedChange {
    func guardedResources(for principal: Principal, in image: MetadataImage) -> [GuardedResource] {
        [GuardedResource.group(self.groupId)] + self.topics.map { GuardedResource.topic($0.topicName) }
    }
}

extension CreateDelegationTokenRequest: GuardedChange {
    func guardedResources(for principal: Principal, in image: MetadataImage) -> [GuardedResource] {
        let owner = self.owner(or: principal)
        return owner == principal ? [] : [GuardedResource(type: .user, name: owner.description)]
    }
}
