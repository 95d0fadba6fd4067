import Core
import Simulation
import System
import Testing

struct TableRouteTests {
    private static let store = ["apus.cloud.store": "/store"]
    private static let tables = "/iceberg/v1/namespaces/topics/tables"

    /// What the catalog gives to a reader of one table.
    private struct Access {
        /// Of the metadata file.
        var path: String
        var secret: String
        var token: String
    }

    private func addTable(_ topic: String, _ api: APICluster) throws {
        try api.createTopic(topic)
        try api.produce(["a", "b"], at: [0, 1], to: topic)
        try api.play(
            #"""
            until PATCH configs?type=topic&name=\#(topic) {"set":{"apus.table":"append","apus.table.lag.ms":"1000"}} -> 204
            until GET tables/\#(topic) -> 200 rows=2; state=current; lag_records=0; cause=null
            """#)
    }

    private func load(_ table: String, _ login: [String: String], _ api: APICluster) throws -> Access {
        let response = try api.send("GET \(Self.tables)/\(table)", login)
        try api.expect(response, "200 metadata.format-version=2; config~http://localhost/iceberg/s3/")
        let config: JSONValue? = JSONValue(response.body)?["config"]
        return Access(
            path: response.value(at: "metadata-location").replacing("s3://", with: "/iceberg/s3/"),
            secret: config?["s3.secret-access-key"]?.string ?? "", token: config?["s3.session-token"]?.string ?? "")
    }

    private func read(_ access: Access, _ api: APICluster, method: String = "GET", range: String? = nil) throws
        -> SimulatedRequest
    {
        let date: String = try api.send("GET login").value(at: "@Date")
        let time = try #require(UTCTime(httpDate: date))
        let signer = RequestSigner(
            credentials: Credentials(keyID: "APUS", secret: access.secret, token: access.token), region: "us-east-1")
        var headers = signer.sign(
            method: method, path: access.path, query: "",
            headers: ["host": "localhost", "x-amz-content-sha256": "UNSIGNED-PAYLOAD"], at: time.timestamp)
        headers["host"] = nil
        headers["Range"] = range
        return try api.send("\(method) \(access.path)", headers)
    }

    private func token(_ user: String, _ api: APICluster) throws -> [String: String] {
        let form = "grant_type=client_credentials&client_id=\(user)&client_secret=s%65cret"
        let response = try api.send(
            "POST /iceberg/v1/oauth/tokens \(form)", ["Content-Type": "application/x-www-form-urlencoded"])
        try api.expect(response, "200 token_type=bearer")
        return ["Authorization": "Bearer \(response.value(at: "access_token"))"]
    }

    @Test("the catalog follows the ACLs, and a key reads only the files of its table")
    func access() throws {
        try APICluster.run(Self.store) { api in
            try self.addTable("acme.t", api)
            try self.addTable("other", api)
            try api.allow("acme", "READ TOPIC acme.t")
            try api.allow("bob", "DESCRIBE TOPIC acme.t")
            try api.play(
                """
                GET /iceberg/v1/namespaces -> 200 namespaces=[[topics]]
                GET /iceberg/v1/namespaces?parent=topics -> 200 namespaces=[]
                GET /iceberg/v1/namespaces/x/tables -> 404 error.type=NoSuchNamespaceException
                DELETE \(Self.tables)/other -> 403
                unknown: GET /iceberg/v1/config -> 401 error.type=NotAuthorizedException
                POST /iceberg/v1/oauth/tokens grant_type=client_credentials&client_id=bob&client_secret=x
                    -> 401 error=invalid_client
                bob: GET tables -> 200 data.name=[topics.acme_t]
                bob: GET \(Self.tables) -> 200 identifiers.name=[acme_t]
                bob: HEAD \(Self.tables)/acme_t -> 204
                bob: HEAD \(Self.tables)/Acme_T -> 204
                bob: GET \(Self.tables)/acme_t -> 403
                bob: GET \(Self.tables)/other -> 404 error.type=NoSuchTableException
                bob: GET \(Self.tables)/acme_t/credentials -> 403
                bob: GET \(Self.tables)/other/credentials -> 404 error.type=NoSuchTableException
                GET /iceberg/v1/namespaces/topics%1Fother/tables/files -> 404 error.type=NoSuchTableException
                GET /iceberg/v1/namespaces/x/tables/other -> 404 error.type=NoSuchTableException
                GET \(Self.tables)/other/x -> 404 error.type=NotFoundException
                """)
            let token = try self.token("acme", api)
            try api.expect(api.open("GET topics", token), "401")
            try api.expect(api.open("POST /iceberg/v1/oauth/tokens grant_type=client_credentials", token), "400")
            let own = try self.load("acme_t", token, api)
            let other = try self.load("other", APICluster.login("admin"), api)
            try self.checkRanges(own, api)
            let refused: [Access] = [
                Access(path: own.path, secret: other.secret, token: other.token),
                Access(path: other.path, secret: own.secret, token: other.token),
                Access(path: own.path + "/../../../../backups", secret: own.secret, token: own.token),
            ]
            for access in refused { try api.expect(self.read(access, api), "403 ~AccessDenied") }
            let keyAsToken = ["Authorization": "Bearer apus-catalog.\(own.token).\(own.secret)"]
            try api.expect(api.open("GET \(Self.tables)", keyAsToken), "401")
            try api.play(
                #"""
                POST acls {"acls":[{"principal":"User:acme","operation":"READ","resource_type":"TOPIC",
                    "resource_name":"acme.t","pattern_type":"LITERAL","permission":"DENY"}]} -> 204
                DELETE topics/other -> 204
                until GET \#(Self.tables)/other -> 404
                """#)
            try api.expect(self.read(own, api), "403 ~needs Read")
            try api.expect(self.read(other, api), "404 ~NoSuchKey")
        }
    }

    @Test("rows need Read, a rebuild needs AlterConfigs, and one that loses rows needs a confirmation")
    func rebuild() throws {
        try APICluster.run(Self.store) { api in
            try self.addTable("t", api)
            try api.allow("acme", "READ TOPIC t")
            try api.allow("bob", "DESCRIBE TOPIC t")
            try api.play(
                #"""
                acme: GET tables/t/rows -> 200 columns.name~_kafka_offset; columns.type~timestamptz
                bob: GET tables/t/rows -> 403
                acme: POST tables/t/rebuild {} -> 403
                POST tables/t/rebuild {} -> 204
                until GET tables/t -> 200 rows=2; state=current
                POST topics/t/delete-records {"before_offset":1} -> 200
                POST tables/t/rebuild {} -> 409 message~loses those for good
                GET tables/t -> 200 rows=2; state=current
                POST tables/t/rebuild {"force":true} -> 204
                until GET tables/t -> 200 rows=1; state=current
                PATCH configs?type=topic&name=t {"set":{"apus.table":"off"}} -> 204
                until POST tables/t/rebuild {"force":true} -> 409 message~is off
                acme: GET tables/t/rows -> 200
                """#)
        }
    }

    private func checkRanges(_ access: Access, _ api: APICluster) throws {
        let whole = try self.read(access, api)
        try api.expect(whole, "200 format-version=2")
        let size = whole.body.count
        try api.expect(self.read(access, api, method: "HEAD"), "200 @Content-Length=\(size); =")
        let ranges: [(String, Range<Int>)] = [
            ("2-5", 2..<6), ("3-", 3..<size), ("-4", (size - 4)..<size), ("0-\(UInt64.max)", 0..<size),
        ]
        for (text, range) in ranges {
            let part = try self.read(access, api, range: "bytes=\(text)")
            try api.expect(part, "206 @Content-Range=bytes \(range.lowerBound)-\(range.upperBound - 1)/\(size)")
            #expect(part.body == Array(whole.body[range]))
        }
        try api.expect(self.read(access, api, range: "bytes=\(size)-"), "416")
        try api.expect(self.read(access, api, range: "bytes=5-2"), "200")
    }

    @Test("tokens and keys expire after an hour")
    func expiry() throws {
        try APICluster.run(Self.store) { api in
            try self.addTable("t", api)
            let token = try self.token("admin", api)
            let access = try self.load("t", token, api)
            api.cluster.nodes[0].machine.clock.wallStart += 3_540_000
            let later = try self.load("t", token, api)
            try api.expect(self.read(access, api), "200")
            api.cluster.nodes[0].machine.clock.wallStart += 61_000
            try api.expect(api.open("GET /iceberg/v1/config", token), "401 error.message~expired")
            try api.expect(self.read(access, api), "403 ~expired")
            // The broker now signs with a new key, and keeps the former one.
            try api.expect(api.open("GET /iceberg/v1/config", self.token("admin", api)), "200")
            try api.expect(self.read(later, api), "200")
        }
    }

    @Test("the credentials route gives a key that outlasts the first one")
    func renewal() throws {
        try APICluster.run(Self.store) { api in
            try self.addTable("t", api)
            var login: [String: String] = APICluster.login("admin")
            // A store in a directory has no keys that a reader could use instead.
            login["X-Iceberg-Access-Delegation"] = "none"
            var access = try self.load("t", login, api)
            login["X-Iceberg-Access-Delegation"] = "remote-signing, vended-credentials"
            let table = try api.send("GET \(Self.tables)/t", login)
            let route: String? = JSONValue(table.body)?["config"]?["client.refresh-credentials-endpoint"]?.string
            #expect(route == "http://localhost\(Self.tables)/t/credentials")
            api.cluster.nodes[0].machine.clock.wallStart += 3_540_000
            let response = try api.send("GET \(Self.tables)/t/credentials", login)
            let credential: JSONValue? = JSONValue(response.body)?["storage-credentials"]?.array?.first
            #expect(credential?["prefix"]?.string == table.value(at: "metadata.location"))
            api.cluster.nodes[0].machine.clock.wallStart += 61_000
            try api.expect(self.read(access, api), "403 ~expired")
            access.secret = credential?["config"]?["s3.secret-access-key"]?.string ?? ""
            access.token = credential?["config"]?["s3.session-token"]?.string ?? ""
            try api.expect(self.read(access, api), "200")
        }
    }

    @Test("a token survives a rolling restart, but not a restart of all brokers at once")
    func restarts() throws {
        try APICluster.run(brokers: 3, Self.store) { api in
            func restart(_ nodes: [SimulatedNode]) throws {
                api.pass(.seconds(1))
                for node in nodes { node.kill() }
                for node in nodes { node.start() }
                try api.wait(until: "all brokers serve") { api.cluster.isWhole }
            }
            try self.addTable("t", api)
            let token = try self.token("admin", api)
            for node in api.cluster.nodes { try restart([node]) }
            try api.expect(api.open("GET /iceberg/v1/config", token), "200")
            try restart(api.cluster.nodes)
            try api.expect(api.open("GET /iceberg/v1/config", token), "401")
        }
    }

    @Test(
        "a reader keeps to the limit, and its bytes are metered",
        arguments: [
            #"throughput {"fetch_ceiling":2000}"#, #"quotas {"user":"acme","values":{"consumer_byte_rate":2000}}"#,
        ])
    func limited(limit: String) throws {
        try APICluster.run(Self.store.merging(APICluster.inspection) { $1 }) { api in
            try self.addTable("t", api)
            try api.allow("acme", "READ TOPIC t")
            let access = try self.load("t", APICluster.login("acme"), api)
            let whole: [UInt8] = try self.read(access, api).body
            try api.play("PATCH \(limit) -> 204")
            api.pass(.seconds(3))
            let start = api.world.now
            let count = 30_000 / whole.count + 1
            for _ in 0..<count { #expect(try self.read(access, api).body == whole) }
            let elapsed: Interval = api.world.now - start
            #expect(elapsed > Interval.seconds(4))
            try api.play("until acme: GET usage?topic=t -> 200 total.bytes_out=\((count + 1) * whole.count)")
        }
    }

    @Test("every broker accepts tokens and keys, until the password changes")
    func brokers() throws {
        try APICluster.run(brokers: 3, Self.store) { api in
            try self.addTable("t", api)
            try api.play(#"PUT users?name=ann {"password":"secret","mechanisms":["SCRAM-SHA-256"]} -> 204"#)
            try api.allow("ann", "READ TOPIC t")
            let token = try self.token("ann", api)
            let access = try self.load("t", token, api)
            api.nodeIndex = 1
            try api.play("until GET tables/t -> 200 rows=2; lag_records=0")
            try api.expect(api.open("GET /iceberg/v1/config", token), "200")
            try api.expect(self.read(access, api), "200")
            try api.play(#"PUT users?name=ann {"password":"new","mechanisms":["SCRAM-SHA-256"]} -> 204"#)
            try api.play("until ann: GET session -> 401")
            try api.expect(api.open("GET /iceberg/v1/config", token), "401")
            try api.expect(self.read(access, api), "403")
        }
    }
}
