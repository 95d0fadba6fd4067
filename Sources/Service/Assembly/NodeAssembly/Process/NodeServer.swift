import Broker
package import Configuration
import Core
import Glibc
import Networking
import Replicas
import Serving
import Synchronization
package import System

/// Runs a node in a process: creates its threads, handles signals, and waits for the node's end.
package final class NodeServer: Sendable {
    private let configuration: BrokerConfiguration
    private let log: Logger
    private let logThread: LogThread?
    private let logMark: OpenLogMark
    private let controlLoops: EventLoopGroup
    private let dataLoops: EventLoopGroup
    private let storage: EventLoop
    private let largeRequests: EventLoop
    private let pool: BlockingPool
    private let diskPools: [DiskPools]
    private let computing: BlockingPool
    /// Up to a thread for each job of the `TableWriter`.
    private let tables: BlockingPool
    private let tableCommits: BlockingPool
    private let quorumFlushes: BlockingPool
    private let metadataThread: BlockingPool
    /// Never stopped, because a thread may wait for a disk that hangs.
    private let diskProbes: BlockingPool
    private let objectStore: ObjectStore?
    private let node: Node
    private let ending: NodeEnding
    private let watch: StatusWatch

    package var metrics: MetricRegistry { self.node.metrics }

    /// Opens everything that the node needs. It serves no requests and opens no connections before `start`.
    ///
    /// - Throws: `StartError` with a one-line description of the problem.
    package init(
        configuration given: BrokerConfiguration, logs: LogSink, services: @escaping ServiceHost.Assembly,
        controllerServices: @escaping ControllerHost.Assembly
    ) throws(StartError) {
        let configuration = try given.fitted(toMemory: ControlGroups.usableMemory)
        self.configuration = configuration
        self.log = logs.logger("node")
        self.logMark = OpenLogMark(directory: configuration.metadataLog.directory, audit: logs.logger("authorizer"))
        FreedMemory.returnToSystem()
        let processorCount = WorkerThread.processorCount
        let counts = ThreadCounts(configuration.layers, processorCount: processorCount)
        do throws(SystemError) {
            // Before any thread is created, because threads inherit the signal mask.
            try ProcessSignal.takeOver()
            self.logThread = try logs.isFile ? LogThread(logs) : nil
            self.controlLoops = try EventLoopGroup(count: 1, name: "control")
            // Those beyond `counts.loopCount` get no connections until the configuration changes.
            self.dataLoops = try EventLoopGroup(count: processorCount, name: "data")
            self.dataLoops.use(first: counts.loopCount)
            self.storage = try EventLoop(name: "storage")
            self.largeRequests = try EventLoop(name: "large")
            self.pool = try BlockingPool(threadCount: counts.ioThreadCount, name: "io")
            self.diskPools = try Self.makeDiskPools(configuration, counts: counts)
            self.computing = try BlockingPool(threadCount: processorCount, name: "compute")
            self.tables = try BlockingPool(threadCount: 4, name: "tables", isBackground: true, startsOnDemand: true)
            self.tableCommits = try BlockingPool(threadCount: 1, name: "commits")
            self.quorumFlushes = try BlockingPool(threadCount: 1, name: "quorum")
            self.metadataThread = try BlockingPool(threadCount: 1, name: "metadata")
            self.diskProbes = try BlockingPool(threadCount: 16, name: "probe", startsOnDemand: true)
        } catch {
            throw StartError(.system, "cannot create the node's threads: \(error)")
        }
        var random = SystemRandomNumberGenerator()
        let descriptors = DescriptorPlan.raisingLimit()
        let network = Self.networks(descriptors, configuration.memory, pool: self.pool)
        var platform = NodePlatform(
            control: network(self.controlLoops), storage: self.storage, largeRequests: self.largeRequests,
            data: network(self.dataLoops), pool: self.pool, fileSystem: PosixFileSystem(), seed: random.next(),
            halt: { Self.halt(logs) })
        platform.computing = self.computing
        (platform.tables, platform.tableCommits) = (self.tables, self.tableCommits)
        platform.quorumFlushes = self.quorumFlushes
        platform.onMetadataThread = { [metadataThread = self.metadataThread] work in _ = metadataThread.submit(work) }
        platform.diskProbes = self.diskProbes
        platform.openFilesMax = descriptors.openFilesMax
        platform.diskPools = self.diskPools
        if let cloud = configuration.cloud { platform.objectStore = try ObjectStore.open(cloud, log: self.log) }
        self.objectStore = platform.objectStore
        let ending = NodeEnding()
        self.ending = ending
        for spare in SpareSpace.all(of: configuration) { spare.releaseIfFull(log: self.log) }
        self.node = try Node(
            configuration: configuration, logs: logs, platform: platform, services: services,
            controllerServices: controllerServices
        ) {
            ending.reached(clean: $0)
        }
        // Simulated nodes have neither threads nor an operator.
        let components = self.node.parts.components
        self.watch = components.add(StatusWatch(self.node, platform: platform, log: self.log))
        let sizing = ThreadSizing(
            configuration, counts: counts, loops: self.dataLoops, pool: self.pool, disks: self.diskPools, log: self.log)
        self.registerMetrics(components.add(sizing))
        let sampled = components.add(SampledMetrics(configuration, quorum: self.node.parts.quorum, platform: platform))
        sampled.register(in: self.metrics)
    }

    /// Returns a function that makes the networks of the process, which share its connections and its idle buffers.
    private static func networks(
        _ descriptors: DescriptorPlan, _ memory: MemoryShares, pool: BlockingPool
    ) -> (EventLoopGroup) -> Network {
        let accepted = AcceptedConnections(
            capacity: descriptors.connectionsMax, reserved: descriptors.connectionsOfNodes)
        let idleBytes = memory[.idleBuffers] / (WorkerThread.processorCount + 1)
        return { Network(loops: $0, blocking: pool, accepted: accepted, idleBufferBytes: idleBytes) }
    }

    private func registerMetrics(_ sizing: ThreadSizing) {
        if let broker = self.node.parts.broker {
            TopicMetrics(
                replication: broker.records.replication, metadata: self.node.parts.metadata,
                topicsMax: self.configuration.settings.int("apus.metrics.topics.max")
            ).register(in: self.metrics)
        }
        for loop in self.controlLoops.loops + self.dataLoops.loops + [self.largeRequests] {
            self.node.metrics.registerStalls(of: loop)
        }
        self.node.metrics.counter("apus_loop_file_calls_total", "File calls that can stall an event loop.") {
            Double(FileCalls.forbiddenCount)
        }
        self.node.metrics.gauge("apus_event_loops", "Event loops that get new connections.") {
            Double(sizing.counts.loopCount)
        }
        self.node.metrics.gauge("apus_io_threads", "Threads for blocking disk I/O.") {
            Double(sizing.counts.ioThreadCount)
        }
    }

    private static func halt(_ logs: LogSink) {
        logs.awaitDeferredWrites()
        _exit(1)
    }

    /// Starts serving requests and returns immediately.
    ///
    /// - Parameter endsAtHangUp: whether SIGHUP shuts the node down instead of reloading its certificates.
    package func start(endsAtHangUp: Bool = false) throws(StartError) {
        do throws(SystemError) {
            try self.controlLoops.start()
            try self.dataLoops.start()
            try self.storage.start()
            try self.largeRequests.start()
        } catch {
            throw StartError(.system, "cannot start the node's threads: \(error)")
        }
        try self.watchSignals(endsAtHangUp: endsAtHangUp)
        self.logMark.start(defersWrites: self.logThread != nil)
        self.logThread?.start()
        self.trimHeap()
        for spare in SpareSpace.all(of: self.configuration) { spare.restore(on: self.pool, timers: self.storage) }
        self.node.start()
        let roles = [
            self.configuration.roles.contains(.broker) ? "broker" : nil,
            self.configuration.roles.contains(.controller) ? "controller" : nil,
        ].compactMap(\.self).joined(separator: ",")
        self.log.info(
            "started",
            [
                "version": LogValue(ApusVersion.current), "node": LogValue(self.configuration.nodeID),
                "roles": LogValue(roles),
                "listeners": LogValue(self.configuration.listeners.listeners.map(\.description).joined(separator: ",")),
            ])
        if !ApusVersion.isOptimized { self.log.info(ApusVersion.slowness) }
    }

    private static func makeDiskPools(_ configuration: BrokerConfiguration, counts: ThreadCounts) throws(SystemError)
        -> [DiskPools]
    {
        guard configuration.roles.contains(.broker) else { return [] }
        return try configuration.log.directories.indices.map { index throws(SystemError) in
            try DiskPools(index: index, ioThreadCount: counts.ioThreadCount)
        }
    }

    private static let heapCheckInterval = Interval.seconds(1)
    /// Longer than the pauses of a busy broker, because a trimmed block must be cleared again and has lost its large page.
    private static let blockIdleMax = Interval.seconds(10)

    /// Returns free memory to the system from now on.
    private func trimHeap() {
        let (control, pool) = (self.controlLoops.loops[0], self.pool)
        let trimming = Mutex(HeapTrimming(residentBytes: ProcessMetrics.residentBytes))
        @Sendable func check() {
            _ = control.schedule(atMultipleOf: Self.heapCheckInterval) {
                defer { check() }
                guard trimming.withLock({ $0.isDue(residentBytes: ProcessMetrics.residentBytes) }) else { return }
                pool.submit {
                    FreedMemory.trim()
                    trimming.withLock { $0.trimmed(residentBytes: ProcessMetrics.residentBytes) }
                }
            }
        }
        @Sendable func trimBlocks() {
            _ = control.schedule(atMultipleOf: Self.blockIdleMax) {
                if RecycledBlocks.hasFree { pool.submit(RecycledBlocks.trim) }
                trimBlocks()
            }
        }
        control.execute {
            check()
            trimBlocks()
        }
    }

    private func watchSignals(endsAtHangUp: Bool) throws(StartError) {
        let control = self.controlLoops.loops[0]
        let done = ThreadSignal()
        let failure = Mutex<SystemError?>(nil)
        control.execute {
            do throws(SystemError) {
                try SignalWatch.begin(on: control) { self.receive($0, reloads: $0 == .hangUp && !endsAtHangUp) }
            } catch {
                failure.withLock { $0 = error }
            }
            done.signal()
        }
        done.wait()
        if let error = failure.withLock({ $0 }) { throw StartError(.system, "cannot handle signals: \(error)") }
    }

    /// Waits until the node has shut down, because of a signal or because the controller rejected it. Returns the exit
    /// code.
    package func waitUntilEnded() -> Int32 {
        let clean = self.ending.wait()
        if !clean, let cause = self.watch.status.joinProblem {
            self.log.error("cannot join the cluster", ["cause": LogValue(cause)])
        }
        let stopped = ThreadSignal()
        self.node.stop { stopped.signal() }
        stopped.wait()
        self.objectStore?.stop()
        self.controlLoops.stop()
        self.dataLoops.stop()
        for loop in [self.storage, self.largeRequests] {
            loop.stop()
            loop.join()
        }
        self.pool.stop()
        for disk in self.diskPools { disk.stop() }
        self.computing.stop()
        self.tableCommits.stop()
        self.tables.stop()
        self.quorumFlushes.stop()
        self.metadataThread.stop()
        self.logThread?.stop()
        self.logMark.remove()
        self.log.info("ended", ["clean": LogValue("\(clean)")])
        return clean ? 0 : 1
    }

    /// Collects the series of kafka_exporter; nil if this node does not offer them. The function blocks. It returns nil
    /// while the broker is fenced, because its metadata may be old.
    package var exporter: (@Sendable () -> MetricRegistry?)? {
        guard self.configuration.settings.boolean("apus.metrics.kafka.exporter.enable"),
            let reports = self.node.parts.broker?.reports, let listener = self.configuration.listeners.interBrokerName
        else { return nil }
        return { self.health.isServing ? reports.exporterMetrics(listener: listener) : nil }
    }

    /// The health of the node. Thread-safe.
    package var health: NodeHealth { self.node.health }

    /// Why the node is not healthy or not ready. Thread-safe.
    package var status: NodeStatus { self.watch.status }

    /// Why the broker's object store does not work; empty if it does, or if there is none. Thread-safe.
    package var storeProblems: [String] { self.node.storeProblems }

    private func receive(_ signal: ProcessSignal, reloads: Bool) {
        self.log.info(reloads ? "reload requested" : "shutdown requested", ["signal": LogValue("\(signal)")])
        if reloads {
            self.node.reload()
        } else {
            self.watch.shutdownRequested()
            self.node.requestShutdown()
        }
    }
}

/// Signals the end of a node to the waiting thread.
private final class NodeEnding: Sendable {
    private let isClean = Mutex(true)
    private let signal = ThreadSignal()

    func reached(clean: Bool) {
        self.isClean.withLock { $0 = $0 && clean }
        self.signal.signal()
    }

    func wait() -> Bool {
        self.signal.wait()
        return self.isClean.withLock { $0 }
    }
}
