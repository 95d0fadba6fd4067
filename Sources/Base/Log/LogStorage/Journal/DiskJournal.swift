import Core
import Synchronization
import System
import Wire

/// Makes the small appends of all logs in one log directory durable with one flush. Thread-safe; all calls but `isFull` block
/// on the disk.
///
/// An entry repeats bytes that were written to a segment which is itself durable up to them. So a replay only writes into
/// files that exist. Before a segment changes in any other way, it is flushed and released, which makes its entries void.
///
/// Commits go to one of two files. When that is full, they go to the other one, and a `JournalCheckpoint` flushes the
/// segments of the first and frees it. The files are in a directory that exists from the first commit to the clean shutdown.
/// Kafka refuses to start beside that directory, and so cannot drop the records in it.
///
/// A flush waits for everything that the disk has been given. So each commit takes along the cached bytes of one segment, which
/// leaves little for the checkpoint, and a checkpoint gets more threads only as the other file fills.
///
/// After a failed write or flush, all commits fail.
final class DiskJournal: Sendable {
    private struct State: ~Copyable {
        /// Nil before the first commit.
        var current: JournalFile?
        /// Nil also during a checkpoint.
        var spare: JournalFile?
        /// The size at which the current file is full.
        var fileBytes = 0
        /// The entries of the next commit.
        var staged = ByteWriter()
        /// The segments with entries in the current file.
        var segments: [JournaledSegment] = []
        /// Of the staged segments, the one with the most bytes that are only in the page cache.
        var fullest: JournaledSegment?
        weak var checkpoint: JournalCheckpoint?
        var checkpointThreadCount = 0
        var failure: FileSystemError?
    }

    /// Larger appends are flushed in their segments, which costs less than writing them twice.
    static let entryBytesMax = 128 << 10
    /// Smaller pieces of a segment are not worth a write of their own.
    private static let pieceBytesMin = 32 << 10
    private static let checkpointThreadCountMax = 4
    static let folderName = "apus-journal"
    static let fileNames = ["0", "1"]

    let folder: String
    private let fileSystem: FileSystemPort
    private let state = Mutex(State())
    private let hasNoRoom = Atomic(false)

    init(in directory: String, _ fileSystem: FileSystemPort) {
        self.folder = "\(directory)/\(Self.folderName)"
        self.fileSystem = fileSystem
    }

    /// Whether both files are full, so that logs must flush their segments until the checkpoint has ended.
    var isFull: Bool { self.hasNoRoom.load(ordering: .relaxed) }

    /// Adds batches that were written to a segment to the next commit.
    func stage(_ pieces: SmallArray<ByteSlice>, at position: Int, of segment: JournaledSegment) throws(FileSystemError)
    {
        try self.withState { state throws(FileSystemError) in
            // The release has flushed them.
            guard !segment.isReleased.load(ordering: .relaxed) else { return }
            if state.current == nil { try self.createFiles(&state) }
            let generation = state.current?.generation ?? 0
            if segment.generation.exchange(generation, ordering: .relaxed) != generation {
                state.segments.append(segment)
            }
            segment.writeEntry(pieces, at: position, to: &state.staged)
            if segment.cached.count > state.fullest?.cached.count ?? Self.pieceBytesMin { state.fullest = segment }
        }
    }

    /// Everything that was staged survives a power loss when this returns.
    ///
    /// - Returns: a checkpoint that the caller must have performed on one more thread.
    func commit() throws(FileSystemError) -> JournalCheckpoint? {
        try self.withState { state throws(FileSystemError) -> JournalCheckpoint? in
            state.fullest.take()?.beginWriteOut()
            try Self.commit(&state)
            let byteCount = state.current?.byteCount ?? 0
            if state.spare == nil, state.checkpointThreadCount < Self.checkpointThreadCountMax,
                byteCount > state.checkpointThreadCount * state.fileBytes / 16
            {
                state.checkpointThreadCount += 1
                return state.checkpoint
            }
            guard byteCount >= state.fileBytes else { return nil }
            state.fileBytes = max(state.fileBytes, try self.affordableFileBytes())
            guard let next = state.spare.take() else {
                self.hasNoRoom.store(true, ordering: .relaxed)
                return nil
            }
            guard let full = exchange(&state.current, with: next) else { preconditionFailure("no file is full") }
            let checkpoint = JournalCheckpoint(of: full, segments: exchange(&state.segments, with: []), journal: self)
            state.checkpoint = checkpoint
            state.checkpointThreadCount = 1
            return checkpoint
        }
    }

