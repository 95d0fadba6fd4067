public import Core
import Glibc
import Synchronization

/// Changes of files that a thread has decided on, and that another thread performs later in the same order.
///
/// Even a write to the page cache sleeps while the disk is busy. Code that must not sleep adds its changes here. Because
/// their order is kept, `kill -9` leaves the files as if the process had been killed a little earlier.
///
/// After a change has failed, the later changes are dropped. Any thread may use this class.
public final class FileChanges: Sendable {
    public typealias Work = @Sendable () throws(FileSystemError) -> Void

    private enum Change {
        case write(ByteSlice, to: FileSlot, position: Int, isCached: Bool)
        case other(Work)
    }

    private struct Queue {
        var changes: [Change] = []
        var addedCount = 0
        var failure: FileSystemError?
    }

    /// The memory of the thread that performs changes, which the next one uses again.
    private struct Scratch: @unchecked Sendable {
        // Unchecked: `gathered` has addresses only while `performing` is held.
        var changes: [Change] = []
        var gathered = GatheredBytes()
    }

    /// A direct write costs more than it saves up to this size.
    private static let cachedBytesMax = 256 << 10
    /// The memory for more changes is not kept, because a broker may have many thousand logs.
    private static let keptCountMax = 4

    /// Performs each change when it is added, for files whose owner may sleep.
    public static let immediate = FileChanges(isDeferred: false)

    public let isDeferred: Bool
    private let queue = Mutex(Queue())
    /// Held while changes are performed.
    private let performing = Mutex(Scratch())
    /// The thread that holds `performing`, or 0.
    private let performer = Atomic<UInt>(0)
    private let performedCount = Atomic(0)
    /// The queue's count, to be read without the lock.
    private let addedCount = Atomic(0)

    public init(isDeferred: Bool = true) {
        self.isDeferred = isDeferred
    }

    /// The number of all changes so far, which is also the number of the latest change.
    public var count: Int { self.addedCount.load(ordering: .relaxed) }

    /// Whether all changes have been performed without an error.
    public var isSettled: Bool { self.hasPerformed(self.count) }

    /// Whether the changes up to this number have been performed without an error.
    public func hasPerformed(_ number: Int) -> Bool { self.performedCount.load(ordering: .acquiring) >= number }

    /// Adds any work on files. The work may also read and synchronize files, but must not take the lock of their owner.
    ///
    /// - Parameter slots: the files that `work` creates or changes. `FileSlot.file` waits for the work.
    /// - Throws: the error of `work`, unless the changes are deferred.
    public func add(to slots: [FileSlot] = [], _ work: @escaping Work) throws(FileSystemError) {
        guard self.isDeferred else { return try work() }
        self.enqueue(for: slots) { $0.append(.other(work)) }
    }

    /// Adds the creation of a file, unless it exists.
    public func create(_ slot: FileSlot) throws(FileSystemError) {
        try self.add(to: [slot]) { () throws(FileSystemError) in _ = try slot.create() }
    }

    /// Adds a write to an existing file. Adjoining writes share a system call.
    ///
    /// - Parameter isCached: false lets a deferred write bypass the page cache, if it is large together with its neighbours.
    public func write(
        _ pieces: SmallArray<ByteSlice>, to slot: FileSlot, at position: Int, isCached: Bool = true
    ) throws(FileSystemError) {
        guard self.isDeferred else {
            var gathered = GatheredBytes()
            for piece in pieces { gathered.append(piece) }
            defer { withExtendedLifetime(pieces) {} }
            return try slot.file().write(gathered, at: Int64(position))
        }
        self.enqueue(for: CollectionOfOne(slot)) { changes in
            var end = position
            for piece in pieces {
                changes.append(.write(piece, to: slot, position: end, isCached: isCached))
                end += piece.count
            }
        }
    }

    /// Gives the next number to the changes that `append` adds. `append` runs under the lock, unless a change has failed.
    private func enqueue(for slots: some Sequence<FileSlot> & Sendable, _ append: @Sendable (inout [Change]) -> Void) {
        self.queue.withLock { queue in
            if queue.failure == nil { append(&queue.changes) }
            queue.addedCount += 1
            self.addedCount.store(queue.addedCount, ordering: .relaxed)
            // With the lock, or another thread could rename a directory before its slots know what to wait for.
            for slot in slots { slot.awaits(queue.addedCount, of: self) }
        }
    }

    /// Performs the changes up to `number`, by default all of them, or waits for the thread that is performing them. Blocks
    /// on the disk. Does nothing if a change itself calls it.
    ///
    /// When this returns, the changes survive `kill -9`. Otherwise it throws the error of the first failed change.
    ///
    /// - Parameter callBytesMax: the size at which a system call takes no further adjoining write.
    public func settle(through number: Int? = nil, callBytesMax: Int = .max) throws(FileSystemError) {
        let (number, thread) = (number ?? self.count, UInt(pthread_self()))
        guard !self.hasPerformed(number), self.performer.load(ordering: .relaxed) != thread else { return }
        // To wait for the file calls of another thread stalls a loop too.
        FileCalls.check()
        try self.performing.withLock { scratch throws(FileSystemError) in
            guard !self.hasPerformed(number) else { return }
            self.performer.store(thread, ordering: .relaxed)
            defer { self.performer.store(0, ordering: .relaxed) }
            let (addedCount, failure) = self.queue.withLock { queue in
                swap(&queue.changes, &scratch.changes)
                return (queue.addedCount, queue.failure)
            }
            defer { scratch.changes.removeAll(keepingCapacity: scratch.changes.count <= Self.keptCountMax) }
            if let failure { throw failure }
            do throws(FileSystemError) {
                try Self.perform(scratch.changes, callBytesMax: callBytesMax, gathered: &scratch.gathered)
            } catch {
                self.queue.withLock { ($0.failure, $0.changes) = (error, []) }
                throw error
            }
            self.performedCount.store(addedCount, ordering: .releasing)
        }
    }

    private static func perform(
        _ changes: [Change], callBytesMax: Int, gathered: inout GatheredBytes
    ) throws(FileSystemError) {
        defer { withExtendedLifetime(changes) {} }
        var rest = changes[...]
        while let change = rest.popFirst() {
            switch change {
            case .other(let work):
                try work()
            case .write(let bytes, let slot, let start, let isCached):
                gathered.removeAll()
                gathered.append(bytes)
                while case .write(let next, let other, start + gathered.count, isCached)? = rest.first, other === slot {
                    guard gathered.count < callBytesMax else { break }
                    gathered.append(next)
                    rest.removeFirst()
                }
                if isCached || gathered.count <= Self.cachedBytesMax {
                    try slot.file().write(gathered, at: Int64(start))
                } else {
                    try slot.file().writeUncached(gathered, at: Int64(start))
                }
            }
        }
    }
}
