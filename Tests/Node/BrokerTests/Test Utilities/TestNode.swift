import Assembly
import Client
import Configuration
import Core
import Log
import Messages
import Networking
import Serving
import SimulatedStorage
import System

/// A simulated cluster with one node and a client.
final class TestNode: @unchecked Sendable {
    // Unchecked: one test's thread uses it.
    let machine: TestMachine
    let streams = TestStreams()
    let disk: SimulatedFileSystem
    /// Replaces standard error from the next start on.
    var logs: LogSink?
    private(set) var node: Node?
    private(set) var hasHalted = false
    private var wasClean: Bool?
    private let configuration: BrokerConfiguration
    private var runtime: ClientRuntime?
    private var cluster: ClusterClient?

    init(seed: UInt64, properties: [String: String] = [:], observer: (any DiskObserver)? = nil) throws {
        self.disk = SimulatedFileSystem(observer: observer)
        self.machine = TestMachine(seed: seed)
        var values = [
            "node.id": "1", "process.roles": "broker,controller", "controller.listener.names": "CONTROLLER",
            "listeners": "PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093",
            "advertised.listeners": "PLAINTEXT://127.0.0.1:9092", "controller.quorum.voters": "1@127.0.0.1:9093",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
            "inter.broker.listener.name": "PLAINTEXT", "log.dirs": "/data", "min.insync.replicas": "1",
            "default.replication.factor": "1",
        ]
        values.merge(properties) { $1 }
        self.configuration = try BrokerConfiguration(
            properties: Properties(
                values.sorted { $0.key < $1.key }.map {
                    Property(key: $0.key, value: $0.value, origin: .commandLine)
                }))
        try self.disk.createDirectory("/data")
        var random = SeededRandom(seed: seed)
        let formatter = StorageFormatter(
            configuration: self.configuration, clusterID: "test-cluster", fileSystem: self.disk)
        _ = try formatter.format(now: self.machine.wallClock, using: &random)
    }

    func start() throws {
        let pool = BlockingPool(host: self.machine)
        let control = EventLoopGroup([self.machine.makeLoop("control")])
        let data = EventLoopGroup([self.machine.makeLoop("data-0"), self.machine.makeLoop("data-1")])
        let platform = NodePlatform(
            control: Network(loops: control, blocking: pool, virtual: self.streams),
            storage: self.machine.makeLoop("storage"), largeRequests: self.machine.makeLoop("large"),
            data: Network(loops: data, blocking: pool, virtual: self.streams), pool: pool, fileSystem: self.disk,
            seed: self.machine.nextSeed(), halt: { self.hasHalted = true })
        self.wasClean = nil
        let node = try Node(
            configuration: self.configuration, logs: self.logs ?? LogSink(levels: LogLevels(.warn)), platform: platform
        ) { clean in
            self.wasClean = clean
        }
        self.node = node
        node.start()
    }

    /// Whether the node has shut down cleanly; nil while it is running.
    var hasEndedCleanly: Bool? { self.wasClean }

    /// Runs until the node serves requests. Returns false after a timeout.
    func runUntilServing() -> Bool { self.machine.run { self.node?.health.isServing == true } }

    /// Shuts the node down and runs until it has ended. Returns nil after a timeout.
    func shutDown() -> Bool? {
        guard let node = self.node else { return nil }
        node.requestShutdown()
        guard self.machine.run(until: { self.wasClean != nil }) else { return nil }
        let done = Flag()
        node.stop { done.isSet = true }
        guard self.machine.run(until: { done.isSet }) else { return nil }
        node.abandon()
        self.closeClient()
        self.node = nil
        self.machine.clear()
        return self.wasClean
    }

    /// Kills the process of the node.
    func kill() {
        self.node?.abandon()
        self.closeClient()
        self.node = nil
        self.machine.clear()
        self.disk.restartAfterKill()
    }

    // MARK: - The client

    final class Flag: @unchecked Sendable {
        // Unchecked: one test's thread uses it.
        var isSet = false
    }

    final class Answer<Value>: @unchecked Sendable {
        // Unchecked: one test's thread uses it.
        var value: Value?
    }

    /// The client of this cluster with its own loop.
    func client() -> ClusterClient {
        if let cluster = self.cluster { return cluster }
        let runtime = ClientRuntime(loop: self.machine.makeLoop("client"), network: self.streams)
        let cluster = ClusterClient(
            ClientConfiguration(bootstrapServers: [BootstrapServer(host: "127.0.0.1", port: 9092)]), runtime: runtime)
        self.runtime = runtime
        self.cluster = cluster
        return cluster
    }

    private func closeClient() {
        self.runtime?.stop()
        self.runtime = nil
        self.cluster = nil
    }

    /// Sends a request to any broker and runs until the response.
    func ask<Message: KafkaRequest>(_ message: Message) throws -> Message.Response {
        let answer = Answer<Result<Message.Response, ClientError>>()
        let cluster = self.client()
        cluster.loop.execute {
            cluster.ask(message, of: .anyBroker, deadline: cluster.loop.now + .seconds(10)) { answer.value = $0 }
        }
        guard self.machine.run(until: { answer.value != nil }), let result = answer.value else {
            throw ClientError(.timedOut, "no answer in virtual time")
        }
        return try result.get()
    }

    /// Changes the dynamic configuration of a broker, or the cluster default if no broker is given.
    func alterBroker(_ key: String, to value: String, broker: String = "") throws -> ErrorCode {
        try self.alter(resourceType: 4, broker, key, to: value)
    }

    func alterTopic(_ topic: String, _ key: String, to value: String) throws -> ErrorCode {
        try self.alter(resourceType: 2, topic, key, to: value)
    }

    func alter(resourceType: Int8, _ name: String, _ key: String, to value: String) throws -> ErrorCode {
        var config = IncrementalAlterConfigsRequest.AlterableConfig()
        config.name = key
        config.value = value
        var resource = IncrementalAlterConfigsRequest.AlterConfigsResource()
        resource.resourceType = resourceType
        resource.resourceName = name
        resource.configs = [config]
        var request = IncrementalAlterConfigsRequest()
        request.resources = [resource]
        return try self.ask(request).responses.first?.errorCode ?? .unknownServerError
    }

    /// Writes a record with a new producer, and waits for the acknowledgement.
    func produce(_ value: String, to topic: String) throws {
        let (cluster, done) = (self.client(), Flag())
        let producer = try Producer(ProducerConfiguration(), cluster: cluster, handler: IgnoredDeliveries())
        cluster.loop.execute {
            producer.start()
            let partition = producer.partition(topic, 0)
            Array(value.utf8).withUnsafeBytes { bytes in
                _ = producer.append(to: partition, timestamp: cluster.loop.clock.wall, key: nil, value: bytes)
            }
            producer.flush { done.isSet = true }
        }
        guard self.machine.run(until: { done.isSet }) else { throw ClientError(.timedOut, "nothing was stored") }
    }

    private final class IgnoredDeliveries: ProducerHandler {
        func delivered(_ delivery: Delivery) {}

        func producerHasRoom() {}
    }

    func createTopic(_ name: String) throws -> ErrorCode {
        var topic = CreateTopicsRequest.CreatableTopic()
        topic.name = name
        topic.numPartitions = 1
        topic.replicationFactor = 1
        var request = CreateTopicsRequest()
        request.topics = [topic]
        request.timeoutMs = 5000
        return try self.ask(request).topics.first?.errorCode ?? .unknownServerError
    }
}
