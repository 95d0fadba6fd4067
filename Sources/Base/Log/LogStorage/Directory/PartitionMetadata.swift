import Core
import System
import Wire

/// The file `partition.metadata` with the topic id of a partition directory.
package enum PartitionMetadata {
    package static let name = "partition.metadata"
    private static let bytesMax = 4096

    static func encode(_ topicID: TopicID) -> [UInt8] {
        Array("version: 0\ntopic_id: \(topicID)".utf8)
    }

    private static let front = "version: 0\ntopic_id: "
    /// Length of an id as text.
    private static let idCount = 22

    /// The topic id, or nil if the file is missing, or was truncated or zeroed by a power loss. Throws `corruptFile` if it has
    /// other contents.
    static func read(folder: String, _ fileSystem: FileSystemPort) throws(LogError) -> TopicID? {
        let path = "\(folder)/\(Self.name)"
        let bytes = try LogError.storage { () throws(FileSystemError) in
            try fileSystem.contents(of: path, maxBytes: Self.bytesMax)
        }
        guard let bytes else { return nil }
        let text = bytes.textLines.map(\.trimmed).filter { !$0.isEmpty }.joined(separator: "\n")
        let isCut =
            text.utf8.count < Self.front.utf8.count + Self.idCount
            && (text.hasPrefix(Self.front) || Self.front.hasPrefix(text))
        if isCut { return nil }
        guard text.hasPrefix(Self.front), let uuid = KafkaUUID(String(text.dropFirst(Self.front.count))), uuid != .zero
        else { throw LogError(.corruptFile, "\(path) has no topic id") }
        return TopicID(uuid)
    }
}