    /// Flushes a segment and makes its entries void, also those that are staged later. Both survive a power loss when this
    /// returns.
    func release(_ segment: JournaledSegment) throws(FileSystemError) {
        try segment.flush()
        try self.withState { state throws(FileSystemError) in
            segment.isReleased.store(true, ordering: .relaxed)
            guard segment.generation.load(ordering: .relaxed) > 0 else { return }
            segment.writeRelease(to: &state.staged)
            try Self.commit(&state)
        }
    }

    /// Takes the file of a checkpoint back.
    fileprivate func checkpointEnded(_ file: consuming JournalFile?, failure: FileSystemError?) {
        var file = file
        self.state.withLock { state in
            state.spare = file.take()
            state.failure = state.failure ?? failure
            self.hasNoRoom.store(false, ordering: .relaxed)
        }
    }

    private func withState<Result: Sendable>(
        _ body: (inout State) throws(FileSystemError) -> Result
    ) throws(FileSystemError) -> Result {
        try self.state.withLock { state throws(FileSystemError) -> Result in
            if let failure = state.failure { throw failure }
            do throws(FileSystemError) {
                return try body(&state)
            } catch {
                state.failure = error
                throw error
            }
        }
    }

    private static func commit(_ state: inout State) throws(FileSystemError) {
        guard state.staged.count > 0 else { return }
        let payload = state.staged.withUnsafeBytes { $0 }
        try state.current?.commit(payload)
        state.staged.removeAll()
    }

    /// The files must fit into the reserve of a small or nearly full disk.
    private func affordableFileBytes() throws(FileSystemError) -> Int {
        let volume = try self.fileSystem.volume(of: self.folder)
        return min(self.fileSystem.journalFileBytes, Int(min(volume.total / 32, volume.usable / 8)))
    }

    private func createFiles(_ state: inout State) throws(FileSystemError) {
        try self.fileSystem.createDirectory(self.folder)
        state.fileBytes = try self.affordableFileBytes()
        state.current = try JournalFile.create("\(self.folder)/\(Self.fileNames[0])", generation: 1, self.fileSystem)
        state.spare = try JournalFile.create("\(self.folder)/\(Self.fileNames[1])", generation: 2, self.fileSystem)
        try self.fileSystem.synchronizeDirectory(self.folder)
        try self.fileSystem.synchronizeDirectory(FileSystemPort.parent(of: self.folder))
    }
}

/// Flushes the segments that have entries in a full file of a journal, and then frees the file.
package final class JournalCheckpoint: Sendable {
    private struct State: ~Copyable {
        /// Nil once a thread has taken it to free it.
        var file: JournalFile?
        var waiting: [JournaledSegment]
        var flushingCount = 0
        var failure: FileSystemError?
    }

    private let journal: DiskJournal
    private let state: Mutex<State>

    fileprivate init(of file: consuming JournalFile, segments: [JournaledSegment], journal: DiskJournal) {
        self.journal = journal
        self.state = Mutex(State(file: file, waiting: segments))
    }

    /// Blocks on the disk. Several threads may call it to share the work. An error fails the next commit of the journal.
    package func perform() {
        while let segment = self.takeSegment() {
            var failure: FileSystemError?
            do {
                if !segment.isReleased.load(ordering: .relaxed) { try segment.flush() }
            } catch {
                failure = error
            }
            self.state.withLock { state in
                state.flushingCount -= 1
                state.failure = state.failure ?? failure
            }
        }
        guard var file = self.state.withLock({ $0.flushingCount == 0 ? $0.file.take() : nil }) else { return }
        do throws(FileSystemError) {
            if let failure = self.state.withLock({ $0.failure }) { throw failure }
            try file.begin(file.generation + 2)
        } catch {
            return self.journal.checkpointEnded(nil, failure: error)
        }
        self.journal.checkpointEnded(file, failure: nil)
    }

    private func takeSegment() -> JournaledSegment? {
        self.state.withLock { state in
            guard let segment = state.waiting.popLast() else { return nil }
            state.flushingCount += 1
            return segment
        }
    }
}
