import ApusCore
import ManagementAPI

/// Describes the routes that `ManagementServer` answers before the router, because they concern logins.
enum SessionRoutes {
    static var all: [Route] { [self.methods, self.describe, self.begin, self.end] }

    private static let method = Output<String>.oneOf(["password", "bearer", "certificate", "anonymous"])
    /// The router gets only other spellings of these paths, such as with a slash at the end.
    private static let misspelled = APIError.notFound("there is no such path; /apus/v1/openapi.json lists the paths")

    private static var methods: Route {
        Route(.get, "/apus/v1/login", id: "listLoginMethods", tag: "Sessions", "List the ways to log in.") { r in
            r.isPublic = true
            let output = Output<[String]>.object("LoginMethods") { o in o.field("methods", self.method.list) { $0 } }
            return r.returns(output) { _ in throw self.misspelled }
        }
    }

    private static var describe: Route {
        Route(.get, "/apus/v1/session", id: "getSession", tag: "Sessions", "Tell who the caller is.") { r in
            let output = Output<(principal: String, method: String, listener: String, node: NodeID)>.object("Session") {
                o in
                o.field("principal", .string) { $0.principal }
                o.field("method", self.method) { $0.method }
                o.field("listener", .string) { $0.listener }
                o.field("node_id", .node) { $0.node }
            }
            return r.returns(output) { _ in throw self.misspelled }
        }
    }

    private static var begin: Route {
        Route(.post, "/apus/v1/session", id: "logIn", tag: "Sessions", "Get a token for requests to this node.") { r in
            let output = Output<(token: String, principal: String)>.object("NewSession") { o in
                o.field("token", .string, "Send it as a bearer token. It ends after 30 idle minutes or 12 hours.") {
                    $0.token
                }
                o.field("principal", .string) { $0.principal }
            }
            return r.returns(output, status: 201) { _ in throw self.misspelled }
        }
    }

    private static var end: Route {
        Route(.delete, "/apus/v1/session", id: "logOut", tag: "Sessions", "End the caller's token and its streams.") {
            r in
            r.returnsNothing { _ in throw self.misspelled }
        }
    }
}
