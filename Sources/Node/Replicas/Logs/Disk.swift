import Replication
import Synchronization
package import System

/// The work on one log directory. It has its own threads, so that a slow disk delays no other disk.
package final class Disk: Sendable {
    /// Reads and sends records for clients.
    package let reads: BlockingPool
    /// Flushes, writes out and truncates logs.
    package let upkeep: BlockingPool
    package let writer: LogWriter
    /// Deletes the files of logs, so that changes of leadership do not wait for it.
    let deletions: WorkInTurn

    /// - Parameter memoryBytes: the disk's share of the memory for unwritten records.
    package init(pools: DiskPools, memoryBytes: Int, clock: NodeClock, dataLoops: [EventLoop]) {
        self.reads = pools.reads
        self.upkeep = pools.upkeep
        self.writer = LogWriter(
            pools: (pools.writes, pools.journal, pools.upkeep), memoryBytes: memoryBytes, clock: clock,
            dataLoops: dataLoops)
        self.deletions = WorkInTurn(pool: pools.upkeep)
    }
}

/// The threads of a `Disk`, which belong to the process. Each pool begins with one thread.
package struct DiskPools: Sendable {
    /// A large append waits for its own flush, and a disk completes several flushes in the time of one.
    private static let writeThreadsMax = max(8, WorkerThread.processorCount / 4)
    private static let readThreadsMax = 8
    /// Write-outs can be busy all the time, and must not take the threads of flushes.
    private static let writeOutThreadsMax = WriteOutLimits.piecesPerDisk

    let writes: BlockingPool
    let journal: BlockingPool
    let reads: BlockingPool
    let upkeep: BlockingPool

    /// - Parameter ioThreadCount: `num.io.threads`.
    package init(index: Int, ioThreadCount: Int) throws(SystemError) {
        self.writes = try BlockingPool(threadCount: Self.writeThreadsMax, name: "write\(index)", startsOnDemand: true)
        self.journal = try BlockingPool(threadCount: 1, name: "journal\(index)", startsOnDemand: true)
        self.reads = try BlockingPool(threadCount: Self.readThreadsMax, name: "read\(index)", startsOnDemand: true)
        self.upkeep = try BlockingPool(
            threadCount: ioThreadCount + Self.writeOutThreadsMax, name: "upkeep\(index)", startsOnDemand: true)
    }

    /// Creates the pools of a virtual host, or uses `shared` for all work if there is no host.
    package init(host: (any VirtualHost)?, shared: BlockingPool) {
        self.writes = host?.makePool(for: .cached) ?? shared
        self.journal = host?.makePool(for: .general) ?? shared
        self.reads = host?.makePool(for: .cached) ?? shared
        self.upkeep = host?.makePool(for: .general) ?? shared
    }

    /// Applies a change of `num.io.threads`.
    package func resize(ioThreadCount: Int) throws(SystemError) {
        try self.upkeep.resize(to: ioThreadCount + Self.writeOutThreadsMax)
    }

    /// Finishes the queued work. The writers stop last, because the other work may change logs.
    package func stop() {
        for pool in [self.reads, self.upkeep, self.writes, self.journal] { pool.stop() }
    }
}

extension [Disk] {
    /// The disk that has the replica now.
    subscript(of partition: Partition) -> Disk { self[partition.diskIndex] }
}

extension Partition {
    var diskIndex: Int { self.directoryIndex.load(ordering: .relaxed) }
}
