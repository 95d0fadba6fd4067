package import API
package import Broker
import Configuration
import Core
import Inspection
import Metadata
import Serving

/// The routes of Kafka Connect's REST API, under the ACLs of each Connect cluster's group.
///
/// Source: Kafka 4.3, "Kafka Connect: REST API". `/admin` and the routes between workers are not served.
package struct ConnectRoutes: Sendable {
    let allowedURLs: [String]
    let reports: ReportKeeper
    let inspector: InspectorService?
    private let transport: any ConnectTransport
    /// Apart from the node's turns, so that workers which hang delay no other route.
    private let turns = KeyedTurns<TurnKey>(runningMax: 4)
    /// By cluster and connector. A worker confirms all patches that overlap, but may keep only one of them.
    private let changeTurns = KeyedTurns<String>(runningMax: 1)

    /// A request waits only for those of its own kind, so slow validations delay neither a read nor a pause.
    private struct TurnKey: Hashable, Sendable {
        let account: Account
        let cluster: String
        let right: AccessOperation
    }

    /// Makes the response without secrets. It gets the request for the worker, which has no body yet, and the name of
    /// the connector, if the path has one.
    private typealias Serve = @Sendable (ConnectSession, ConnectRequest, String) async throws -> ConnectResponse

    static let tag = "Connectors"
    /// A config is one record of the workers' config topic.
    private static let bodyBytesMax = 1 << 20

    private static let segment: Input<String> = Input<String>.text(1...500).map { name throws(APIError) in
        guard ConnectSession.isSegment(name) else {
            throw APIError.invalid("must not be only dots, begin or end with a space, or contain any of / \\ %")
        }
        return name
    }

    /// Like Connect, it takes numbers and booleans as their text.
    private static let value = Input<JSONValue>(schema: .anything) { reader throws(APIError) in
        switch try reader.peek() {
        case .null, .string: return try reader.value()
        case .number: return JSONValue.string(try reader.number())
        case .boolean: return JSONValue.string(try reader.boolean().description)
        case .array, .object: throw APIError.invalid("must be a string")
        }
    }

    private static let config: Input<ConnectorConfig> = Self.value.dictionary(max: 2000)

    /// - Parameter allowedURLs: `apus.connect.allowed.urls`.
    package init(
        allowedURLs: [String], transport: any ConnectTransport, reports: ReportKeeper, inspector: InspectorService?
    ) {
        self.allowedURLs = allowedURLs
        self.transport = transport
        self.reports = reports
        self.inspector = inspector
    }

    package var all: [Route] {
        let parts: [[Route]] = [self.clusterRoutes, [self.list], self.reads, self.writes, self.actions, self.plugins]
        return parts.flatMap { $0 }
    }

    private var list: Route {
        self.route(.get, "/connectors", "listConnectors", .describe, "List the connectors.") { r in
            let part = Input<String>.oneOf(["status": "status", "info": "info"])
            let expand = r.query("expand", part.list(1...2), default: [], "info needs DescribeConfigs.")
            return { session, request, _ in
                let parts: [String] = session.call[expand]
                guard !parts.isEmpty else { return try await session.require(request) }
                if parts.contains("info") {
                    try session.call.require(.describeConfigs, on: .group, session.cluster.group)
                }
                let path = parts.contains("status") ? Connector.listPath : "/connectors?expand=info"
                var entries = ConnectorConfig(members: try await session.require(ConnectRequest("GET", path)).body)
                for (name, entry) in entries.sorted(by: { $0.key < $1.key }) {
                    var shown: [String: JSONValue] = [:]
                    if let status = entry["status"] {
                        shown["status"] = try await session.shown(status: status, of: name, connector: entry["info"])
                    }
                    if parts.contains("info"), let connector = entry["info"] {
                        shown["info"] = try await session.shown(connector: connector, named: name)
                    }
                    entries[name] = shown.asObject
                }
                return ConnectResponse(status: 200, body: entries.asObject)
            }
        }
    }

    private var reads: [Route] {
        [
            self.read("", "getConnector", .describeConfigs, "Show a connector.") { session, body, name in
                try await session.shown(connector: body, named: name)
            },
            self.read("/config", "getConnectorConfig", .describeConfigs, "Show a config.") { session, body, name in
                try await session.shown(config: body, of: name)
            },
            self.read("/status", "getConnectorStatus", .describe, "Show the states.") { session, body, name in
                try await session.shown(status: body, of: name)
            },
            self.read("/tasks/{task}/status", "getConnectorTaskStatus", .describe, "Show the state of a task.") {
                session, body, name in
                try await session.shown(status: body, of: name)
            },
            self.read("/tasks", "listConnectorTasks", .describeConfigs, "List the tasks.") { session, body, name in
                guard let secrets = try await session.secrets(ofConnector: name) else { throw Self.missing(name) }
                let tasks: [JSONValue] = body.array ?? []
                return try await session.call.compute {
                    JSONValue.array(tasks.map { task in task.changing("config") { secrets.shown(task: $0) } })
                }
            },
            self.read("/offsets", "getConnectorOffsets", .describeConfigs, "Show the offsets.") { session, body, name in
                guard let secrets = try await session.secrets(ofConnector: name) else { throw Self.missing(name) }
                let mayChange: Bool = session.call.allows(.alterConfigs, on: .group, session.cluster.group)
                return try await session.call.compute { secrets.shown(offsets: body, mayChange: mayChange) }
            },
            self.read("/topics", "listConnectorTopics", .describe, "List the topics in use.") { session, body, name in
                let topics: [JSONValue] = (body[name]?["topics"]?.array ?? []).filter {
                    session.call.allows(.describe, on: .topic, $0.string ?? "")
                }
                return .object([name: .object(["topics": .array(topics)])])
            },
        ]
    }

    private var writes: [Route] {
        let path = "/connectors/{connector}"
        let create = self.route(.post, "/connectors", "createConnector", .alterConfigs, "Create a connector.") { r in
            let named = r.field("name", Self.segment)
            let config = r.field("config", Self.config)
            let state = r.field("initial_state", optional: Input<String>.text(1...20), "RUNNING, PAUSED or STOPPED.")
            return { session, request, _ in
                let name = session.call[named]
                return try await Self.audit(name, session) {
                    try await session.lock(name)
                    let (change, current) = try await session.plan(session.call[config], for: name)
                    guard current == nil else { throw APIError.conflict("Connector \(name) already exists") }
                    var body: [String: JSONValue] = ["name": .string(name), "config": change.config.asObject]
                    if let initial = session.call[state] { body["initial_state"] = JSONValue.string(initial) }
                    let post = ConnectRequest("POST", request.path, body: body.asObject)
                    return try await session.write(change, to: name, over: nil, by: post)
                }
            }
        }
        let remove: Serve = { session, _, name in try await Self.audit(name, session) { try await session.delete(name) }
        }
        let delete = self.route(.delete, path, "deleteConnector", .alterConfigs, "Delete a connector.") { _ in remove }
        return [
            create, delete, self.configure(.put, "setConnectorConfig", "Create a connector, or replace its config."),
            self.configure(.patch, "patchConnectorConfig", "Change some keys of a config."),
        ]
    }

    private func configure(_ method: Route.Method, _ id: String, _ summary: String) -> Route {
        self.route(method, "/connectors/{connector}/config", id, .alterConfigs, summary) { r in
            r.discussion = "Null keeps a secret, unless other keys than the number and the bounds of tasks change."
            let isDryRun = r.query("dry_run", Input<Bool>.bool, default: false, "Only names the keys that differ.")
            let config = r.body(Self.config)
            return { session, request, name in
                let isPatch = method == .patch
                if !session.call[isDryRun] { try await session.lock(name) }
                let (change, current) = try await session.plan(session.call[config], for: name, isPatch: isPatch)
                if isPatch, current == nil { throw Self.missing(name) }
                if session.call[isDryRun] {
                    try change.check()
                    let keys = JSONValue.array(change.changed.map { JSONValue.string($0) })
                    let body = JSONValue.object(["exists": .boolean(current != nil), "changed": keys])
                    return ConnectResponse(status: 200, body: body)
                }
                let body = isPatch ? change.patch : change.config.asObject
                let write = ConnectRequest(request.method, request.path, body: body)
                return try await Self.audit(name, session) {
                    try await session.write(change, to: name, over: current, by: write)
                }
            }
        }
    }

    private var actions: [Route] {
        [
            self.action(.put, "/pause", "pauseConnector", .read, "Pause a connector."),
            self.action(.put, "/resume", "resumeConnector", .read, "Resume a connector."),
            self.action(.put, "/stop", "stopConnector", .read, "Stop a connector and remove its tasks."),
            self.action(
                .post, "/restart", "restartConnector", .read, "Restart a connector.",
                flags: ["includeTasks", "onlyFailed"]),
            self.action(.post, "/tasks/{task}/restart", "restartConnectorTask", .read, "Restart a task."),
            self.action(.put, "/topics/reset", "resetConnectorTopics", .alterConfigs, "Forget the topics in use."),
            self.action(.patch, "/offsets", "setConnectorOffsets", .alterConfigs, "Set a stopped connector's offsets."),
            self.action(.delete, "/offsets", "resetConnectorOffsets", .alterConfigs, "Delete the offsets."),
        ]
    }

    private var plugins: [Route] {
        let path = "/connector-plugins/{plugin}/config"
        let forward: Serve = { session, request, _ in try await session.require(request) }
        let validate = self.route(.put, path + "/validate", "validateConnectorConfig", .alterConfigs, "Check a config.")
        { r in
            let body = r.body(Self.config)
            return { session, request, _ in
                let config = session.call[body]
                let change: ConnectorChange
                if let name = config["name"]?.string, ConnectSession.isSegment(name) {
                    change = try await session.plan(config, for: name).change
                } else {
                    change = ConnectorChange(config, isPatch: false, stored: nil, group: nil)
                }
                return ConnectResponse(status: 200, body: try await session.validate(change, at: request.path))
            }
        }
        return [
            self.route(.get, "", "getConnectVersion", .describe, "Show the version of a worker.") { _ in forward },
            self.route(.get, "/health", "getConnectHealth", .describe, "Check a worker.") { _ in forward },
            self.route(
                .get, "/connector-plugins", "listConnectorPlugins", .describe, "List the plugins.",
                flags: ["connectorsOnly"]
            ) { _ in forward },
            self.route(.get, path, "getConnectorPlugin", .describe, "List the configs of a plugin.") { r in
                let version = r.query("version", optional: Input<String>.text(1...100))
                return { session, request, _ in
                    let query = session.call[version].map { "?version=\($0.percentEncoded)" } ?? ""
                    return try await session.require(ConnectRequest("GET", request.path + query))
                }
            },
            validate,
        ]
    }

    // MARK: Kinds of routes

    /// - Parameter show: removes the secrets from the body of the response. It also gets the connector's name.
    private func read(
        _ suffix: String, _ id: String, _ right: AccessOperation, _ summary: String,
        show: @escaping @Sendable (ConnectSession, JSONValue, String) async throws -> JSONValue
    ) -> Route {
        let serve: Serve = { session, request, name in
            let body = try await session.require(request, about: name).body
            return ConnectResponse(status: 200, body: try await show(session, body, name))
        }
        return self.route(.get, "/connectors/{connector}" + suffix, id, right, summary) { _ in serve }
    }

    /// A change that leaves the config alone.
    private func action(
        _ method: Route.Method, _ suffix: String, _ id: String, _ right: AccessOperation, _ summary: String,
        flags: [String] = []
    ) -> Route {
        self.route(method, "/connectors/{connector}" + suffix, id, right, summary, flags: flags) { r in
            let input = Input<JSONValue>.json.limited(toValues: 100_000)
            let body: Parameter<JSONValue>? = method == .patch ? r.body(input) : nil
            return { session, request, name in
                let whole = ConnectRequest(request.method, request.path, body: body.map { session.call[$0] })
                if let offsets = whole.body, let refusal = ConnectorSecrets.refusal(ofOffsets: offsets) {
                    throw APIError.invalid(refusal)
                }
                let response = try await Self.audit(name, session) { try await session.require(whole, about: name) }
                // A restart answers with the states.
                let shown = try await session.shown(status: response.body, of: name)
                return ConnectResponse(status: response.status, body: shown)
            }
        }
    }

    /// - Parameters:
    ///   - path: the worker's path.
    ///   - flags: the boolean parameters that are passed on.
    private func route(
        _ method: Route.Method, _ path: String, _ id: String, _ right: AccessOperation, _ summary: String,
        flags: [String] = [], _ declare: (inout RouteDeclaration) -> Serve
    ) -> Route {
        Route(method, "/connect/{cluster}" + path, id: id, tag: Self.tag, summary) { r in
            r.isConfluents = true
            let cluster = r.path("cluster", Self.clusterName)
            let segments: [String] = path.split(separator: "/").map { String($0) }
            let number: Input<String> = Input<Int32>.int32(0...Int32.max).map { "\($0)" }
            var declared: [String: Parameter<String>] = [:]
            for part in segments where part.hasPrefix("{") {
                declared[part] = r.path(String(part.dropFirst().dropLast()), part == "{task}" ? number : Self.segment)
            }
            let parameters = declared
            let options: [Parameter<Bool?>] = flags.map { r.query($0, optional: Input<Bool>.bool) }
            r.authorize { call in
                try call.require(right, on: .group, Self.cluster(named: call[cluster], call).group)
                guard call.body.count <= Self.bodyBytesMax else {
                    throw APIError(status: 413, "the body exceeds 1 MiB")
                }
            }
            let serve = declare(&r)
            for status in method == .get ? [200] : [200, 201, 202] {
                _ = r.response(Output<JSONValue>.json, status: status)
            }
            let empty: [Int: Reply<Void>] =
                method == .get ? [:] : [202: r.emptyResponse(status: 202), 204: r.emptyResponse()]
            return r.handles { call in
                let parts: [String] = segments.map { part in parameters[part].map { call[$0].percentEncoded } ?? part }
                let pairs: [String] = zip(flags, options).compactMap { flag, option in
                    call[option].map { "\(flag)=\($0)" }
                }
                let query = pairs.isEmpty ? "" : "?" + pairs.joined(separator: "&")
                let request = ConnectRequest(method.rawValue, "/\(parts.joined(separator: "/"))\(query)")
                let name = parameters["{connector}"].map { call[$0] } ?? ""
                let work: () async throws -> ConnectResponse = {
                    try await self.withSession(call[cluster], right, call) { try await serve($0, request, name) }
                }
                let response: ConnectResponse
                if right == .alterConfigs, !name.isEmpty {
                    response = try await self.changeTurns.run(for: "\(call[cluster])/\(name)", work)
                } else {
                    response = try await work()
                }
                if response.body == .null, let reply = empty[response.status] {
                    try await call.send((), as: reply)
                } else {
                    call.send(json: Output<JSONValue>.json.bytes(response.body), status: response.status)
                }
            }
        }
    }

    // MARK: Access

    static func clusters(_ call: Call) -> [ConnectCluster] {
        ConnectCluster.all(in: call.node.image.configuration(of: .defaultBroker))
    }

    /// A cluster that does not exist has no URLs. It has a group, so a caller without rights gets 403 in both cases.
    static func cluster(named name: String, _ call: Call) -> ConnectCluster {
        Self.clusters(call).first { $0.name == name } ?? ConnectCluster(name: name, urls: [])
    }

    /// - Throws: 409 if connectors are off, or if a node of Kafka is in the cluster.
    func requireEnabled(_ call: Call) throws(APIError) {
        guard !self.allowedURLs.isEmpty else {
            throw .conflict("connectors are off; set apus.connect.allowed.urls on all brokers, and restart them")
        }
        if let refusal = call.node.image.kafkaRefusal { throw .conflict(refusal) }
    }

    /// Runs `work` in a turn of the caller's account, if the caller then has the right.
    func withSession<Value>(
        _ name: String, _ right: AccessOperation, _ call: Call, _ work: (ConnectSession) async throws -> Value
    ) async throws -> Value {
        let key = TurnKey(account: call.caller.account, cluster: name, right: right)
        return try await self.turns.run(for: key) { () async throws -> Value in
            let cluster = Self.cluster(named: name, call)
            if !call.allows(right, on: .group, cluster.group) { try call.require(right, on: .group, cluster.group) }
            try self.requireEnabled(call)
            guard !cluster.urls.isEmpty else {
                throw APIError.notFound("there is no Connect cluster '\(name)'; start one with 'apus connect up'")
            }
            let session = ConnectSession(call, cluster: cluster, transport: self.transport, inspector: self.inspector)
            defer { session.unlock() }
            return try await work(session)
        }
    }

    private static func audit(_ name: String, _ session: ConnectSession, _ change: () async throws -> ConnectResponse)
        async throws -> ConnectResponse
    {
        try await session.call.audit("connector:\(session.cluster.name)/\(name)", change)
    }

    private static func missing(_ name: String) -> APIError { .notFound("Connector \(name) not found") }
}

extension ConnectFailure: APIErrorConvertible {
    package var apiError: APIError { APIError(status: 503, self.reason) }
}
