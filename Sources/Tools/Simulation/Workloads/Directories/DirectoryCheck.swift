import Assembly
import Core
import Metadata
import Replicas
import SimulatedStorage
import System

/// Checks that a replica changes its log directory only after the committed metadata has named the new one. Otherwise the
/// controller would not know which replicas a failed disk takes with it.
final class DirectoryCheck: Check {
    private struct Key: Hashable {
        let node: NodeID
        let id: TopicIDPartition
    }

    private struct Seen {
        weak var partition: Partition?
        let folder: String
    }

    private unowned let cluster: SimulatedCluster
    /// All log directories that the metadata has named.
    private var named: [Key: Set<KafkaUUID>] = [:]
    private var seen: [Key: Seen] = [:]

    init(_ cluster: SimulatedCluster) {
        self.cluster = cluster
    }

    func check(_ observation: ClusterObservation, in memory: ClusterMemory) throws(Violation) {
        if case .partition(let id, let state) = observation {
            for node in state.replicas {
                guard let directory = state.directory(of: node) else { continue }
                self.named[Key(node: node, id: id), default: []].insert(directory)
            }
        }
        guard case .replica(let id, _, let now) = observation else { return }
        let (node, key) = (self.cluster.node(id), Key(node: id, id: now.id))
        guard let partition = node.node?.replica(now.id) else { return }
        let folder = partition.folder
        let before = self.seen.updateValue(Seen(partition: partition, folder: folder), forKey: key)
        guard let before, before.partition === partition, before.folder != folder,
            let directory = node.directoryID(ofFolder: folder), self.named[key]?.contains(directory) != true
        else { return }
        throw Violation(
            .agreedDirectories, "node \(id) has moved \(before.folder) to \(folder) before the controller agreed")
    }
}

extension SimulatedNode {
    /// The id of the log directory that contains a partition directory.
    func directoryID(ofFolder folder: String) -> KafkaUUID? {
        let bytes = self.disk.content(of: "\(FileSystemPort.parent(of: folder))/meta.properties") ?? []
        let key = "directory.id="
        let line = String(decoding: bytes, as: UTF8.self).split(separator: "\n").first { $0.hasPrefix(key) }
        return line.flatMap { KafkaUUID(String($0.dropFirst(key.count))) }
    }
}
