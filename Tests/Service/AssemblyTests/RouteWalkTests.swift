import Administration
import Client
import Core
import Foundation
import Messages
import TestSupport
import Testing
import Wire

/// Calls every route of the OpenAPI description on the resources of `acme`, and expects what docs/reference/routes.md says.
///
/// With `APUS_WRITE_ROUTES=1`, it writes the table of that page instead. Review the difference: it shows who gains access.
struct RouteWalkTests {
    /// Each may call the routes of those before it.
    private enum Caller: String, CaseIterable {
        case stranger = "anyone"
        case neighbour = "user"
        case owner, admin

        var login: [String: String] {
            switch self {
            case .stranger: [:]
            case .neighbour: APICluster.login("bob")
            case .owner: APICluster.login("acme")
            case .admin: APICluster.login("admin")
            }
        }

        func mayCall(routesOf least: Caller) -> Bool { Self.allCases.drop { $0 != least }.contains(self) }
    }

    private struct Step {
        let id: String
        /// The method and the path, as in the description.
        let route: String
        let request: String
    }

    /// The values of required parameters, by their name. A part of the path before the name is for a special case.
    private static let parameters: KeyValuePairs = [
        "mirror": "old", "ids id": "1", "schema": "1", "guid": "095d71cf-1255-6b9d-5e33-0ad575b3df5d",
        "subject": "acme.t-value",
        "version": "1", "hashes offset": "0", "hashes max_bytes": "1",
        "group_name": "acme.r", "instances instance": "i",
        "silences id": "<silence>", "voters id": "1", "controllers id": "1", "alerts name": "acme",
        "configs name": "compression.type",
        "name": "acme.x", "topic": "acme.t", "topic_name": "acme.v3",
        "consumer_group_id": "acme.live", "id": "acme.g", "partition": "0", "partition_id": "0", "broker": "1",
        "broker_id": "1", "type": "topic&name=acme.t", "date": "today", "principal": "User:acme", "operation": "READ",
        "resource_type": "CLUSTER", "consumer_id": "m", "instance": "none", "pattern_type": "ANY", "permission": "ANY",
        "cluster": "acme.c", "connector": "a", "task": "0", "plugin": "a",
    ]

