import FoundationEssentials

/// The file that lets a later command find a cluster again: `cluster.json`.
struct ClusterDescription: Codable {
    var nodes: Int
    var firstPort: Int
    var clusterID: String
    /// The number of zones; nil for one zone per node.
    var zones: Int?
    /// The number of nodes that are controllers; nil for all.
    var controllers: Int?
    /// True if the nodes serve the console; nil otherwise.
    var console: Bool?
    /// True if the nodes serve health and metrics; nil otherwise.
    var monitoring: Bool?
    /// The absolute path that the configs of the nodes have for the cluster's directory.
    var directory: String?

    init(layout: ClusterLayout, directory: String) {
        self.directory = directory
        self.nodes = layout.nodeCount
        self.firstPort = layout.firstPort
        self.clusterID = layout.clusterID
        self.zones = layout.zoneCount == layout.nodeCount ? nil : layout.zoneCount
        self.controllers = layout.controllerCount == layout.nodeCount ? nil : layout.controllerCount
        self.console = layout.hasConsole ? true : nil
        self.monitoring = layout.hasMonitoring ? true : nil
    }

    /// Nil where `json` is not such a file or holds numbers no cluster can have.
    init?(json: Data) {
        do {
            self = try JSONDecoder().decode(ClusterDescription.self, from: json)
        } catch {
            return nil
        }
        guard (1...99).contains(self.nodes), (1...65_000).contains(self.firstPort),
            (1...self.nodes).contains(self.zones ?? 1), (1...self.nodes).contains(self.controllers ?? 1)
        else { return nil }
    }

    var layout: ClusterLayout {
        var layout = ClusterLayout(
            nodeCount: self.nodes, firstPort: self.firstPort, clusterID: self.clusterID, zoneCount: self.zones)
        layout.controllerCount = self.controllers ?? self.nodes
        layout.hasConsole = self.console ?? false
        layout.hasMonitoring = self.monitoring ?? false
        return layout
    }

    var json: Data {
        get throws {
            let encoder = JSONEncoder()
            encoder.outputFormatting = [.prettyPrinted, .sortedKeys]
            return try encoder.encode(self)
        }
    }
}
