import Core
import System
import Wire

extension LogOpener {
    /// Checks the first producer snapshot of a log that has records in the object store, and restores it from the
    /// `SpareSnapshot`. The restored file survives a power loss when this returns.
    ///
    /// - Returns: whether the spare is valid.
    /// - Throws: `corruptFile` if a transaction has begun in the store, and neither file tells which.
    mutating func checkFirstSnapshot(logStartOffset: Offset, hasSpare: Bool) throws(LogError) -> Bool {
        guard let first = self.segments.first?.baseOffset, logStartOffset < first,
            self.origin.configuration.storage != .cloud
        else { return false }
        let spare = hasSpare ? try SpareSnapshot.read(folder: self.folder, self.fileSystem) : nil
        if try ProducerStates.read(first, context: self.replayContext) != nil { return spare?.offset == first }
        let (name, path) = (
            SegmentFileName.name(first, .producerSnapshot), ProducerStates.path(first, folder: self.folder)
        )
        if let spare, spare.offset == first {
            self.origin.report(RecoveryNotice(.restoresSnapshot, [name], cause: "it is missing or damaged"))
            try LogError.storage { [fileSystem] () throws(FileSystemError) in
                try fileSystem.replaceContents(of: path, with: spare.contents.array)
            }
            if self.producers.snapshots.first != first { self.producers.noteSnapshot(at: first) }
            return true
        }
        if hasSpare, spare == nil {
            throw LogError(
                .corruptFile,
                "\(path) and its copy \(SpareSnapshot.name) are unusable, so aborted records in the object store would be "
                    + "read as committed; restore one of them, or delete the directory if another replica is in sync")
        }
        self.origin.report(
            RecoveryNotice(
                .forgetsProducers, [name],
                cause:
                    "the first snapshot is missing or damaged; if \(SpareSnapshot.name) was lost too, aborted records "
                    + "may be read as committed",
                firstOffset: logStartOffset, lastOffset: first - 1))
        return false
    }

    var replayContext: ProducerStates.ReplayContext {
        ProducerStates.ReplayContext(
            folder: self.folder, fileSystem: self.fileSystem, logStartOffset: self.origin.logStartOffset)
    }
}
