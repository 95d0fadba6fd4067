package import Assembly
import Broker
import Chaos
package import Configuration
package import Core
import Glibc
import Log
import Networking
import Operations
import Replicas
import Serving
package import SimulatedStorage
package import System
import Wire

/// A node of a simulated cluster: its machine, its disks, and its current process.
///
/// Transitions: stopped -> running (`start`) -> leaving (`shutDown`, or the controller rejects it) -> stopped; running
/// or leaving -> stopped (`kill`, `losePower`, or the node exits because its metadata log has failed).
package final class SimulatedNode: DiskObserver, @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    package enum State: Hashable, Sendable {
        case stopped
        case running
        case leaving
    }

    package unowned let world: World
    package let shape: NodeShape
    package let machine: SimulatedMachine
    package private(set) lazy var disk = SimulatedFileSystem(observer: self)
    /// What an operator has done to the disk.
    package private(set) lazy var tampering = DiskTampering(self)
    package private(set) var state = State.stopped
    /// The production node; nil while the process is stopped.
    package private(set) var node: Node?
    package private(set) var host: SimulatedHost?
    /// Nil while the process is stopped, and without inspection.
    private(set) var inspection: InspectorService?
    /// The schema registry with a loop of the process; nil while it is stopped, and on a controller.
    private(set) var schemas: (service: RegistryService, loop: EventLoop)?
    /// The error of the last start; nil if it succeeded.
    package private(set) var startFailure: StartError?
    /// Configs for the next start, which override those of the cluster.
    package var overrides: [String: String] = [:]
    /// The voters that `format` writes to a new metadata directory.
    var quorumChoice = QuorumChoice.fixed
    /// The number of starts.
    package private(set) var starts = 0
    /// How often the node has lost its metadata log together with a disk.
    package private(set) var emptiedCount = 0

    /// The batches with a changed bit that are still on the disk.
    private(set) var rottenBatches: [RottenBatch] = []

    /// The replicas of such a node are not compared with others.
    package var isRotten: Bool { !self.rottenBatches.isEmpty }

    /// The first file call that would have stalled a loop, in words.
    private(set) var forbiddenFileCall: String?

    /// The number of reads that returned a wrong bit.
    package private(set) var flippedReads = 0
    /// The average number of reads between two wrong ones; nil if all reads are correct.
    private var flipInterval: Int?
    private var readsToFlip = 0
    /// The partition directory in which a single read will be wrong; nil if reads are wrong everywhere or nowhere.
    private var singleFlipFolder: String?

    /// The maximum number of reads that are needed to read a batch again.
    private static let readsAgainMax = 8

    private unowned let cluster: SimulatedCluster
    private var random: SeededRandom
    private var flipRandom: SeededRandom
    /// The connection of the current process to the cluster's store.
    private var objectStore: ObjectStore?
    private var isEnding = false
    /// Whether a planned crash has not happened yet.
    package private(set) var isCrashPlanned = false
    /// Whether the planned crash is a power loss.
    private var crashLosesPower = false
    /// Called at the planned crash.
    private var crashed: (() -> Void)?

    init(shape: NodeShape, cluster: SimulatedCluster, machine: SimulatedMachine, random: RandomTree) {
        self.world = cluster.world
        self.cluster = cluster
        self.shape = shape
        self.machine = machine
        self.random = random.generator
        self.flipRandom = random.branch("flips").generator
    }

    package var id: NodeID { self.shape.id }
    package var isRunning: Bool { self.state != .stopped }

    // MARK: - Preparing

    /// The configuration for the next start.
    package func configuration() throws(ConfigurationError) -> BrokerConfiguration {
        var properties = Properties()
        for (key, value) in self.cluster.properties(of: self) {
            properties.set(Property(key: key, value: self.overrides[key] ?? value, origin: .commandLine))
        }
        for key in self.overrides.keys.sorted() where properties[key] == nil {
            properties.set(Property(key: key, value: self.overrides[key] ?? "", origin: .commandLine))
        }
        return try BrokerConfiguration(properties: properties)
    }

    /// Formats all unformatted log directories.
    package func format() {
        do {
            let configuration = try self.configuration()
            for path in configuration.allDirectories where try self.disk.attributes(path) == nil {
                try self.disk.createDirectory(path)
            }
            try self.disk.synchronizeDirectory("/")
            let formatter = StorageFormatter(
                configuration: configuration, clusterID: self.cluster.clusterID, quorum: self.quorumChoice,
                ignoresFormatted: true, fileSystem: self.disk)
            _ = try formatter.format(now: self.machine.clock.wall(at: self.world.now), using: &self.random)
        } catch {
            preconditionFailure("node \(self.id) cannot be formatted: \(error)")
        }
    }

    // MARK: - Life

    /// Starts the process. If the node cannot start, it stays stopped and `startFailure` is set.
    package func start() {
        precondition(self.state == .stopped, "node \(self.id) is already running")
        self.starts += 1
        self.startFailure = nil
        self.isEnding = false
        let host = self.world.makeHost(on: self.machine.name)
        self.host = host
        host.disk = self.disk
        host.died = { [weak self, weak host] in
            guard let self, let host else { return }
            self.halt(host, "crashes during a write", losingPower: self.crashLosesPower, then: self.crashed)
        }
        self.world.note(.fault, host: host.number, "\(self.machine.name) starts")
        do {
            let node = try Node(
                configuration: try self.configuration(), logs: self.logs(host), platform: self.platform(host),
                services: { [weak self, environment = self.cluster.environment] node throws(StartError) in
                    let components = try ServiceAssembly.components(for: node, makeLoop: host.makeLoop) {
                        environment.environment(of: node, on: host)
                    }
                    self?.inspection = components.compactMap { $0 as? InspectorService }.first
                    self?.schemas = (node.coordinators.schemas, node.platform.largeRequests)
                    return components
                }
            ) { [weak self, weak host] _ in
                guard let self, let host else { return }
                self.nodeEnded(host)
            }
            self.node = node
            self.state = .running
            node.start()
        } catch let error as StartError {
            self.startFailure = error
            self.world.note(.fault, host: host.number, "\(self.machine.name) cannot start: \(error)")
            self.endHost(losingPower: false)
            self.disk.restartAfterKill()
        } catch {
            preconditionFailure("node \(self.id) has an invalid configuration: \(error)")
        }
    }

    /// The node's log is written to the trace.
    private func logs(_ host: SimulatedHost) -> LogSink {
        let number = host.number
        return LogSink(levels: self.cluster.logLevels) { [weak self] line in
            self?.world.note(.check, host: number, line.summary)
            for read in self?.cluster.logReaders ?? [] { read(line) }
        }
    }

    private func platform(_ host: SimulatedHost) -> NodePlatform {
        let pool = BlockingPool(host: host)
        host.hasMetadataDisk = self.shape.hasMetadataDirectory
        let control = EventLoopGroup([host.makeLoop("control")])
        let data = EventLoopGroup((0..<self.cluster.shape.dataLoops).map { host.makeLoop("data-\($0)") })
        var platform = NodePlatform(
            control: Network(loops: control, blocking: pool, virtual: host.sockets),
            storage: host.makeLoop("storage"), largeRequests: host.makeLoop("large"),
            data: Network(loops: data, blocking: pool, virtual: host.sockets),
            pool: pool, fileSystem: self.disk, seed: host.nextSeed()
        ) { [weak self, weak host] in
            guard let self, let host else { return }
            self.halt(host, "exits")
        }
        // A thread of its own, which neither the jobs of the pool nor hanging flushes hold up.
        let metadataThread = host.makeLoop("metadata")
        metadataThread.allowSleeping()
        platform.onMetadataThread = { work in metadataThread.execute(work) }
        platform.quorumFlushes = host.makeMetadataPool()
        self.objectStore = self.cluster.store?.objects.connect(client: Int(self.id.rawValue))
        platform.objectStore = self.objectStore
        return platform
    }

    /// The node has shut down or was rejected by the controller. Closes its logs and ends the process.
    private func nodeEnded(_ host: SimulatedHost) {
        guard host === self.host, let node = self.node else { return }
        self.state = .leaving
        node.stop { [weak self, weak host] in
            guard let self, let host, host === self.host else { return }
            // The process cannot end within its own iteration.
            self.world.schedule(after: .zero, .fault, host: host.number, label: "\(self.machine.name) ends") {
                guard host === self.host else { return }
                self.end(losingPower: false)
            }
        }
    }

    /// Ends the process soon. Its actions until then have no effect.
    func halt(
        _ host: SimulatedHost, _ reason: String, losingPower: Bool = false, then next: (() -> Void)? = nil
    ) {
        guard host === self.host, !self.isEnding else { return }
        self.isEnding = true
        host.halt()
        self.objectStore?.stop()
        self.world.schedule(after: .zero, .fault, host: host.number, label: "\(self.machine.name) \(reason)") {
            guard host === self.host else { return }
            self.end(losingPower: losingPower)
            next?()
        }
    }

    /// Ends the process like `kill -9`. The page cache survives. Must not be called within an iteration of this host.
    package func kill() {
        guard self.isRunning else { return }
        self.world.note(.fault, host: self.host?.number ?? -1, "\(self.machine.name) is killed")
        self.end(losingPower: false)
    }

    /// Turns the machine off. Unflushed writes may be lost. Must not be called within an iteration of this host.
    package func losePower() {
        self.world.note(.fault, host: self.host?.number ?? -1, "\(self.machine.name) loses power")
        if self.isRunning {
            self.end(losingPower: true)
        } else {
            self.machine.hasPower = false
            self.loseUnsynchronized()
        }
    }

    /// Ends the process during the given disk operation from now on, which may be completed partially, and calls
    /// `crashed`.
    package func crash(afterOperations count: Int, losingPower: Bool, crashed: (() -> Void)? = nil) {
        guard self.isRunning else { return }
        self.crashLosesPower = losingPower
        self.crashed = crashed
        self.isCrashPlanned = true
        self.disk.crash(afterOperations: count)
    }

    /// Cancels a planned crash.
    package func cancelCrash() {
        guard self.isCrashPlanned else { return }
        self.isCrashPlanned = false
        self.disk.crash(afterOperations: nil)
    }

    /// Whether a log or a log directory of the node has failed, so that the node must be restarted.
    package var hasFailedLog: Bool {
        guard let node = self.node else { return false }
        return node.hasFailedDirectory || node.replicas.contains { $0.figures.isLogFailed }
    }

    /// Disk operations that can be made to fail.
    package enum DiskOperation: Hashable, Sendable {
        case read, write, synchronize
    }

    package func failDisk(_ operation: DiskOperation, _ fails: Bool) {
        switch operation {
        case .read: self.disk.fail(.read, errno: fails ? EIO : 0)
        case .write: self.disk.fail(.write, errno: fails ? EIO : 0)
        case .synchronize: self.disk.fail(.synchronize, errno: fails ? EIO : 0)
        }
    }

    /// Starts a controlled shutdown.
    package func shutDown() {
        guard self.state == .running, let node = self.node else { return }
        self.state = .leaving
        self.world.note(.fault, host: self.host?.number ?? -1, "\(self.machine.name) is shut down")
        node.requestShutdown()
    }

    /// Pauses the process like SIGSTOP until `resume`.
    package func pause() { self.host?.pause() }

    package func resume() { self.host?.resume() }

    /// Replaces the disks of the log directories by empty ones, and formats them. The node must be stopped. The
    /// metadata log survives if it has its own directory.
    ///
    /// - Parameter oneOfSeveral: replaces only one of several log directories, and never the metadata log.
    package func replaceDisk(oneOfSeveral: Bool = false) {
        precondition(self.state == .stopped, "the node must be stopped")
        var replaced = self.shape.logDirectories
        if oneOfSeveral, replaced.count > 1 {
            replaced = [
                replaced[
                    Int.random(in: (self.shape.hasMetadataDirectory ? 0 : 1)..<replaced.count, using: &self.random)]
            ]
        }
        let isWhole = replaced.count == self.shape.logDirectoryCount
        self.world.note(.fault, "\(self.machine.name) gets an empty disk for \(replaced.joined(separator: ", "))")
        self.prepareNewDisk(for: replaced)
        if self.shape.hasMetadataDirectory || !isWhole {
            do {
                for path in replaced { try self.disk.removeTree(path) }
                try self.disk.synchronizeDirectory("/")
            } catch {
                preconditionFailure("cannot empty the disk of node \(self.id): \(error)")
            }
        } else {
            self.disk.restartWithNewDisk()
            self.emptiedCount += 1
        }
        self.format()
    }

    /// Ends the faults of the disk that a new one for these directories replaces.
    func prepareNewDisk(for directories: [String]) {
        if Set(directories).isSuperset(of: self.shape.logDirectories) { self.rottenBatches = [] }
        self.tampering.forget(directories)
        for operation in [DiskOperation.read, .write, .synchronize] { self.failDisk(operation, false) }
        self.disk.limit(bytes: nil)
    }

    /// Replaces the disk that has only the metadata log, and formats it without voters. The node must be stopped.
    func replaceMetadataDisk() {
        precondition(self.state == .stopped && self.shape.hasMetadataDirectory)
        self.world.note(.fault, "\(self.machine.name) gets an empty disk for its metadata log")
        for operation in [DiskOperation.read, .write, .synchronize] { self.failDisk(operation, false) }
        self.disk.limit(bytes: nil)
        do {
            try self.disk.removeTree(ClusterShape.metadataDirectory)
        } catch {
            preconditionFailure("cannot empty the disk of node \(self.id): \(error)")
        }
        self.emptiedCount += 1
        self.quorumChoice = .none
        // Faults may have tampered with the other directories.
        let directories = self.overrides.updateValue(ClusterShape.metadataDirectory, forKey: "log.dirs")
        self.format()
        self.overrides["log.dirs"] = directories
    }

    /// Replaces the disk of one log directory whose replicas were moved away, and formats it. The node must be stopped.
    func replaceEmptiedDisk(_ path: String) {
        precondition(self.state == .stopped, "the node must be stopped")
        self.world.note(.fault, "\(self.machine.name) gets an empty disk for the emptied \(path)")
        do {
            try self.disk.removeTree(path)
        } catch {
            preconditionFailure("cannot empty the disk of node \(self.id): \(error)")
        }
        // Only a node that never votes may lose its metadata log this way.
        let hadMetadataLog = !self.shape.hasMetadataDirectory && path == ClusterShape.logDirectory
        if hadMetadataLog, !self.shape.isController { self.emptiedCount += 1 }
        self.format()
    }

    /// Changes one bit in a batch of about every second segment. Returns false if there are no batches.
    package func rot() -> Bool {
        let paths = self.shape.logDirectories.flatMap { self.disk.files(under: $0 + "/") }
            .filter { $0.hasSuffix(".log") && self.disk.content(of: $0)?.isEmpty == false }
        let certain = paths.randomElement(using: &self.random)
        for path in paths {
            guard path == certain || Bool.random(using: &self.random),
                let place = StoredBit.choose(in: self.disk.content(of: path) ?? [], &self.random)
            else { continue }
            self.rot(path, at: place)
        }
        return self.isRotten
    }

    /// Changes one bit in a batch of a segment.
    package func rot(_ path: String, at bit: StoredBit) {
        let content = self.disk.content(of: path) ?? []
        guard let positions = StoredBit.batches(of: content).first(where: { $0.contains(bit.offset) }) else {
            preconditionFailure("\(path) has no batch at \(bit.offset)")
        }
        var damaged = Array(content[positions])
        damaged[bit.offset - positions.lowerBound] ^= bit.mask
        self.disk.corrupt(path, at: bit.offset, flipping: bit.mask)
        self.tampering.changed(path, from: content)
        self.rottenBatches.append(
            RottenBatch(path: path, positions: positions, original: Array(content[positions]), damaged: damaged))
        self.world.note(.fault, "\(self.machine.name) has a changed bit in \(path) at \(bit.offset)")
    }

    /// Forgets the batches that were overwritten or removed.
    func forgetRepairedBatches() {
        let disk = self.disk
        self.rottenBatches.removeAll { batch in
            disk.content(of: batch.path)?.dropFirst(batch.positions.lowerBound).starts(with: batch.damaged) != true
        }
        if !self.isRotten { self.world.note(.fault, "\(self.machine.name) has no changed bits any more") }
    }

    /// From now on, about one of `interval` reads of records returns a wrong bit. Nil ends this.
    package func flipReads(oneIn interval: Int?) {
        self.flipInterval = interval
        self.singleFlipFolder = nil
        self.drawNextFlip()
    }

    /// One read of records in a partition directory returns a wrong bit, after `count` correct ones.
    func flipOneRead(in folder: String, after count: Int) {
        (self.flipInterval, self.readsToFlip, self.singleFlipFolder) = (1, count, folder)
    }

    private func drawNextFlip() {
        guard let interval = self.flipInterval else { return }
        self.readsToFlip = Int.random(in: 0...(2 * interval), using: &self.flipRandom)
    }

    private func end(losingPower: Bool) {
        guard let host = self.host else { return }
        self.cluster.disturbances.begin(.stopped, on: [self.id], at: self.world.now, until: self.world.now)
        let node = self.node
        self.node = nil
        self.state = .stopped
        self.isCrashPlanned = false
        // Connections close when they are released, which no peer may see after a power loss.
        if losingPower { self.world.network.hostEnded(host, losingPower: true) }
        for loop in host.loops { loop.stop() }
        node?.abandon()
        self.endHost(losingPower: losingPower)
        if losingPower { self.loseUnsynchronized() } else { self.disk.restartAfterKill() }
    }

    private func endHost(losingPower: Bool) {
        self.objectStore?.stop()
        self.host?.end(losingPower: losingPower)
        self.host = nil
        self.inspection = nil
        self.schemas = nil
        self.state = .stopped
    }

    private func loseUnsynchronized() {
        self.tampering.lostPower()
        self.disk.restartAfterPowerLoss(
            seed: self.random.next(), misdirecting: self.cluster.faultModel.misdirectsWrites)
    }

    // MARK: - DiskObserver

    package var isWatching: Bool { self.world.isWatched }

    package func diskIsCalled(_ call: String, path: String) {
        // Checks and operators use the disk while no thread of the node runs.
        guard let thread = self.host?.runningThread, !FileCalls.check(), self.forbiddenFileCall == nil else { return }
        self.forbiddenFileCall = "node \(self.id) calls \(call) for \(path) while the thread \(thread) must not sleep"
    }

    package func diskWorks(_ operation: FileSystemError.Operation, bytes: Int) -> Int64 {
        self.world.trace.mix(UInt64(bytes) << 8 | UInt64(operation == .write ? 1 : 2))
        if let host = self.host, operation == .synchronize || operation == .synchronizeDirectory {
            host.wait(self.machine.diskDelay(&self.random))
            if self.machine.hangs.flushes > 0 { host.isStuck = true }
        }
        if operation == .write, self.machine.hangs.writes > 0 { self.host?.isStuck = true }
        return self.machine.clock.wall(at: self.world.now).rawValue
    }

    package func diskReturns(_ bytes: UnsafeMutableRawBufferPointer, at offset: Int, of path: String) {
        guard self.flipInterval != nil, !self.world.isWatched, path.hasSuffix(".log") else { return }
        if let folder = self.singleFlipFolder, !path.hasPrefix(folder + "/") { return }
        self.readsToFlip -= 1
        guard self.readsToFlip < 0, let content = self.disk.content(of: path),
            let bit = StoredBit.choose(in: content, within: offset..<offset + bytes.count, &self.flipRandom)
        else { return }
        bytes[bit.offset - offset] ^= bit.mask
        self.flippedReads += 1
        if self.singleFlipFolder != nil { self.flipReads(oneIn: nil) }
        self.drawNextFlip()
        // The following reads are correct, so that reading the same batch again succeeds.
        self.readsToFlip += Self.readsAgainMax
        self.world.note(.fault, host: self.host?.number ?? -1, "a bit of \(path) at \(bit.offset) is returned inverted")
    }
}
