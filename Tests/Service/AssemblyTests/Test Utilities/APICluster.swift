import Administration
import Client
import Core
import Networking
import Simulation
import System
import Testing

/// A simulated cluster whose brokers serve the management API, and the machine of its clients.
///
/// `admin` is a super user. `bob` and `acme` have no rights until a test adds ACLs.
final class APICluster {
    let world: World
    let cluster: SimulatedCluster
    /// A cluster of the node 101, to which the client file `source.properties` leads.
    let source: SimulatedCluster?
    /// The values that transcripts have kept, by their names.
    var captures: [String: String] = [:]
    /// The node that gets the requests.
    var nodeIndex = 0
    /// The jobs that tasks have given to the thread pool.
    private(set) var poolJobCount = 0
    private let client: SimulatedHost
    private let kafka: ClusterClient
    private let sourceKafka: ClusterClient?
    /// Makes a client like that of `withKafka`, with connections of its own.
    let makeKafka: @Sendable () -> ClusterClient
    private var requests: [SimulatedRequest] = []

    private static let port: UInt16 = 8080
    /// The virtual time after which a wait has failed.
    static let patience = Interval.seconds(60)

    private static let properties = [
        "listener.security.protocol.map":
            "PLAINTEXT:PLAINTEXT,WEB:SASL_PLAINTEXT,INTERNAL:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
        "listener.name.web.sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256",
        "listener.name.web.plain.sasl.jaas.config": """
        org.apache.kafka.common.security.plain.PlainLoginModule required \
        user_admin="secret" user_bob="secret" user_acme="secret";
        """,
        "listener.name.web.scram-sha-256.sasl.jaas.config":
            "org.apache.kafka.common.security.scram.ScramLoginModule required;",
        "super.users": "User:node;User:admin;User:ANONYMOUS", "allow.everyone.if.no.acl.found": "false",
        "apus.management.allow.insecure": "true", "apus.alert.allowed.urls": "https://hooks.example",
        "apus.inspection.enable": "false", "delegation.token.secret.key": "simulated",
        "offsets.topic.num.partitions": "1",
        "offsets.topic.replication.factor": "1", "transaction.state.log.num.partitions": "1",
        "transaction.state.log.replication.factor": "1", "transaction.state.log.min.isr": "1",
        "share.coordinator.state.topic.num.partitions": "2",
    ]

    /// The properties of a cluster that inspects and meters itself.
    static let inspection = ["apus.inspection.enable": "true", "apus.inspection.interval.ms": "1000"]

    /// Starts a cluster, runs `test` when all brokers serve, and ends the cluster. Nothing uses a real socket or disk.
    ///
    /// - Parameter isSourceAlike: whether the source has the same configs, serves the API, and has a client file that leads back.
    static func run(
        brokers: Int = 1, _ properties: [String: String] = [:], hasSource: Bool = false, isSourceAlike: Bool = false,
        _ test: (APICluster) throws -> Void
    ) throws {
        var shape = ClusterShape.combined(brokers)
        shape.isSecured = true
        shape.properties = Self.properties.merging(properties) { $1 }
        if hasSource { shape.properties[ClusterShape.mirrorKey] = ClusterShape.credentialsDirectory }
        weak var current: APICluster?
        try CapturedTasks.with {
            current?.poolJobCount += 1
            current?.world.schedule(after: .zero, .client, label: "task", $0)
        } body: {
            let api = APICluster(shape, hasSource: hasSource, isSourceAlike: isSourceAlike)
            current = api
            defer { api.close() }
            api.cluster.start()
            api.source?.start()
            try api.wait(until: "all brokers serve") { api.cluster.isWhole && api.source?.isWhole != false }
            try test(api)
        }
    }

    private init(_ shape: ClusterShape, hasSource: Bool, isSourceAlike: Bool) {
        self.world = World(seed: 1)
        self.cluster = SimulatedCluster(shape, in: self.world)
        Self.addListeners(to: self.cluster)
        self.world.network.addMachine("client", zone: "zone-1")
        self.client = self.world.makeHost(on: "client")
        let servers = self.cluster.bootstrap.map { BootstrapServer(host: $0.host, port: $0.port) }
        let runtime = ClientRuntime(loop: self.client.makeLoop("client"), network: self.client.sockets)
        self.makeKafka = { ClusterClient(ClientConfiguration(bootstrapServers: servers), runtime: runtime) }
        self.kafka = self.makeKafka()
        var single = ClusterShape(
            nodes: [NodeShape(id: 101, zone: "zone-1")],
            properties: Self.properties.filter { $0.key.hasPrefix("offsets.") || $0.key.hasPrefix("transaction.") })
        if isSourceAlike {
            single.isSecured = true
            single.properties = shape.properties
        }
        self.source = hasSource ? SimulatedCluster(single, in: self.world, name: "source") : nil
        self.sourceKafka = self.source.map { source in
            let servers = source.bootstrap.map { BootstrapServer(host: $0.host, port: $0.port) }
            return ClusterClient(ClientConfiguration(bootstrapServers: servers), runtime: runtime)
        }
        if let source = self.source { self.cluster.addClientFile(for: source) }
        if isSourceAlike, let source = self.source {
            Self.addListeners(to: source)
            source.addClientFile(for: self.cluster)
        }
    }

