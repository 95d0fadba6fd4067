import Metadata

extension ApplyPlan {
    /// The principals to which an ACL or a role grants something.
    func holders(of resource: Resource) -> [Principal] {
        guard let acl = resource.acl else { return self.hasACL(.allow, of: resource) ? resource.members : [] }
        guard acl.permission == .allow, !Self.isFromFailback(acl), let holder = Principal(acl.principal) else {
            return []
        }
        return [holder]
    }

    /// Whether it is a denial, or a role with one.
    func denies(_ resource: Resource) -> Bool { resource.acl?.permission == .deny || self.hasACL(.deny, of: resource) }

    private func hasACL(_ permission: AccessPermission, of role: Resource) -> Bool {
        role.key.kind == .role && self.rolePermissions[role.key.name]?.contains(permission) == true
    }
}

extension Resource {
    /// The user whose rights are those of the files if they have this resource.
    var declaredUser: Principal? {
        if self.key.kind == .user { return Principal(type: Principal.userType, name: self.key.name) }
        return self.declaresPrincipal ? self.acl.flatMap { Principal($0.principal) } : nil
    }
}
