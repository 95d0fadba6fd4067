import Core

/// An ACL: allows or denies a principal, from a host, an operation on a resource.
package struct AccessControlEntry: Hashable, Sendable {
    package var resourceType: ResourceType
    package var resourceName: String
    package var patternType: PatternType
    /// `Type:name`; `User:*` means every principal.
    package var principal: String
    /// `*`, an address in Java's format, or a network such as `10.0.0.0/8` (KIP-1276).
    package var host: String
    package var operation: AccessOperation
    package var permission: AccessPermission

    /// The principal that matches all.
    package static let everyPrincipal = "User:*"
    /// The host and resource name that match all.
    package static let wildcard = "*"

    package init(
        resourceType: ResourceType, resourceName: String, patternType: PatternType, principal: String, host: String,
        operation: AccessOperation, permission: AccessPermission
    ) {
        self.resourceType = resourceType
        self.resourceName = resourceName
        self.patternType = patternType
        self.principal = principal
        self.host = host
        self.operation = operation
        self.permission = permission
    }

    /// The role that the principal names; nil for other principals, and for a name that no role can have.
    package var role: String? {
        guard let principal = Principal(self.principal), principal.type == Principal.roleType else { return nil }
        return RoleMember.problem(withRole: principal.name) == nil ? principal.name : nil
    }

    /// False if a field has an invalid code.
    package var isKnown: Bool {
        self.resourceType.isKnown && self.patternType.isKnown && self.operation.isKnown && self.permission.isKnown
    }

    /// False if a field has a code that is only valid in filters.
    package var isConcrete: Bool {
        self.resourceType != .any && (self.patternType == .literal || self.patternType == .prefixed)
            && self.operation != .any && self.permission != .any
    }
}

extension AccessControlEntry: CustomStringConvertible {
    package var description: String {
        "\(self.permission) \(self.operation) to \(self.principal) from \(self.host) on "
            + "\(self.resourceType):\(self.patternType):\(self.resourceName)"
    }
}

// Names are compared like in authorization, byte by byte.
extension AccessControlEntry {
    package static func == (lhs: AccessControlEntry, rhs: AccessControlEntry) -> Bool {
        lhs.resourceType == rhs.resourceType && lhs.patternType == rhs.patternType && lhs.operation == rhs.operation
            && lhs.permission == rhs.permission && ExactText(lhs.resourceName) == ExactText(rhs.resourceName)
            && ExactText(lhs.principal) == ExactText(rhs.principal) && ExactText(lhs.host) == ExactText(rhs.host)
    }

    package func hash(into hasher: inout Hasher) {
        hasher.combine(self.resourceType.rawValue)
        hasher.combine(self.operation.rawValue)
        hasher.combine(ExactText(self.resourceName))
        hasher.combine(ExactText(self.principal))
        hasher.combine(ExactText(self.host))
    }
}

extension AccessControlEntry: Comparable {
    /// The order in which ACLs are listed: by resource, principal, host, operation and permission.
    package static func < (lhs: AccessControlEntry, rhs: AccessControlEntry) -> Bool {
        if lhs.resourceType != rhs.resourceType { return lhs.resourceType < rhs.resourceType }
        if ExactText(lhs.resourceName) != ExactText(rhs.resourceName) {
            return ExactText(lhs.resourceName) < ExactText(rhs.resourceName)
        }
        if lhs.patternType != rhs.patternType { return lhs.patternType < rhs.patternType }
        if ExactText(lhs.principal) != ExactText(rhs.principal) {
            return ExactText(lhs.principal) < ExactText(rhs.principal)
        }
        if ExactText(lhs.host) != ExactText(rhs.host) { return ExactText(lhs.host) < ExactText(rhs.host) }
        if lhs.operation != rhs.operation { return lhs.operation < rhs.operation }
        return lhs.permission < rhs.permission
    }
}
