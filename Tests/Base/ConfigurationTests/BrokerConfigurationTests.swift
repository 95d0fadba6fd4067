import Configuration
import Core
import Testing

@Suite("Configuration of a node")
struct BrokerConfigurationTests {
    static let combined = """
        process.roles=broker,controller
        node.id=1
        broker.rack=zone-1
        controller.quorum.voters=0@127.0.0.1:9193,1@127.0.0.1:9194,2@127.0.0.1:9195
        listeners=PLAINTEXT://127.0.0.1:9093,INTERNAL://127.0.0.1:9293,CONTROLLER://127.0.0.1:9194
        controller.listener.names=CONTROLLER
        advertised.listeners=PLAINTEXT://localhost:9093,INTERNAL://127.0.0.1:9293
        listener.security.protocol.map=PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT
        inter.broker.listener.name=INTERNAL
        log.dirs=/data/a,/data/b
        default.replication.factor=3
        min.insync.replicas=2
        client.port.note=9093
        """

    @Test("stray topics and tables in the store expire only if a delay is set")
    func storedStrays() throws {
        #expect(try Self.load(Self.combined).storedStrayDeleteDelay == nil)
        let expiring = try Self.load(Self.combined + "\napus.log.stray.delete.delay.ms=5")
        #expect(expiring.storedStrayDeleteDelay == Interval.milliseconds(5))
    }

    @Test("AWS Glue needs a store in a bucket", arguments: ["", "apus.cloud.store=/store"])
    func glue(store: String) throws {
        let text = Self.combined + "\napus.table.glue.database=lake\n"
        #expect(throws: ConfigurationError.self) { try Self.load(text + store) }
        #expect(try Self.load(text + "apus.cloud.store=s3://bucket/apus").cloud != nil)
    }

