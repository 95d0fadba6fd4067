import API
import Core

/// Describes the routes that `ManagementServer` answers before the router, because they concern logins.
enum SessionRoutes {
    static var all: [Route] {
        [
            self.methods, self.describe, self.begin, self.end, self.describeSignOn, self.signOn, self.beginDeviceLogin,
            self.token, self.revoke,
        ]
    }

    private static let text = Output<String>.string
    private static let method = Output<String>.oneOf(["password", "bearer", "certificate", "anonymous", "oidc"])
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
                o.declare("groups", self.text.list)
            }
            return r.returns(output) { _ in throw self.misspelled }
        }
    }

    private static var newSession: Output<Void> {
        Output<Void>.object("NewSession") { o in
            o.declare("token", self.text, "Send it as a bearer token. It ends after 30 idle minutes or 12 hours.")
            o.declare("principal", self.text)
        }
    }

    private static var begin: Route {
        Route(.post, "/apus/v1/session", id: "logIn", tag: "Sessions", "Get a token for requests to this node.") { r in
            r.returns(self.newSession, status: 201) { _ in throw self.misspelled }
        }
    }

    private static var end: Route {
        Route(.delete, "/apus/v1/session", id: "logOut", tag: "Sessions", "End the caller's token and its streams.") {
            r in
            r.returnsNothing { _ in throw self.misspelled }
        }
    }

    // MARK: Single sign-on

    private static var describeSignOn: Route {
        let output = Output<Void>.object("SignOn") { o in
            o.declare("issuer", self.text)
            o.declare("authorization_url", self.text, "Add redirect_uri, state, nonce and code_challenge.")
            o.declare("redirect_urls", self.text.list)
        }
        return self.route(.get, "oidc", id: "getSignOn", "Tell where a browser signs on.", output)
    }

    private static var signOn: Route {
        self.route(
            .post, "oidc", id: "signOn", "Get a session for an authorization code.", self.newSession, status: 201,
            required: ["code", "verifier", "nonce", "redirect_url"])
    }

    private static var beginDeviceLogin: Route {
        let output = Output<Void>.object("DeviceLogin") { o in
            for name in ["device_code", "user_code", "verification_uri"] { o.declare(name, self.text) }
            o.declare("verification_uri_complete", self.text.orNull)
            for name in ["expires_in", "interval"] { o.declare(name, Output<Int>.int, "In seconds.") }
        }
        return self.route(.post, "device", id: "beginDeviceLogin", "Begin the sign-on of a command line.", output)
    }

    private static var token: Route {
        let output = Output<Void>.object("LoginToken") { o in
            o.declare("status", Output<String>.oneOf(["pending", "slow_down", "done"]))
            o.optional("token", self.text, "For OAUTHBEARER and HTTP, on every broker.") { _ in nil }
            o.optional("expires_in_ms", Output<Int>.int) { _ in nil }
            o.optional("renewal", self.text, "Gets the next token. Keep the latest, also while pending.") { _ in nil }
            o.optional("principal", self.text) { _ in nil }
            o.optional("groups", self.text.list) { _ in nil }
        }
        return self.route(
            .post, "token", id: "getLoginToken", "Get a token for a device code or a renewal.", output,
            optional: ["device_code", "renewal"])
    }

    private static var revoke: Route {
        let output = Output<Void>.object("Revocation") { o in o.declare("revoked", Output<Bool>.bool) }
        return self.route(
            .post, "revocation", id: "revokeLogin", "Revoke a renewal at the identity provider.", output,
            required: ["renewal"])
    }

    /// A public route below `/apus/v1/login/`, with the names of the texts in its body.
    private static func route(
        _ method: Route.Method, _ name: String, id: String, _ summary: String, _ output: Output<Void>,
        status: Int = 200, required: [String] = [], optional: [String] = []
    ) -> Route {
        Route(method, "/apus/v1/login/\(name)", id: id, tag: "Sessions", summary) { r in
            r.isPublic = true
            let input = Input<String>.text(1...65_536)
            for field in required { _ = r.field(field, input) }
            for field in optional { _ = r.field(field, optional: input) }
            return r.returns(output, status: status) { _ in throw self.misspelled }
        }
    }
}

extension Output.Fields {
    /// A member of a response that the router only describes.
    fileprivate mutating func declare<Field>(_ name: String, _ output: Output<Field>, _ summary: String? = nil) {
        self.field(name, Output<Bool>(schema: output.schema) { _, _ in }, summary) { _ in false }
    }
}
