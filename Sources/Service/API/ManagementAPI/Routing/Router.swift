package import Administration
import Client
import Core
import Metadata
package import Serving

/// Finds the route of a request, checks its rights and its input, and runs its handler.
///
/// Of several paths that match, the one that has a literal segment first wins. Literals are compared before decoding,
/// so `%2D` names a topic "-" where `-` means all topics. Paths under `/v3` are also served under `/kafka/v3`,
/// and `/contexts/NAME` before a path stands for the parameter `context`.
package struct Router: Sendable {
    private let node: APINode
    /// By the number of their segments, sorted so that the first match is the best.
    private let resources: [Int: [Resource]]

    static let clusterParameter = "cluster_id"

    /// The routes of one path.
    private struct Resource: Sendable {
        /// Nil for a parameter.
        var segments: [String?]
        var routes: [Route]
    }

    /// The route of a request, and the parts of its URL.
    struct Match: Sendable {
        let route: Route
        fileprivate let segments: [String]
        fileprivate let query: String
    }

    /// Adds the route of the description.
    package init(node: APINode, routes: [Route]) {
        self.node = node
        let resources = Dictionary(grouping: routes + [OpenAPIDescription.route(describing: routes)]) { route in
            route.path.split(separator: "/").map { $0.hasPrefix("{") ? nil : String($0) }
        }
        .map { Resource(segments: $0.key, routes: $0.value) }
        .sorted { $0.segments.lexicographicallyPrecedes($1.segments) { $0 != nil && $1 == nil } }
        self.resources = Dictionary(grouping: resources) { $0.segments.count }
    }

    /// Answers a request, also if it is invalid. Cancel the task when the client leaves.
    ///
    /// - Parameter admin: acts as the caller.
    package func serve(_ exchange: any APIExchange, as caller: Caller, admin: Admin) async {
        if let match = self.match(exchange) { await self.serve(exchange, match, as: caller, admin: admin) }
    }

    /// Finds the route of a request. If there is none, it answers with 404 or 405 and returns nil.
    func match(_ exchange: any APIExchange) -> Match? {
        var segments = exchange.path.utf8.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
            .dropFirst().map { String(decoding: $0, as: UTF8.self) }
        if segments.last == "" { segments.removeLast() }
        if segments.starts(with: ["kafka", "v3"]) { segments.removeFirst() }
        var query = exchange.query
        let hasContext = segments.first == "contexts" && segments.count > 2
        if hasContext {
            query += "&context=" + segments[1].percentEncoded(keeping: "%")
            segments.removeFirst(2)
        }
        let resource = self.resources[segments.count]?.first { resource in
            zip(resource.segments, segments).allSatisfy { $0 == nil ? !$1.isEmpty : $0 == $1 }
                && (!hasContext || resource.routes.allSatisfy(\.declaration.takesContext))
        }
        guard let resource else {
            let start =
                segments.first == "v3" ? ", and those of REST v3 begin with /v3/clusters/\(self.node.clusterID)" : ""
            exchange.respond(
                .notFound(
                    "there is no such path as \(exchange.path.excerpt); /apus/v1/openapi.json lists the paths\(start)"))
            return nil
        }
        let method = exchange.method == "HEAD" ? "GET" : exchange.method
        guard let route = resource.routes.first(where: { $0.method.rawValue == method }) else {
            let allowed = resource.routes.map(\.method.rawValue).joined(separator: ", ")
            exchange.respond(APIError(status: 405, "this path takes \(allowed)"), headers: [("Allow", allowed)])
            return nil
        }
        return Match(route: route, segments: segments, query: query)
    }

    func serve(_ exchange: any APIExchange, _ match: Match, as caller: Caller, admin: Admin) async {
        let route = match.route
        let call: Call
        do {
            let arguments = try self.arguments(of: route, segments: match.segments, query: match.query)
            call = try await self.admit(exchange, to: route, with: arguments, as: caller, admin: admin)
        } catch let thrown {
            let error = APIError(thrown)
            return exchange.respond(route.declaration.isConfluents ? error.plain : error)
        }
        do {
            try await route.handler.run(call)
            call.finish(nil)
        } catch let thrown {
            var error = APIError(thrown)
            error.field = error.field ?? route.declaration.field(blamedFor: error)
            if !(thrown is APIError), let remedy = self.remedy(for: error, of: caller) { error.reason += "; \(remedy)" }
            call.finish(route.declaration.isConfluents ? error.plain : error)
        }
    }

    /// What Kafka's error codes leave out.
    private func remedy(for error: APIError, of caller: Caller) -> String? {
        switch error.kafkaError {
        case .securityDisabled: "set authorizer.class.name on all nodes"
        case .topicAuthorizationFailed, .groupAuthorizationFailed, .clusterAuthorizationFailed,
            .transactionalIDAuthorizationFailed:
            "no ACL allows this to \(caller.principal), and the brokers' audit logs name the operation"
        default: nil
        }
    }

    private func arguments(of route: Route, segments: [String], query: String) throws(APIError) -> Arguments {
        let parameters = route.declaration.parameters
        var texts = Array(repeating: [String](), count: parameters.count)
        func add(_ encoded: some Collection<UInt8>, to index: Int) throws(APIError) {
            let parameter = parameters[index]
            guard let text = String(percentEncoded: encoded, isQuery: !parameter.isInPath) else {
                throw .invalid("must be percent-encoded UTF-8", field: parameter.property.name)
            }
            if parameter.isInPath, parameter.property.name == Self.clusterParameter, text != self.node.clusterID {
                throw .notFound("this is cluster \(self.node.clusterID)", field: Self.clusterParameter)
            }
            texts[index].append(text)
        }
        for case (let index?, let segment) in zip(route.segmentParameters, segments) {
            try add(segment.utf8, to: index)
        }
        for pair in query.utf8.split(separator: UInt8(ascii: "&")) {
            let key = pair.prefix { $0 != UInt8(ascii: "=") }
            let name = String(percentEncoded: key, isQuery: true) ?? ""
            if let index = parameters.firstIndex(where: { !$0.isInPath && $0.property.name == name }) {
                try add(pair.dropFirst(key.count + 1), to: index)
            } else if !route.declaration.isConfluents, segments.first != "v3" || route.method != .get {
                // Reads of REST v3 may have parameters of Confluent's products. A change that ignored one could do
                // more than was asked.
                let names = parameters.filter { !$0.isInPath }.map(\.property.name)
                throw APIError.unknown(name, "parameter", among: names).inside(name.excerpt)
            }
        }
        var arguments = Arguments(count: route.declaration.members.slotCount)
        for (parameter, texts) in zip(parameters, texts) {
            do { try parameter.parse(texts, &arguments) } catch { throw error.inside(parameter.property.name) }
        }
        return arguments
    }

    /// Checks the rights that the route declares, and only then parses the body.
    private func admit(
        _ exchange: any APIExchange, to route: Route, with ofURL: Arguments, as caller: Caller, admin: Admin
    ) async throws -> Call {
        let declaration = route.declaration
        let hasWholeBody = route.method != .get && !declaration.streamsBody
        // The body is received first, because a response before its end closes the connection.
        let body: [UInt8] = hasWholeBody ? try await exchange.readBody() : []
        func call(with arguments: Arguments) -> Call {
            Call(
                exchange, caller: caller, admin: admin, node: self.node, operation: route.id, arguments: arguments,
                body: body)
        }
        let unparsed = call(with: ofURL)
        try declaration.authorization?(unparsed)
        guard hasWholeBody else { return unparsed }
        let arguments = try await unparsed.parse(body) { try declaration.arguments(ofURL, withBody: $0) }
        return call(with: arguments)
    }
}

extension String {
    /// The text as one segment of a path, or as a value in a query.
    package var percentEncoded: String {
        // Clients remove segments of dots, and a dash stands for all.
        self.percentEncoded(keeping: self == "-" || self == "." || self == ".." ? "" : "-._")
    }
}
