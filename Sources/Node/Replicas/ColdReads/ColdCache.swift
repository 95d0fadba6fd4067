import Configuration
import Core
import Replication
import Synchronization
import System
import Wire

/// The driver of `BlockCache`: downloads and checks blocks, and wakes their readers. Any thread may use it.
///
/// A download does not belong to a fetch, so a store that is slower than `fetch.max.wait.ms` still delivers. One that
/// fails is repeated only if a reader asks again.
final class ColdCache: Sendable {
    /// What the cache needs of its broker.
    struct Dependencies: Sendable {
        let store: ObjectStore
        /// For timers and completions.
        let loop: EventLoop
        let services: ReplicaServices
        let tier: any ReplicaTier
    }

    /// The segment of a block, how to find out whether it still exists, and who reads it.
    struct Origin: Sendable {
        let partition: Partition
        let segment: RemoteSegment
        let account: Account

        var indexes: SegmentBlock {
            SegmentBlock(partition: self.partition.id, segment: self.segment.id, range: self.segment.indexRange)
        }

        /// - Parameter slice: positions in the batches.
        func block(_ slice: Range<Int>) -> SegmentBlock {
            let start = self.segment.batchRange.lowerBound
            return SegmentBlock(
                partition: self.partition.id, segment: self.segment.id,
                range: start + slice.lowerBound..<start + slice.upperBound)
        }
    }

    typealias Wanted = (block: SegmentBlock, origin: Origin)
    private typealias Cache = BlockCache<ColdBlock>

    private struct State {
        var cache: Cache
        /// The open demands.
        var demands: [Cache.Demand: (signal: ColdSignal, wanted: [Wanted])] = [:]
        /// The origins of the blocks of open demands, with the number of these demands.
        var origins: [SegmentBlock: (origin: Origin, count: Int)] = [:]
        /// The partitions whose manifest is being read again.
        var refreshes: [TopicIDPartition: ColdSignal] = [:]
        var timer: Instant?
        var failuresInRow = 0
        /// It starts anew when its limit changes, and the waiting downloads count again.
        var rate = (limit: Double.infinity, pauses: ByteRateLimit())
    }

    /// A damaged or missing block is requested again after this time, because an operator may have restored it.
    private static let damageTime = Interval.seconds(5)
    /// The pause of a reader that has to try again without an event to wait for.
    private static let pause = Interval.milliseconds(100)

    let sliceBytes: Int
    private let dependencies: Dependencies
    private let state: Mutex<State>

    init(capacity: Int, sliceBytes: Int, dependencies: Dependencies) {
        self.sliceBytes = sliceBytes
        self.dependencies = dependencies
        self.state = Mutex(State(cache: Cache(capacity: capacity)))
    }

    var byteCount: Int { self.state.withLock { $0.cache.byteCount } }

    /// The blocks, if all are here.
    func peek(_ blocks: [SegmentBlock]) -> [ColdBlock]? {
        self.state.withLock { $0.cache.contents(of: blocks, now: self.now) }
    }

    /// The distinct blocks that one read needs, or the signal that fires when they have arrived.
    func blocks(_ wanted: [Wanted]) throws(ColdDelay) -> [ColdBlock] {
        precondition(!wanted.isEmpty, "a read needs a block")
        let blocks = wanted.map(\.block)
        if let contents = self.peek(blocks) {
            for case .unusable(let error) in contents { throw .failed(error) }
            return contents
        }
        let account = wanted[0].origin.account
        let signal = self.change { state, effects -> ColdSignal? in
            if let known = state.demands[blocks] { return known.signal }
            guard state.cache.demand(blocks, for: account, now: self.now, effects: &effects) else { return nil }
            state.demands[blocks] = (ColdSignal(), wanted)
            for (block, origin) in wanted { state.origins[block, default: (origin, 0)].count += 1 }
            return state.demands[blocks]?.signal
        }
        if let signal { throw .waiting(signal) }
        let later = ColdSignal()
        self.after(Self.pause) { later.fire() }
        throw .waiting(later)
    }

    /// - Returns: false if memory is short.
    func readAhead(_ block: SegmentBlock, from origin: Origin) -> Bool {
        var effects = Cache.Effects()
        let hasRoom = self.state.withLock { $0.cache.readAhead(block, now: self.now, effects: &effects) }
        for block in effects.downloads { self.download(block, from: origin) }
        return hasRoom
    }

    func spent(_ block: SegmentBlock) { self.change { $0.cache.spent(block, now: self.now, effects: &$1) } }

    /// Reads the manifest of a partition again. The signal fires a moment after one attempt.
    func refreshing(_ partition: Partition) -> ColdSignal {
        let (signal, isNew) = self.state.withLock { state in
            if let known = state.refreshes[partition.id] { return (known, false) }
            let signal = ColdSignal()
            state.refreshes[partition.id] = signal
            return (signal, true)
        }
        guard isNew else { return signal }
        self.dependencies.tier.refresh(partition) {
            self.after(Self.pause) { self.state.withLock { $0.refreshes.removeValue(forKey: partition.id) }?.fire() }
        }
        return signal
    }

    func after(_ delay: Interval, _ work: @escaping @Sendable () -> Void) {
        let loop = self.dependencies.loop
        loop.execute { _ = loop.schedule(after: delay, work) }
    }

