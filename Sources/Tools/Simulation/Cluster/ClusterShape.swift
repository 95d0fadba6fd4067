package import Core

/// A node of a simulated cluster.
package struct NodeShape: Hashable, Sendable {
    package var id: NodeID
    package var isBroker: Bool
    package var isController: Bool
    package var zone: String
    /// Whether the metadata log has its own directory and disk.
    package var hasMetadataDirectory: Bool
    /// The number of entries in `log.dirs`, each on its own disk.
    package var logDirectoryCount = 1

    package init(
        id: NodeID, isBroker: Bool = true, isController: Bool = true, zone: String, hasMetadataDirectory: Bool = true
    ) {
        self.id = id
        self.isBroker = isBroker
        self.isController = isController
        self.zone = zone
        self.hasMetadataDirectory = hasMetadataDirectory
    }

    /// The value of `log.dirs`.
    package var logDirectories: [String] {
        (1...self.logDirectoryCount).map { $0 == 1 ? ClusterShape.logDirectory : "\(ClusterShape.logDirectory)-\($0)" }
    }

    /// The name of the node's machine.
    package var machineName: String { "node-\(self.id)" }
}

/// The nodes of a simulated cluster and their common configs.
package struct ClusterShape: Hashable, Sendable {
    package var nodes: [NodeShape]
    /// Entries of `server.properties` for all nodes, which override those derived from the nodes.
    package var properties: [String: String]
    /// The number of data loops of each node.
    package var dataLoops: Int
    /// Whether the cluster has an authorizer. Nodes then authenticate to each other as a super user. Clients stay
    /// anonymous, and may use all resources without ACLs.
    package var isSecured = false
    /// Nil if the voters never change.
    package var voterPlan: VoterPlan?
    /// Whether no record needs the disk of a broker, so that any number of them may be lost.
    package var hasOnlyCloudTopics = false
    /// Whether the nodes' files set `default.replication.factor` and `min.insync.replicas`.
    package var namesReplication = true

    package init(nodes: [NodeShape], properties: [String: String] = [:], dataLoops: Int = 1) {
        precondition(nodes.contains(where: \.isController) && nodes.contains(where: \.isBroker))
        self.nodes = nodes
        self.properties = properties
        self.dataLoops = dataLoops
    }

    /// A cluster of nodes with both roles, distributed over zones.
    package static func combined(_ count: Int, zones: Int = 3) -> ClusterShape {
        ClusterShape(
            nodes: (0..<count).map { NodeShape(id: NodeID(Int32($0 + 1)), zone: "zone-\($0 % max(1, zones) + 1)") })
    }

    package var controllers: [NodeShape] { self.nodes.filter(\.isController) }
    package var brokers: [NodeShape] { self.nodes.filter(\.isBroker) }
    package var zones: [String] { Set(self.nodes.map(\.zone)).sorted() }

    /// `min.insync.replicas`, which applies to topics without this config.
    package var minInsyncReplicas: Int {
        self.properties["min.insync.replicas"].flatMap { Int($0) } ?? max(1, min(3, self.brokers.count) - 1)
    }

    /// Whether every record is flushed before it is acknowledged, in topics without their own config.
    package var flushesEachRecord: Bool { self.isDurable || self.properties["log.flush.interval.messages"] == "1" }

    var isDurable: Bool { self.properties["apus.durability"] != "memory" }

    /// The number of controllers in a majority.
    package var quorumSize: Int { self.controllers.count / 2 + 1 }

    package static let clientPort: UInt16 = 9092
    package static let controllerPort = SimulatedLink.controllerPort
    static let internalPort: UInt16 = 9094
    /// A cluster with this config has a simulated object store.
    static let storeKey = "apus.cloud.store"
    package static let silenceKey = "apus.failover.silence.ms"
    static let logDirectory = "/logs"
    static let metadataDirectory = "/metadata"

    /// The configuration of a node.
    ///
    /// - Parameter address: returns the address of a node's machine.
    func properties(of node: NodeShape, address: (NodeID) -> String) -> [(key: String, value: String)] {
        let own = address(node.id)
        let roles = [node.isBroker ? "broker" : nil, node.isController ? "controller" : nil].compactMap(\.self)
        var listeners: [String] = []
        if node.isBroker { listeners.append("PLAINTEXT://\(own):\(Self.clientPort)") }
        if node.isBroker, self.isSecured { listeners.append("INTERNAL://\(own):\(Self.internalPort)") }
        let advertised = listeners.joined(separator: ",")
        if node.isController { listeners.append("CONTROLLER://\(own):\(Self.controllerPort)") }
        let voters = self.controllers.map { "\($0.id)@\(address($0.id)):\(Self.controllerPort)" }
        let replication = min(3, self.brokers.count)
        var values: [String: String] = [
            "node.id": "\(node.id)",
            "process.roles": roles.joined(separator: ","),
            "listeners": listeners.joined(separator: ","),
            "controller.listener.names": "CONTROLLER",
            "controller.quorum.voters": voters.joined(separator: ","),
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
            "inter.broker.listener.name": "PLAINTEXT",
            "broker.rack": node.zone,
            "log.dirs": node.logDirectories.joined(separator: ","),
            "auto.create.topics.enable": "false",
        ]
        if self.namesReplication {
            values["default.replication.factor"] = "\(replication)"
            values["min.insync.replicas"] = "\(max(1, replication - 1))"
        }
        if node.isBroker { values["advertised.listeners"] = advertised }
        if self.isSecured { values.merge(Self.security) { $1 } }
        if node.hasMetadataDirectory { values["metadata.log.dir"] = Self.metadataDirectory }
        for (key, value) in self.properties { values[key] = value }
        return values.sorted { $0.key < $1.key }
    }

    /// PLAIN, because the nonces of SCRAM do not come from the seed.
    private static let security = [
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found": "true",
        "super.users": "User:node",
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,INTERNAL:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
        "inter.broker.listener.name": "INTERNAL",
        "sasl.enabled.mechanisms": "PLAIN",
        "sasl.mechanism.inter.broker.protocol": "PLAIN",
        "sasl.mechanism.controller.protocol": "PLAIN",
        "listener.name.internal.plain.sasl.jaas.config": Self.login,
        "listener.name.controller.plain.sasl.jaas.config": Self.login,
    ]

    private static let login = """
        org.apache.kafka.common.security.plain.PlainLoginModule required \
        username="node" password="simulated" user_node="simulated" user_greedy="simulated" user_neighbour="simulated";
        """
}
