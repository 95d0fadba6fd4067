package import Core
import Log
import Metadata
import Replication
import Synchronization
package import System

/// The replicas in a log directory, and the space on its volume.
package struct DirectoryUsage: Sendable {
    package struct Replica: Equatable, Sendable {
        package let name: TopicPartition
        /// The size of all batches in bytes.
        package let size: Int64
        /// How many committed records the replica lacks, or how many records of the replica its future log lacks.
        package let offsetLag: Int64
        /// Whether this is the copy of a replica that is being moved here.
        package var isFuture = false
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

    /// A relative path from the working directory of this process; any other path as it is.
    package func absolute(_ path: String) -> String {
        guard !path.hasPrefix("/"), !path.isEmpty else { return path }
        do {
            return DirectoryPath(try self.directories[0].directory.fileSystem.resolved(".") + "/" + path).text
        } catch {
            // The working directory was deleted.
            return path
        }
    }

    private func usageOfOpened(by partitions: [Partition]) -> [DirectoryUsage] {
        // In this order, a copy that replaces its original meanwhile is seen at least once.
        let futures = self.futures.withLock { $0 }
        let groups = self.byDirectory(partitions)
        var replicas = groups.map { $0.map(\.usage) }
        for (index, group) in groups.enumerated() {
            for future in group.compactMap({ futures[$0.id] }) where future.source == index {
                replicas[future.target].append(future.usage)
            }
        }
        return self.directories.enumerated().map { index, opened in
            let path = opened.directory.path
            guard !self.isFailed(directory: index) else {
                return DirectoryUsage(path: path, volume: nil, isCordoned: false, replicas: [])
            }
            do throws(LogError) {
                return DirectoryUsage(
                    path: path, volume: try opened.directory.volume(), isCordoned: self.isCordoned(directory: index),
                    replicas: futures.isEmpty ? replicas[index] : replicas[index].sorted { $0.name < $1.name })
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

extension FutureLog {
    fileprivate var usage: DirectoryUsage.Replica {
        let progress = self.progress
        let lag = self.partition.withState { $0.log.logEndOffset - max(progress.endOffset, $0.log.logStartOffset) }
        return DirectoryUsage.Replica(
            name: self.partition.topicPartition, size: progress.size, offsetLag: max(0, lag), isFuture: true)
    }
}
