/// The shape of a local cluster in zones: ports, folders and configuration.
///
/// Node `i` serves clients on `firstPort + i`, the quorum on `firstPort + 100 + i` and other brokers on
/// `firstPort + 200 + i`. The first three nodes serve the console on the ports that no node can have: `firstPort + 99`,
/// `firstPort + 199` and `firstPort + 299`. Health and metrics are on `firstPort + 250 + i`. In a cluster that has
/// those, the nodes from 49 on serve other brokers on `firstPort + 300 + i`, and health on `firstPort + 350 + i`.
package struct ClusterLayout: Equatable, Sendable {
    /// How many nodes there are, 1 to 99.
    package var nodeCount: Int
    package var firstPort: Int
    /// The cluster's id: 22 characters of base64.
    package var clusterID: String
    /// Lines added to the configuration of every node. They override earlier lines with the same key.
    package var extraProperties: [String]
    /// How many zones the nodes are in, in turn: 1 to as many as there are nodes.
    package var zoneCount: Int
    /// The first nodes, this many, are brokers and controllers. The others are brokers.
    package var controllerCount: Int
    /// Whether the first nodes serve the console and the management API, and all nodes are inspected.
    package var hasConsole = false
    /// Whether every node serves health and metrics.
    package var hasMonitoring = false

    /// - Parameter zoneCount: nil for one zone per node.
    package init(
        nodeCount: Int, firstPort: Int, clusterID: String, extraProperties: [String] = [], zoneCount: Int? = nil
    ) {
        precondition((1...99).contains(nodeCount) && (1...65_000).contains(firstPort))
        self.zoneCount = zoneCount ?? nodeCount
        precondition((1...nodeCount).contains(self.zoneCount))
        self.nodeCount = nodeCount
        self.controllerCount = nodeCount
        self.firstPort = firstPort
        self.clusterID = clusterID
        self.extraProperties = extraProperties
    }

    /// For a new cluster: the console, inspection, health checks and the schema registry.
    package mutating func turnOnServices() {
        self.hasConsole = true
        self.hasMonitoring = true
        self.extraProperties.insert("apus.schema.registry.enable=true", at: 0)
    }

    package static let host = "127.0.0.1"

    /// The name of the zone that a node is in.
    package func zone(of node: Int) -> String { "zone-\(node % self.zoneCount)" }

    /// The names of all zones.
    package var zones: [String] { (0..<self.zoneCount).map { self.zone(of: $0) } }

    package func clientPort(of node: Int) -> Int { self.firstPort + node }

    package func controllerPort(of node: Int) -> Int { self.firstPort + 100 + node }

    package func brokerPort(of node: Int) -> Int {
        self.firstPort + (self.hasMonitoring && node >= 49 ? 300 : 200) + node
    }

    /// Nil if the nodes do not serve health and metrics.
    package func monitoringPort(of node: Int) -> Int? { self.hasMonitoring ? self.brokerPort(of: node) + 50 : nil }

    /// Nil for a node that does not serve the console.
    package func consolePort(of node: Int) -> Int? {
        self.hasConsole && node < 3 ? self.firstPort + 100 * node + 99 : nil
    }

    /// The addresses of the console for a browser.
    package var consoleURLs: [String] {
        (0..<self.nodeCount).compactMap(self.consolePort(of:)).map { "http://\(Self.host):\($0)" }
    }

    /// The ports that a node listens on.
    package func ports(of node: Int) -> [Int] {
        [self.clientPort(of: node), self.brokerPort(of: node)]
            + (node < self.controllerCount ? [self.controllerPort(of: node)] : [])
            + [self.consolePort(of: node), self.monitoringPort(of: node)].compactMap(\.self)
    }

    /// What a client is given as `bootstrap.servers`.
    package var bootstrapServers: String {
        (0..<self.nodeCount).map { "\(Self.host):\(self.clientPort(of: $0))" }.joined(separator: ",")
    }

    /// The text of a node's `server.properties`.
    package func properties(of node: Int, dataFolder: String) -> String {
        let voters = (0..<self.controllerCount).map { "\($0)@\(Self.host):\(self.controllerPort(of: $0))" }
        let client = "PLAINTEXT://\(Self.host):\(self.clientPort(of: node))"
        let internalListener = "INTERNAL://\(Self.host):\(self.brokerPort(of: node))"
        let isController = node < self.controllerCount
        let controller = isController ? ",CONTROLLER://\(Self.host):\(self.controllerPort(of: node))" : ""
        var lines = [
            "process.roles=\(isController ? "broker,controller" : "broker")",
            "node.id=\(node)",
            "broker.rack=\(self.zone(of: node))",
            "controller.quorum.voters=\(voters.joined(separator: ","))",
            "listeners=\(client),\(internalListener)\(controller)",
            "advertised.listeners=\(client),\(internalListener)",
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT",
            "controller.listener.names=CONTROLLER",
            "inter.broker.listener.name=INTERNAL",
            "log.dirs=\(dataFolder)",
        ]
        if self.hasConsole { lines.append("apus.inspection.enable=true") }
        if let port = self.monitoringPort(of: node) { lines.append("apus.http.listener=\(Self.host):\(port)") }
        if let port = self.consolePort(of: node) {
            lines.append("apus.management.listeners=PLAINTEXT://\(Self.host):\(port)")
        }
        return (lines + self.extraProperties).joined(separator: "\n") + "\n"
    }

    /// The lines of node 0's `server.properties` that a new node takes over: `extraProperties` and what the user has
    /// added, except the configs that each node needs for itself.
    package func sharedProperties(in text: String) -> [String] {
        let own: Set<Substring> = [
            "process.roles", "node.id", "broker.id", "broker.rack", "listeners", "advertised.listeners", "log.dir",
            "log.dirs", "metadata.log.dir", "cordoned.log.dirs", "apus.http.listener", "apus.management.listeners",
        ]
        var plain = self
        plain.extraProperties = []
        let written = Set(plain.properties(of: 0, dataFolder: "").split(separator: "\n").map(String.init))
        var entries: [String] = []
        for line in text.split(whereSeparator: \.isNewline) {
            // A backslash at the end continues the value in the next line.
            let continues = entries.last.map { !$0.reversed().prefix { $0 == "\\" }.count.isMultiple(of: 2) } ?? false
            if continues { entries[entries.count - 1] += "\n\(line)" } else { entries.append(String(line)) }
        }
        return entries.filter { entry in
            let key = entry.drop(while: \.isWhitespace).prefix { !$0.isWhitespace && $0 != "=" && $0 != ":" }
            return !written.contains(entry) && !own.contains(key)
        }
    }
}
