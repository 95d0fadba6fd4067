import Synchronization

/// Limits the number of open files, so that a broker can have more partitions than descriptors.
///
/// It closes files with the second-chance algorithm: a file that was used since the last pass stays open. A file that
/// is still referenced, for example by a response that is being sent, remains open after it was closed here, so the
/// limit can be exceeded temporarily.
public final class OpenFileCache: Sendable {
    private struct State {
        /// Slots with an open file, in no particular order. Each slot has its index.
        var open: [FileSlot] = []
        var hand = 0
    }

    public let fileSystem: FileSystemPort
    /// The maximum number of open files.
    public let capacity: Int
    private let state = Mutex(State())

    public init(fileSystem: FileSystemPort, capacity: Int) {
        precondition(capacity > 0)
        self.fileSystem = fileSystem
        self.capacity = capacity
    }

    /// The number of open files.
    public var openCount: Int { self.state.withLock { $0.open.count } }

    /// Called when `slot` has opened its file. Closes other files if there are too many.
    func opened(_ slot: FileSlot) {
        // Closing may sleep, so the files are released after the lock.
        var dropped: [OpenFile?] = []
        defer { withExtendedLifetime(dropped) {} }
        self.state.withLock { state in
            guard slot.cacheIndex.load(ordering: .relaxed) < 0 else { return }
            slot.cacheIndex.store(state.open.count, ordering: .relaxed)
            state.open.append(slot)
            while state.open.count > self.capacity {
                state.hand = (state.hand + 1) % state.open.count
                let victim = state.open[state.hand]
                if victim === slot || victim.used.exchange(false, ordering: .relaxed) && self.capacity > 1 { continue }
                dropped.append(victim.takeFile())
                Self.remove(victim, from: &state)
            }
        }
    }

    func closed(_ slot: FileSlot) {
        self.state.withLock { Self.remove(slot, from: &$0) }
    }

    private static func remove(_ slot: FileSlot, from state: inout State) {
        let index = slot.cacheIndex.load(ordering: .relaxed)
        guard index >= 0 else { return }
        slot.cacheIndex.store(-1, ordering: .relaxed)
        let last = state.open.removeLast()
        if last !== slot {
            state.open[index] = last
            last.cacheIndex.store(index, ordering: .relaxed)
        }
    }
}
