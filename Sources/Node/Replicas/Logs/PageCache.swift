package import ApusCore
import Configuration
package import EventLoop
import LogStorage
package import PageCaching
import Synchronization
package import Telemetry

/// Keeps the logs of a broker within their budgets of the page cache, so that the system uses the same memory again and again.
/// Any thread may call it. One I/O thread reads ahead, and another one releases, so that a slow read delays no release.
///
/// Internal topics are left to the system, because a new coordinator reads a whole log without warning.
package final class PageCache: Sendable {
    /// How often the budgets are divided. Until then, the replicas together may exceed them by what they read and write.
    package static let divisionInterval = Interval.seconds(1)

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
        /// What all replicas kept at the last division.
        var kept = CacheSizes()
        /// The replicas that may have blocks to release.
        var entries: [TopicIDPartition: Entry] = [:]
        var isDivisionQueued = false
    }

    private let state = Mutex(State())
    private let reads: WorkInTurn
    private let releases: WorkInTurn
    private let clock: NodeClock
    private let blockBytes: Int
    private let memoryBytes: Int
    private let hitBytes = Counter()
    private let missBytes = Counter()
    private let loadedBytes = Counter()
    private let releasedBytes = Counter()

    package init(pool: BlockingPool, clock: NodeClock, blockBytes: Int, memoryBytes: Int) {
        self.reads = WorkInTurn(pool: pool)
        self.releases = WorkInTurn(pool: pool)
        self.clock = clock
        self.blockBytes = blockBytes
        self.memoryBytes = memoryBytes
    }

    func configure(_ configuration: DynamicBrokerConfiguration) {
        func blocks(_ bytes: Int, or divisor: Int) -> Int {
            (bytes < 0 ? self.memoryBytes / divisor : bytes) / self.blockBytes
        }
        let budget = CacheSizes(
            hot: blocks(configuration.hotCacheBytes, or: 4), cold: blocks(configuration.coldCacheBytes, or: 128),
            tail: blocks(configuration.tailCacheBytes, or: 128))
        self.state.withLock { $0.budget = budget }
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

    private func trimSoon(_ partition: Partition, after cause: Cause) {
        let isNew = self.state.withLock { state in
            var entry = state.entries[partition.id] ?? Entry(partition: partition, limit: state.budget)
            // The replica may have been replaced.
            entry.partition = partition
            defer { state.entries[partition.id] = entry }
            return entry.queued.insert(cause).inserted
        }
        guard isNew else { return }
        (cause == .read ? self.reads : self.releases).perform { [id = partition.id] in
            let (entry, budget) = self.state.withLock { state in
                state.entries[id]?.queued.remove(cause)
                return (state.entries[id], state.budget)
            }
            if let entry { _ = self.trim(entry.partition, to: entry.limit, of: budget, readsAhead: cause == .read) }
        }
    }

    /// To be called every `divisionInterval`.
    func divideSoon() {
        let isDue = self.state.withLock { !$0.entries.isEmpty && !exchange(&$0.isDivisionQueued, with: true) }
        if isDue { self.releases.perform { self.divide() } }
    }

    private func divide() {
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
            kept += self.trim(partition, to: limit, of: budget, readsAhead: false)
        }
        self.state.withLock { state in
            state.kept = kept
            state.isDivisionQueued = false
        }
    }

    private func trim(_ partition: Partition, to limit: CacheSizes, of budget: CacheSizes, readsAhead: Bool)
        -> CacheSizes
    {
        guard let trim = partition.planTrim(to: limit, of: budget, readsAhead: readsAhead, now: self.clock.monotonic)
        else {
            return CacheSizes()
        }
        // In this order, the system uses the same memory again.
        trim.swept.release()
        trim.released.release()
        trim.loaded.load()
        self.releasedBytes.increment(by: trim.released.byteCount)
        self.loadedBytes.increment(by: trim.loaded.byteCount)
        return trim.kept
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
