import Core
import Log
import Replication
import Synchronization
package import System

/// Executes work on logs that may block on the disk, on separate threads.
package final class StorageWork: Sendable {
    /// For work that belongs to no single disk.
    package let pool: BlockingPool
    /// By the index of the log directory in `LogStore`.
    package let disks: [Disk]
    private let log: Logger
    private let clock: NodeClock
    private let writeOuts: Mutex<WriteOutQueue<Partition>>
    /// The replicas with a flush that has not begun.
    private let queuedFlushes = Mutex<Set<ObjectIdentifier>>([])
    package let failures = LogFailures()

    package init(pool: BlockingPool, disks: [Disk], log: Logger, clock: NodeClock) {
        self.pool = pool
        self.disks = disks
        self.writeOuts = Mutex(WriteOutQueue(diskCount: disks.count))
        self.log = log
        self.clock = clock
    }

    /// The disk that has the replica now. Takes no lock.
    package func disk(of partition: Partition) -> Disk { self.disks[of: partition] }

    /// Executes `work` on one of the threads, also if the queue is full. The caller bounds its work, for example to one
    /// job for each request.
    package func perform(_ work: @escaping @Sendable () -> Void) { self.pool.enqueue(work) }

    /// Like `perform`, for work on the files of a replica. A hung disk then takes only its own threads.
    package func perform(on partition: Partition, _ work: @escaping @Sendable () -> Void) {
        self.disk(of: partition).upkeep.enqueue(work)
    }

    /// Groups items by the disks of their replicas, and leaves out items without a replica. No group is empty.
    package func byDisk<Item>(_ items: some Sequence<Item>, replica: (Item) -> Partition?) -> [(
        disk: Disk, items: [Item]
    )] {
        var groups = self.disks.map { (disk: $0, items: [Item]()) }
        for item in items {
            if let partition = replica(item) { groups[partition.diskIndex].items.append(item) }
        }
        return groups.filter { !$0.items.isEmpty }
    }

    /// Calls `work` for each item of each group and waits for all of them. Each group uses up to the given number of
    /// threads. Must not be called on a loop that serves clients.
    package func performAll<Item: Sendable>(
        _ groups: [[Item]], threadsPerGroup: Int, _ work: @escaping @Sendable (Item) -> Void
    ) {
        let groups = groups.filter { !$0.isEmpty }
        let next = Mutex(Array(repeating: 0, count: groups.count))
        let widths = groups.map { min($0.count, max(1, threadsPerGroup)) }
        let places = groups.indices.flatMap { Array(repeating: $0, count: widths[$0]) }
        self.pool.performAll(places.count) { place in
            let group = places[place]
            while true {
                let index = next.withLock { next in
                    defer { next[group] += 1 }
                    return next[group]
                }
                guard index < groups[group].count else { return }
                work(groups[group][index])
            }
        }
    }

    /// Flushes the partition until no flush is required by `flush.messages`, then calls `completion` on the same
    /// thread.
    ///
    /// After an I/O error, the log directory is marked as failed, and the waiting requests receive an error.
    func performDueFlush(of partition: Partition, completion: @escaping @Sendable () -> Void = {}) {
        self.perform(on: partition) {
            do {
                while try partition.performDueFlush(now: self.clock.monotonic) {}
                completion()
            } catch {
                self.failed("cannot flush log", partition, error)
            }
        }
    }

    /// Starts the writes that an append requires.
    package func follow(_ reply: AppendReply, of partition: Partition) {
        if reply.writes.mustFlush { self.flush(partition) }
        if reply.writes.mustStartDueFlush { self.performDueFlush(of: partition) }
        reply.writes.writeAheadInbox?.add(partition.id)
        if reply.writes.mustWriteOut { self.writeOut(partition) }
    }

    /// Writes the partition's records from the page cache to the disk, after the partitions that are already waiting.
    func writeOut(_ partition: Partition) {
        let disk = partition.diskIndex
        if self.writeOuts.withLock({ $0.add(partition, on: disk) }) { self.writePiece(of: partition, on: disk) }
    }

    /// Whether a partition has so many bytes only in the page cache that its clients must wait for the disk.
    package func isDiskBehind(_ cachedByteCount: Int) -> Bool {
        // Most appends need no lock.
        cachedByteCount > WriteOutLimits.cachedByteCountMin
            && cachedByteCount > self.writeOuts.withLock { $0.cachedByteCountMax }
    }

    private func writePiece(of partition: Partition, on disk: Int) {
        self.disks[disk].upkeep.enqueue {
            do {
                if try partition.writeOut() { self.writeOut(partition) }
            } catch {
                self.failed("cannot write a log to the disk", partition, error)
            }
            if let next = self.writeOuts.withLock({ $0.ended(on: disk) }) { self.writePiece(of: next, on: disk) }
        }
    }

    private func failed(_ message: String, _ partition: Partition, _ error: any Error) {
        guard !partition.isRetired else { return }
        self.log.error(message, ["partition": LogValue(partition.topicPartition), "error": LogValue("\(error)")])
        if let error = error as? LogError { partition.withState { $0.failure = $0.failure ?? error } }
        self.failures.report(partition)
    }

    /// Flushes everything appended to the partition so far, without holding its lock.
    ///
    /// After an I/O error, the log directory is marked as failed, because the content of its files is unknown.
    func flush(_ partition: Partition) {
        guard self.queuedFlushes.withLock({ $0.insert(ObjectIdentifier(partition)).inserted }) else { return }
        self.perform(on: partition) {
            self.queuedFlushes.withLock { _ = $0.remove(ObjectIdentifier(partition)) }
            do {
                try partition.flush()
            } catch {
                self.failed("cannot flush log", partition, error)
            }
        }
    }
}
