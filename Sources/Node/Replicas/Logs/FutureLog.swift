package import Core
package import Log
import Synchronization

/// The copy of a replica in the log directory to which it is being moved: `topic-0.<id>-future`.
///
/// Its steps block on the disk and run one at a time. Ending it waits for the current step. Its lock is acquired before
/// those of the partition.
package final class FutureLog: Sendable {
    package enum Step: Equatable, Sendable {
        case copied(bytes: Int, isCaughtUp: Bool)
        /// The replica is in the target directory.
        case swapped
        case failed(LogError)
        /// The move was ended meanwhile.
        case overtaken
    }

    /// What remains on the disks when a move has ended.
    package enum Remains: Sendable {
        /// The copy, which the replica does not use.
        case copy
        /// The renamed original, which the replica does not use any more.
        case original(PartitionFolder, ReleasedFiles)
        /// A log directory has failed during the swap. The next start decides.
        case both
    }

    /// How far the copy is.
    struct Progress: Sendable {
        var size: Int64 = 0
        var endOffset: Offset = 0
        var checkpoint: PartitionCheckpoint
    }

    /// The new name and the files of a log that the copy has replaced.
    private typealias Original = (folder: PartitionFolder, files: ReleasedFiles)

    private struct State {
        /// Nil before the first step.
        var copy: LogCopy?
        var remains = Remains.copy
        var isOver = false
    }

    /// The log directory that an error comes from.
    private enum Failure: Error {
        case source(LogError)
        case target(LogError)
    }

    let partition: Partition
    /// The indexes of the log directories.
    let source: Int
    let target: Int
    let folder: PartitionFolder
    /// Makes the new name of the original unique.
    private let id: KafkaUUID
    private let state = Mutex(State())
    private let published: Mutex<Progress>

    /// The most steps in which a swap tries to get within reach of the original, while flushes wait. They must make up for
    /// the appends during a flush of the copy.
    private static let swapStepsMax = 32
    /// A read can return wrong data from a correct file.
    private static let readsMax = 3

    /// - Parameter checkpoint: the offsets of the copy in the checkpoint files of the target.
    init(
        of partition: Partition, source: Int, target: Int, folder: PartitionFolder, checkpoint: PartitionCheckpoint,
        id: KafkaUUID
    ) {
        self.partition = partition
        self.source = source
        self.target = target
        self.folder = folder
        self.id = id
        self.published = Mutex(Progress(checkpoint: checkpoint))
    }

    var progress: Progress { self.published.withLock { $0 } }

    /// Copies about `bytesMax` bytes, after following truncations. They survive `kill -9` when this returns.
    package func copy(bytesMax: Int, in store: LogStore, time: Timestamp) -> Step {
        self.step(in: store, time: time) { (copy, _) throws(Failure) in
            let bytes = try self.follow(copy, bytesMax: bytesMax, time: time)
            return .copied(bytes: bytes, isCaughtUp: copy.position.isCaughtUp)
        }
    }

    /// Replaces the original by the copy, unless the copy is too far behind.
    ///
    /// After a crash at any point, the replica has all records that it would have had without the move: the next start
    /// uses the original if it has its name, and otherwise the copy. Flushes of the partition wait meanwhile, so that none
    /// is acknowledged in a log that a power loss could put out of use.
    package func swap(in store: LogStore, time: Timestamp) -> Step {
        self.step(in: store, time: time) { (copy, remains) throws(Failure) in
            self.partition.withState { $0.log.keepLatestAppends(true) }
            defer { self.partition.withState { $0.log.keepLatestAppends(false) } }
            try self.prepareSwap(copy, in: store)
            return try self.partition.flushing.withLock { _ throws(Failure) -> Step in
                var bytes = 0
                for _ in 0..<Self.swapStepsMax {
                    bytes += try self.follow(copy, bytesMax: ReplicaMoves.stepBytesMax, time: time)
                    let (position, durableEnd) = (copy.position, self.partition.checkpoint.recoveryPoint)
                    if position.recoveryPoint < durableEnd, durableEnd <= position.endOffset {
                        try Self.inTarget { () throws(LogError) in try copy.flush() }
                    }
                    if let old = try self.switchFiles(to: copy, in: store, time: time) {
                        remains = .both
                        return self.completeSwap(old, &remains, in: store)
                    }
                }
                return .copied(bytes: bytes, isCaughtUp: false)
            }
        }
    }

    /// Ends the move and waits for its current step.
    ///
    /// - Parameter closing: whether the copy is flushed and closed, because it stays for the next start.
    @discardableResult
    package func end(closing: Bool) -> Remains {
        self.state.withLock { state in
            let copy = state.copy
            (state.copy, state.isOver) = (nil, true)
            guard case .copy = state.remains, let copy else { return state.remains }
            do throws(LogError) {
                if closing { try copy.close() } else { copy.discardFiles() }
            } catch {
                // A copy is recovered whenever it is opened.
                copy.discardFiles()
            }
            return .copy
        }
    }

    // MARK: - Copying

    private func step(
        in store: LogStore, time: Timestamp, _ work: (LogCopy, inout Remains) throws(Failure) -> Step
    ) -> Step {
        self.state.withLock { state in
            guard !state.isOver, case .copy = state.remains else { return .overtaken }
            do throws(Failure) {
                if state.copy == nil { state.copy = LogCopy(try self.open(in: store, time: time)) }
                guard let copy = state.copy else { return .overtaken }
                var remains = Remains.copy
                defer { state.remains = remains }
                return try work(copy, &remains)
            } catch {
                state.isOver = true
                switch error {
                case .source(let error) where error.code == .corruptBatch,
                    .target(let error) where error.code == .corruptBatch || error.code == .offsetsOutOfOrder:
                    self.partition.suspectDamage()
                    return .failed(error)
                case .source(let error):
                    return .failed(error)
                case .target(let error):
                    // Deleting the copy frees a full disk.
                    if error.isDirectoryFailure, !error.isDiskFull { store.fail(self.target, error) }
                    return .failed(error)
                }
            }
        }
    }

    private func open(in store: LogStore, time: Timestamp) throws(Failure) -> sending PartitionLog {
        let checkpoint = self.progress.checkpoint
        let configuration = self.partition.logConfiguration
        do throws(LogError) {
            let directory = store.directories[self.target].directory
            // A start would not know whose records these are without the topic id.
            try directory.createFolder(self.folder, topicID: self.partition.id.topicID)
            return try directory.openLog(
                self.folder, configuration: configuration, recoveryPoint: checkpoint.recoveryPoint,
                logStartOffset: checkpoint.logStartOffset, isClean: false, seed: self.id.low, now: time,
                report: store.log.recoveryReporter(partition: self.folder.name))
        } catch {
            throw .target(error)
        }
    }

    /// Returns the number of copied bytes.
    private func follow(_ copy: LogCopy, bytesMax: Int, time: Timestamp) throws(Failure) -> Int {
        var bytes = 0
        // The first read may only compare the logs.
        for attempt in 0...Self.readsMax where bytes == 0 {
            let position = copy.position
            guard let piece = try self.read(after: position, bytesMax: bytesMax) else { break }
            do throws(LogError) {
                bytes = try copy.apply(piece, now: time)
                try copy.maintain(now: time)
            } catch {
                guard error.code == .corruptBatch, attempt < Self.readsMax else { throw .target(error) }
            }
            if copy.position.isCaughtUp { break }
        }
        self.publish(copy)
        return bytes
    }

    /// Returns nil if the original was truncated meanwhile.
    private func read(after position: LogCopy.Position, bytesMax: Int) throws(Failure) -> CopyPiece? {
        let ticket = try Self.inSource { () throws(LogError) in
            try self.partition.withState { (state) throws(LogError) in
                try state.log.prepareCopy(after: position, bytesMax: bytesMax)
            }
        }
        guard let ticket else { return nil }
        let result = Result { () throws(LogError) in try ticket.perform() }
        guard self.partition.withState({ $0.log.isCurrent(ticket) }) else { return nil }
        return try Self.inSource { () throws(LogError) in try result.get() }
    }

    private func publish(_ copy: LogCopy) {
        let position = copy.position
        // The high watermark of the original does not apply while the copy has yet to follow a truncation.
        let checkpoint = PartitionCheckpoint(
            recoveryPoint: position.recoveryPoint, highWatermark: 0, logStartOffset: position.logStartOffset,
            compactedEnd: 0)
        let progress = Progress(size: copy.size, endOffset: position.endOffset, checkpoint: checkpoint)
        self.published.withLock { $0 = progress }
    }

    // MARK: - Swapping

    /// Does the slow part of a swap before flushes have to wait.
    private func prepareSwap(_ copy: LogCopy, in store: LogStore) throws(Failure) {
        try Self.inTarget { () throws(LogError) in
            try copy.flush()
            self.publish(copy)
            let position = copy.position
            // The first segment does not tell the start of a log that has records in the object store.
            guard position.logStartOffset > 0 else { return }
            try store.write(logStartOffset: position.logStartOffset, of: self.folder.partition, in: self.target)
        }
    }

    /// Continues the log in the files of the copy, and queues the copy's last writes and the rename of the original. Returns
    /// nil if the copy is too far behind.
    private func switchFiles(to copy: LogCopy, in store: LogStore, time: Timestamp) throws(Failure) -> Original? {
        let original = store.directories[self.source].directory
        let current = PartitionFolder(self.partition.topicPartition)
        let files = try Self.inTarget { () throws(LogError) in try copy.files() }
        do throws(LogError) {
            // A truncation that sets records aside after this look also makes the log refuse the files.
            let isKept = try !original.foreignEntries(of: current).isEmpty
            let folder = current.renamed(to: isKept ? .stray : .deleted, id: self.id)
            let path = original.path(of: folder)
            let old = try self.partition.changeBetweenTruncations { (state, _) throws(LogError) in
                try state.log.replaceFiles(with: files, renamingOldTo: path, now: time)
            }
            guard let old else { return nil }
            return (folder, old)
        } catch {
            throw .source(error)
        }
    }

    /// Gives the copy the name of the partition. The original must have lost that name for good, or a start could find both.
    private func completeSwap(
        _ old: Original, _ remains: inout Remains, in store: LogStore
    ) -> Step {
        let target = store.directories[self.target].directory
        let path = target.path(of: self.folder.renamed(to: .current, id: self.id))
        var failing = self.source
        do throws(LogError) {
            try self.partition.settle()
            try store.directories[self.source].directory.synchronize()
            failing = self.target
            store.moved(self.partition, from: self.source, to: self.target)
            try self.partition.changeBetweenTruncations { (state, _) throws(LogError) in
                try state.log.renameFolder(to: path)
            }
            try self.partition.settle()
            try target.synchronize()
        } catch {
            self.partition.withState { $0.log.fail() }
            old.files.close()
            if failing == self.source, store.failedTarget(of: self.partition.id, error) != nil {
                store.stranded.withLock { $0[self.partition.id] = self.target }
                failing = self.target
            }
            store.fail(failing, error)
            return .failed(error)
        }
        remains = .original(old.folder, old.files)
        return .swapped
    }

    private static func inSource<Value>(_ body: () throws(LogError) -> Value) throws(Failure) -> Value {
        do { return try body() } catch { throw .source(error) }
    }

    private static func inTarget<Value>(_ body: () throws(LogError) -> Value) throws(Failure) -> Value {
        do { return try body() } catch { throw .target(error) }
    }
}
