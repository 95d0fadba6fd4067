import API
import Administration
import Client
import Configuration
import Core
import Metadata
import Serving
import System
import Testing

@Suite("Router")
struct RouterTests {
    private static let item = Input<Int>.object("Item") { o in
        let number = o.field("n", .int(0...9))
        return { $0[number] }
    }

    private static let named = Route(.get, "/v3/{cluster_id}/{name}", id: "named", tag: "", "") { r in
        r.cluster()
        let name = r.path("name", .string)
        return r.returns(.string) { $0[name] }
    }

    private static let all = Route(.get, "/v3/{cluster_id}/-", id: "all", tag: "", "") { r in
        r.cluster()
        let count = r.query("count", .int(0...100_000), default: 2)
        let head = Output<Int>.object("Numbers") { $0.field("count", .int) { $0 } }
        return r.returnsList(head, of: .int) { ($0[count], Array(0..<$0[count])) }
    }

    private static let search = Route(.get, "/apus/things", id: "search", tag: "", "") { r in
        let (names, paging) = (r.query("name", .string.list(1...3)), r.paging())
        return r.returns(.string.page("Names")) { paging.page(of: $0[names], $0) }
    }

    private static let create = Route(.post, "/apus/things", id: "create", tag: "", "") { r in
        let (items, extra) = (r.field("items", Self.item.list(1...2)), r.field("extra", .int(0...9), default: 7))
        r.blame("items", for: .invalidConfig)
        return r.returns(.int.list, status: 201) { call in
            guard call[items] != [0] else { throw ClientError.refused(.invalidConfig, nil, "creating") }
            return call[items] + [call[extra]]
        }
    }

    private static let stream = Route(.post, "/apus/stream", id: "stream", tag: "", "") { r in
        let (body, reply) = (r.streamedBody(Self.item), r.response(type: "text/plain"))
        return r.handles { call in
            try await call.begin(reply)
            var values = call.values(body)
            while let result = try await values.next() {
                guard result != .success(9) else { throw APIError.unavailable("failed") }
                try await call.write(Array(((try? result.get()).map(String.init) ?? "!").utf8))
            }
        }
    }

    private static let guarded = Route(.post, "/apus/doors/{name}", id: "guarded", tag: "", "") { r in
        let name = r.path("name", .string)
        r.authorize { call in
            guard call[name] == "open" else { throw APIError.denied("locked") }
        }
        let body = r.body(Input<[UInt8]>.rawJSON.limited(toValues: 4))
        return r.returns(.int) { $0[body].count }
    }

    private static let nested = Route(.get, "/apus/nested", id: "nested", tag: "", "") { r in
        r.returns(.int) { call in
            guard !call.isOperator else { throw APIError.denied("operators take no turns") }
            return try await call.inTurn { try await call.inTurn { 3 } }
        }
    }

    /// Makes a body large.
    private static let padding = String(repeating: " ", count: 256 << 10)

    private func serve(_ request: String, config: String = "", routes: [Route] = []) async throws -> RecordedExchange {
        let text = """
            process.roles=broker,controller
            node.id=1
            controller.quorum.voters=1@localhost:9094
            controller.listener.names=CONTROLLER
            listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9094
            \(config)
            """
        let metadata = PublishedMetadata()
        let access = AccessControl(
            configuration: try BrokerConfiguration(properties: try PropertyFile.parse(text, file: "f")),
            metadata: metadata, metrics: MetricRegistry(), log: .disabled, clock: .system)
        let address = try #require(HostAddress("127.0.0.1"))
        let identity = CallerIdentity(principal: .anonymous, address: address, listener: "PLAINTEXT", access: access)
        let router = Router(
            node: APINode(id: 1, clusterID: "c", authorizer: nil, metadata: metadata),
            routes: [Self.named, Self.all, Self.search, Self.create, Self.stream, Self.guarded] + routes)
        // No handler sends a request.
        let runtime = try ClientRuntime()
        defer { runtime.stop() }
        let admin = Admin(ClusterClient(ClientConfiguration(bootstrapServers: []), runtime: runtime))
        let exchange = RecordedExchange(request)
        await router.serve(exchange, as: Caller(identity: identity, clientID: nil), admin: admin)
        return exchange
    }

    @Test("a handler nests more turns than its account has")
    func nestedTurns() async throws {
        let config = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
        let exchange = try await self.serve("GET /apus/nested", config: config, routes: [Self.nested.inTurns])
        #expect(exchange.text == "200 3")
    }

