package import Client
package import Core
import Metadata

/// Where a node that is also a controller keeps its metadata log. No move between log directories takes that log along.
package struct MetadataLogPlace: Hashable, Sendable {
    private let broker: NodeID
    private let path: String

    /// The configs that `init` asks for.
    static let configNames = ["process.roles", "metadata.log.dir", "log.dirs", "log.dir"]

    /// Nil for a node that is only a broker, which fetches its copy of the metadata again.
    package init?(of broker: NodeID, config: (String) -> String?) {
        func entries(_ name: String) -> [String] {
            (config(name) ?? "").split(separator: ",").map(\.trimmed).filter { !$0.isEmpty }
        }
        let paths = entries("metadata.log.dir") + entries("log.dirs") + entries("log.dir")
        guard entries("process.roles").contains("controller"), let path = paths.first else { return nil }
        self.broker = broker
        self.path = path
    }

    /// - Throws: `invalidArgument` if the metadata log is in this log directory, or in a directory below it.
    package func checkIsOutside(of directory: String) throws(ClientError) {
        let (own, other) = (DirectoryPath(self.path).names, Array(DirectoryPath(directory).names))
        // A broker may report absolute paths for relative ones, whose working directory is unknown.
        let starts = self.path.hasPrefix("/") ? 0..<1 : other.indices
        guard starts.contains(where: { own.starts(with: other[$0...]) }) else { return }
        throw ClientError(
            .invalidArgument,
            "\(directory) has the metadata log of controller \(self.broker), which does not move with the replicas. To "
                + "replace the disk, stop the node, copy the whole directory to the new disk with 'cp -a', and mount that "
                + "in its place. To move only the replicas and keep the directory, use --keep-metadata-log")
    }
}
