package import Core
import Log
import Synchronization
package import System

/// Failed log directories.
extension LogStore {
    /// The log directory of an open replica.
    package func directoryID(of id: TopicIDPartition) -> KafkaUUID? {
        self.reportedIndex(of: id).map { self.directories[$0].id }
    }

    private func reportedIndex(of id: TopicIDPartition) -> Int? {
        self.stranded.withLock { $0[id] } ?? self.directoryIndex(of: id)
    }

    /// The target of a replica's move, if the error of the replica comes from there. During a swap, a log writes to both log
    /// directories.
    func failedTarget(of id: TopicIDPartition, _ error: LogError) -> Int? {
        guard let future = self.futures.withLock({ $0[id] }) else { return self.stranded.withLock { $0[id] } }
        let copy = self.directories[future.target].directory.path(of: future.folder)
        return error.cause?.path.hasPrefix(copy) == true ? future.target : nil
    }

    func directoryIndex(of id: TopicIDPartition) -> Int? { self.places.withLock { $0[id] } }

    /// The replicas in each working log directory.
    package func byDirectory(_ partitions: [Partition]) -> [[Partition]] {
        let places = self.places.withLock { $0 }
        let stranded = self.stranded.withLock { $0 }
        var groups = [[Partition]](repeating: [], count: self.directories.count)
        for partition in partitions where stranded[partition.id] == nil {
            guard let index = places[partition.id], !self.isFailed(directory: index) else { continue }
            groups[index].append(partition)
        }
        return groups
    }

    /// Whether the replica is in a failed log directory.
    func isFailed(_ id: TopicIDPartition) -> Bool {
        guard !self.failed.withLock({ $0.isEmpty }), let index = self.reportedIndex(of: id) else { return false }
        return self.isFailed(directory: index)
    }

    /// Whether a log directory has failed, before or after the start.
    package var hasOfflineDirectory: Bool { !self.offlinePaths.isEmpty || !self.failed.withLock { $0.isEmpty } }

    /// The failed log directories in ascending order.
    package var failedDirectoryIDs: [KafkaUUID] {
        self.failed.withLock { $0 }.map { self.directories[$0].id }.sorted()
    }

    /// Marks the log directory of an open replica as failed.
    package func fail(directoryOf partition: Partition) {
        guard let index = self.places.withLock({ $0[partition.id] }) else { return }
        let unknown = LogError(.storage, "the log of \(partition.topicPartition) has failed; see the previous errors")
        let error = partition.withState { $0.failure } ?? unknown
        self.fail(self.failedTarget(of: partition.id, error) ?? index, error)
    }

    /// Calls `work` for every working log directory, and marks those in which it fails. A lack of file descriptors is
    /// an exception, because it is not a disk failure.
    ///
    /// - Throws: the first error, after all log directories were processed.
    func forEachInService(_ work: (Int, Opened) throws(LogError) -> Void) throws(LogError) {
        var failure: LogError?
        for (index, place) in self.directories.enumerated() where !self.isFailed(directory: index) {
            do throws(LogError) {
                try work(index, place)
            } catch {
                if error.cause?.isForWantOfDescriptors != true { self.fail(index, error) }
                failure = failure ?? error
            }
        }
        if let failure { throw failure }
    }

    package func isFailed(directory index: Int) -> Bool { self.failed.withLock { $0.contains(index) } }

    /// Marks the log directory at `index` as failed.
    func fail(_ index: Int, _ error: LogError) {
        guard self.failed.withLock({ $0.insert(index).inserted }) else { return }
        Self.logFailure(of: self.directories[index].directory.path, error.message, to: self.log)
    }

    /// Opens a log that was closed cleanly, and cuts off a damaged end, which other replicas have.
    ///
    /// The controller trusts a broker that has stopped cleanly. So if it could elect a replica that lacks records, the log directory
    /// fails, and the next start counts as one after a crash.
    static func openCleanReplica(
        _ name: TopicPartition, in place: Opened, standing: ReplicaStanding,
        with open: (_ isClean: Bool) throws(LogError) -> PartitionLog
    ) throws(LogError) -> PartitionLog {
        do {
            let log = try open(true)
            if standing != .eligible || log.logEndOffset >= place.highWatermarks[name] ?? 0 { return log }
        } catch {
            guard error.code == .corruptBatch else { throw error }
            if standing != .eligible { return try open(false) }
        }
        throw LogError(
            .storage,
            "the end of \(place.path(of: name)) is damaged; start the other replicas, then this broker again, and it copies the records"
        )
    }

    /// Logs that a log directory is offline.
    package static func logFailure(of path: String, _ cause: String, to log: Logger) {
        log.error("log directory has failed", ["directory": LogValue(path), "error": LogValue(cause)])
    }
}
