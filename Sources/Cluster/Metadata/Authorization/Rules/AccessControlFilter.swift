import Core

/// Selects ACLs for DescribeAcls and DeleteAcls. Nil and ANY match everything.
package struct AccessControlFilter: Hashable, Sendable {
    package var resourceType: ResourceType
    package var resourceName: String?
    package var patternType: PatternType
    package var principal: String?
    package var host: String?
    package var operation: AccessOperation
    package var permission: AccessPermission

    package init(
        resourceType: ResourceType = .any, resourceName: String? = nil, patternType: PatternType = .any,
        principal: String? = nil, host: String? = nil, operation: AccessOperation = .any,
        permission: AccessPermission = .any
    ) {
        self.resourceType = resourceType
        self.resourceName = resourceName
        self.patternType = patternType
        self.principal = principal
        self.host = host
        self.operation = operation
        self.permission = permission
    }

    /// False if a field has an invalid code.
    package var isKnown: Bool {
        self.resourceType.isKnown && self.patternType.isKnown && self.operation.isKnown && self.permission.isKnown
    }

    /// The operation ALL matches only ACLs with ALL.
    package func matches(_ entry: AccessControlEntry) -> Bool {
        guard self.resourceType == .any || self.resourceType == entry.resourceType,
            self.operation == .any || self.operation == entry.operation,
            self.permission == .any || self.permission == entry.permission
        else { return false }
        if let principal = self.principal, ExactText(principal) != ExactText(entry.principal) { return false }
        if let host = self.host, ExactText(host) != ExactText(entry.host) { return false }
        return self.matchesName(entry)
    }

    private func matchesName(_ entry: AccessControlEntry) -> Bool {
        guard self.patternType == .any || self.patternType == .match || self.patternType == entry.patternType else {
            return false
        }
        guard let name = self.resourceName else { return true }
        if ExactText(name) == ExactText(entry.resourceName) { return true }
        guard self.patternType == .match else { return false }
        switch entry.patternType {
        case .literal: return entry.resourceName == AccessControlEntry.wildcard
        case .prefixed: return name.utf8.starts(with: entry.resourceName.utf8)
        default: return false
        }
    }
}

extension AccessControlFilter: CustomStringConvertible {
    /// Like an ACL, with `ANY` for the names that are not restricted.
    package var description: String {
        AccessControlEntry(
            resourceType: self.resourceType, resourceName: self.resourceName ?? "ANY", patternType: self.patternType,
            principal: self.principal ?? "ANY", host: self.host ?? "ANY", operation: self.operation,
            permission: self.permission
        ).description
    }
}

// Names are compared like in authorization, byte by byte.
extension AccessControlFilter {
    package static func == (lhs: AccessControlFilter, rhs: AccessControlFilter) -> Bool {
        lhs.resourceType == rhs.resourceType && lhs.patternType == rhs.patternType && lhs.operation == rhs.operation
            && lhs.permission == rhs.permission && lhs.names == rhs.names
    }

    package func hash(into hasher: inout Hasher) {
        hasher.combine(self.resourceType.rawValue)
        hasher.combine(self.operation.rawValue)
        hasher.combine(self.names)
    }

    private var names: [ExactText?] { [self.resourceName, self.principal, self.host].map { $0.map(ExactText.init) } }
}