    /// The loops were stopped. Releases all waiting reads.
    func abandon() {
        let signals = self.state.withLock { state in
            defer { state = State(cache: Cache(capacity: state.cache.capacity)) }
            return state.demands.values.map(\.signal) + state.refreshes.values
        }
        for signal in signals { signal.abandon() }
    }

    private var now: Instant { self.dependencies.loop.clock.monotonic }

    /// Runs `decide` under the lock, and its effects after it.
    private func change<Value: Sendable>(_ decide: (inout State, inout Cache.Effects) -> Value) -> Value {
        var effects = Cache.Effects()
        let (value, downloads, signals) = self.state.withLock { state in
            let value = decide(&state, &effects)
            let downloads = effects.downloads.compactMap { block in state.origins[block].map { (block, $0.origin) } }
            let ended = effects.ended.compactMap { state.demands.removeValue(forKey: $0) }
            for (block, _) in ended.flatMap(\.wanted) {
                precondition(state.origins[block] != nil, "each block of an open demand has an origin")
                state.origins[block]?.count -= 1
                if state.origins[block]?.count == 0 { state.origins[block] = nil }
            }
            if let timer = effects.timer, timer < state.timer ?? .distantFuture {
                state.timer = timer
            } else {
                effects.timer = nil
            }
            return (value, downloads, ended.map(\.signal))
        }
        for (block, origin) in downloads { self.download(block, from: origin) }
        for signal in signals { signal.fire() }
        if let timer = effects.timer { self.after(timer - self.now) { self.timerFired() } }
        return value
    }

    private func timerFired() {
        self.change { state, effects in
            state.timer = nil
            state.cache.timerFired(now: self.now, effects: &effects)
        }
    }

    private func download(_ block: SegmentBlock, from origin: Origin) {
        let limit = self.rateLimit
        let rest = self.state.withLock { state in
            if state.rate.limit != limit { state.rate = (limit, ByteRateLimit()) }
            return state.rate.pauses.rest(after: block.range.count, perSecond: limit, now: self.now)
        }
        self.download(block, from: origin, at: self.now + rest, limit: limit)
    }

    /// Waits in steps, because the operator may change the limit.
    private func download(_ block: SegmentBlock, from origin: Origin, at start: Instant, limit: Double) {
        guard limit == self.rateLimit else { return self.download(block, from: origin) }
        let rest = start - self.now
        guard rest <= .zero else {
            return self.after(min(rest, .seconds(1))) { self.download(block, from: origin, at: start, limit: limit) }
        }
        self.dependencies.store.get(block.key, range: block.range, lane: .read, on: self.dependencies.loop) {
            self.downloaded(block, from: origin, $0)
        }
    }

    private var rateLimit: Double {
        self.dependencies.services.dynamic.withLock { $0.remoteFetchRate }.map { Double($0) } ?? .infinity
    }

    private func downloaded(_ block: SegmentBlock, from origin: Origin, _ result: Result<ByteSlice, ObjectStoreError>) {
        switch result {
        case .success(let bytes):
            self.state.withLock { $0.failuresInRow = 0 }
            self.dependencies.services.storageWork.perform {
                let checked = ColdBlock.checking(bytes, as: block, of: origin.segment, sliceBytes: self.sliceBytes)
                self.arrived(block, from: origin, checked.block, damage: checked.damage)
            }
        case .failure(let error) where error.code == .missing:
            // Retention or compaction has replaced the segment, unless the current manifest still names it.
            self.refreshing(origin.partition).notify(0) {
                guard origin.partition.remoteManifest?.segments.contains(origin.segment) == true else {
                    return self.drop(block)
                }
                let damage = DamagedObject(key: block.key, reason: "it is missing, but the manifest names it")
                self.arrived(block, from: origin, .unusable(.kafkaStorageError), damage: damage)
            }
        case .failure:
            let attempt = self.state.withLock { state in
                defer { state.failuresInRow += 1 }
                return state.failuresInRow
            }
            self.after(ObjectStore.retryDelay(attempt: attempt)) { self.drop(block) }
        }
    }

    private func arrived(_ block: SegmentBlock, from origin: Origin, _ content: ColdBlock, damage: DamagedObject?) {
        self.change { $0.cache.arrived(block, content: content, now: self.now, effects: &$1) }
        guard let damage else { return }
        self.dependencies.services.log.error(
            "cannot read from the store", ["error": LogValue(damage), "remedy": "run apus cloud check"])
        let sliceBytes = self.sliceBytes
        let range = UnreadableRange(block.range, of: origin.segment, in: origin.partition) { bytes in
            ColdBlock.checking(bytes, as: block, of: origin.segment, sliceBytes: sliceBytes).damage
        }
        self.dependencies.tier.watch(range)
        self.after(Self.damageTime) {
            self.change { state, effects in
                // It may have been evicted, and be on its way again.
                guard state.cache.contents(of: [block], now: self.now) != nil else { return }
                state.cache.drop(block, now: self.now, effects: &effects)
            }
        }
    }

    private func drop(_ block: SegmentBlock) { self.change { $0.cache.drop(block, now: self.now, effects: &$1) } }
}