    @Test("a combined node is parsed")
    func combinedNode() throws {
        let configuration = try Self.load(Self.combined)
        #expect(configuration.nodeID == 1)
        #expect(configuration.roles == [.broker, .controller])
        #expect(configuration.rack == "zone-1")
        #expect(
            configuration.listeners.listeners.map(\.description) == [
                "PLAINTEXT://127.0.0.1:9093", "INTERNAL://127.0.0.1:9293", "CONTROLLER://127.0.0.1:9194",
            ])
        #expect(
            configuration.listeners.advertised.map(\.description) == [
                "PLAINTEXT://localhost:9093", "INTERNAL://127.0.0.1:9293",
            ])
        #expect(configuration.listeners.advertisedController.map(\.description) == ["CONTROLLER://127.0.0.1:9194"])
        #expect(configuration.listeners.interBrokerName == "INTERNAL")
        #expect(
            configuration.quorum.voters.map(\.description) == [
                "0@127.0.0.1:9193", "1@127.0.0.1:9194", "2@127.0.0.1:9195",
            ])
        #expect(configuration.log.directories == ["/data/a", "/data/b"])
        #expect(configuration.metadataLog.directory == "/data/a")
        #expect(configuration.chosenReplicationFactor == 3)
        #expect(configuration.topicDefaults.minInsyncReplicas == 2)
        #expect(configuration.liveness.disconnectFencing == .milliseconds(200))
        #expect(configuration.warnings == ["f:13: client.port.note is an unknown config and is ignored"])
    }

    @Test("receive buffers have a fixed size only if the operator chose one")
    func receiveBuffers() throws {
        let usual = try Self.load(Self.combined + "\nsocket.receive.buffer.bytes=102400")
        #expect(usual.network.sendBufferBytes == 102_400)
        #expect(usual.network.receiveBufferBytes == nil)
        #expect(usual.replication.receiveBufferBytes == nil)
        let chosen = try Self.load(
            Self.combined + "\nsocket.receive.buffer.bytes=200000\nreplica.socket.receive.buffer.bytes=300000")
        #expect(chosen.network.receiveBufferBytes == 200_000)
        #expect(chosen.replication.receiveBufferBytes == 300_000)
    }

    @Test("for a mistyped key the most similar one is suggested")
    func mistyped() throws {
        let configuration = try Self.load(
            Self.combined + "\nnum.partition=2\nlistener.name.internal.ssl.client.auth=none")
        #expect(
            configuration.warnings.last
                == "f:14: num.partition is an unknown config and is ignored; did you mean num.partitions?")
        #expect(configuration.warnings.count == 2)
    }

    @Test("a near miss of a config that keeps records or checks rights stops the start")
    func nearMisses() {
        let cases: KeyValuePairs<String, String> = [
            "log.retention.hour": "log.retention.hours", "authorizer.class.nam": "authorizer.class.name",
            "retention.ms": "log.retention.ms", "LOG_RETENTION_BYTES": "log.retention.bytes",
            "min.insync.replica": "min.insync.replicas", "super.user": "super.users",
            "ssl.principal.mapping.rule": "ssl.principal.mapping.rules",
            "offsets.topic.replication.facto": "offsets.topic.replication.factor",
            "listener.name.internal.ssl.client.aut": "ssl.client.auth",
        ]
        for (key, meant) in cases {
            let error = #expect(throws: ConfigurationError.self) { try Self.load(Self.combined + "\n\(key)=1") }
            #expect(error?.message.hasPrefix("f:14: \(key) is an unknown config, and close to \(meant),") == true)
        }
    }

    @Test(
        "errors contain file, line, key, value and what is expected",
        arguments: [
            ("num.partitions=0", "f:14: num.partitions=0: expected a 32-bit integer of at least 1"),
            (
                "num.partitions=x\nlog.preallocate=y",
                "f:15: log.preallocate=y: expected true or false\n"
                    + "f:14: num.partitions=x: expected a 32-bit integer of at least 1"
            ),
            (
                "ssl.key.password=secret\nsocket.send.buffer.bytes=0",
                "f:15: socket.send.buffer.bytes=0: it must be positive, or -1 for the system default"
            ),
            (
                "node.id=7",
                "f:4: controller.quorum.voters=0@127.0.0.1:9193,1@127.0.0.1:9194,2@127.0.0.1:9195: "
                    + "it must contain node.id 7, because this node is a controller"
            ),
            ("broker.id=2", "f:2: node.id=1: it must be equal to broker.id, which is 2"),
            (
                "advertised.listeners=PLAINTEXT://0.0.0.0:9093",
                "f:14: advertised.listeners=PLAINTEXT://0.0.0.0:9093: "
                    + "clients cannot connect to PLAINTEXT://0.0.0.0:9093; set an address that they can reach"
            ),
            (
                "listeners=PLAINTEXT://:9093,X://:1",
                "f:14: listeners=PLAINTEXT://:9093,X://:1: "
                    + "X is not in listener.security.protocol.map"
            ),
            (
                "listeners=PLAINTEXT://:9093,INTERNAL://:1",
                "f:14: listeners=PLAINTEXT://:9093,INTERNAL://:1: "
                    + "a controller requires one of the listeners CONTROLLER"
            ),
            (
                "process.roles=controller",
                "f:5: listeners=PLAINTEXT://127.0.0.1:9093,INTERNAL://127.0.0.1:9293,"
                    + "CONTROLLER://127.0.0.1:9194: all listeners must be in controller.listener.names, because this "
                    + "node is only a controller"
            ),
            (
                "authorizer.class.name=com.example.A",
                "f:14: authorizer.class.name=com.example.A: "
                    + "Java classes are not supported; expected one of "
                    + "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
            ),
        ])
    func refusals(lines: String, message: String) {
        do {
            _ = try Self.load(Self.combined + "\n" + lines)
            Issue.record("accepted \(lines)")
        } catch {
            #expect("\(error)" == message)
        }
    }

    @Test("without a protocol map the controller's listener uses plaintext, unless another one is secured")
    func defaultProtocolMap() throws {
        let text = """
            process.roles=broker,controller
            node.id=1
            controller.quorum.bootstrap.servers=localhost:9093
            controller.listener.names=CONTROLLER
            listeners=PLAINTEXT://:9092,CONTROLLER://:9093
            """
        let configuration = try Self.load(text)
        #expect(configuration.listeners.interBrokerName == "PLAINTEXT")
        #expect(configuration.listeners.securityProtocols["CONTROLLER"] == .plaintext)
        #expect(configuration.log.directories == ["/tmp/kafka-logs"])
        #expect(throws: ConfigurationError(.conflict, "")) {
            try Self.load(text + "\nlisteners=PLAINTEXT://:9092,SSL://:9094,CONTROLLER://:9093")
        }
    }

    @Test("a listener's own setting takes precedence over the general one, and that of a mechanism over both")
    func listenerPrefix() throws {
        let configuration = try Self.load(
            Self.combined
                + """

                ssl.client.auth=required
                listener.name.internal.ssl.client.auth=none
                listener.name.internal.plain.sasl.jaas.config=x
                """)
        let plaintext = configuration.listeners.listeners[0]
        let inter = configuration.listeners.listeners[1]
        #expect(configuration.value("ssl.client.auth", listener: plaintext) == "required")
        #expect(configuration.value("ssl.client.auth", listener: inter) == "none")
        #expect(configuration.value("sasl.jaas.config", listener: inter, mechanism: "PLAIN") == "x")
        #expect(configuration.value("sasl.jaas.config", listener: plaintext, mechanism: "PLAIN") == nil)
        #expect(configuration.warnings.count == 1)
    }

    static func load(_ text: String) throws -> BrokerConfiguration {
        try BrokerConfiguration(properties: try PropertyFile.parse(text, file: "f"))
    }
}
