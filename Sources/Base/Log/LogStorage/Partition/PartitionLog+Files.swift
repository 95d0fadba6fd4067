import Glibc
import System

/// The files that a log no longer changes. Taken with the log's lock and closed without it, because closing may sleep.
package struct ReleasedFiles: Sendable {
    fileprivate let slots: [FileSlot]
    /// The snapshots that a flush may still be writing.
    fileprivate let snapshots: [DueSnapshot]
    fileprivate let changes: FileChanges
    fileprivate let changeCount: Int

    /// Closes the files. A later read opens them again.
    package func close() {
        for slot in self.slots { slot.close() }
    }

    /// Waits for the queued changes and closes the files for good, so that another log can get the name of the directory.
    /// The disk space is free when the files are deleted and the last reader is done.
    package func discard() {
        defer {
            for snapshot in self.snapshots { _ = snapshot.callOff() }
            for slot in self.slots { slot.discard() }
        }
        do {
            try self.changes.settle(through: self.changeCount)
        } catch {
            // The remaining changes were dropped, and none of them was acknowledged.
            return
        }
    }
}

extension PartitionLog {
    /// The slots of all segments, including the segments that wait for their deletion.
    var slots: [FileSlot] { self.segments.flatMap(\.slots) + self.deletions.flatMap(\.slots) }

    var currentFiles: ReleasedFiles {
        ReleasedFiles(
            slots: self.slots, snapshots: self.producers.taken, changes: self.changes, changeCount: self.changes.count)
    }

    /// Makes the log reject all further changes, and returns its files.
    package func releaseFiles() -> ReleasedFiles {
        self.isFailed = true
        return self.currentFiles
    }

    /// Releases and discards the files, because they will be deleted. Blocks on the disk.
    package func discardFiles() { self.releaseFiles().discard() }

    /// Like `changeFiles`, for work by path. `work` gets the path that the partition directory has when its turn comes.
    func changeFolder(
        _ slots: [FileSlot] = [], _ work: @escaping @Sendable (_ folder: String, FileSystemPort) throws -> Void
    ) throws(LogError) {
        let (folder, fileSystem) = (self.folder, self.fileSystem)
        try self.changeFiles(slots) { () throws(FileSystemError) in
            do {
                try work(folder, fileSystem)
            } catch {
                let cause: FileSystemError? = (error as? FileSystemError) ?? (error as? LogError)?.cause
                throw cause ?? FileSystemError(.write, errno: EIO, path: folder)
            }
        }
    }

    /// Like `changing`, for a truncation, which reads what it has written. Blocks on the disk even if changes are deferred.
    func changingAtOnce(_ body: () throws(LogError) -> Void) throws(LogError) {
        try self.changing { () throws(LogError) in
            let changes = self.changes
            guard changes.isDeferred else { return try body() }
            try self.leaveJournal()
            try changes.settleLog()
            self.noteWritten()
            self.changes = .immediate
            defer { self.changes = changes }
            try body()
            try self.active.prepareAppends()
        }
    }

    /// Renames the partition directory after all earlier changes and before all later changes. No flush may be in progress.
    ///
    /// The new name survives `kill -9` once the change is settled, and a power loss after `LogDirectory.synchronize`.
    package func renameFolder(to path: String) throws(LogError) {
        let slots = self.slots
        try self.changing { () throws(LogError) in
            try self.leaveJournal()
            self.commits.owe(.identity)
            try self.changeFolder(slots) { folder, fileSystem in
                try fileSystem.rename(folder, to: path)
                for slot in slots { slot.moved(to: path + slot.path.dropFirst(folder.count)) }
            }
        }
        self.folder = path
    }

    /// Records the new path of a directory that was renamed after the log had released its files.
    package func noteRenamed(to path: String) {
        precondition(self.isFailed, "a log in use must rename its directory itself")
        self.folder = path
    }
}

extension FileChanges {
    /// Like `settle`, and throws `storage`.
    func settleLog() throws(LogError) {
        try LogError.storage { () throws(FileSystemError) in try self.settle() }
    }
}
