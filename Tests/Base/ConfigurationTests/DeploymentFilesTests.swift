import Configuration
import Testing

@Suite("Files and variables of Kafka's deployments")
struct DeploymentFilesTests {
    private func report(_ text: String) throws -> ConfigurationReport {
        let providers = ConfigProviders(file: { _ in Array("key=secret".utf8) }, environment: { _ in "secret" })
        return ConfigurationReport(try providers.resolve(try PropertyFile.parse(Array(text.utf8), file: "f")))
    }

    private func properties(_ variables: [String: String], file: String = "") throws -> Properties {
        ImageEnvironment.completed(
            try ImageEnvironment(variables).added(
                to: try PropertyFile.parse(file, file: "f"), file: { Array("in \($0)\n".utf8) }, exists: { _ in false })
        )
    }

    @Test(
        "files in the style of operators and distributions are valid",
        arguments: ["operator", "chart", "distribution", "kafka-3"])
    func styles(name: String) throws {
        #expect(try self.report(try Fixture.text("\(name).properties")).problems == [])
    }

    @Test("a file for ZooKeeper gets one explanation")
    func zooKeeper() throws {
        let text =
            "broker.id=-1\nzookeeper.connect=zk:2181\nauthorizer.class.name=kafka.security.authorizer.AclAuthorizer"
        let problems = try self.report(text).problems
        #expect(problems.count == 3 && problems[0].hasPrefix("f:2: zookeeper.connect") && problems[0].contains("KRaft"))
        #expect(problems.last?.hasSuffix("docs/start/migrating.md.") == true)
        let error = #expect(throws: ConfigurationError.self) { try BrokerConfigurationTests.load(text) }
        #expect(error?.message == problems.joined(separator: "\n"))
    }

    @Test("a listener without a host advertises the name of the machine")
    func hostName() throws {
        var layers = ConfigLayers(properties: try PropertyFile.parse(try Fixture.text("kafka-3.properties"), file: "f"))
        layers.hostName = "machine"
        #expect(try BrokerConfiguration(layers).listeners.advertised.map(\.description) == ["PLAINTEXT://machine:9092"])
    }

    @Test(
        "the loops stand for network threads and I/O threads, within the processors",
        arguments: [
            ("", 64, 64, 8), ("num.network.threads=3", 64, 11, 8), ("num.network.threads=3", 4, 4, 8),
            ("num.network.threads=1\nnum.io.threads=1", 64, 2, 1), ("num.io.threads=2147483647", 2, 2, 256),
            ("num.network.threads=1\nlistener.name.a.num.network.threads=5", 64, 13, 8),
        ])
    func threads(text: String, processors: Int, loops: Int, io: Int) throws {
        let counts = ThreadCounts(
            ConfigLayers(properties: try PropertyFile.parse(text, file: "f")), processorCount: processors)
        #expect([counts.loopCount, counts.ioThreadCount] == [loops, io])
    }

