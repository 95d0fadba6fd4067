/// The resource type of an ACL, with Kafka's code. Unknown codes are preserved.
package struct ResourceType: RawRepresentable, Hashable, Sendable, Comparable {
    package var rawValue: Int8

    package init(rawValue: Int8) {
        self.rawValue = rawValue
    }

    package static let unknown = ResourceType(rawValue: 0)
    /// Only in filters: every type.
    package static let any = ResourceType(rawValue: 1)
    package static let topic = ResourceType(rawValue: 2)
    package static let group = ResourceType(rawValue: 3)
    package static let cluster = ResourceType(rawValue: 4)
    package static let transactionalID = ResourceType(rawValue: 5)
    package static let delegationToken = ResourceType(rawValue: 6)
    package static let user = ResourceType(rawValue: 7)

    /// The name of the only resource of type cluster.
    package static let clusterName = "kafka-cluster"

    package static func < (lhs: ResourceType, rhs: ResourceType) -> Bool { lhs.rawValue < rhs.rawValue }
}

/// How the resource name of an ACL is matched (KIP-290).
package struct PatternType: RawRepresentable, Hashable, Sendable, Comparable {
    package var rawValue: Int8

    package init(rawValue: Int8) {
        self.rawValue = rawValue
    }

    package static let unknown = PatternType(rawValue: 0)
    /// Only in filters: ACLs with exactly this name, literal or prefixed.
    package static let any = PatternType(rawValue: 1)
    /// Only in filters: all ACLs that apply to the name.
    package static let match = PatternType(rawValue: 2)
    /// The resource with this name; `*` matches all.
    package static let literal = PatternType(rawValue: 3)
    /// All resources with this prefix.
    package static let prefixed = PatternType(rawValue: 4)

    package static func < (lhs: PatternType, rhs: PatternType) -> Bool { lhs.rawValue < rhs.rawValue }
}

/// An operation on a resource.
package struct AccessOperation: RawRepresentable, Hashable, Sendable, Comparable {
    package var rawValue: Int8

    package init(rawValue: Int8) {
        self.rawValue = rawValue
    }

    package static let unknown = AccessOperation(rawValue: 0)
    /// Only in filters: every operation.
    package static let any = AccessOperation(rawValue: 1)
    /// All operations.
    package static let all = AccessOperation(rawValue: 2)
    package static let read = AccessOperation(rawValue: 3)
    package static let write = AccessOperation(rawValue: 4)
    package static let create = AccessOperation(rawValue: 5)
    package static let delete = AccessOperation(rawValue: 6)
    package static let alter = AccessOperation(rawValue: 7)
    package static let describe = AccessOperation(rawValue: 8)
    package static let clusterAction = AccessOperation(rawValue: 9)
    package static let describeConfigs = AccessOperation(rawValue: 10)
    package static let alterConfigs = AccessOperation(rawValue: 11)
    package static let idempotentWrite = AccessOperation(rawValue: 12)
    package static let createTokens = AccessOperation(rawValue: 13)
    package static let describeTokens = AccessOperation(rawValue: 14)
    package static let twoPhaseCommit = AccessOperation(rawValue: 15)

    package static func < (lhs: AccessOperation, rhs: AccessOperation) -> Bool { lhs.rawValue < rhs.rawValue }
}

/// Whether an entry allows or denies.
package struct AccessPermission: RawRepresentable, Hashable, Sendable, Comparable {
    package var rawValue: Int8

    package init(rawValue: Int8) {
        self.rawValue = rawValue
    }

    package static let unknown = AccessPermission(rawValue: 0)
    /// Only in filters: both.
    package static let any = AccessPermission(rawValue: 1)
    package static let deny = AccessPermission(rawValue: 2)
    package static let allow = AccessPermission(rawValue: 3)

    package static func < (lhs: AccessPermission, rhs: AccessPermission) -> Bool { lhs.rawValue < rhs.rawValue }
}
