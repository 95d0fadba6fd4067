package import API
import Administration
import Client
import Core
package import Metadata

/// ACLs, and why an operation is allowed or denied.
package enum ACLRoutes {
    static let all = [Self.list, Self.create, Self.delete, Self.explain, RightsRoute.route]

    private struct Explanation: Sendable {
        var isAllowed: Bool
        var reason: Reason
        var text: String
        var entry: AccessControlEntry?
        var addressRefusal: String?
        var roles: [String] = []
    }

    private enum Reason: String, CaseIterable, Sendable {
        case noAuthorizer = "no_authorizer"
        case superUser = "super_user"
        case acl
        case noACLForResource = "no_acl_for_resource"
        case noACLAllows = "no_acl_allows"
    }

    private static let page = Output<(page: Page<AccessControlEntry>, isEnabled: Bool)>.object("AclPage") { o in
        o.include(ACLWords.output.page("AclPage")) { $0.page }
        o.field("enabled", .bool, "False if the node has no authorizer and allows everything.") { $0.isEnabled }
    }

    private static let verdict = Output<Explanation>.object("AccessVerdict") { o in
        o.field("allowed", .bool, "What the ACLs decide.") { $0.isAllowed }
        o.field("reason", .cases()) { $0.reason }
        o.field("explanation", .string) { $0.text }
        o.field("acl", ACLWords.output.orNull, "The ACL that decides.") { $0.entry }
        o.field("deciding_principal", .string.orNull, "The user, group or role of that ACL.") { $0.entry?.principal }
    }

    /// What the ACLs decide, in `apus acls explain --json`.
    package static let decision: Output<Authorizer.Decision> = Self.verdict.from { Self.explanation(of: $0) }

    private static let explanation = Output<Explanation>.object("AccessExplanation") { o in
        o.include(Self.verdict) { $0 }
        o.field("roles", .string.list, "The roles of the principal and of its groups.") { $0.roles }
        o.field("address_refusal", .string.orNull, "Why the user cannot connect from the host. Needs DescribeConfigs.")
        {
            $0.addressRefusal
        }
    }

    private static let list = V1.route(.get, "/acls", id: "listAcls", tag: "Access", "List ACLs.") { r in
        let (filter, search, paging) = (ACLWords.filter(&r), r.search(), r.paging())
        return r.returns(Self.page) { call in
            let isEnabled = call.node.authorizer != nil
            let entries = isEnabled ? try await call.admin.accessControlEntries(filter(call)) : []
            let found = entries.filter { call[search].matches($0.resourceName) || call[search].matches($0.principal) }
            return (paging.page(of: found, call), isEnabled)
        }
    }

    private static let create = V1.route(.post, "/acls", id: "createAcls", tag: "Access", "Add ACLs.") { r in
        let entries = r.field(
            "acls", ACLWords.entry("AclDraft", hasDefaults: true).map(Self.effective).list(1...Inputs.countMax))
        r.blame("acls", for: .invalidRequest)
        r.authorizeLargeBodies { call in try call.require(.alter, on: .cluster) }
        return r.returnsNothing { call in try await call.admin.createAccessControlEntries(call[entries]) }
    }

    /// Refuses an ACL that can never match. Kafka stores it, and the mistake shows only as a denial.
    private static func effective(_ entry: AccessControlEntry) throws(APIError) -> AccessControlEntry {
        let type = entry.principal.prefix { $0 != ":" }
        for known in [Principal.userType, Principal.groupType, Principal.roleType]
        where type != known && type.lowercased() == known.lowercased() {
            throw .invalid("must begin with \(known):, in this spelling", field: "principal")
        }
        if entry.host != AccessControlEntry.wildcard, AddressNetwork(entry.host) == nil {
            throw .invalid("must be *, a numeric address or a network, because nothing else matches", field: "host")
        }
        let isWildcard = entry.patternType == .literal && entry.resourceName == AccessControlEntry.wildcard
        if entry.resourceType == .topic, !isWildcard, entry.resourceName.contains("*") {
            throw .invalid(
                "has * only as the whole name; for a prefix use pattern_type PREFIXED", field: "resource_name")
        }
        return entry
    }

    private static let delete = V1.route(
        .delete, "/acls", id: "deleteAcls", tag: "Access", "Remove the ACLs that match a filter."
    ) { r in
        let filter = ACLWords.filter(&r, requiring: ["resource_type"], deletes: true)
        return r.returns(ACLWords.output.data("AclList")) { call in
            try await call.admin.deleteAccessControlEntries([filter(call)])
        }
    }

    private static let explain = V1.route(
        .get, "/acls/explain", id: "explainAccess", tag: "Access", "Show why an operation is allowed or denied."
    ) { r in
        let principal = r.query("principal", Inputs.principal, "Such as User:bob, Group:ops or Role:support.")
        let groups = r.query(
            "groups", optional: .string, "The groups of its login, one a line; default: none, or the caller's own.")
        let (operation, type) = (
            r.query("operation", ACLWords.operation), r.query("resource_type", ACLWords.resourceType)
        )
        let name = r.query("resource_name", optional: .string, "Required for all types but CLUSTER.")
        let addresses = Input<String>.text(1...64).map { text throws(APIError) in
            guard let address = HostAddress(text) else { throw .invalid("must be a numeric address") }
            return address
        }
        let host = r.query("host", optional: addresses, "The address of the client; default: the caller's.")
        r.discussion = "Needs Describe on the cluster."
        return r.returns(Self.explanation) { call in
            guard let name = call[type] == .cluster ? ResourceType.clusterName : call[name] else {
                throw APIError.invalid("is required", field: "resource_name")
            }
            try call.require(.describe, on: .cluster)
            var names = call[principal] == call.subject.principal ? call.subject.groups : []
            if let lines = call[groups] { names = lines.split(whereSeparator: \.isNewline).map { String($0) } }
            let subject = Authorizer.Subject(
                principal: call[principal], host: call[host] ?? call.subject.host, groups: names)
            let decision = call.node.authorizer?
                .explain(call[operation], by: subject, on: call[type], name, in: call.node.image.accessControl)
            var explanation = Self.explanation(of: decision)
            explanation.roles = call.node.image.accessControl.roles(of: subject)
            if subject.principal.type == Principal.userType, call.allows(.describeConfigs, on: .cluster) {
                explanation.addressRefusal = try await AddressLists(call).refusal(of: subject)
            }
            return explanation
        }
    }

    private static func explanation(of decision: Authorizer.Decision?) -> Explanation {
        let isAllowed = decision?.isAllowed ?? true
        switch decision?.reason {
        case nil: return Explanation(isAllowed: true, reason: .noAuthorizer, text: "The node has no authorizer.")
        case .superUser:
            return Explanation(isAllowed: true, reason: .superUser, text: "The principal is in super.users.")
        case .entry(let entry):
            return Explanation(isAllowed: isAllowed, reason: .acl, text: "An ACL decides: \(entry).", entry: entry)
        case .noEntryForResource:
            let text = "The resource has no ACLs, and allow.everyone.if.no.acl.found is \(isAllowed)."
            return Explanation(isAllowed: isAllowed, reason: .noACLForResource, text: text)
        case .noEntryAllows:
            let text = "The resource has ACLs, but none allows this operation to this principal from this host."
            return Explanation(isAllowed: false, reason: .noACLAllows, text: text)
        }
    }
}
