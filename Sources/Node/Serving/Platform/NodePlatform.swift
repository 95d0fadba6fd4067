package import Networking
package import Replicas
package import System

/// The execution environment of a node: event loops, networks, file system and random seed. `NodeServer` creates the
/// one of a process; simulations create their own.
package struct NodePlatform: Sendable {
    /// Runs work on another thread, and returns immediately.
    package typealias Executor = @Sendable (@escaping @Sendable () -> Void) -> Void

    /// Runs the lifecycle, the quorum and the controller. The network's only loop.
    package let control: EventLoop
    package let controlNetwork: Network
    /// Opens and closes logs, which may block on the disk.
    package let storage: EventLoop
    /// Handles requests with thousands of partitions or other elements, which would delay the clients of a data loop.
    package let largeRequests: EventLoop
    /// The network for connections of clients and followers.
    package let dataNetwork: Network
    package let pool: BlockingPool
    /// Threads for work of requests that takes long and never waits for the disk.
    package var computing: BlockingPool
    /// Threads of low priority that write the files of tables.
    package var tables: BlockingPool
    /// Runs the coordinator of tables. At a low priority, one busy broker would stall the tables of all brokers.
    package var tableCommits: BlockingPool
    /// Flushes the metadata log, which must not wait behind the disk work for clients.
    package var quorumFlushes: BlockingPool
    /// Reads and writes the files of the metadata log, also while a flush hangs.
    package var onMetadataThread: Executor
    /// Probes the log directories, for the same reason.
    package var diskProbes: BlockingPool
    package let fileSystem: FileSystemPort
    /// The store of tiered and cloud topics; nil without `apus.cloud.store`.
    package var objectStore: ObjectStore?
    /// The seed for all random numbers of the node. It must be different for each start, because the broker's
    /// incarnation id is derived from it.
    package let seed: UInt64
    /// The maximum number of open log files.
    package var openFilesMax = 10_000
    /// The threads for each log directory; nil in virtual time.
    package var diskPools: [DiskPools]?
    /// Terminates the process immediately, because the metadata log cannot be written. In a simulation it returns, and
    /// the node must not run any more.
    package let halt: @Sendable () -> Void

    package var clock: NodeClock { self.control.clock }

    /// - Parameter control: a network with one loop.
    package init(
        control: Network, storage: EventLoop, largeRequests: EventLoop, data: Network, pool: BlockingPool,
        fileSystem: FileSystemPort, seed: UInt64, halt: @escaping @Sendable () -> Void
    ) {
        precondition(control.loops.loops.count == 1, "the control network must have exactly one loop")
        self.control = control.loops.loops[0]
        self.controlNetwork = control
        storage.allowSleeping()
        self.storage = storage
        self.largeRequests = largeRequests
        self.dataNetwork = data
        self.pool = pool
        self.computing = pool
        self.tables = pool
        self.tableCommits = pool
        self.quorumFlushes = pool
        self.onMetadataThread = { work in _ = pool.submit(work) }
        self.diskProbes = pool
        self.fileSystem = fileSystem
        self.seed = seed
        self.halt = halt
    }
}