    private static let partition = #"{"topic":"acme.t","partition":0"#
    private static let acl = #"""
        {"principal":"User:other","operation":"ALL","resource_type":"TOPIC","resource_name":"*","host":"*",\#
        "pattern_type":"LITERAL","permission":"ALLOW"}
        """#

    private static let schema = #"{"schema":"\"string\""}"#

    /// Valid bodies, by the end of the method and the path. A change that has none here needs none.
    private static let bodies: KeyValuePairs = [
        "/mirrors": #"{"name":"new","source":"source.properties"}"#, "{mirror}": "{}", "/promote": "{}",
        "/failover": "{}", "/failback": #"{"dry_run":true}"#, "/reverse": #"{"dry_run":true}"#,
        "/peer": #"{"payload":"00"}"#, "/redrive": #"{"all":true}"#, "/roles": #"{"add":["User:other"]}"#,
        "v1/topics": #"{"name":"acme.a"}"#, "/topics": #"{"topic_name":"acme.b"}"#, "{topic}": #"{"partitions":2}"#,
        "{topic_name}": #"{"partitions_count":2}"#, "/delete-records": #"{"all":true}"#, "/records": "{}",
        ":batch": #"{"entries":[{"id":"a"}]}"#, "/abort-transaction": #"{"start_offset":1}"#,
        "v1/configs": #"{"set":{"compression.type":"lz4"}}"#, "{name}": #"{"value":"lz4"}"#,
        ":alter": #"{"data":[{"name":"compression.type","value":"lz4"}]}"#, "/users": #"{"password":"a"}"#,
        "/tokens": #"{"owner":"User:acme.sub"}"#, "v1/acls": #"{"acls":[\#(Self.acl)]}"#, "/acls": Self.acl,
        "/acls:batch": #"{"data":[\#(Self.acl)]}"#, "/quotas": #"{"user":"a","values":{"producer_byte_rate":1}}"#,
        "/balancer": #"{"mode":"off"}"#, "/decommission": #"{"brokers":[1]}"#, "/drain": #"{"zone":"zone-1"}"#,
        "/restore": #"{"zone":"zone-1"}"#, "/plan": #"{"topics":["acme.t"],"brokers":[1]}"#,
        "/reassignments": #"{"partitions":[\#(Self.partition),"replicas":[1]}]}"#, "/cancel": #"{"all":true}"#,
        "/elections": #"{"all":true}"#, "/voters": #"{"id":2}"#,
        "/recoveries": #"{"partitions":[\#(Self.partition)}]}"#,
        "/features": #"{"levels":{"group.version":0},"direction":"downgrade"}"#,
        "cordon": #"{"path":"/logs"}"#, "/empty": #"{"path":"/logs"}"#,
        "/move": #"{"to":"/logs","partitions":[\#(Self.partition)}]}"#,
        "/offsets": #"{"offsets":[\#(Self.partition),"offset":0}]}"#, "/reset": #"{"to":"latest"}"#,
        "/rules": #"{"name":"a","group":"acme.g","measure":"stalled"}"#, "/test": #"{"receiver":"acme"}"#,
        "/silences": #"{"rule":"acme","duration_seconds":1}"#, "/throughput": #"{"edition":"basic"}"#,
        "/receivers": #"{"name":"a","format":"slack","url":"https://hooks.example"}"#,
        "/schedules": #"{"name":"acme.x","on":"daily","at":"00:00","minutes":1,"produce":1}"#,
        "/-/configs:alter":
            #"{"data":[{"topic_name":"acme.v3","configs":[{"name":"compression.type","value":"lz4"}]}]}"#,
        "/renew": #"{"id":"<token>"}"#, "/expire": #"{"id":"<token>"}"#,
        "/subjects/{subject}": Self.schema, "/versions": Self.schema, "{version}": Self.schema,
        "/config": #"{"compatibility":"NONE"}"#, "/config/{subject}": #"{"compatibility":"NONE"}"#,
        "/mode": #"{"mode":"READWRITE"}"#, "/mode/{subject}": #"{"mode":"READWRITE"}"#,
        "POST /topics/{topic_name}": #"{"records":[{}]}"#, "{partition_id}": #"{"records":[{}]}"#,
        "/subscription": #"{"topics":[]}"#, "/assignments": #"{"partitions":[]}"#, "/positions": #"{"offsets":[]}"#,
        "/beginning": #"{"partitions":[]}"#, "/end": #"{"partitions":[]}"#, "{instance}/offsets": "{}",
        "{cluster}": #"{"urls":["http://worker.invalid"]}"#, "/connectors": #"{"name":"a","config":{}}"#,
    ]

    /// The routes that cannot succeed on a single node, with the status for a caller who has the right.
    private static let obstacles = [
        "getClientMetrics": 404, "getDecommission": 404, "getKafkaReassignment": 404, "drainZone": 400, "addVoter": 400,
        "removeVoter": 400, "unregisterController": 400, "answerMirrorPeer": 409, "getTable": 404, "undeleteTopic": 404,
        "emptyLogDir": 400, "decommissionBrokers": 400, "unregisterBroker": 400, "sampleTable": 404,
        "rebuildTable": 404,
        "getSignOn": 404, "signOn": 404, "beginDeviceLogin": 404, "getLoginToken": 404, "revokeLogin": 404,
    ]

    /// These come last and in this order, because they take away what others need.
    private static let destructive = [
        "promoteMirror", "failOverMirror", "deleteMirror", "deleteVersion", "deleteSubject", "proxyDeleteConsumer",
        "expireToken", "deleteSilence", "deleteAlertRule",
        "deleteRecords", "deleteOffsets", "deleteGroup",
        "emptyLogDir",
        "cordonLogDir",
        "decommissionBrokers", "recommissionBroker", "deleteTopic", "purgeTopic", "undeleteTopic", "deleteKafkaTopic",
        "unregisterBroker",
    ]

    private static let methods = ["GET", "POST", "PUT", "PATCH", "DELETE"]
    private static let tableHead = "| Path | Methods | Who |\n|---|---|---|\n"

    /// The rows of the page's table, from the least callers that fit the responses of each route.
    private static func rows(_ fitting: [String: [Caller]]) -> [String] {
        let paths: [String] = fitting.keys.map { $0.components(separatedBy: " ")[1] }
        var rows: [String] = []
        for path in Array(Set(paths)).sorted() {
            for caller in Caller.allCases {
                let methods = Self.methods.filter { fitting["\($0) \(path)"]?.first == caller }.joined(separator: ", ")
                if !methods.isEmpty { rows.append("| `\(path)` | \(methods) | \(caller.rawValue) |") }
            }
        }
        return rows
    }

    /// A valid request for each route: the reads, the changes, and then the deletions.
    private func steps(_ api: APICluster) throws -> [Step] {
        guard case .object(let paths) = JSONValue(try api.send("GET openapi.json").body)?["paths"] else { return [] }
        var steps: [Step] = []
        for method in Self.methods {
            for path in paths {
                guard let operation = path.value[method.lowercased()] else { continue }
                let request = api.captures.reduce("\(method) \(self.request(operation, method, at: path.name))") {
                    $0.replacing("<\($1.key)>", with: $1.value)
                }
                steps.append(
                    Step(id: operation["operationId"]?.string ?? "", route: "\(method) \(path.name)", request: request))
            }
        }
        return steps.filter { !Self.destructive.contains($0.id) }
            + Self.destructive.flatMap { id in steps.filter { $0.id == id } }
    }

    /// A request about the consumer group is repeated for the share group.
    private static func withShareGroup(_ step: Step) -> [Step] {
        guard step.route.contains(" /apus/v1/group"), step.request.contains("id=acme.g") else { return [step] }
        return [
            step, Step(id: step.id, route: step.route, request: step.request.replacing("id=acme.g", with: "id=acme.q")),
        ]
    }

    /// The target and the body.
    private func request(_ operation: JSONValue, _ method: String, at path: String) -> String {
        var target = path.replacing("{cluster_id}", with: "<cluster>") + "?"
        for parameter in operation["parameters"]?.array ?? [] where parameter["required"] == .boolean(true) {
            let name = parameter["name"]?.string ?? ""
            let keys = [name] + path.split(whereSeparator: "/-".contains).map { "\($0) \(name)" }
            let value = Self.parameters.first { keys.contains($0.key) }?.value ?? ""
            target.replace("{\(name)}", with: value)
            if parameter["in"] == .string("query") { target += "\(name)=\(value)&" }
        }
        if path.hasSuffix("{subject}/metadata") { target += "key=a&value=b" }
        let bodies = Self.bodies.filter { "\(method) \(path)".hasSuffix($0.key) && operation["requestBody"] != nil }
        return "\(target) \(bodies.max { $0.key.count < $1.key.count }?.value ?? "")"
    }

    /// Sets up two accounts as docs/operate/tenants.md does, and gives `acme` one of each resource.
    private func prepare(_ api: APICluster) throws {
        for user in ["acme", "bob"] {
            try api.allow(
                user, "ALL TOPIC \(user).", "ALL GROUP \(user).", "ALL TRANSACTIONAL_ID \(user).",
                "CREATE_TOKENS USER User:\(user).", "DESCRIBE_TOKENS USER User:\(user).", pattern: "PREFIXED")
        }
        for topic in ["acme.t", "acme.v3", "bob.t"] { try api.createTopic(topic) }
        try api.play(
            #"""
            GET overview -> 200 cluster_id>cluster
            acme: POST v3/topics/acme.t/records {} -> 200 error_code=200
            POST group/offsets?id=acme.g {"offsets":[{"topic":"acme.t","partition":0,"offset":0}]} -> 204
            POST group/offsets?id=acme.live {"offsets":[{"topic":"acme.v3","partition":0,"offset":0}]} -> 204
            acme: POST group/offsets?id=acme.q {"share":true,"offsets":[{"topic":"acme.t","partition":0,"offset":0}]}
                -> 204
            PATCH configs?type=broker_defaults {"set":{"compression.type":"producer"}} -> 204
            PATCH quotas {"user":"acme","values":{"producer_byte_rate":1000000}} -> 204
            acme: POST tokens {"owner":"User:acme.sub","renewers":["User:acme","User:admin"]} -> 201 id>token
            POST alerts/receivers {"name":"acme","format":"slack","url":"https://hooks.example"} -> 201
            until acme: POST alerts/rules {"name":"acme","group":"acme.g","measure":"stalled"} -> 201
            acme: POST alerts/silences {"rule":"acme","duration_seconds":600} -> 201 id>silence
            until acme: POST /subjects/acme.t-value/versions {"schema":"\"string\""} -> 200 id=1
            acme: POST /subjects/acme.t-value/versions {"schema":"\"bytes\"","metadata":{"properties":{"a":"b"}}}
                -> 200 id=2
            POST mirrors {"name":"old","source":"source.properties"} -> 200
            acme: PUT /config/acme.t-value {"compatibility":"FULL"} -> 200
            acme: PUT /mode/acme.t-value {"mode":"READWRITE"} -> 200
            acme: POST /consumers/acme.r {"name":"i","consumer.request.timeout.ms":0} -> 200
            POST /consumers/acme.r {"name":"i","consumer.request.timeout.ms":0} -> 200
            """#)
        try api.withKafka { kafka in
            var join = ConsumerGroupHeartbeatRequest()
            (join.groupId, join.memberId, join.rebalanceTimeoutMs) = ("acme.live", "m", 60_000)
            (join.subscribedTopicNames, join.topicPartitions) = (["acme.v3"], [])
            _ = try await kafka.request(join)
            try await kafka.openTransaction("acme.g", in: "acme.t")
        }
        try api.play("until GET reports/today -> 200\nuntil GET usage -> 200 data.topic~acme.t")
    }

    private func isRight(_ response: SimulatedRequest, to step: Step, of caller: Caller, least: Caller) -> Bool {
        // A response may repeat a name of its request.
        let names = response.text.matches(of: /acme(?:\.\w+)?/).map { String($0.output) }
        let isRevealing = step.id != "getDescription" && !names.allSatisfy { step.request.contains($0) }
        if isRevealing, !caller.mayCall(routesOf: .owner) { return false }
        // A change of several subjects has the refusal in its body.
        let isDenied = response.status == 403 || response.text.contains(#""error_code":403"#)
        guard caller.mayCall(routesOf: least) else {
            if caller == .stranger { return response.status == 401 }
            return isDenied || (response.status == 404 && step.route.contains(/\/(alerts|tokens|instances)\//))
        }
        // Connectors are off, which a caller learns after the check of its rights.
        if step.route.contains("/connect/"), step.id != "deleteConnectCluster" { return response.status == 409 }
        return Self.obstacles[step.id].map { response.status == $0 } ?? (response.status / 100 == 2 && !isDenied)
    }

    /// For each route, the least callers that explain all its responses. A route without any is recorded as an issue.
    private func fittingCallers() throws -> [String: [Caller]] {
        var fitting: [String: [Caller]] = [:]
        // The owner deletes what the admin would need.
        for callers in [[Caller.stranger, .neighbour, .owner], [.admin]] {
            try APICluster.run(
                APICluster.inspection.merging(["apus.schema.registry.enable": "true"]) { $1 }, hasSource: true
            ) { api in
                try self.prepare(api)
                for step in try self.steps(api).flatMap(Self.withShareGroup) {
                    for caller in callers {
                        let response = try api.send(step.request, caller.login)
                        let before = fitting[step.route] ?? Caller.allCases
                        let after = before.filter { self.isRight(response, to: step, of: caller, least: $0) }
                        fitting[step.route] = after
                        if after.isEmpty, !before.isEmpty {
                            Issue.record("\(step.route): \(caller) must not get \(response.text.prefix(400))")
                        }
                    }
                }
            }
        }
        return fitting
    }

    @Test(
        "each route serves the callers that docs/reference/routes.md names, refuses the others, and tells a neighbour no name"
    )
    func walk() throws {
        let rows = Self.rows(try self.fittingCallers())
        let page = Repository.root.appending(path: "docs/reference/routes.md")
        let parts = try String(contentsOf: page, encoding: .utf8).components(separatedBy: Self.tableHead)
        try #require(parts.count == 2)
        if ProcessInfo.processInfo.environment["APUS_WRITE_ROUTES"] == "1" {
            let table = rows.joined(separator: "\n")
            try "\(parts[0])\(Self.tableHead)\(table)\n".write(to: page, atomically: true, encoding: .utf8)
        } else {
            let written: [String] = parts[1].split(separator: "\n").map { String($0) }
            let changes = rows.difference(from: written)
            #expect(
                Array(changes) == [], "if these changes of docs/reference/routes.md are right, set APUS_WRITE_ROUTES=1")
        }
    }
}
