package import API
package import Administration
import Client
package import Core
import Metadata
import Networking

/// Users with passwords, and delegation tokens.
package enum UserRoutes {
    static let all = [
        Self.list, Self.set, Self.delete, Self.listTokens, Self.createToken, Self.renewToken, Self.expireToken,
    ]

    private static let mechanism = Input.among(ScramFunction.allCases.map { ($0.mechanism.rawValue, $0) })

    private static let credential = Output<ScramUser.Credential>.object("Credential") { o in
        o.field("mechanism", .string) { $0.function.mechanism.rawValue }
        o.field("iterations", .int32) { $0.iterations }
    }

    /// A user in the API and in `apus users list --json`.
    package static let user = Output<ScramUser>.object("User") { o in
        o.field("name", .string) { $0.name }
        o.field("credentials", Self.credential.list) { $0.credentials }
    }

    /// A token in the API and in `apus tokens list --json`.
    package static let token = Output<DescribedToken>.object("Token") { o in
        o.field("id", .string, "The user name of a login with the token.") { $0.id }
        o.field("owner", .string) { $0.owner }
        o.field("requester", .string) { $0.requester }
        o.field("renewers", .string.list) { $0.renewers }
        o.field("issued_at", .time) { $0.issued }
        o.field("expires_at", .time) { $0.expires }
        o.field("max_expires_at", .time) { $0.expiresAtMost }
    }

    /// A token with its secret.
    package static let newToken = Output<DescribedToken>.object("NewToken") { o in
        o.include(Self.token) { $0 }
        o.field("hmac", .string, "The password of a login with the token.") { $0.hmac }
    }

    /// The result of renewing or expiring a token.
    package static let expiry = Output<Timestamp>.object("TokenExpiry") { $0.field("expires_at", .time) { $0 } }

    private static let list = V1.route(
        .get, "/users", id: "listUsers", tag: "Access", "List the users with SCRAM passwords."
    ) { r in
        let (search, paging) = (r.search(), r.paging())
        return r.returns(Self.user.page("UserPage")) { call in
            paging.page(of: try await call.admin.scramUsers().filter { call[search].matches($0.name) }, call)
        }
    }

    private static let set = V1.route(
        .put, "/users", id: "setUser", tag: "Access", "Create a user, or change its password."
    ) { r in
        let (name, password) = (r.query("name", Inputs.name), r.field("password", .text(1...1024)))
        let functions = r.field(
            "mechanisms", Self.mechanism.list(1...ScramFunction.allCases.count), default: ScramFunction.allCases,
            "Default: both.")
        let iterations = r.field("iterations", .int32(ScramUser.iterations), default: ScramUser.iterations.lowerBound)
        let inherits = r.field(
            "inherit", Input<Bool>.bool, default: false, "Lets a new user have the ACLs and roles of its name.")
        r.blame("name", for: .unacceptableCredential)
        // The hashing comes before the controller's check.
        r.authorize { call in try call.require(.alter, on: .cluster) }
        return r.returnsNothing { call in
            if !call[inherits], let rights = try await call.admin.inheritance(of: call[name]) {
                throw APIError.conflict("the new user would inherit \(rights); remove them, or set inherit")
            }
            for function in call[functions] {
                try await call.admin.setScramCredential(
                    of: call[name], function, password: call[password], iterations: call[iterations])
            }
        }
    }

    private static let delete = V1.route(
        .delete, "/users", id: "deleteUser", tag: "Access", "Delete a user's passwords."
    ) { r in
        let (name, function) = (
            r.query("name", Inputs.name), r.query("mechanism", optional: Self.mechanism, "Default: both.")
        )
        let removesRights = r.query("remove_rights", Input<Bool>.bool, default: false, "Also its ACLs and roles.")
        return r.returnsNothing { call in
            if call[removesRights], call[function] != nil {
                throw APIError.invalid("cannot be combined with remove_rights", field: "mechanism")
            }
            let functions = call[function].map { [$0] } ?? ScramFunction.allCases
            let deleted = try await call.admin.deleteScramCredentials(of: call[name], functions)
            let hadRights = call[removesRights] ? try await call.admin.removeRights(of: call[name]) : false
            guard hadRights || !deleted.isEmpty else {
                throw APIError.notFound("the user has no such password", field: "name")
            }
        }
    }

    private static let listTokens = V1.route(
        .get, "/tokens", id: "listTokens", tag: "Access", "List delegation tokens, without their secrets."
    ) { r in
        let owner = r.query("owner", optional: Inputs.principal, "Only tokens that this principal owns or can renew.")
        return r.returns(Self.token.data("TokenList")) { call in
            try await call.admin.tokens(of: call[owner].map { [$0.description] })
        }
    }

    private static let createToken = V1.route(
        .post, "/tokens", id: "createToken", tag: "Access", "Create a delegation token."
    ) { r in
        let owner = r.field("owner", optional: Inputs.principal, "Such as User:acme.reports; default: the caller.")
        let renewers = r.field("renewers", Inputs.principal.list(0...100), default: [])
        let lifetime = r.field("lifetime_seconds", optional: V1.seconds, "Default: the cluster's maximum.")
        return r.returns(Self.newToken, status: 201) { call in
            try await call.admin.createToken(
                owner: call[owner]?.description, renewers: call[renewers].map(\.description),
                lifetime: call[lifetime]?.milliseconds)
        }
    }

    /// Declares the fields that name a token. The result is its HMAC.
    private static func declareToken(_ r: inout RouteDeclaration) -> @Sendable (Call) async throws -> String {
        let (id, hmac) = (r.field("id", optional: .text(1...255)), r.field("hmac", optional: .text(1...1024)))
        r.discussion = "Exactly one of id and hmac is required."
        return { call in
            try V1.requireOne(of: ["id": call[id] != nil, "hmac": call[hmac] != nil])
            if let hmac = call[hmac] { return hmac }
            guard let token = try await call.admin.tokens().first(where: { $0.id == call[id] }) else {
                throw APIError.notFound("there is no such token", field: "id")
            }
            return token.hmac
        }
    }

    private static let renewToken = V1.route(.post, "/tokens/renew", id: "renewToken", tag: "Access", "Renew a token.")
    { r in
        let hmac = Self.declareToken(&r)
        let period = r.field("seconds", optional: V1.seconds, "From now; default: the cluster's period.")
        return r.returns(Self.expiry) { call in
            try await call.admin.renewToken(try await hmac(call), for: call[period]?.milliseconds)
        }
    }

    private static let expireToken = V1.route(.post, "/tokens/expire", id: "expireToken", tag: "Access", "End a token.")
    { r in
        let hmac = Self.declareToken(&r)
        let period = r.field("seconds", optional: V1.seconds, "From now; default: at once.")
        return r.returns(Self.expiry) { call in
            try await call.admin.expireToken(try await hmac(call), in: call[period]?.milliseconds)
        }
    }
}
