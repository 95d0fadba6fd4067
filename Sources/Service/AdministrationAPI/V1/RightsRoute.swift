import API
import Core
import Metadata

/// `GET /apus/v1/rights`: what the caller may do, so that a client can offer only that.
enum RightsRoute {
    private static let operations: [AccessOperation] = [
        .read, .write, .create, .delete, .alter, .describe, .describeConfigs, .alterConfigs,
    ]

    private static let output = Output<[AccessOperation]>.object("Rights") { o in
        o.field("operations", Output<String>.oneOf(Self.operations.map(\.description)).list) { $0.map(\.description) }
    }

    static let route = V1.route(
        .get, "/rights", id: "getRights", tag: "Access", "List the operations that the caller may perform."
    ) { r in
        let type = r.query("resource_type", ACLWords.resourceType)
        let name = r.query("resource_name", optional: .string, "Default: at least one resource of the type.")
        r.discussion = "Needs no right. The answer does not depend on whether the resource exists."
        return r.returns(Self.output) { call in
            Self.operations.filter { Self.allows($0, on: call[type], call[name], call) }
        }
    }

    private static func allows(
        _ operation: AccessOperation, on type: ResourceType, _ name: String?, _ call: Call
    ) -> Bool {
        if type == .cluster { return call.allows(operation, on: .cluster) }
        if let name { return call.allows(operation, on: type, name) }
        guard let authorizer = call.node.authorizer else { return true }
        return authorizer.allowsAny(operation, by: call.subject, on: type, in: call.node.image.accessControl)
    }
}
