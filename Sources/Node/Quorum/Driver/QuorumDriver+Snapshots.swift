package import ApusCore
import KafkaRecords
package import LogStorage
import Raft

/// Creates snapshots and deletes the records that they contain.
extension QuorumDriver {
    func askForSnapshot() {
        guard !self.isSnapshotPending, self.appliedOffset > self.log.latestSnapshot?.offset ?? 0 else { return }
        let interval = self.configuration.snapshotInterval
        let isOld = interval > .zero && self.port.now >= self.lastSnapshotAt + interval
        guard isOld || self.appliedBytes >= self.configuration.snapshotBytes else { return }
        self.isSnapshotPending = true
        self.snapshotVoters = self.raft.voterHistory.voters(below: self.appliedOffset)
        self.lastSnapshotAt = self.port.now
        self.appliedBytes = 0
        self.port.snapshotIsDue(self.snapshotID, lastContainedTimestamp: self.appliedTimestamp)
    }

    /// The id of a snapshot of everything committed so far.
    package var snapshotID: SnapshotID {
        SnapshotID(offset: self.appliedOffset, epoch: self.raft.log.epoch(before: self.appliedOffset))
    }

    /// Starts the snapshot that `snapshotIsDue` requested.
    package func beginSnapshot(
        _ id: SnapshotID, lastContainedTimestamp: Timestamp
    ) throws(QuorumError) -> MetadataSnapshotWriter {
        try self.planSnapshot(id, lastContainedTimestamp: lastContainedTimestamp).begin()
    }

    /// The parameters for writing the snapshot that `snapshotIsDue` requested, on any thread.
    package func planSnapshot(_ id: SnapshotID, lastContainedTimestamp: Timestamp) -> MetadataSnapshotPlan {
        MetadataSnapshotPlan(
            id: id, place: self.log.snapshotPlace, voters: self.snapshotVoters,
            lastContainedTimestamp: lastContainedTimestamp, timestamp: self.port.wallClock)
    }

    /// The snapshot is durable.
    package func snapshotFinished(_ id: SnapshotID) {
        self.work { (driver) throws(QuorumError) in
            driver.isSnapshotPending = false
            driver.log.finished(id)
            driver.raft.snapshotCreated(OffsetAndEpoch(id))
            try driver.clean()
        }
    }

    /// The snapshot could not be created. It is requested again when the next one is due.
    package func snapshotAbandoned(_ id: SnapshotID) {
        self.isSnapshotPending = false
    }

    /// Deletes the oldest snapshots and the records before the next one while they are too large or too old. Then
    /// passes obsolete files to the port for deletion. Call it periodically.
    package func housekeep() {
        self.work { (driver) throws(QuorumError) in try driver.clean() }
    }

    private func clean() throws(QuorumError) {
        while self.log.snapshots.count >= 2, try self.isOldestSuperfluous() {
            // After a download, the log starts behind the oldest snapshots.
            let start = self.log.log.logStartOffset
            guard let next = self.log.snapshots.dropFirst().first(where: { $0.offset > start }) else { break }
            let hasMoved = try self.stored { () throws(LogError) in
                try self.log.deleteBefore(next, now: self.port.wallClock)
            }
            guard hasMoved else { break }
            self.raft.logStartAdvanced(to: next.offset)
        }
        if let files = self.log.log.takeRemovableFiles(now: self.port.now) { self.port.remove(files) }
    }

    private func isOldestSuperfluous() throws(QuorumError) -> Bool {
        let size = try self.stored { () throws(LogError) in
            var size = self.log.log.size
            for id in self.log.snapshots { size += try self.log.size(of: id) ?? 0 }
            return size
        }
        if self.configuration.retentionBytes >= 0, size > self.configuration.retentionBytes { return true }
        guard self.configuration.retentionMilliseconds >= 0 else { return false }
        let timestamp = try MetadataSnapshot(id: self.log.snapshots[0], log: self.log).lastContainedTimestamp()
        guard let timestamp else { return false }
        return self.port.wallClock - timestamp > self.configuration.retentionMilliseconds
    }
}
