import API
import Administration
import Client
import Configuration
import Core
import Inspection
import Metadata
import Networking

/// The requests to the workers of one Connect cluster for one authorized call.
final class ConnectSession {
    let call: Call
    let cluster: ConnectCluster
    private let transport: any ConnectTransport
    private let inspector: InspectorService?
    /// They last only for this call, because a worker may restart with other plugins.
    private var definitions: [ConnectorSecrets.Plugin: [JSONValue]] = [:]
    private var askedPlugins: Set<ConnectorSecrets.Plugin> = []
    private var heldLock: ConnectorLock?
    /// Whether a worker may still make the change of this call.
    private var isChangePending = false

    /// With `pause`, ten seconds. Most rebalances are shorter.
    private static let rebalanceRetriesMax = 40
    /// With `pause`, two seconds, in which a worker reads a change from the config topic.
    private static let readBacksMax = 8
    private static let pause = Interval.milliseconds(250)
    /// Each costs a request. The values of further plugins are hidden.
    private static let pluginCountMax = 500
    private static let busy = APIError.conflict(
        "another change of this connector is under way, for at most three minutes; try again")

    init(_ call: Call, cluster: ConnectCluster, transport: any ConnectTransport, inspector: InspectorService?) {
        self.call = call
        self.cluster = cluster
        self.transport = transport
        self.inspector = inspector
    }

    /// Whether a name stays one segment of a path, also when a worker decodes it and forwards the request.
    static func isSegment(_ name: String) -> Bool {
        name == name.trimmed && name.contains(where: { $0 != "." })
            && !name.utf8.contains(where: { $0 < 0x20 || "/\\%".utf8.contains($0) })
    }

    // MARK: Requests

    /// Sends a request, and repeats it while the workers rebalance.
    ///
    /// - Throws: `ConnectFailure`, `CancellationError`, or an `APIError` if a change has lost its lock.
    func send(_ request: ConnectRequest) async throws -> ConnectResponse {
        for _ in 0..<Self.rebalanceRetriesMax {
            let response = try await self.sendOnce(request)
            guard response.isRebalancing else { return response }
            try await self.call.admin.cluster.sleep(for: Self.pause)
        }
        return try await self.sendOnce(request)
    }

    private func sendOnce(_ request: ConnectRequest) async throws -> ConnectResponse {
        let isChange = self.heldLock != nil && request.method != "GET" && request.path.hasPrefix("/connectors")
        if isChange, try await !self.perform(.renew) { throw Self.busy }
        let dropped = Result<ConnectResponse, ConnectFailure>.failure(ConnectFailure("this broker is stopping"))
        let result = await awaitCompletion(ifDropped: dropped) { [transport, cluster] completion in
            transport.send(request, to: cluster, completion: completion)
        }
        if isChange { self.isChangePending = result.isChangePending }
        return try result.get()
    }

    /// Sends a change, and reads the connector until `isDone`. A change may take effect after an error, and the next
    /// request must not be compared with the old config.
    private func sendChange(
        _ request: ConnectRequest, to name: String, success: Int, until isDone: (JSONValue?) -> Bool
    )
        async throws -> ConnectResponse
    {
        var response: ConnectResponse?
        var reason = ""
        do {
            response = try await self.send(request)
        } catch let failure as ConnectFailure where failure.mayHaveArrived {
            reason = failure.reason
        }
        if let response, (400..<500).contains(response.status) { return response }
        for _ in 0..<Self.readBacksMax {
            let connector: JSONValue?
            do { connector = try await self.connector(named: name) } catch { break }
            if isDone(connector) {
                self.isChangePending = false
                return ConnectResponse(status: success, body: connector ?? .null)
            }
            try await self.call.admin.cluster.sleep(for: Self.pause)
        }
        guard let response else { throw ConnectFailure("\(reason); the change may still take effect") }
        return response
    }

    /// Like `send`, and throws a refusal without the secrets of the connector `name`.
    func require(_ request: ConnectRequest, about name: String? = nil) async throws -> ConnectResponse {
        let response = try await self.send(request)
        guard !response.isSuccess else { return response }
        // No plugin has run for these, so their messages quote no config.
        guard let name, response.status != 404, response.status != 409 else { throw response.refusal() }
        guard let secrets = try await self.secretsForMessages(of: name) else {
            throw response.refusal { _ in "the worker refuses the request; see its log" }
        }
        throw response.refusal { secrets.shown(message: $0) }
    }

