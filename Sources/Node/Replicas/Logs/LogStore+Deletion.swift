import Core
package import Log
import Synchronization
import System

/// A log is deleted in two steps, because deleting the files may take long. In between, a new log with the same name can be
/// created.
extension LogStore {
    /// A log whose directory was renamed to be deleted. It takes little memory, because thousands may wait.
    package struct RetiredLog: Sendable {
        let id: TopicIDPartition
        let folder: PartitionFolder
        let directory: Int
        /// Whether all files stay: those of a `ClosedCache`, of the bin, or of a log that may have the only copy of records.
        let isKept: Bool

        var topicID: TopicID { self.id.topicID }
    }

    /// Closes the log and renames its directory. Returns nil if the log is not open.
    ///
    /// After a power loss, the directory may have its old name again, until `synchronize` or `delete` is called. If the
    /// topic does not exist any more, it then becomes a stray directory.
    ///
    /// - Parameters:
    ///   - topicRemains: if true, the log of a cloud partition that was served becomes a `ClosedCache`, and a directory
    ///     with records that were set aside becomes a stray one.
    ///   - isAwaited: whether a loss report waits for the replica. Its directory then becomes a stray one too.
    ///   - toBin: whether `open` may want the log back.
    package func retire(
        _ partition: Partition, topicRemains: Bool = false, isAwaited: Bool = false, toBin: Bool = false,
        random: inout some RandomNumberGenerator
    ) throws(LogError) -> RetiredLog? {
        guard let index = self.removePlace(of: partition.id) else { return nil }
        self.retiredPlaces.withLock { $0[partition.id] = index }
        partition.endCompaction()
        let (directory, id) = (self.directories[index].directory, KafkaUUID.random(using: &random))
        self.outdate(partition.topicPartition, in: index)
        // The directory may be kept, and a new log of the partition may get its name.
        if topicRemains || toBin { try partition.withState { state throws(LogError) in try state.log.leaveJournal() } }
        let folder: PartitionFolder
        var isKept = isAwaited || toBin
        if toBin {
            let point = partition.checkpoint
            folder = try partition.retire(in: directory, as: .stray, id: partition.id.topicID.uuid)
            try self.addToBin(folder, of: partition.id, in: index, point)
        } else if topicRemains, let (closed, mark) = try partition.closeCache(in: directory, id: id) {
            self.addClosedCache(closed, of: partition.id, in: index, mark: mark)
            folder = closed
            isKept = true
        } else {
            folder = try partition.retire(
                in: directory, as: isAwaited ? .stray : .deleted, id: id, keepsSetAside: topicRemains)
            if folder.state == .stray {
                self.log.warn(
                    "keeping the directory of a removed replica until an operator deletes it; the leader may lack its records",
                    ["partition": LogValue(folder.partition), "path": LogValue(directory.path(of: folder))])
            }
        }
        return RetiredLog(id: partition.id, folder: folder, directory: index, isKept: isKept)
    }

    /// Waits until the new names are on disk. Returns the errors by log directory.
    @discardableResult
    func synchronize(_ logs: [RetiredLog]) -> [Int: LogError] {
        var failures: [Int: LogError] = [:]
        for index in Set(logs.map(\.directory)) {
            do throws(LogError) {
                try self.directories[index].directory.synchronize()
            } catch {
                failures[index] = error
            }
        }
        return failures
    }

    /// Deletes the files of retired logs, and logs each deletion. Blocks on the disk.
    ///
    /// After a crash, the next start deletes the rest.
    package func delete(_ logs: [RetiredLog]) {
        // A directory must not lose files while it may get its old name back.
        let failures = self.synchronize(logs)
        for log in logs {
            if let failure = failures[log.directory] {
                self.log.error(
                    "cannot delete log", ["partition": LogValue(log.folder.partition), "error": LogValue(failure)])
                continue
            }
            self.retiredPlaces.withLock { if $0[log.id] == log.directory { $0[log.id] = nil } }
            if !log.isKept { self.delete(log.folder, in: self.directories[log.directory].directory) }
        }
    }

    /// Deletes a directory that was renamed for it, and logs the result. After an error, the next start tries again.
    ///
    /// A stray directory loses only the files of its log, and what a crash or an error leaves of them may stay.
    func delete(_ folder: PartitionFolder, in directory: LogDirectory) {
        let (partition, path) = (LogValue(folder.partition), LogValue(directory.path(of: folder)))
        do throws(LogError) {
            let isLink = try directory.isLink(folder)
            if folder.state == .stray {
                guard !isLink else { return }
                try directory.removeLog(in: folder)
                self.log.info("deleted log, but kept the other files", ["partition": partition, "path": path])
                return
            }
            try directory.remove(folder)
            if isLink {
                self.log.warn("deleted the link to a log, but not its target", ["partition": partition, "path": path])
            } else {
                self.log.info("deleted log", ["partition": partition, "path": path])
            }
        } catch {
            self.log.error("cannot delete log", ["partition": partition, "error": LogValue(error)])
        }
    }
}
