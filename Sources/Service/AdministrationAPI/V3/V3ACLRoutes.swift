import API
import Administration
import Client
import Core
import Metadata

/// ACLs in REST v3.
enum V3ACLRoutes {
    static let all = [Self.list, Self.create, Self.createBatch, Self.delete]

    private static let acl = V3Resource<AccessControlEntry>("KafkaAcl", at: Self.locate) { $0.include(ACLWords.output) }
    private static let entry = ACLWords.entry("KafkaAclDraft", hasDefaults: false)

    /// The URL of an ACL is the search that finds it.
    private static func locate(_ cluster: V3Location, _ entry: AccessControlEntry) -> V3Location {
        let query = [
            "resource_type=\(entry.resourceType)", "resource_name=\(entry.resourceName.percentEncoded)",
            "pattern_type=\(entry.patternType)", "principal=\(entry.principal.percentEncoded)",
            "host=\(entry.host.percentEncoded)", "operation=\(entry.operation)", "permission=\(entry.permission)",
        ]
        return cluster.appending(path: "/acls?" + query.joined(separator: "&"), name: "/acls")
    }

    private static let list = V3.route(
        .get, "/acls", id: "getKafkaAcls", tag: "ACLs", "List the ACLs that match a filter."
    ) { r in
        let filter = ACLWords.filter(&r)
        return r.returnsList(of: Self.acl) { call in try await call.admin.accessControlEntries(filter(call)) }
    }

    private static let create = V3.route(.post, "/acls", id: "createKafkaAcls", tag: "ACLs", "Add an ACL.") { r in
        let (entry, created) = (r.body(Self.entry), r.emptyResponse(status: 201))
        return r.handles { call in
            try await call.admin.createAccessControlEntries([call[entry]])
            try await call.send(
                (), as: created, headers: [("Location", Self.locate(V3Location(call), call[entry]).url)])
        }
    }

    private static let createBatch = V3.route(
        .post, "/acls:batch", id: "batchCreateKafkaAcls", tag: "ACLs", "Add ACLs."
    ) { r in
        let (entries, created) = (r.field("data", Self.entry.list(0...Inputs.countMax)), r.emptyResponse(status: 201))
        r.blame("data", for: .invalidRequest)
        r.authorizeLargeBodies { call in try call.require(.alter, on: .cluster) }
        return r.handles { call in
            try await call.admin.createAccessControlEntries(call[entries])
            try await call.send((), as: created)
        }
    }

    private static let delete = V3.route(
        .delete, "/acls", id: "deleteKafkaAcls", tag: "ACLs", "Remove the ACLs that match a filter."
    ) { r in
        let filter = ACLWords.filter(
            &r, requiring: ["resource_type", "pattern_type", "operation", "permission"], deletes: true)
        return r.returns(Self.acl.output.data("KafkaDeletedAcls")) { call in
            let cluster = V3Location(call)
            return try await call.admin.deleteAccessControlEntries([filter(call)]).map {
                V3Item(cluster: cluster, value: $0)
            }
        }
    }
}
