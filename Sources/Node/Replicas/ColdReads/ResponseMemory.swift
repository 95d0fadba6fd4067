import Core
import Synchronization
import Wire

/// Limits the memory of responses with cold records, from their creation until their last byte is sent. Each account has a
/// share.
///
/// While memory is plentiful, a response shares a slice with the cache and counts with all of it, which spares the loop a
/// copy. Otherwise its records are copied, so that a consumer that stops reading holds only these.
final class ResponseMemory: Sendable {
    /// Where a response begins.
    struct Start: Hashable {
        let partition: TopicIDPartition
        let offset: Offset
    }

    /// For each account. Further reads find out only after their download that they have to wait.
    private static let refusedCountMax = 10_000

    private struct State {
        var shares: SharedBudget
        var used = 0
        /// Fires when memory is released; nil if no read waits for that.
        var signal: ColdSignal?
        /// The sizes of the responses that had to wait, until memory of their account is released.
        var refused: [Account: [Start: Int]] = [:]

        /// Nil if the account may hold so much more.
        mutating func wait(for cost: Int, of account: Account) -> ColdSignal? {
            guard self.shares.amount(of: account) > 0, cost > self.shares.room(for: account) else { return nil }
            self.signal = self.signal ?? ColdSignal()
            return self.signal
        }
    }

    /// The records of one response. The network releases them when they are sent.
    private final class Records: RegionFile {
        let bytes: ByteSlice
        let account: Account
        let memory: ResponseMemory

        init(_ bytes: ByteSlice, account: Account, memory: ResponseMemory) {
            self.bytes = bytes
            self.account = account
            self.memory = memory
        }

        deinit { self.memory.release(self.bytes.storage.capacity, of: self.account) }

        func readRegion(into room: UnsafeMutableRawBufferPointer, at offset: Int64) -> Int {
            let range = (Int(offset)..<Int(offset) + room.count).clamped(to: 0..<self.bytes.count)
            self.bytes[range].withUnsafeBytes { room.copyMemory(from: $0) }
            return range.count
        }

        var isInMemory: Bool { true }

        func forEachSlice(at offset: Int64, count: Int, _ body: (ByteSlice) -> Void) {
            body(self.bytes[(Int(offset)..<Int(offset) + count).clamped(to: 0..<self.bytes.count)])
        }
    }

    private let state: Mutex<State>

    init(capacity: Int) { self.state = Mutex(State(shares: SharedBudget(limit: capacity))) }

    var byteCount: Int { self.state.withLock { $0.used } }

    /// The most that the next response should have. It shrinks as memory fills, so stalled consumers hardly ever use it up.
    func share(of account: Account) -> Int { self.state.withLock { $0.shares.room(for: account) } / 2 }

    /// Lets a read wait before its download if its response would only have to wait again.
    func checkRoom(for account: Account, at start: Start) throws(ColdDelay) {
        let signal = self.state.withLock { $0.wait(for: $0.refused[account]?[start] ?? 0, of: account) }
        if let signal { throw .waiting(signal) }
    }

    /// The records of a response, or the signal to wait for. An account without unsent responses never waits.
    func hold(_ bytes: ByteSlice, at start: Start, for account: Account) -> Result<FileRegion, ColdDelay> {
        let isShared = bytes.storage.capacity <= self.share(of: account)
        let cost = isShared ? bytes.storage.capacity : bytes.count
        let signal = self.state.withLock { state -> ColdSignal? in
            if let signal = state.wait(for: cost, of: account) {
                if state.refused[account]?.count ?? 0 < Self.refusedCountMax {
                    state.refused[account, default: [:]][start] = bytes.count
                }
                return signal
            }
            state.shares.add(cost, for: account)
            state.used += cost
            return nil
        }
        if let signal { return .failure(.waiting(signal)) }
        let records = Records(
            isShared ? bytes : bytes.withUnsafeBytes { ByteSlice(copying: $0) }, account: account, memory: self)
        return .success(FileRegion(owner: records, descriptor: -1, offset: 0, count: bytes.count))
    }

    func abandon() { self.state.withLock { $0.signal.take() }?.abandon() }

    private func release(_ count: Int, of account: Account) {
        let signal = self.state.withLock { state in
            state.shares.add(-count, for: account)
            state.used -= count
            state.refused[account] = nil
            return state.signal.take()
        }
        signal?.fire()
    }
}
