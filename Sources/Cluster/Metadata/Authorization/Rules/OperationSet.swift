/// Operations as a bit set, as in Kafka's fields for authorized operations (KIP-430).
package struct OperationSet: OptionSet, Hashable, Sendable {
    package var rawValue: UInt32

    package init(rawValue: UInt32) {
        self.rawValue = rawValue
    }

    package init(_ operation: AccessOperation) {
        self.rawValue = (0..<32).contains(operation.rawValue) ? 1 << UInt32(operation.rawValue) : 0
    }

    package init(_ operations: AccessOperation...) {
        self = operations.reduce(into: []) { $0.formUnion(OperationSet($1)) }
    }

    package static let every = OperationSet(rawValue: .max)

    package func allows(_ operation: AccessOperation) -> Bool {
        !self.isDisjoint(with: OperationSet(operation))
    }

    /// The operations that an ACL for `operation` covers. Allowing read, write, delete or alter also allows describe,
    /// and allowing alterConfigs also allows describeConfigs. Denying implies nothing.
    init(coveredBy operation: AccessOperation, _ permission: AccessPermission) {
        switch operation {
        case .all: self = .every
        case .read, .write, .delete, .alter:
            self = permission == .allow ? OperationSet(operation, .describe) : OperationSet(operation)
        case .alterConfigs:
            self = permission == .allow ? OperationSet(operation, .describeConfigs) : OperationSet(operation)
        default: self = OperationSet(operation)
        }
    }

    /// The operations that a resource type supports.
    package static func known(to type: ResourceType) -> OperationSet {
        switch type {
        case .topic:
            OperationSet(.read, .write, .create, .delete, .alter, .describe, .describeConfigs, .alterConfigs)
        case .group: OperationSet(.read, .delete, .describe, .describeConfigs, .alterConfigs)
        case .cluster:
            OperationSet(
                .create, .alter, .describe, .clusterAction, .describeConfigs, .alterConfigs, .idempotentWrite)
        case .transactionalID: OperationSet(.describe, .write, .twoPhaseCommit)
        case .delegationToken: OperationSet(.describe)
        case .user: OperationSet(.createTokens, .describeTokens)
        default: []
        }
    }
}
