package import Core
import Wire

/// The file `meta.properties`, version 1: the cluster and node that a log directory belongs to. Source: KIP-631,
/// KIP-858.
package struct MetaProperties: Hashable, Sendable {
    package var clusterID: String
    package var nodeID: NodeID
    /// The id of the directory; nil if it was formatted before Kafka 3.7.
    package var directoryID: KafkaUUID?

    static let name = "meta.properties"
    static let bytesMax = 64 * 1024
    private static let version = "1"

    package init(clusterID: String, nodeID: NodeID, directoryID: KafkaUUID?) {
        self.clusterID = clusterID
        self.nodeID = nodeID
        self.directoryID = directoryID
    }

    func encode() -> [UInt8] {
        var text = "#\n"
        if let directoryID = self.directoryID { text += "directory.id=\(directoryID)\n" }
        text += "node.id=\(self.nodeID)\nversion=\(Self.version)\ncluster.id=\(self.clusterID)\n"
        return Array(text.utf8)
    }

    /// Parses lines `key=value` or `key: value`. Returns nil if a key is missing or invalid.
    init?(_ bytes: ByteSlice) {
        var values: [String: String] = [:]
        for line in bytes.textLines.map(\.trimmed) where !line.hasPrefix("#") && !line.hasPrefix("!") {
            guard let separator = line.firstIndex(where: { $0 == "=" || $0 == ":" }) else { continue }
            values[line[..<separator].trimmed] = line[line.index(after: separator)...].trimmed
        }
        guard values["version"] == Self.version, let clusterID = values["cluster.id"], !clusterID.isEmpty,
            let node = values["node.id"].flatMap({ Int32($0) })
        else { return nil }
        self.clusterID = clusterID
        self.nodeID = NodeID(node)
        guard let directory = values["directory.id"] else {
            self.directoryID = nil
            return
        }
        guard let directoryID = KafkaUUID(directory) else { return nil }
        self.directoryID = directoryID
    }
}
