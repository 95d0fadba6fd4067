package import ApusCore
package import FileSystem
import LogStorage
import Replication
import Telemetry

/// The replicas in a log directory, and the space on its volume.
package struct DirectoryUsage: Sendable {
    package struct Replica: Equatable, Sendable {
        package let name: TopicPartition
        /// The size of all batches in bytes.
        package let size: Int64
        /// How many committed records the replica lacks.
        package let offsetLag: Int64
    }

    package let path: String
    /// Nil if the log directory has failed.
    package let volume: FileSystemPort.Volume?
    /// Whether the log directory accepts no new replicas.
    package let isCordoned: Bool
    /// In the order of their names. Empty if the log directory has failed.
    package let replicas: [Replica]
}

extension LogStore {
    /// The usage of each log directory by some replicas, which must be sorted. Blocks on the disk.
    package func usage(by partitions: [Partition]) -> [DirectoryUsage] {
        self.usageOfOpened(by: partitions)
            + self.offlinePaths.map { DirectoryUsage(path: $0, volume: nil, isCordoned: false, replicas: []) }
    }

    private func usageOfOpened(by partitions: [Partition]) -> [DirectoryUsage] {
        zip(self.directories, self.byDirectory(partitions)).enumerated().map { index, place in
            let (opened, partitions) = place
            let path = opened.directory.path
            guard !self.isFailed(directory: index) else {
                return DirectoryUsage(path: path, volume: nil, isCordoned: false, replicas: [])
            }
            do throws(LogError) {
                return DirectoryUsage(
                    path: path, volume: try opened.directory.volume(), isCordoned: self.isCordoned(directory: index),
                    replicas: partitions.map(\.usage))
            } catch {
                self.log.warn(
                    "cannot read the free space", ["directory": LogValue(path), "error": LogValue(error.message)])
                return DirectoryUsage(path: path, volume: nil, isCordoned: false, replicas: [])
            }
        }
    }
}

extension Partition {
    fileprivate var usage: DirectoryUsage.Replica {
        self.withState { state in
            DirectoryUsage.Replica(
                name: self.topicPartition, size: state.log.size,
                offsetLag: max(0, state.replica.highWatermark - state.log.logEndOffset))
        }
    }
}