    /// The response of `GET /connectors/NAME`, with secrets; nil if there is no such connector.
    private func connector(named name: String) async throws -> JSONValue? {
        let response = try await self.send(ConnectRequest("GET", ConnectRequest.path(ofConnector: name)))
        guard response.isSuccess || response.status == 404 else { throw response.refusal() }
        return response.isSuccess ? response.body : nil
    }

    // MARK: Secrets

    func secrets(of json: JSONValue?) async throws -> ConnectorSecrets {
        let config = ConnectorConfig(members: json)
        let plugins = try await self.call.compute { ConnectorSecrets.plugins(of: config) }
        for (_, plugin) in plugins.sorted(by: { $0.key < $1.key }) where Self.isSegment(plugin.name) {
            guard self.askedPlugins.count < Self.pluginCountMax, self.askedPlugins.insert(plugin).inserted else {
                continue
            }
            let query = plugin.version.map { "?version=\($0.percentEncoded)" } ?? ""
            let response = try await self.send(
                ConnectRequest("GET", "/connector-plugins/\(plugin.name.percentEncoded)/config\(query)"))
            if response.isSuccess { self.definitions[plugin] = response.body.array }
        }
        return try await self.call.compute { [definitions] in ConnectorSecrets(config, definitions: definitions) }
    }

    /// Nil if there is no such connector.
    func secrets(ofConnector name: String) async throws -> ConnectorSecrets? {
        guard let connector = try await self.connector(named: name) else { return nil }
        return try await self.secrets(of: connector["config"])
    }

    /// A config without secrets. It also lacks the group that `write` has added, or tools would see a difference.
    func shown(config: JSONValue?, of name: String) async throws -> JSONValue {
        var shown: ConnectorConfig = try await self.secrets(of: config).shown
        if shown[ConnectorChange.groupKey]?.string == self.group(ofSink: name) {
            shown.removeValue(forKey: ConnectorChange.groupKey)
        }
        return shown.asObject
    }

    func shown(connector: JSONValue, named name: String) async throws -> JSONValue {
        let config = try await self.shown(config: connector["config"], of: name)
        return connector.changing("config") { _ in config }
    }

    /// The status of a connector or a task. A message can quote configs and records, so without the right to read both, a
    /// trace is only the class of its cause.
    ///
    /// - Parameter connector: the response of `GET /connectors/NAME`; nil to read it if there is a trace.
    func shown(status: JSONValue, of name: String, connector: JSONValue? = nil) async throws -> JSONValue {
        let tasks: [JSONValue] = status["tasks"]?.array ?? []
        let hasOwnTrace = status["trace"] != nil || status["connector"]?["trace"] != nil
        guard hasOwnTrace || tasks.contains(where: { $0["trace"] != nil }) else { return status }
        let failed: [Int64] = (tasks + [status]).filter { $0["trace"] != nil }.compactMap { $0["id"]?.integer }
        let secrets = try await self.secretsForMessages(of: name, connector: connector, tasks: failed)
        return try await self.call.compute { () -> JSONValue in
            func shown(_ part: JSONValue) -> JSONValue {
                guard let trace = part["trace"]?.string else { return part }
                let text: String? = secrets?.shown(trace: trace) ?? Connector.exception(in: trace)
                return part.changing("trace") { _ in .string(text ?? "") }
            }
            return shown(status).changing("connector", shown).changing(each: "tasks", shown)
        }
    }

    /// Nil if the caller must not see the messages of a connector, or if there is no such connector.
    ///
    /// - Parameter tasks: those that have messages.
    private func secretsForMessages(of name: String, connector: JSONValue? = nil, tasks: [Int64] = []) async throws
        -> ConnectorSecrets?
    {
        guard self.call.allows(.describeConfigs, on: .group, self.cluster.group) else { return nil }
        var connector = connector
        if connector == nil { connector = try await self.connector(named: name) }
        guard let connector else { return nil }
        let isSink: Bool = connector["type"]?.string == "sink"
        guard self.mayReadRecords(of: connector["config"], isSink: isSink) else { return nil }
        do {
            if isSink, !tasks.isEmpty, try await !self.mayReadRecords(ofTasks: tasks, ofSink: name) { return nil }
            return try await self.secrets(of: connector["config"])
        } catch let failure as ConnectFailure where failure.mayHaveArrived {
            // The configs of one connector's tasks can be too large, which must not fail a list of all connectors.
            return nil
        }
    }