    private static let successes: [(String, String)] = [
        ("GET /v3/c/a%2Fb+c", #"200 "a/b+c""#),
        ("GET /kafka/v3/c/%252F/?other=1", #"200 "%2F""#),
        ("GET /v3/c/%2D", #"200 "-""#),
        ("HEAD /v3/c/-", #"200 {"count":2,"data":[0,1]}"#),
        (
            "GET /apus/things?name=..&name=a+%E8%AE%A2&offset=1",
            #"200 {"data":["a 订"],"total":2,"offset":1,"limit":100}"#
        ),
        (#"POST /apus/things {"items":[{"n":1}],"extra":null}"#, "201 [1,7]"),
        (#"POST /apus/things \#u{FEFF}{"items":[{"n":1}]}"#, "201 [1,7]"),
        (#"POST /apus/stream \#u{FEFF}{"n":1}\#u{FEFF}{"n":2}"#, "200 12<end>"),
        (#"POST /apus/doors/open {"a":[1,2]}"#, "200 11"),
        (#"POST /apus/stream {"n":1} {"n":x}{"m":1}{"n":2}{"n""#, "200 1!!2!<end>"),
        (#"POST /apus/stream {"n":1}]{"n":2}"#, "200 1!<end>"),
        (#"POST /apus/stream {"n":1}{"n":9}"#, "200 1<abort>"),
    ]

    @Test("a request reaches its handler with decoded values", arguments: Self.successes)
    func succeeds(request: String, response: String) async throws {
        #expect(try await self.serve(request).text == response)
    }

    private static let failures: [(String, Int, String)] = [
        (
            "GET /v3/c//", 404,
            "there is no such path as /v3/c//; /apus/v1/openapi.json lists the paths, and those of REST v3 begin with /v3/clusters/c"
        ),
        ("GET /v3/d/a", 404, "cluster_id: this is cluster c"),
        ("PUT /apus/things", 405, "this path takes GET, POST"),
        ("GET /v3/c/%FF", 400, "name: must be percent-encoded UTF-8"),
        ("GET /apus/things?name=%4", 400, "name: must be percent-encoded UTF-8"),
        ("GET /apus/things", 400, "name: is required"),
        ("GET /apus/things?name=&limit=1&limit=2", 400, "limit: occurs twice"),
        ("GET /apus/things?name=&limit=99999999999999999999", 400, "limit: must be an integer from 1 to 1000"),
        ("GET /apus/things?limits=1", 400, "limits: is not a known parameter; did you mean limit?"),
        ("POST /apus/doors/shut not JSON", 403, "locked"),
        (#"POST /apus/doors/open {"a":[1,[2]]}"#, 413, "body: has more than 4 JSON values"),
        ("POST /apus/things", 400, "items: is required"),
        ("POST /apus/things []", 400, "body: must be an object"),
        (#"POST /apus/things {"items":[]}"#, 400, "items: must have 1 to 2 elements"),
        (#"POST /apus/things {"items":[{"n":1},{"n":1.5}]}"#, 400, "items[1].n: must be an integer from 0 to 9"),
        (#"POST /apus/things {"items":[{"n":1},{"n":1},{}]}"#, 400, "items[2]: exceeds the limit of 2"),
        (#"POST /apus/things {"extra":null,"extra":1}"#, 400, "extra: occurs twice"),
        (#"POST /apus/things {"items":[{"n":1}]}}"#, 400, "body: invalid JSON: expected the end at byte 19"),
        (#"POST /apus/things {"items":[{"n":0}]}"#, 400, "items: creating: INVALID_CONFIG"),
    ]

    @Test("an error names the field", arguments: Self.failures)
    func fails(request: String, status: Int, message: String) async throws {
        let text = try await self.serve(request).text
        #expect(Int(text.prefix(3)) == status)
        #expect(JSONValue(Array(text.utf8.dropFirst(4)))?["message"]?.string == message)
    }

    @Test("a long list is streamed as one document")
    func streamsLists() async throws {
        let numbers = (0..<30_000).map(String.init).joined(separator: ",")
        let isEqual =
            try await self.serve("GET /v3/c/-?count=30000").text == #"200 {"count":30000,"data":[\#(numbers)]}<end>"#
        #expect(isEqual)
    }

    @Test("a streamed body releases what it has read")
    func releases() async throws {
        #expect(try await self.serve(#"POST /apus/stream {"n":1}       {"n":2} "#).heldCount == 0)
    }

    @Test("a large body has the same values and errors as a small body", arguments: ["1", "10"])
    func parsesLargeBodies(number: String) async throws {
        let request = #"POST /apus/things {"items":[{"n":\#(number)}]}"#
        let expected = try await self.serve(request).text
        #expect(try await self.serve(request + Self.padding).text == expected)
    }

    @Test("large objects of a stream keep their place, fail alone, and are released")
    func streamsLargeObjects() async throws {
        let exchange = try await self.serve(
            #"POST /apus/stream {"n":1} {"n":2\#(Self.padding)}{"m":0\#(Self.padding)}{"n":3}"#)
        #expect(exchange.text == "200 12!3<end>")
        #expect(exchange.heldCount == 0)
    }

    @Test("the description has the schemas that validate and write")
    func describes() async throws {
        let text = try await self.serve("GET /apus/v1/openapi.json").text
        let schemas = JSONValue(Array(text.utf8.dropFirst(4)))?["components"]?["schemas"]
        let expected = """
            {"type":"object","properties":{"n":{"type":"integer","minimum":0,"maximum":9}},"required":["n"],\
            "additionalProperties":false}
            """
        #expect(schemas?["Item"]?.text == expected)
        #expect(schemas?["CreateRequest"]?["required"]?.strings == ["items"])
        #expect(schemas?["Numbers"]?["required"]?.strings == ["count", "data"])
    }
}