    @Test("variables become configs, and take precedence over the file")
    func variables() throws {
        let variables = [
            "KAFKA_A_B__C___D": "1", "KAFKA_NODE_ID": "7", "KAFKA_EMPTY": "", "KAFKA_LINES": " a\\\n  b\nc\\td",
            "OTHER": "x",
            "KAFKA_OPTS": "x", "KAFKA_PORT": "tcp://10.0.0.1:9092", "KAFKA_PORT_9092_TCP_PROTO": "tcp",
            "KAFKA_UI_SERVICE_HOST": "10.0.0.1", "KAFKA_ADVERTISED_LISTENERS": "SSL://a:1, B://[::1]:2",
            "KAFKA_SSL_KEYSTORE_FILENAME": "a.jks", "KAFKA_SSL_KEY_CREDENTIALS": "key",
        ]
        #expect(
            try self.properties(variables, file: "node.id=1\nlog.dir=/a").values == [
                "a.b_c-d": "1", "node.id": "7", "empty": "", "lines": "ab\nc\td", "log.dir": "/a",
                "advertised.listeners": "SSL://a:1, B://[::1]:2", "listeners": "SSL://0.0.0.0:1,B://0.0.0.0:2",
                "ssl.keystore.location": "/etc/kafka/secrets/a.jks", "ssl.key.password": "in /etc/kafka/secrets/key",
            ])
    }

    @Test("only the variables that Kubernetes sets for a service are left out")
    func serviceLinks() throws {
        let variables = [
            "KAFKA_SERVICE_PORT": "9092", "KAFKA_SASL_KERBEROS_SERVICE_NAME": "kafka", "KAFKA_PORT_X": "1",
            "KAFKA_A_PORT": "9092", "KAFKA_B": "tcp://a",
        ]
        let defaults = try self.properties([:]).values.keys
        let names = Set(try self.properties(variables).values.keys).subtracting(defaults)
        #expect(names == ["a.port", "b", "port.x", "sasl.kerberos.service.name"])
    }

    @Test(
        "variables of other images are named, unless the node has their replacements or its own place in a cluster",
        arguments: [
            (["KAFKA_CFG_NODE_ID": "2"], "name it KAFKA_NODE_ID"),
            (["KAFKA_CFG_NODE_ID": "2", "KAFKA_BROKER_RACK": "a"], "name it KAFKA_NODE_ID"),
            (["KAFKA_ADVERTISED_HOST_NAME": "h", "KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://h:1"], nil),
            (["BROKER_ID_COMMAND": "hostname", "KAFKA_NODE_ID": "2", "CREATE_TOPICS": "a:1:1"], nil),
            (["KAFKA_CFG_NODE_ID": "2", "KAFKA_NODE_ID": "2"], nil),
            (["KAFKA_KRAFT_CLUSTER_ID": "a"], "name it CLUSTER_ID"),
            (["KAFKA_KRAFT_CLUSTER_ID": "a", "KAFKA_CLUSTER_ID": "a"], nil),
            (["KAFKA_ADVERTISED_HOST_NAME": "h"], "set KAFKA_ADVERTISED_LISTENERS"),
            (["STRIMZI_BROKER_ID": "2"], "set KAFKA_NODE_ID, or this node would be a cluster by itself"),
            (["BROKER_ID": "2", "KAFKA_NODE_ID": "2"], nil),
            (["KAFKA_CFG_SERVICE_HOST": "10.0.0.1", "SWARM_NODE_ID": "x", "KAFKA_CFG_LISTENERS": ""], nil),
        ] as [([String: String], String?)])
    func otherImages(variables: [String: String], remedy: String?) throws {
        let found = ImageEnvironment(variables).foreignVariables(beside: try self.properties(variables))
        #expect(found.map { $0.split(separator: "; ").last.map(String.init) } == (remedy == nil ? [] : [remedy]))
    }

    @Test("without variables for a cluster, the node is a cluster by itself")
    func defaults() throws {
        let plain = try BrokerConfiguration(properties: try self.properties([:]))
        #expect(plain.listeners.advertised.map(\.description) == ["PLAINTEXT://localhost:9092"])
        #expect(plain.allDirectories == ["/var/lib/kafka/data"] && plain.warnings == [])
        let named = try BrokerConfiguration(
            properties: try self.properties(["KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://a:1"]))
        #expect(
            named.listeners.listeners.map(\.description) == ["PLAINTEXT://0.0.0.0:1", "CONTROLLER://localhost:9093"])
        #expect(plain.listeners.listeners.map(\.description) == ["PLAINTEXT://:9092", "CONTROLLER://localhost:9093"])
        let both = try self.properties(["KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://a:1,CONTROLLER://a:9093"])
        #expect(both["listeners"]?.value == "PLAINTEXT://0.0.0.0:1,CONTROLLER://localhost:9093")
        #expect(try self.properties(["KAFKA_ZOOKEEPER_CONNECT": "zk"])["process.roles"] == nil)
    }
}