    /// A task and its trace can remain from an earlier config, or from a deleted connector of the same name.
    private func mayReadRecords(ofTasks ids: [Int64], ofSink name: String) async throws -> Bool {
        let response = try await self.send(ConnectRequest("GET", ConnectRequest.path(ofConnector: name) + "/tasks"))
        let tasks: [JSONValue] = response.body.array ?? []
        return ids.allSatisfy { id in
            // Without a config, its topics are unknown.
            let task: JSONValue? = tasks.first(where: { $0["id"]?["task"]?.integer == id })
            return self.mayReadRecords(of: task?["config"], isSink: true)
        }
    }

    private func mayReadRecords(of config: JSONValue?, isSink: Bool) -> Bool {
        var topics: [String] = ConfigValue.entries(config?["topics"]?.string)
        if !isSink || topics.isEmpty {
            // Its topics are unknown. A user who may change a source could send its records anywhere.
            if !isSink, self.call.allows(.alterConfigs, on: .group, self.cluster.group) { return true }
            topics = [AccessControlEntry.wildcard] + self.call.node.image.topicIDs.keys
        }
        return topics.allSatisfy { self.call.allows(.read, on: .topic, $0) }
    }

    // MARK: Changes

    private func group(ofSink name: String) -> String? { self.cluster.sinkGroupPrefix.map { $0 + name } }

    /// What a request would change, and the connector as it is now.
    func plan(_ requested: ConnectorConfig, for name: String, isPatch: Bool = false) async throws -> (
        change: ConnectorChange, current: JSONValue?
    ) {
        guard (requested["name"]?.string ?? name) == name else {
            throw APIError.invalid("must be the name of the connector, '\(name.excerpt)'", field: "name")
        }
        var config = requested
        config["name"] = JSONValue.string(name)
        let current = try await self.connector(named: name)
        var stored: ConnectorSecrets?
        if let current { stored = try await self.secrets(of: current["config"]) }
        let addsSchemas: Bool = current == nil && !isPatch ? try await self.addsSchemas(to: config) : false
        var change = ConnectorChange(
            config, isPatch: isPatch, stored: stored, group: self.group(ofSink: name), addsSchemas: addsSchemas)
        if current == nil, name.utf8.contains(UInt8(ascii: ";")) {
            change.problems["name"] = "must not contain ';', which workers misread when they call each other"
        }
        let topics = WorkerTopics(self.cluster)
        let problems = try await self.call.compute { [change] in topics.problems(of: change) }
        change.problems.merge(problems) { first, _ in first }
        return (change, current)
    }

    /// Sends the request that makes a change, and returns the connector without secrets.
    func write(_ change: ConnectorChange, to name: String, over current: JSONValue?, by request: ConnectRequest)
        async throws -> ConnectResponse
    {
        try change.check()
        // Connect would restart the connector.
        if let current, change.changed.isEmpty {
            return ConnectResponse(status: 200, body: try await self.shown(connector: current, named: name))
        }
        let secrets = try await self.secrets(of: change.config.asObject)
        let old = ConnectorConfig(members: current?["config"])
        var isReplaced = false
        let response = try await self.sendChange(request, to: name, success: current == nil ? 201 : 200) { connector in
            let config = ConnectorConfig(members: connector?["config"])
            let isDone: Bool = change.changed.allSatisfy { config[$0] == change.config[$0] }
            // With the old config, the worker may only be slow.
            isReplaced = !isDone && config != old
            return isDone
        }
        guard response.isSuccess else { throw try await self.refusal(response, of: change, secrets) }
        guard !isReplaced else {
            throw APIError.conflict("another request has changed the connector; check its config, and try again")
        }
        return ConnectResponse(
            status: response.status, body: try await self.shown(connector: response.body, named: name))
    }

