package import Client
import Core
import Metadata

// ACLs and roles name a user, so they outlast its passwords.
extension Admin {
    /// Counts the ACLs and roles of a name that has no password, as in `2 ACLs and 1 role`; nil if a user has the name,
    /// or if a new one would inherit nothing.
    ///
    /// - Throws: `refused` without Describe on the cluster, or the errors of `ClusterClient.request`.
    package func inheritance(of user: String) async throws(ClientError) -> String? {
        guard let rights = try await self.rights(of: Principal(type: Principal.userType, name: user)),
            try await !self.scramUsers().contains(where: { ExactText($0.name) == ExactText(user) })
        else { return nil }
        let counts = [(rights.aclCount, "ACL"), (rights.roles.count, "role")].filter { $0.0 > 0 }
        return counts.map { "\($0.0) \($0.1)\($0.0 == 1 ? "" : "s")" }.joined(separator: " and ")
    }

    /// Takes a user out of its roles, and deletes its ACLs. Returns false if it had neither.
    ///
    /// - Throws: `refused`, or the errors of `ClusterClient.request`. A repetition removes what is left.
    package func removeRights(of user: String) async throws(ClientError) -> Bool {
        let principal = Principal(type: Principal.userType, name: user)
        guard let rights = try await self.rights(of: principal) else { return false }
        for role in rights.roles { try await self.changeRole(role, removing: [principal]) }
        _ = try await self.deleteAccessControlEntries([AccessControlFilter(principal: principal.description)])
        return true
    }

    /// Nil if there are none. The ACLs of `User:*` belong to no user.
    private func rights(of user: Principal) async throws(ClientError) -> (aclCount: Int, roles: [String])? {
        guard user.name != AccessControlEntry.wildcard else { return nil }
        do throws(ClientError) {
            let entries = try await self.accessControlEntries(AccessControlFilter(principal: user.description))
            let roles: [String] = try await self.roleMembers().filter { $0.member == user }.map(\.role)
            return entries.isEmpty && roles.isEmpty ? nil : (entries.count, roles)
        } catch {
            guard error.code == .refused(.securityDisabled) else { throw error }
            return nil
        }
    }
}
