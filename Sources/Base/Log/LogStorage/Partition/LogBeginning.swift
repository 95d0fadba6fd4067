package import Core
import System
import Wire

/// The state of a log whose records are all in the object store.
package struct LogBeginning: Hashable, Sendable {
    package let logStartOffset: Offset
    package let endOffset: Offset
    /// The identity of the store.
    let store: KafkaUUID
    let epochs: LeaderEpochCache
    let producers: ProducerStateTable
    /// The time from which `segment.ms` counts.
    let time: Timestamp
}

extension PartitionLog {
    /// Removes all segments and continues after the records in the object store, with their epochs and producers. Blocks on
    /// the disk.
    ///
    /// After a crash during the call, the log has a prefix of its old records or none; it never has the new end without the
    /// producers. Afterwards the new state survives a power loss, except in a cloud partition, whose log is only a cache.
    func restart(at beginning: LogBeginning) throws(LogError) {
        let (end, isDurable) = (beginning.endOffset, self.configuration.storage != .cloud)
        let hadRecords = self.size > 0
        if isDurable { try self.synchronizeIdentity() }
        // Without this end, a log that has skipped records would take an older store for complete.
        var mark = self.storeMark ?? StoreMark()
        if end > 0 { mark.noteEnd(end, in: beginning.store) }
        // A cache has a mark only while it is served.
        try self.setStoreMark(isDurable ? mark : nil)
        try self.changing { () throws(LogError) in
            try self.retireAllSegments()
            let (folder, fileSystem) = (self.folder, self.fileSystem)
            try LogError.storage { () throws(FileSystemError) in
                _ = try self.producers.removeSnapshots(folder: folder, fileSystem) { _ in true }
                if isDurable || hadRecords { try fileSystem.synchronizeDirectory(folder) }
                try fileSystem.replaceContents(
                    of: "\(folder)/\(LeaderEpochCheckpoint.name)",
                    with: LeaderEpochCheckpoint.encode(beginning.epochs), durable: isDurable)
                try fileSystem.replaceContents(
                    of: ProducerStates.path(end, folder: folder),
                    with: ProducerSnapshotFile.encode(beginning.producers).array, durable: isDurable)
            }
            try self.beginSegment(at: end, now: beginning.time)
            self.segments.removeFirst(self.segments.count - 1)
            if isDurable {
                try LogError.storage { () throws(FileSystemError) in try fileSystem.synchronizeDirectory(folder) }
            }
            (self.logStartOffset, self.logEndOffset) = (beginning.logStartOffset, end)
            self.producers = ProducerStates(table: beginning.producers, snapshots: [end])
            self.epochs = beginning.epochs
            try self.truncated()
            // The file lacks the times of some batches, and a truncation drops an epoch without records.
            (self.producers.table, self.epochs) = (beginning.producers, beginning.epochs)
            try self.writeSpareSnapshot()
            self.noteUndatedBatches()
            self.removeExpiredProducers(now: beginning.time)
        }
    }
}
