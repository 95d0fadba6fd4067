import Glibc
import Synchronization

/// The memory for large batches on their way between a socket and a disk. Thread-safe.
///
/// The system clears every page that it hands out, which costs more than the copy that fills it. So a block is used again,
/// the latest one first, because that may still be in the processor's cache. Blocks are parts of large pages, which a direct
/// read or write pins at once.
public enum RecycledBlocks {
    private struct State {
        /// The addresses of free blocks with memory, and of those without.
        var free: [UInt] = []
        var unbacked: [UInt] = []
        /// So many of the first free blocks were not used since the last `trim`.
        var idleCount = 0
    }

    /// The size of a block, and the alignment of its address.
    public static let blockBytes = 64 << 10

    private static let state = Mutex(State())

    static func take() -> UnsafeMutableRawPointer {
        let address = self.state.withLock { state in
            defer { state.idleCount = min(state.idleCount, state.free.count) }
            if state.free.isEmpty, state.unbacked.isEmpty {
                let page = UInt(bitPattern: ByteStorage.allocate(toFill: ByteStorage.largePageBytes))
                let end = page + UInt(ByteStorage.largePageBytes)
                state.unbacked = stride(from: page, to: end, by: self.blockBytes).reversed()
            }
            return state.free.popLast() ?? state.unbacked.removeLast()
        }
        guard let block = UnsafeMutableRawPointer(bitPattern: address) else { preconditionFailure("a block is null") }
        return block
    }

    static func giveBack(_ block: UnsafeMutableRawPointer) {
        self.state.withLock { $0.free.append(UInt(bitPattern: block)) }
    }

    /// Whether `trim` has anything to do.
    public static var hasFree: Bool { self.state.withLock { !$0.free.isEmpty } }

    /// Gives the system the memory of the blocks that were unused since the last call.
    public static func trim() {
        let idle = self.state.withLock { state in
            let idle = Array(state.free.prefix(state.idleCount))
            state.free.removeFirst(idle.count)
            state.idleCount = state.free.count
            return idle
        }
        for block in idle { _ = madvise(UnsafeMutableRawPointer(bitPattern: block), self.blockBytes, MADV_DONTNEED) }
        self.state.withLock { $0.unbacked += idle }
    }
}
