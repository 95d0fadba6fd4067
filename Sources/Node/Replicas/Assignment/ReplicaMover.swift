import Configuration
package import Core
import Log
import Metadata
import Synchronization
import System

/// Moves replicas between the log directories of this broker: the driver of `ReplicaMoves`.
///
/// Runs on the storage loop. The copying is done on separate threads, which are created for the first move. In simulations,
/// the host executes it.
package final class ReplicaMover: Sendable {
    /// A replica and the entry of `log.dirs` to which it should move.
    package struct Request: Sendable {
        package var name: TopicPartition
        package var path: String

        package init(_ name: TopicPartition, path: String) {
            self.name = name
            self.path = path
        }
    }

    private struct State {
        var moves: ReplicaMoves
        var random: SeededRandom
        /// The latest metadata that the replicas have seen.
        var image = MetadataImage()
        var pool: BlockingPool?
        var timer: TimerID?
        var isStopped = false
    }

    private let loop: EventLoop
    private let services: ReplicaServices
    private let store: LogStore
    private let placements: DirectoryAssignmentSender
    private let threadCount: Int
    // Unsafe: only the storage loop accesses it; every entry point asserts that.
    private nonisolated(unsafe) var state: State

    /// More threads would only compete for the disks.
    private static let threadCountMax = 32
    /// The number of requests between which the loop can apply metadata.
    private static let requestsPerTurn = 200
    /// Reads that began before a swap may still open the files of the original.
    private static let deleteDelay = Interval.seconds(1)

    init(
        loop: EventLoop, services: ReplicaServices, store: LogStore, placements: DirectoryAssignmentSender,
        seed: UInt64
    ) {
        let configuration = ReplicaMoveConfiguration(services.configuration.layers)
        self.loop = loop
        self.services = services
        self.store = store
        self.placements = placements
        self.threadCount = max(1, min(configuration.moveThreadCount ?? store.directories.count, Self.threadCountMax))
        var moves = ReplicaMoves(workingCountMax: self.threadCount)
        _ = moves.setThrottle(bytesPerSecond: configuration.moveBytesPerSecondMax, now: Instant(nanoseconds: 0))
        self.state = State(moves: moves, random: SeededRandom(seed: seed))
    }

    // MARK: - Requests

    /// Begins, redirects or cancels moves, and calls `completion` on the storage loop with an error code for each
    /// request. Thread-safe.
    ///
    /// A move that has begun survives `kill -9`, and a power loss once the copying has begun.
    package func request(_ requests: [Request], completion: @escaping @Sendable ([ErrorCode]) -> Void) {
        self.request(requests[...], codes: Codes(), completion: completion)
    }

    private final class Codes: Sendable {
        let list = Mutex<[ErrorCode]>([])
    }

    private func request(
        _ requests: ArraySlice<Request>, codes: Codes, completion: @escaping @Sendable ([ErrorCode]) -> Void
    ) {
        self.loop.execute {
            let turn = requests.prefix(Self.requestsPerTurn).map { self.accept($0) }
            codes.list.withLock { $0 += turn }
            let rest = requests.dropFirst(turn.count)
            guard rest.isEmpty else { return self.request(rest, codes: codes, completion: completion) }
            completion(codes.list.withLock { $0 })
        }
    }

    private func accept(_ request: Request) -> ErrorCode {
        let wanted = self.store.absolute(request.path)
        // Kafka drops extra slashes from `log.dirs`, but not from a request.
        func isWanted(_ path: String) -> Bool {
            let reported = self.store.absolute(path)
            return wanted == reported || wanted == DirectoryPath(reported).text
        }
        guard let target = self.store.directories.firstIndex(where: { isWanted($0.directory.path) }) else {
            return self.store.offlinePaths.contains(where: isWanted) ? .kafkaStorageError : .logDirNotFound
        }
        guard !self.state.isStopped, !self.store.isFailed(directory: target) else { return .kafkaStorageError }
        let isCordoned = self.store.isCordoned(directory: target)
        guard let partition = self.services.replicas[request.name] else {
            if isCordoned { return .invalidReplicaAssignment }
            let state = self.state.image.partition(request.name)
            // The log of such a replica could not be opened.
            if state?.replicas.contains(self.services.configuration.nodeID) == true { return .kafkaStorageError }
            self.store.preferredDirectories.withLock { $0.add(request.name, directory: target) }
            return state == nil ? .unknownTopicOrPartition : .replicaNotAvailable
        }
        let id = partition.id
        guard !self.store.isFailed(id) else { return .kafkaStorageError }
        // A move out of a cordoned directory can be cancelled.
        guard !isCordoned || self.store.directoryIndex(of: id) == target else { return .invalidReplicaAssignment }
        if let future = self.future(of: id) {
            if future.target == target { return .noError }
            self.end(future, because: "another directory was requested")
        }
        // The previous move may just have completed.
        guard self.store.directoryIndex(of: id) != target else { return .noError }
        return self.begin(partition, to: target)
    }

    private func begin(_ partition: Partition, to target: Int) -> ErrorCode {
        guard !self.store.isFailed(partition.id), self.hasThreads() else { return .kafkaStorageError }
        do throws(LogError) {
            let future = try self.store.createFuture(of: partition, in: target, random: &self.state.random)
            self.begin(future, "moving replica to another log directory")
            return .noError
        } catch {
            self.services.log.error(
                "cannot create a future log",
                ["partition": LogValue(partition.topicPartition), "error": LogValue(error)])
            self.services.storageWork.failures.report(nil)
            return .kafkaStorageError
        }
    }

    private func begin(_ future: FutureLog, _ message: String) {
        let (id, target) = (future.partition.id, self.store.directories[future.target].id)
        let named = self.state.image.partition(id)?.directory(of: self.services.configuration.nodeID)
        self.services.log.info(message, self.fields(of: future))
        self.perform(
            self.state.moves.begin(
                id, target: target, isNamed: named == target || !self.hasDirectoriesInMetadata, now: self.loop.now))
    }

    // MARK: - Changes of the broker

    /// The replicas were updated to this metadata. The first call resumes the moves of the previous process.
    func applied(_ image: MetadataImage) {
        self.loop.assertInEventLoop()
        self.state.image = image
        guard self.store.resumable.withLock({ !$0.isEmpty }), self.hasThreads() else { return }
        let replicas = self.services.replicas
        for future in self.store.resumeFutures(of: { replicas[$0] }, random: &self.state.random) {
            self.begin(future, "resuming the move of a replica")
        }
    }

    /// Takes the log directory that the metadata names for a replica, and returns the one that it must name instead of the
    /// replica's current one, if any.
    func announcedDirectory(of id: TopicIDPartition, named directory: KafkaUUID?) -> KafkaUUID? {
        self.loop.assertInEventLoop()
        self.perform(self.state.moves.metadataNames(directory, of: id, now: self.loop.now))
        return self.state.moves.announcedDirectory(of: id)
    }

    func configure(_ configuration: ReplicaMoveConfiguration) {
        self.loop.assertInEventLoop()
        self.perform(
            self.state.moves.setThrottle(bytesPerSecond: configuration.moveBytesPerSecondMax, now: self.loop.now))
    }

    /// Ends the move of a replica that is about to be deleted.
    func removing(_ partition: Partition) {
        self.loop.assertInEventLoop()
        if let future = self.future(of: partition.id) { self.end(future, because: "the replica is deleted") }
    }

    /// Ends the moves from and to failed log directories.
    func directoriesFailed() {
        self.loop.assertInEventLoop()
        for future in self.store.allFutures
        where self.store.isFailed(directory: future.source) || self.store.isFailed(directory: future.target) {
            self.end(future, because: "a log directory has failed")
        }
    }

    /// Waits for the current steps and closes the copies. The next start resumes the moves.
    package func stop() {
        self.loop.assertInEventLoop()
        self.state.isStopped = true
        for future in self.store.allFutures { future.end(closing: true) }
        self.state.pool?.stop()
    }

    // MARK: - Effects

    private func perform(_ effects: [ReplicaMoves.Effect]) {
        guard !self.state.isStopped else { return }
        for effect in effects {
            switch effect {
            case .copy(let id, let bytesMax):
                self.submit(id) { future, time in self.copy(bytesMax, to: future, time: time) }
            case .swap(let id):
                self.submit(id) { [store] future, time in future.swap(in: store, time: time) }
            case .announce(let id, let directory):
                if self.hasDirectoriesInMetadata { self.placements.place([.init(id, directory)]) }
            case .withdraw(let id):
                guard self.hasDirectoriesInMetadata, let directory = self.store.directoryID(of: id) else { continue }
                self.placements.place([.init(id, directory)])
            case .setTimer(let instant):
                if let timer = self.state.timer { self.loop.cancel(timer) }
                self.state.timer = self.loop.schedule(at: instant) {
                    self.state.timer = nil
                    self.perform(self.state.moves.timerFired(now: self.loop.now))
                }
            }
        }
    }

    private func submit(
        _ id: TopicIDPartition, _ work: @escaping @Sendable (FutureLog, Timestamp) -> FutureLog.Step
    ) {
        guard let future = self.future(of: id) else { preconditionFailure("every move has a future log") }
        self.state.pool?.submit {
            let step = work(future, self.loop.clock.wall)
            self.loop.execute { self.stepped(future, step) }
        }
    }

    /// Blocks on the disk. A move that would take the reserve of its target fails, which frees the space of its copy.
    private func copy(_ bytesMax: Int, to future: FutureLog, time: Timestamp) -> FutureLog.Step {
        let space = self.services.storageWork.disks[future.target].writer.space
        do {
            try space.takeStep(of: bytesMax, for: future.partition.useOfCopies)
        } catch {
            return .failed(error)
        }
        return future.copy(bytesMax: bytesMax, in: self.store, time: time)
    }

    private func stepped(_ future: FutureLog, _ step: FutureLog.Step) {
        if case .failed = step { self.services.storageWork.failures.report(nil) }
        guard !self.state.isStopped, self.future(of: future.partition.id) === future else { return }
        switch step {
        case .copied(let bytes, let isCaughtUp):
            self.perform(
                self.state.moves.copied(future.partition.id, bytes: bytes, isCaughtUp: isCaughtUp, now: self.loop.now))
        case .swapped, .overtaken: self.end(future, because: "it was stopped")
        case .failed(let error): self.end(future, because: error.message, level: .error)
        }
    }

    /// Ends a move, and deletes what the replica does not use. A swap that has begun is completed.
    private func end(_ future: FutureLog, because cause: String, level: LogLevel = .info) {
        // If the disk of the original is replaced, the copy is all that remains of it.
        let keepsCopy = self.store.isFailed(directory: future.source) || future.partition.hasFailedLog
        var fields = self.fields(of: future)
        var isSwapped = false
        switch self.store.endFuture(future, keepsCopy: keepsCopy) {
        case .original(let folder, let files):
            isSwapped = true
            self.services.log.info("moved replica to another log directory", fields)
            self.deleteOriginal(folder, files, of: future)
        case .copy where !keepsCopy && !self.store.isFailed(directory: future.target):
            self.deleteCopy(future)
        case .copy, .both:
            break
        }
        if !isSwapped {
            fields.fields.append(LogFields.Field(name: "cause", value: .text(cause)))
            self.services.log.log(level, "gave up the move of a replica", fields)
        }
        self.perform(self.state.moves.end(future.partition.id, isSwapped: isSwapped, now: self.loop.now))
    }

    private func deleteOriginal(_ folder: PartitionFolder, _ files: ReleasedFiles, of future: FutureLog) {
        let source = future.source
        // The copy may have rolled segments that no append will flush.
        self.services.storageWork.flush(future.partition)
        if folder.state == .stray {
            self.services.log.warn(
                "the old directory of a moved replica stays until you delete it, because it has other files than the log's",
                ["path": LogValue(self.store.directories[source].directory.path(of: folder))])
        }
        _ = self.loop.schedule(after: Self.deleteDelay) {
            guard !self.state.isStopped else { return files.discard() }
            self.services.storageWork.disks[source].deletions.perform { [store = self.store] in
                files.discard()
                store.deleteRenamed(folder, in: source)
            }
        }
    }

    private func deleteCopy(_ future: FutureLog) {
        let target = future.target
        do throws(LogError) {
            let folder = try self.store.retire(
                future: future.folder, in: target, id: .random(using: &self.state.random))
            self.services.storageWork.disks[target].deletions.perform { [store] in
                store.deleteRenamed(folder, in: target)
            }
        } catch {
            self.services.log.error(
                "cannot rename a future log",
                ["partition": LogValue(future.partition.topicPartition), "error": LogValue(error)])
            self.services.storageWork.failures.report(nil)
        }
    }

    private func future(of id: TopicIDPartition) -> FutureLog? { self.store.futures.withLock { $0[id] } }

    /// Before that metadata version, the controller has no say.
    private var hasDirectoriesInMetadata: Bool { (self.state.image.metadataVersion ?? .oldest) >= .directoryAssignment }

    private func fields(of future: FutureLog) -> LogFields {
        [
            "partition": LogValue(future.partition.topicPartition),
            "from": LogValue(self.store.directories[future.source].directory.path),
            "to": LogValue(self.store.directories[future.target].directory.path),
        ]
    }

    /// Creates the threads if there are none yet. Logs an error if that fails.
    private func hasThreads() -> Bool {
        guard self.state.pool == nil else { return true }
        do throws(SystemError) {
            self.state.pool =
                if let host = self.loop.clock.host {
                    BlockingPool(host: host)
                } else {
                    try BlockingPool(threadCount: self.threadCount, capacity: .max, name: "mover")
                }
            return true
        } catch {
            self.services.log.error("cannot create threads to move replicas", ["error": LogValue("\(error)")])
            return false
        }
    }
}
