import Configuration
package import Core
import Log
package import Replication
import Synchronization
package import System

/// Keeps the logs of a broker within their budgets of the page cache, so that the system uses the same memory again and again.
/// Any thread may call it. The pages of a replica are loaded and released on the threads of its `Disk`.
///
/// Internal topics are left to the system, because a new coordinator reads a whole log without warning.
package final class PageCache: Sendable {
    /// How often the budgets are divided. Until then, the replicas together may exceed them by what they read and write.
    package static let divisionInterval = Interval.seconds(1)
    /// For each division. Writing this much to new memory costs about 2 % of a core on a virtual machine.
    private static let tailGrowthBytes = 16 << 20

    private struct Cause: OptionSet {
        let rawValue: UInt8

        static let read = Cause(rawValue: 1)
        static let write = Cause(rawValue: 2)
    }

    private struct Entry {
        var partition: Partition
        var limit: CacheSizes
        /// The trims that wait for their thread.
        var queued: Cause = []
    }

    private struct State {
        var budget = CacheSizes()
        /// Determines `budget.tail`; nil if that budget is configured.
        var tail: TailBudget?
        /// What has happened since the last update of `tail`.
        var wasWritten = false
        var wasDiskBehind = false
        /// What all replicas kept at the last division.
        var kept = CacheSizes()
        /// The replicas that may have blocks to release.
        var entries: [TopicIDPartition: Entry] = [:]
        var isDivisionQueued = false
    }

    private let state = Mutex(State())
    private let pool: BlockingPool
    private let disks: [Disk]
    private let clock: NodeClock
    private let blockBytes: Int
    private let memoryBytes: Int
    private let freeBytes: @Sendable () -> Int
    private let hitBytes = Counter()
    private let missBytes = Counter()
    private let loadedBytes = Counter()
    private let releasedBytes = Counter()

    /// - Parameter freeBytes: returns the unused part of `memoryBytes`. Called on `pool`.
    package init(
        pool: BlockingPool, disks: [Disk], clock: NodeClock, blockBytes: Int, memoryBytes: Int,
        freeBytes: @escaping @Sendable () -> Int
    ) {
        self.pool = pool
        self.disks = disks
        self.freeBytes = freeBytes
        self.clock = clock
        self.blockBytes = blockBytes
        self.memoryBytes = memoryBytes
    }

    func configure(_ configuration: DynamicBrokerConfiguration) {
        func blocks(_ bytes: Int, or divisor: Int) -> Int {
            (bytes < 0 ? self.memoryBytes / divisor : bytes) / self.blockBytes
        }
        let initialTail = TailBudget(
            memory: self.memoryBytes / self.blockBytes, growthMax: Self.tailGrowthBytes / self.blockBytes)
        self.state.withLock { state in
            state.tail = configuration.tailCacheBytes < 0 ? state.tail ?? initialTail : nil
            state.budget = CacheSizes(
                hot: blocks(configuration.hotCacheBytes, or: 4), cold: blocks(configuration.coldCacheBytes, or: 128),
                tail: state.tail?.blockCount ?? configuration.tailCacheBytes / self.blockBytes)
        }
    }

    /// To be called for each reply with records that a response has.
    package func sent(_ reply: FetchReply, of partition: Partition, to reader: LogReader, now: Instant) {
        guard !partition.isInternal, let outcome = partition.noteRead(reply, by: reader, now: now)
        else { return }
        (outcome.isHit ? self.hitBytes : self.missBytes).increment(by: reply.byteCount)
        if outcome.isTrimDue { self.trimSoon(partition, after: .read) }
    }

    /// To be called when a search by timestamp has found a record.
    package func searched(_ partition: Partition, inSegmentWith offset: Offset) {
        let keepsAll = self.state.withLock { $0.budget.tail } >= self.memoryBytes / self.blockBytes
        guard !partition.isInternal, !keepsAll else { return }
        partition.noteSearch(inSegmentWith: offset)
        self.trimSoon(partition, after: .read)
    }

    /// To be called when records have reached the disk.
    func written(_ partition: Partition) {
        if !partition.isInternal { self.trimSoon(partition, after: .write) }
    }

    /// To be called when a client must wait for a write-out.
    func diskFellBehind() { self.state.withLock { $0.wasDiskBehind = true } }

    private func trimSoon(_ partition: Partition, after cause: Cause) {
        let isNew = self.state.withLock { state in
            if cause == .write { state.wasWritten = true }
            var entry = state.entries[partition.id] ?? Entry(partition: partition, limit: state.budget)
            // The replica may have been replaced.
            entry.partition = partition
            defer { state.entries[partition.id] = entry }
            return entry.queued.insert(cause).inserted
        }
        guard isNew else { return }
        let disk = self.disks[of: partition]
        let turns = cause == .read ? disk.readAhead : disk.releases
        turns.perform { [id = partition.id] in
            let (entry, budget) = self.state.withLock { state in
                state.entries[id]?.queued.remove(cause)
                return (state.entries[id], state.budget)
            }
            guard let entry else { return }
            let trim = entry.partition.planTrim(
                to: entry.limit, of: budget, readsAhead: cause == .read, now: self.clock.monotonic)
            if let trim { self.perform(trim) }
        }
    }

    /// To be called every `divisionInterval`.
    func divideSoon() {
        let isDue = self.state.withLock { !$0.entries.isEmpty && !exchange(&$0.isDivisionQueued, with: true) }
        if isDue { self.pool.enqueue { self.divide() } }
    }

    private func updateTailBudget() {
        guard self.state.withLock({ exchange(&$0.wasWritten, with: false) && $0.tail != nil }) else { return }
        let free = self.freeBytes() / self.blockBytes
        self.state.withLock { state in
            guard var tail = state.tail else { return }
            tail.update(kept: state.kept, free: free, wasDiskBehind: state.wasDiskBehind)
            state.tail = tail
            state.budget.tail = tail.blockCount
            state.wasDiskBehind = false
        }
    }

    /// Waits for no disk.
    private func divide() {
        self.updateTailBudget()
        let (entries, budget) = self.state.withLock { (Array($0.entries.values), $0.budget) }
        var demands: [(partition: Partition, demand: CacheDemand)] = []
        for partition in entries.map(\.partition).sorted(by: { $0.id < $1.id }) {
            if let demand = partition.cacheDemand(budget: budget, now: self.clock.monotonic) {
                demands.append((partition, demand))
            } else {
                self.state.withLock {
                    if $0.entries[partition.id]?.queued.isEmpty == true { $0.entries[partition.id] = nil }
                }
            }
        }
        var kept = CacheSizes()
        for ((partition, _), limit) in zip(demands, budget.divided(among: demands.map(\.demand))) {
            self.state.withLock { $0.entries[partition.id]?.limit = limit }
            guard let trim = partition.planTrim(to: limit, of: budget, readsAhead: false, now: self.clock.monotonic)
            else { continue }
            kept += trim.kept
            guard trim.released.byteCount + trim.swept.byteCount > 0 else { continue }
            self.disks[of: partition].releases.perform { self.perform(trim) }
        }
        self.state.withLock { state in
            state.kept = kept
            state.isDivisionQueued = false
        }
    }

    private func perform(_ trim: CacheTrim) {
        // In this order, the system uses the same memory again.
        trim.swept.release()
        trim.released.release()
        trim.loaded.load()
        self.releasedBytes.increment(by: trim.released.byteCount)
        self.loadedBytes.increment(by: trim.loaded.byteCount)
    }

    package func register(in registry: MetricRegistry) {
        for (result, bytes) in [("hit", self.hitBytes), ("miss", self.missBytes)] {
            registry.counter(
                "apus_log_cache_fetched_bytes_total",
                "Fetched bytes of local logs, by whether the broker had kept them in the page cache or read them ahead.",
                ["result": result]
            ) { Double(bytes.value) }
        }
        registry.counter("apus_log_cache_read_ahead_bytes_total", "Bytes read from the disk ahead of their readers.") {
            Double(self.loadedBytes.value)
        }
        registry.counter("apus_log_cache_released_bytes_total", "Bytes of logs released from the page cache.") {
            Double(self.releasedBytes.value)
        }
        let caches: [(String, @Sendable (CacheSizes) -> Int)] = [("hot", \.hot), ("cold", \.cold), ("tail", \.tail)]
        for (cache, blocks) in caches {
            registry.gauge("apus_log_cache_bytes", "Bytes of logs kept in the page cache.", ["cache": cache]) {
                Double(blocks(self.state.withLock { $0.kept }) * self.blockBytes)
            }
            registry.gauge("apus_log_cache_budget_bytes", "The budgets of the page cache in effect.", ["cache": cache])
            {
                Double(blocks(self.state.withLock { $0.budget }) * self.blockBytes)
            }
        }
    }
}
