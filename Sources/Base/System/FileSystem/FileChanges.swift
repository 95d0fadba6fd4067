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
        case write(ByteSlice, to: FileSlot, position: Int)
        case other(Work)
    }

    private struct Queue {
        var changes: [Change] = []
        var addedCount = 0
        var failure: FileSystemError?
    }

    /// Performs each change when it is added, for files whose owner may sleep.
    public static let immediate = FileChanges(isDeferred: false)

    public let isDeferred: Bool
    private let queue = Mutex(Queue())
    /// Held while changes are performed.
    private let performing = Mutex(())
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
    public func write(_ pieces: [ByteSlice], to slot: FileSlot, at position: Int) throws(FileSystemError) {
        guard self.isDeferred else {
            var gathered = GatheredBytes()
            for piece in pieces { gathered.append(piece) }
            defer { withExtendedLifetime(pieces) {} }
            return try slot.file().write(gathered, at: Int64(position))
        }
        self.enqueue(for: CollectionOfOne(slot)) { changes in
            if changes.isEmpty { changes.reserveCapacity(pieces.count) }
            var end = position
            for piece in pieces {
                changes.append(.write(piece, to: slot, position: end))
                end += piece.count
            }
        }
    }

    /// Adds a write to an existing file that avoids the page cache.
    public func writeUncached(_ bytes: ByteSlice, to slot: FileSlot, at position: Int) throws(FileSystemError) {
        try self.add(to: [slot]) { () throws(FileSystemError) in
            defer { withExtendedLifetime(bytes) {} }
            try slot.file().writeUncached(
                UnsafeRawBufferPointer(start: bytes.pointer, count: bytes.count), at: Int64(position))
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
    public func settle(through number: Int? = nil) throws(FileSystemError) {
        let (number, thread) = (number ?? self.count, UInt(pthread_self()))
        guard !self.hasPerformed(number), self.performer.load(ordering: .relaxed) != thread else { return }
        // To wait for the file calls of another thread stalls a loop too.
        FileCalls.check()
        try self.performing.withLock { _ throws(FileSystemError) in
            guard !self.hasPerformed(number) else { return }
            self.performer.store(thread, ordering: .relaxed)
            defer { self.performer.store(0, ordering: .relaxed) }
            let taken = self.queue.withLock { queue in
                defer { queue.changes = [] }
                return queue
            }
            if let failure = taken.failure { throw failure }
            do throws(FileSystemError) {
                try Self.perform(taken.changes)
            } catch {
                self.queue.withLock { ($0.failure, $0.changes) = (error, []) }
                throw error
            }
            self.performedCount.store(taken.addedCount, ordering: .releasing)
        }
    }

    private static func perform(_ changes: [Change]) throws(FileSystemError) {
        defer { withExtendedLifetime(changes) {} }
        var rest = changes[...]
        var gathered = GatheredBytes()
        while let change = rest.popFirst() {
            switch change {
            case .other(let work):
                try work()
            case .write(let bytes, let slot, let start):
                gathered.removeAll()
                gathered.append(bytes)
                while case .write(let next, let other, start + gathered.count)? = rest.first, other === slot {
                    gathered.append(next)
                    rest.removeFirst()
                }
                try slot.file().write(gathered, at: Int64(start))
            }
        }
    }
}
