package import Messages

extension AccessControlEntry {
    package init(_ creation: CreateAclsRequest.AclCreation) {
        self.init(
            resourceType: ResourceType(rawValue: creation.resourceType), resourceName: creation.resourceName,
            patternType: PatternType(rawValue: creation.resourcePatternType), principal: creation.principal,
            host: creation.host, operation: AccessOperation(rawValue: creation.operation),
            permission: AccessPermission(rawValue: creation.permissionType))
    }
}

extension AccessControlFilter {
    package init(_ filter: DeleteAclsRequest.DeleteAclsFilter) {
        self.init(
            resourceType: ResourceType(rawValue: filter.resourceTypeFilter), resourceName: filter.resourceNameFilter,
            patternType: PatternType(rawValue: filter.patternTypeFilter), principal: filter.principalFilter,
            host: filter.hostFilter, operation: AccessOperation(rawValue: filter.operation),
            permission: AccessPermission(rawValue: filter.permissionType))
    }
}

extension CreateDelegationTokenRequest {
    /// The owner of the new token: `requester`, unless the request names another principal.
    package func owner(or requester: Principal) -> Principal {
        guard let name = self.ownerPrincipalName, !name.isEmpty else { return requester }
        return Principal(type: self.ownerPrincipalType ?? "", name: name)
    }
}