    private func refusal(_ response: ConnectResponse, of change: ConnectorChange, _ secrets: ConnectorSecrets)
        async throws -> APIError
    {
        // The message may quote a resolved reference. A validation has the errors by key, so most can be shown.
        if response.status == 400, !secrets.referring.isEmpty,
            let plugin = change.config["connector.class"]?.string, Self.isSegment(plugin)
        {
            let path = "/connector-plugins/\(plugin.percentEncoded)/config/validate"
            let entries: [JSONValue] = try await self.validate(change, at: path)["configs"]?.array ?? []
            for entry in entries {
                guard let error = entry["value"]?["errors"]?.strings?.first else { continue }
                return APIError.invalid(error, field: entry["value"]?["name"]?.string)
            }
        }
        return response.refusal { response.status == 409 ? $0 : secrets.shown(message: $0) }
    }

    func delete(_ name: String) async throws -> ConnectResponse {
        try await self.lock(name)
        let request = ConnectRequest("DELETE", ConnectRequest.path(ofConnector: name))
        let response = try await self.sendChange(request, to: name, success: 204) { $0 == nil }
        guard response.isSuccess else { throw response.refusal() }
        return response
    }

    func validate(_ change: ConnectorChange, at path: String) async throws -> JSONValue {
        let secrets = try await self.secrets(of: change.config.asObject)
        let response = try await self.send(ConnectRequest("PUT", path, body: change.config.asObject))
        guard response.isSuccess else { throw response.refusal { secrets.shown(message: $0) } }
        return try await self.call.compute { secrets.shown(validation: response.body, problems: change.problems) }
    }

    // MARK: The lock

    /// Keeps other brokers and the scaler from changing a connector until `unlock`. Call it before `plan`.
    func lock(_ name: String) async throws {
        precondition(self.heldLock == nil, "a call changes one connector")
        guard self.inspector != nil else {
            if self.call.node.image.brokers.count <= 1 { return }
            throw APIError.conflict(
                "several brokers need the inspector to change connectors; set apus.inspection.enable=true on all brokers"
            )
        }
        let holder = "\(UInt64.random(in: 0...UInt64.max))"
        self.heldLock = ConnectorLock(cluster: self.cluster.name, connector: name, holder: holder)
        for _ in 0..<Self.rebalanceRetriesMax {
            if try await self.perform(.acquire) { return }
            try await self.call.admin.cluster.sleep(for: Self.pause)
        }
        throw Self.busy
    }

    /// If the change is pending or the release fails, the lock remains until it expires.
    func unlock() {
        guard let lock = self.heldLock, !self.isChangePending else { return }
        // The patience outlasts the election of another inspector.
        self.inspector?.call(.lockConnector(lock, step: .release), patience: .seconds(60), completion: { _ in })
    }

    private func perform(_ step: ConnectorLock.Step) async throws -> Bool {
        guard let inspector = self.inspector, let lock = self.heldLock else { return false }
        do throws(InspectorError) {
            let response: JSONValue = try await inspector.call(.lockConnector(lock, step: step), patience: .seconds(10))
            return response == JSONValue.boolean(true)
        } catch {
            throw APIError.unavailable("the connector was not changed, because \(error.message); try again")
        }
    }
}

extension ConnectResponse {
    /// Only the message tells a rebalance from the other meanings of 409 and 500.
    fileprivate var isRebalancing: Bool {
        let message: String = self.body["message"]?.string ?? ""
        if self.status == 409 { return !message.hasSuffix("already exists") }
        return self.status == 500 && message.hasSuffix("a rebalance is expected")
    }

    /// The error for the caller, with what `show` leaves of the worker's message.
    fileprivate func refusal(showing show: (String) -> String = { $0 }) -> APIError {
        let message = self.body["message"]?.string.map(show)
        return APIError(status: self.status, message ?? "the worker answers with status \(self.status)")
    }
}

extension ConnectorChange {
    /// - Throws: 400 with the problems, if there are any.
    func check() throws(APIError) {
        let lines: [String] = self.problems.map { "\($0.key.excerpt): \($0.value)" }
        guard lines.isEmpty else { throw APIError.invalid(lines.sorted().joined(separator: "; ")) }
    }
}
