import ApusCore
import Testing

/// Takes the routes from the OpenAPI description, so that a new route cannot be left out.
struct AccessTests {
    /// The values of required parameters. Each resource that exists has `hidden` in its name.
    private static let parameters = [
        "topic": "hidden", "topic_name": "hidden", "consumer_group_id": "hidden", "id": "hidden", "partition": "0",
        "partition_id": "0", "broker": "1", "broker_id": "1", "name": "compression.type", "type": "broker_defaults",
        "date": "today", "principal": "User:bob", "operation": "READ", "resource_type": "CLUSTER",
        "consumer_id": "m", "pattern_type": "ANY", "permission": "ANY",
    ]

    private static let partition = #"{"topic":"hidden","partition":0"#
    private static let acl = #"""
        {"principal":"User:bob","operation":"ALL","resource_type":"TOPIC","resource_name":"*","host":"*",\#
        "pattern_type":"LITERAL","permission":"ALLOW"}
        """#

    /// Valid bodies, by the end of the path. A change that has none here needs none.
    private static let bodies: KeyValuePairs = [
        "v1/topics": #"{"name":"a"}"#, "/topics": #"{"topic_name":"a"}"#, "{topic}": #"{"partitions":2}"#,
        "{topic_name}": #"{"partitions_count":2}"#, "/delete-records": #"{"all":true}"#, "/records": "{}",
        ":batch": #"{"entries":[{"id":"a"}]}"#, "/abort-transaction": #"{"start_offset":0}"#,
        "v1/configs": #"{"set":{"compression.type":"lz4"}}"#, "{name}": #"{"value":"lz4"}"#,
        ":alter": #"{"data":[{"name":"compression.type","value":"lz4"}]}"#, "/users": #"{"password":"a"}"#,
        "/tokens": #"{"owner":"User:admin"}"#, "v1/acls": #"{"acls":[\#(Self.acl)]}"#, "/acls": Self.acl,
        "/acls:batch": #"{"data":[\#(Self.acl)]}"#, "/quotas": #"{"user":"a","values":{"producer_byte_rate":1}}"#,
        "/balancer": #"{"mode":"off"}"#, "/decommission": #"{"brokers":[1]}"#, "/drain": #"{"zone":"zone-1"}"#,
        "/restore": #"{"zone":"zone-1"}"#, "/plan": #"{"topics":["hidden"],"brokers":[1]}"#,
        "/reassignments": #"{"partitions":[\#(Self.partition),"replicas":[1]}]}"#, "/cancel": #"{"all":true}"#,
        "/elections": #"{"all":true}"#, "/voters": #"{"id":2}"#,
        "/features": #"{"levels":{"group.version":0},"direction":"downgrade"}"#,
        "cordon": #"{"path":"/logs"}"#, "/empty": #"{"path":"/logs"}"#,
        "/move": #"{"to":"/logs","partitions":[\#(Self.partition)}]}"#,
        "/offsets": #"{"offsets":[\#(Self.partition),"offset":0}]}"#, "/reset": #"{"to":"latest"}"#,
        "/rules": #"{"name":"a","group":"hidden","measure":"stalled"}"#, "/test": #"{"receiver":"hidden"}"#,
        "/silences": #"{"check":"broker","duration_seconds":1}"#, "/throughput": #"{"edition":"basic"}"#,
        "/receivers": #"{"name":"a","format":"slack","url":"https://hooks.example"}"#,
        "/schedules": #"{"name":"a","on":"daily","at":"00:00","minutes":1,"produce":1}"#,
        "/-/configs:alter":
            #"{"data":[{"topic_name":"hidden","configs":[{"name":"compression.type","value":"lz4"}]}]}"#,
        "/renew": #"{"id":"<token>"}"#, "/expire": #"{"id":"<token>"}"#,
    ]

    /// A valid request for each operation with a method that `includes`, by the operation's id.
    private func requests(_ api: APICluster, _ includes: (String) -> Bool) throws -> [(id: String, line: String)] {
        var requests: [(id: String, line: String)] = []
        guard case .object(let paths) = JSONValue(try api.send("GET openapi.json").body)?["paths"] else { return [] }
        for path in paths {
            for method in ["GET", "POST", "PUT", "PATCH", "DELETE"].filter(includes) {
                guard let operation = path.value[method.lowercased()] else { continue }
                var target = path.name.replacing("{cluster_id}", with: "<cluster>").replacing("{id}", with: "1") + "?"
                for parameter in operation["parameters"]?.array ?? [] where parameter["required"] == .boolean(true) {
                    let name = parameter["name"]?.string ?? ""
                    let isOfAlerts = path.name.contains("/alerts/")
                    let value = isOfAlerts ? (name == "id" ? "<silence>" : "hidden") : Self.parameters[name] ?? ""
                    target.replace("{\(name)}", with: value)
                    if parameter["in"] == .string("query") { target += "\(name)=\(value)&" }
                }
                let bodies = Self.bodies.filter { path.name.hasSuffix($0.key) && operation["requestBody"] != nil }
                let body = bodies.max { $0.key.count < $1.key.count }?.value ?? ""
                let line = api.captures.reduce("\(method) \(target) \(body)") {
                    $0.replacing("<\($1.key)>", with: $1.value)
                }
                requests.append((operation["operationId"]?.string ?? "", line))
            }
        }
        return requests
    }

    /// Runs `test` on a cluster that has one of each resource.
    private func withResources(_ test: (APICluster) throws -> Void) throws {
        try APICluster.run(APICluster.inspection) { api in
            try api.createTopic("hidden")
            try api.allow("hidden", "READ TOPIC hidden")
            try api.play(
                #"""
                GET overview -> 200 cluster_id>cluster
                POST v3/topics/hidden/records {} -> 200 error_code=200
                POST group/offsets?id=hidden {"offsets":[{"topic":"hidden","partition":0,"offset":0}]} -> 204
                PATCH configs?type=broker_defaults {"set":{"compression.type":"producer"}} -> 204
                PATCH quotas {"user":"hidden","values":{"producer_byte_rate":1}} -> 204
                POST tokens {"owner":"User:hidden"} -> 201 id>token
                POST alerts/receivers {"name":"hidden","format":"slack","url":"https://hooks.example"} -> 201
                until POST alerts/rules {"name":"hidden","group":"hidden","measure":"stalled"} -> 201
                POST alerts/silences {"rule":"hidden","duration_seconds":600} -> 201 id>silence
                until GET reports/today -> 200
                until GET usage -> 200 data.topic~hidden
                """#)
            try test(api)
        }
    }

    /// The statuses other than `usual`.
    private func exceptions(_ responses: [(id: String, response: SimulatedRequest)], to usual: Int) -> [String] {
        responses.filter { $0.response.status != usual }.map { "\($0.id) \($0.response.status)" }.sorted()
    }

    @Test("every read works for a super user, and tells a user without rights no name")
    func reads() throws {
        try self.withResources { api in
            let requests = try self.requests(api) { $0 == "GET" }
            let own = try requests.map { (id: $0.id, response: try api.send($0.line)) }
            // The group has no members, and there is no transaction, move or decommission.
            let absent = [
                "getDecommission", "getKafkaConsumer", "getKafkaConsumerAssignment", "getKafkaReassignment",
                "getTransaction", "listKafkaConsumerAssignment",
            ]
            #expect(self.exceptions(own, to: 200) == absent.map { "\($0) 404" })
            let revealing = try requests.filter { _, line in
                let response = try api.send(line, APICluster.login("bob"))
                guard !line.contains("hidden") else { return response.status != 403 }
                return response.status >= 500 || response.text.contains("hidden")
            }
            #expect(revealing.map(\.line) == [])
        }
    }

    @Test("every change is refused to a user without rights")
    func changes() throws {
        try self.withResources { api in
            let responses = try self.requests(api) { $0 != "GET" }.map {
                (id: $0.id, response: try api.send($0.line, APICluster.login("bob")))
            }
            // Anyone has a session. The others name something that the user may not see, or refuse each topic.
            let expected = [
                "deleteAlertRule 404", "deleteSilence 404", "expireToken 404", "logIn 201", "logOut 204",
                "renewToken 404", "testReceiver 404", "updateKafkaAllTopicConfigBatch 207",
            ]
            #expect(self.exceptions(responses, to: 403) == expected)
        }
    }

    @Test("each right allows only its own operation, and a refusal says what is missing")
    func rights() throws {
        try APICluster.run { api in
            for name in ["hidden", "in", "out"] { try api.createTopic(name) }
            try api.allow("bob", "READ TOPIC in", "WRITE TOPIC out", "READ GROUP g", "CREATE TOPIC new")
            try api.play(
                #"""
                until bob: GET topics -> 200 data.name=[in,out]; total=2
                bob: GET overview -> 200 topics=2; partitions=2; bytes=null; brokers.replicas=[2]
                bob: GET topics/absent -> 403 error_code=40301; message=User:bob needs DESCRIBE on TOPIC 'absent'
                bob: GET v3/topics/in?include_authorized_operations=true -> 200 authorized_operations=[READ,DESCRIBE]
                bob: GET records?topic=in -> 200
                bob: GET records?topic=out&until_offset=0 -> 403 message~needs READ
                bob: POST v3/topics/out/records {} -> 200 error_code=200
                bob: POST v3/topics/in/records {} -> 403 message~needs Write
                bob: DELETE topics/in -> 403 message~no ACL allows this to User:bob
                bob: POST topics {"name":"new"} -> 204
                # Nothing of a commit is stored if a part is refused.
                bob: POST group/offsets?id=g {"offsets":[{"topic":"in","partition":0,"offset":0},
                    {"topic":"out","partition":0,"offset":0}]} -> 403
                bob: GET group?id=g -> 404
                GET records?topic=hidden -> 200 cursor>foreign
                bob: GET records?topic=in&cursor=<foreign> -> 410
                bob: POST group/offsets?id=g {"cursor":"<foreign>"} -> 410
                DELETE acls?resource_type=TOPIC&resource_name=in -> 200
                bob: GET records?topic=in -> 403
                """#)
        }
    }
}
