import KafkaPrimitives
import Synchronization

/// Limits the memory of responses with cold records, from their creation until their last byte is sent.
///
/// While memory is plentiful, a response shares a slice with the cache and counts with all of it, which spares the loop a
/// copy. Otherwise its records are copied, so that a consumer that stops reading holds only these.
final class ResponseMemory: Sendable {
    private struct State {
        var used = 0
        /// Fires when memory is released; nil if no read waits for that.
        var signal: ColdSignal?
    }

    /// The records of one response. The network reads them as it reads a file, and releases them when they are sent.
    private final class Records: RegionFile {
        let bytes: ByteSlice
        let memory: ResponseMemory

        init(_ bytes: ByteSlice, memory: ResponseMemory) {
            self.bytes = bytes
            self.memory = memory
        }

        deinit { self.memory.release(self.bytes.storage.capacity) }

        func readRegion(into room: UnsafeMutableRawBufferPointer, at offset: Int64) -> Int {
            let range = (Int(offset)..<Int(offset) + room.count).clamped(to: 0..<self.bytes.count)
            self.bytes[range].withUnsafeBytes { room.copyMemory(from: $0) }
            return range.count
        }

        func isResident(at offset: Int64) -> Bool { true }
    }

    private let capacity: Int
    private let state = Mutex(State())

    init(capacity: Int) { self.capacity = capacity }

    var byteCount: Int { self.state.withLock { $0.used } }

    /// The most that the next response should have. It shrinks as memory fills, so stalled consumers hardly ever use it up.
    var share: Int { max(0, self.capacity - self.byteCount) / 4 }

    /// The records of a response, or the signal to wait for. A batch that is larger than all memory is sent alone.
    func hold(_ bytes: ByteSlice) -> Result<FileRegion, ColdDelay> {
        let isShared = bytes.storage.capacity <= self.share
        let cost = isShared ? bytes.storage.capacity : bytes.count
        let signal = self.state.withLock { state -> ColdSignal? in
            guard state.used == 0 || state.used + cost <= self.capacity else {
                state.signal = state.signal ?? ColdSignal()
                return state.signal
            }
            state.used += cost
            return nil
        }
        if let signal { return .failure(.waiting(signal)) }
        let records = Records(isShared ? bytes : bytes.withUnsafeBytes { ByteSlice(copying: $0) }, memory: self)
        return .success(FileRegion(owner: records, descriptor: -1, offset: 0, count: bytes.count))
    }

    func abandon() { self.state.withLock { $0.signal.take() }?.abandon() }

    private func release(_ count: Int) {
        let signal = self.state.withLock { state in
            precondition(count <= state.used, "a response releases what it has held")
            state.used -= count
            return state.signal.take()
        }
        signal?.fire()
    }
}