    private static func addListeners(to cluster: SimulatedCluster) {
        for node in cluster.nodes {
            let address = node.machine.address
            let listeners = "PLAINTEXT://\(address):9092,INTERNAL://\(address):9094,WEB://\(address):9095"
            node.overrides = [
                "listeners": "\(listeners),CONTROLLER://\(address):9093",
                "advertised.listeners": listeners, "apus.management.listeners": "WEB://\(address):\(Self.port)",
            ]
        }
    }

    private func close() {
        for request in self.requests { request.close() }
        self.cluster.close()
        self.source?.close()
        self.client.end()
        self.world.run(for: .seconds(1))
    }

    // MARK: Time

    /// Runs the cluster until `condition` holds, and ends the test if that takes too long.
    func wait(
        until what: Comment, sourceLocation: SourceLocation = #_sourceLocation, _ condition: () -> Bool
    ) throws {
        let holds = self.run(atMost: Self.patience, until: condition)
        try #require(holds, what, sourceLocation: sourceLocation)
    }

    func pass(_ time: Interval) {
        let end = self.world.now + time
        _ = self.run(atMost: time) { false }
        self.world.run(until: end)
    }

    private func run(atMost limit: Interval, until condition: () -> Bool) -> Bool {
        self.requests.removeAll(where: \.isClosed)
        return self.world.run(atMost: limit) {
            for request in self.requests { request.transfer() }
            return condition()
        }
    }

    // MARK: Requests

    static func login(_ user: String, _ password: String = "secret") -> [String: String] {
        ["Authorization": "Basic " + String(decoding: Base64.encode(Array("\(user):\(password)".utf8)), as: UTF8.self)]
    }

    /// Begins a request, by default to broker 1.
    ///
    /// - Parameter line: the method, the target and the body, separated by spaces. A target without a leading slash is
    ///   below `/apus/v1`, and `v3` at its start stands for the cluster's path in REST v3. With the word `source` before the
    ///   method, the request goes to the source.
    func open(_ line: String, _ headers: [String: String] = APICluster.login("admin")) -> SimulatedRequest {
        let source: SimulatedCluster? = line.hasPrefix("source ") ? self.source : nil
        let cluster = source ?? self.cluster
        let words =
            line.dropFirst(source == nil ? 0 : "source ".count).split(separator: " ", maxSplits: 2) + [Substring()]
        var fields = ["Host": "localhost", "Connection": "close", "Content-Type": "application/json"]
        if headers["Transfer-Encoding"] == nil { fields["Content-Length"] = "\(words[2].utf8.count)" }
        fields.merge(headers) { $1 }
        let request = SimulatedRequest(
            to: cluster.nodes[self.nodeIndex].machine.address, port: Self.port, on: self.client.sockets)
        request.send("\(words[0]) \(self.target(words[1], in: cluster)) HTTP/1.1\r\n")
        for name in fields.keys.sorted() { request.send("\(name): \(fields[name, default: ""])\r\n") }
        request.send("\r\n\(words[2])")
        self.requests.append(request)
        return request
    }

    private func target(_ short: Substring, in cluster: SimulatedCluster) -> String {
        if short.hasPrefix("v3") { return "/v3/clusters/\(cluster.clusterID)\(short.dropFirst(2))" }
        return short.hasPrefix("/") ? String(short) : "/apus/v1/\(short)"
    }

    /// Like `open`, and waits for the whole response.
    func send(_ line: String, _ headers: [String: String] = APICluster.login("admin")) throws -> SimulatedRequest {
        let request = self.open(line, headers)
        try self.wait(until: "\(line) is answered") { request.isClosed }
        return request
    }

    func withSource(_ work: @escaping @Sendable (Admin) async throws -> Void) throws {
        let source = try #require(self.sourceKafka)
        try self.withKafka { _ in try await work(Admin(source)) }
    }

    /// Runs `work` with a Kafka client that may do everything.
    func withKafka<Value: Sendable>(_ work: @escaping @Sendable (ClusterClient) async throws -> Value) throws -> Value {
        // The task runs on this thread.
        nonisolated(unsafe) var result: Result<Value, any Error>?
        Task { [kafka] in
            do { result = .success(try await work(kafka)) } catch { result = .failure(error) }
        }
        try self.wait(until: "the Kafka client is done") { result != nil }
        return try #require(result).get()
    }
}
