package import API
package import Administration
import Client
import Core
import Metadata

/// Roles with their members and ACLs.
package enum RoleRoutes {
    static let all = [Self.list, Self.change, Self.delete]

    /// A role in the API and in `apus roles list --json`.
    package static let role = Output<DescribedRole>.object("Role") { o in
        o.field("name", .string) { $0.name }
        o.field("members", .string.list) { $0.members.map(\.description) }
        o.field("acls", ACLWords.output.list) { $0.entries }
    }

    private static let page = Output<(page: Page<DescribedRole>, isEnabled: Bool)>.object("RolePage") { o in
        o.include(Self.role.page("RolePage")) { $0.page }
        o.field("enabled", .bool, "False if the node has no authorizer and allows everything.") { $0.isEnabled }
    }

    private static let name = Input<String>.text(1...249).map { text throws(APIError) -> String in
        if let problem = RoleMember.problem(withRole: text) { throw .invalid(problem) }
        return text
    }

    private static let member = Inputs.principal.map { principal throws(APIError) -> Principal in
        if let problem = RoleMember(role: "any", member: principal).problem { throw .invalid(problem) }
        return principal
    }

    /// The members of one change must fit into a batch of the metadata log.
    private static let members = Self.member.list(0...1000)

    private static let list = V1.route(.get, "/roles", id: "listRoles", tag: "Access", "List roles.") { r in
        let search = r.search()
        let paging = r.paging()
        return r.returns(Self.page) { call in
            let isEnabled = call.node.authorizer != nil
            let roles = isEnabled ? try await call.admin.roles() : []
            let found = roles.filter { role in
                call[search].matches(role.name) || role.members.contains { call[search].matches($0.description) }
            }
            return (paging.page(of: found, call), isEnabled)
        }
    }

    private static let change = V1.route(
        .patch, "/roles", id: "changeRole", tag: "Access", "Create a role, or change its members."
    ) { r in
        let name = r.query("name", Self.name)
        let added = r.field("add", Self.members, default: [], "Such as User:bob or Group:ops.")
        let removed = r.field("remove", Self.members, default: [])
        let preset = r.field("preset", optional: Input<RolePreset>.cases(), "Adds the ACLs of a ready-made role.")
        let prefix = r.field("prefix", optional: .text(1...249), "For the preset developer.")
        r.authorize { call in try call.require(.alter, on: .cluster) }
        return r.returnsNothing { call in
            let entries = try Self.entries(of: call[preset], role: call[name], prefix: call[prefix])
            if entries.isEmpty, call[added].isEmpty, call[removed].isEmpty {
                throw APIError.invalid("one of add, remove and preset is required", field: "body")
            }
            if !entries.isEmpty, let refusal = try await call.admin.presetRefusal() { throw APIError.conflict(refusal) }
            try await call.admin.changeRole(call[name], adding: call[added], removing: call[removed], granting: entries)
        }
    }

    private static func entries(
        of preset: RolePreset?, role: String, prefix: String?
    ) throws(APIError) -> [AccessControlEntry] {
        guard let preset else {
            guard prefix == nil else { throw .invalid("needs the preset developer", field: "prefix") }
            return []
        }
        do throws(ClientError) {
            return try preset.entries(ofRole: role, prefix: prefix)
        } catch {
            throw .invalid(error.message, field: "prefix")
        }
    }

    private static let delete = V1.route(
        .delete, "/roles", id: "deleteRole", tag: "Access", "Remove the members and the ACLs of a role."
    ) { r in
        let name = r.query("name", Self.name)
        return r.returnsNothing { call in
            guard try await call.admin.deleteRole(call[name]) else {
                throw APIError.notFound("there is no such role", field: "name")
            }
        }
    }
}
