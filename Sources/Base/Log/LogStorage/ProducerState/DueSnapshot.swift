import Core
import Synchronization
import System
import Wire

/// A snapshot of producers' states on its way into the log's folder.
///
/// Made under the log's lock when a segment is closed, written by an I/O thread without it (`PartitionFlush`). Whatever
/// removes snapshots calls it off first.
final class DueSnapshot: Sendable {
    let offset: Offset
    /// Nil once the file is there, or is not to come. Never held during a file call.
    private let table: Mutex<ProducerStateTable?>
    /// Held while the file is created or renamed, before `table`.
    private let naming = Mutex(())

    init(_ table: ProducerStateTable) {
        self.offset = table.endOffset
        self.table = Mutex(table)
    }

    /// The states, while they are not in the folder.
    var current: ProducerStateTable? { self.table.withLock { $0 } }

    /// The states, which are not written from now on: when this returns, no file appears any more. May wait for the disk.
    func callOff() -> ProducerStateTable? {
        self.naming.withLock { _ in self.table.withLock { $0.take() } }
    }

    /// Writes the file, or nothing where the snapshot was called off.
    ///
    /// When it returns, the file survives kill -9, and a power loss once the folder is synchronized. What a crash on the
    /// way leaves has a name that no opening takes for a snapshot's.
    func write(to path: String, _ fileSystem: FileSystemPort) throws(FileSystemError) {
        // An opening of the log removes files with this suffix.
        let temporary = path + ".due.tmp"
        // Under the lock: a log that was called off may have left its folder's name to another one.
        typealias Opened = (states: ProducerStateTable, file: OpenFile)
        let opened = try self.naming.withLock { (_) throws(FileSystemError) -> Opened? in
            guard let states = self.current else { return nil }
            return (states, try fileSystem.open(temporary, .createOrTruncate))
        }
        guard let opened else { return }
        try opened.file.write(ProducerSnapshotFile.encode(opened.states).array, at: 0)
        try opened.file.synchronize()
        try self.naming.withLock { (_) throws(FileSystemError) in
            defer { self.table.withLock { $0 = nil } }
            if self.current == nil {
                try fileSystem.removeIfPresent(temporary)
            } else {
                try fileSystem.rename(temporary, to: path)
            }
        }
    }
}
