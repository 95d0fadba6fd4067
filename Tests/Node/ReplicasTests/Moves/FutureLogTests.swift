import Core
import Glibc
import Log
import Messages
import Metadata
import Replication
import SimulatedStorage
import Synchronization
import System
import TestSupport
import Testing
import Wire

@testable import Replicas

/// Appends a batch during every read, write and synchronization of a disk.
private final class RestlessProducer: DiskObserver {
    let partition = Mutex<Partition?>(nil)
    let errors = Mutex<Set<ErrorCode>>([])
    /// Its writes to `/b` fail as soon as the log uses the files there.
    let failingDisk = Mutex<SimulatedFileSystem?>(nil)

    func diskIsCalled(_ call: String, path: String) {
        guard let disk = self.failingDisk.withLock({ $0 }), let partition = self.partition.withLock({ $0 }) else {
            return
        }
        disk.fail(.write, errno: path.hasPrefix("/b") && partition.folder.hasPrefix("/b") ? EIO : 0)
    }

    func diskWorks(_ operation: FileSystemError.Operation, bytes: Int) -> Int64 {
        guard let partition = self.partition.withLock({ $0 }) else { return 0 }
        do {
            let error = try TwoDisks.queueBatch(in: partition).error
            self.errors.withLock { _ = $0.insert(error) }
        } catch {
            Issue.record(error)
        }
        return 0
    }

    func diskReturns(_ bytes: UnsafeMutableRawBufferPointer, at offset: Int, of path: String) {}
}

/// The logs of a broker with the log directories `/a` and `/b`, and the only replica of a partition.
private final class TwoDisks {
    static let time: Timestamp = 1_700_000_000_000
    static let id = TopicIDPartition(topicID: TopicID(KafkaUUID(high: 1, low: 9)), partition: 0)

    let disk: SimulatedFileSystem
    let name: TopicPartition
    var random = SeededRandom(seed: 1)
    var storage = TopicStorage.local
    /// The number of records that were appended, and of those that were flushed.
    private(set) var counts = (appended: Offset(0), flushed: Offset(0))

    init(topic: String = "t", observer: (any DiskObserver)? = nil) throws {
        self.disk = SimulatedFileSystem(observer: observer)
        self.name = TopicPartition(topic: topic, partition: 0)
        for (index, directory) in try self.directories(["/a", "/b"]).enumerated() {
            try directory.write(MetaProperties(clusterID: "c", nodeID: 1, directoryID: Self.directoryID(index)))
        }
    }

    static func directoryID(_ index: Int) -> KafkaUUID { KafkaUUID(high: 5, low: UInt64(index)) }

    private func directories(_ paths: [String]) throws -> [LogDirectory] {
        let cache = OpenFileCache(fileSystem: self.disk, capacity: 100)
        return try paths.map { try LogDirectory(path: $0, cache: cache) }
    }

    /// The entries of both log directories, with `ID` in place of the unique part of their names.
    var folders: [String] {
        get throws {
            try ["/a", "/b"].flatMap { path in
                try self.disk.list(path).filter(\.isDirectory).map { entry in
                    let parts = entry.name.split(separator: ".")
                    return "\(path)/\(parts[0])" + (parts.count > 1 ? ".ID\(parts[1].dropFirst(32))" : "")
                }
            }
        }
    }

    /// Starts like a broker, up to the opening of the logs. Returns the replicas that it reports as lost.
    func start(
        _ paths: [String] = ["/a", "/b"], offline: [String] = [], replicas: [NodeID] = [1], named: Int = 0
    ) throws -> (store: LogStore, lost: [TopicIDPartition]) {
        self.disk.restartAfterKill()
        let store = try LogStore(
            directories: try self.directories(paths), offlinePaths: offline, clusterID: "c", nodeID: 1,
            log: LogSink(levels: LogLevels(.error)) { _ in }.logger("test"))
        var (image, topic, partition) = (MetadataImage(), TopicRecord(), PartitionRecord())
        (topic.name, topic.topicId, partition.topicId) = (self.name.topic, Self.id.topicID, Self.id.topicID)
        (partition.replicas, partition.isr, partition.leader) = (replicas, replicas, replicas[0])
        partition.partitionId = Self.id.partition
        partition.directories = [Self.directoryID(named)]
        try image.apply(.topic(topic), at: 0, epoch: 1)
        try image.apply(.partition(partition), at: 1, epoch: 1)
        if self.storage == .cloud {
            var config = ConfigRecord()
            (config.resourceType, config.resourceName) = (ConfigResource.Kind.topic.rawValue, self.name.topic)
            (config.name, config.value) = (CloudConfigKey.storage, CloudConfigKey.cloud)
            try image.apply(.config(config), at: 2, epoch: 1)
        }
        return (store, store.reconcile(with: image, localID: 1, isOnlyVoter: false, random: &self.random))
    }

    func open(in store: LogStore, epoch: LeaderEpoch = 1) throws -> Partition {
        var log = LogConfiguration()
        log.segmentBytes = 300
        log.storage = self.storage
        let policy = TopicPolicy(
            log: log, replica: ReplicaPolicy(minInSyncReplicas: 1),
            validation: BatchValidator(rules: TopicRecordRules()))
        let partition = try store.open(
            Self.id, name: self.name, directoryID: Self.directoryID(0), localID: 1, policy: policy, time: Self.time,
            seed: 1, effectHandler: RecordedEffects())
        _ = partition.apply(
            PartitionAssignment(leader: 1, leaderEpoch: epoch, partitionEpoch: 1, replicas: [1], isr: [1]),
            brokers: [BrokerStatus(id: 1, epoch: 10)], now: Instant(nanoseconds: 0))
        if self.storage != .local { try #require(partition.release(epoch, now: Instant(nanoseconds: 0))) }
        return partition
    }

    static func queueBatch(in partition: Partition, _ options: RecordBatchBuilder.Options = .init()) throws
        -> AppendReply
    {
        var builder = RecordBatchBuilder(options)
        builder.append(timestamp: Self.time, key: nil, value: ByteSlice(Array("value".utf8)))
        let batch = try RecordBatchView(at: try #require(try builder.finish(scratch: CompressionScratch())))
        return partition.append(
            LeaderBatch(header: batch.header, records: batch.records), requiredAcks: 1, waiter: nil,
            now: Instant(nanoseconds: 0), time: Self.time)
    }

    func append(_ count: Int, to partition: Partition, flushing: Bool, producer: ProducerID = .none) throws {
        for index in 0..<count {
            var options = RecordBatchBuilder.Options()
            if producer != .none {
                (options.producerID, options.producerEpoch) = (producer, 0)
                options.baseSequence = SequenceNumber(Int32(index))
            }
            let reply = try Self.queueBatch(in: partition, options)
            guard reply.error == .noError else { throw LogError(.storage, "\(reply.error)") }
            try partition.write(now: Instant(nanoseconds: 0))
            self.counts.appended = reply.baseOffset + 1
        }
        guard flushing else { return }
        try partition.flush()
        self.counts.flushed = self.counts.appended
    }

    func catchUp(_ future: FutureLog, in store: LogStore) throws {
        while true {
            switch future.copy(bytesMax: 200, in: store, time: Self.time) {
            case .copied(_, let isCaughtUp): if isCaughtUp { return }
            case .failed(let error): throw error
            case .swapped, .overtaken: throw LogError(.unavailable, "the move has ended")
            }
        }
    }

    /// A replica with six records, whose copy in `/b` has caught up.
    func moving() throws -> (store: LogStore, partition: Partition, future: FutureLog) {
        let store = try self.start().store
        let partition = try self.open(in: store)
        try self.append(6, to: partition, flushing: true)
        let future = try store.createFuture(of: partition, in: 1, random: &self.random)
        try self.catchUp(future, in: store)
        return (store, partition, future)
    }

    /// Like `moving`, with a record that the copy lacks, so that a swap uses the disk before it switches the files.
    func movingBehind() throws -> (store: LogStore, partition: Partition, future: FutureLog) {
        let (store, partition, future) = try self.moving()
        try self.append(1, to: partition, flushing: false)
        return (store, partition, future)
    }

    /// Like `moving`, with a mark in both logs. The next start finds a cloud topic, whose appends would need a store.
    func movingCache() throws -> (store: LogStore, partition: Partition, future: FutureLog) {
        let (store, partition, future) = try self.moving()
        try partition.withState { try $0.log.changeStoreMark { ($0.epoch, $0.endOffset) = (1, 4) } }
        try self.append(1, to: partition, flushing: true)
        try self.catchUp(future, in: store)
        self.storage = .cloud
        return (store, partition, future)
    }

    /// Swaps a copy that has caught up, and deletes the original.
    func finish(_ future: FutureLog, in store: LogStore) throws {
        let step = future.swap(in: store, time: Self.time)
        guard step == .swapped, case .original(let folder, _) = store.endFuture(future, keepsCopy: false) else {
            throw LogError(.storage, "\(step)")
        }
        store.deleteRenamed(folder, in: 0)
    }
}

@Suite("A replica that moves to another log directory")
struct FutureLogTests {
    @Test("still recognizes a retry of an idempotent producer")
    func retry() throws {
        let disks = try TwoDisks()
        let (store, partition, future) = try disks.moving()
        try disks.append(1, to: partition, flushing: false, producer: 7)
        try disks.finish(future, in: store)
        try disks.append(1, to: partition, flushing: false, producer: 7)
        #expect(partition.figures.logEndOffset == 7)
    }

    @Test("has its queued changes performed before a checkpoint or its removal", arguments: [false, true])
    func queuedChanges(isRemoved: Bool) throws {
        let disks = try TwoDisks()
        let (store, partition, future) = try disks.moving()
        try disks.finish(future, in: store)
        try partition.withState { try $0.log.setStoreMark(StoreMark()) }
        if isRemoved {
            _ = try store.retire(partition, random: &disks.random)
        } else {
            try store.writeCheckpoints([partition])
        }
        #expect(disks.disk.content(of: "\(partition.folder)/store-mark") != nil)
    }

    @Test("keeps the records that arrive after its copy has caught up, and is listed twice until then")
    func lateRecords() throws {
        let disks = try TwoDisks()
        let (store, partition, future) = try disks.moving()
        try disks.append(1, to: partition, flushing: false)
        #expect(try disks.folders == ["/a/t-0", "/b/t-0.ID-future"])
        let listed = store.usage(by: [partition]).map { $0.replicas.map { "\($0.isFuture) \($0.offsetLag)" } }
        #expect(listed == [["false 0"], ["true 1"]])
        let before = partition.figures
        try disks.finish(future, in: store)
        #expect(try disks.folders == ["/b/t-0"] && partition.folder == "/b/t-0")
        #expect(partition.figures == before)
        #expect(store.usage(by: [partition]).map { $0.replicas.map(\.isFuture) } == [[], [false]])
        try disks.append(1, to: partition, flushing: false)
        #expect(try disks.open(in: disks.start().store).figures.logEndOffset == 8)
    }

    @Test("arrives beside a producer that never pauses, and loses no written record if it is killed")
    func restlessProducer() throws {
        for operations in stride(from: 0, to: Int.max, by: scaled(7, thorough: 1)) {
            let producer = RestlessProducer()
            let disks = try TwoDisks(observer: producer)
            let (store, partition, future) = try disks.movingBehind()
            disks.disk.crash(afterOperations: operations)
            producer.partition.withLock { $0 = partition }
            let step = future.swap(in: store, time: TwoDisks.time)
            producer.partition.withLock { $0 = nil }
            if disks.disk.isCrashed {
                partition.releaseWrittenBatches()
                let found = try disks.open(in: disks.start(named: 1).store, epoch: 2).figures.logEndOffset
                let written = partition.withState { $0.log.writtenEnd }
                #expect(found >= written, "operation \(operations)")
                continue
            }
            disks.disk.crash(afterOperations: nil)
            try partition.write(now: Instant(nanoseconds: 0))
            let (errors, unwritten) = (
                producer.errors.withLock { $0 }, partition.withState { $0.log.unwrittenByteCount }
            )
            #expect(step == .swapped && errors == [.noError] && unwritten == 0)
            let records = try Self.records(of: partition)
            let reopened = try disks.open(in: disks.start(named: 1).store, epoch: 2)
            #expect(try Self.records(of: reopened) == records && reopened.folder == "/b/t-0")
            return
        }
    }

    @Test("of a tiered topic keeps its log start through a crash", arguments: [false, true])
    func tieredStart(losesOriginal: Bool) throws {
        let disks = try TwoDisks()
        disks.storage = .tiered
        let store = try disks.start().store
        let partition = try disks.open(in: store)
        try disks.append(6, to: partition, flushing: true)
        func deleteFirstSegment() throws {
            #expect(partition.deleteRecords(before: 4).error == .noError)
            _ = try partition.withState { (state) throws(LogError) in
                try state.log.deleteSegments(1, now: TwoDisks.time)
            }
            #expect(partition.withState { $0.log.segmentBaseOffsets } == [4])
        }
        if losesOriginal { try deleteFirstSegment() }
        let future = try store.createFuture(of: partition, in: 1, random: &disks.random)
        try disks.catchUp(future, in: store)
        if !losesOriginal {
            try deleteFirstSegment()
            try disks.catchUp(future, in: store)
            try disks.finish(future, in: store)
        }
        #expect(try disks.open(in: disks.start(["/b"], named: 1).store).figures.logStartOffset == 4)
    }

    /// - Parameter seed: that of a power loss; nil for `kill -9`.
    @Test(
        "loses nothing in a crash at any point, and arrives afterwards",
        arguments: usuallyFirst(2, of: [nil, 1, 2, 3] as [UInt64?]))
    func crashes(seed: UInt64?) throws {
        for operations in stride(from: 0, to: Int.max, by: scaled(3, thorough: 1)) {
            let disks = try TwoDisks()
            var store = try disks.start().store
            var partition = try disks.open(in: store)
            try disks.append(5, to: partition, flushing: true)
            #expect(partition.deleteRecords(before: 1).error == .noError)
            try store.writeCheckpoints([partition])
            disks.disk.crash(afterOperations: operations)
            do {
                let future = try store.createFuture(of: partition, in: 1, random: &disks.random)
                try disks.catchUp(future, in: store)
                try disks.append(1, to: partition, flushing: true)
                try disks.append(1, to: partition, flushing: false)
                try disks.finish(future, in: store)
                try disks.append(1, to: partition, flushing: true)
                if !disks.disk.isCrashed { return }
            } catch {
                try #require(disks.disk.isCrashed, "operation \(operations): \(error)")
            }
            if let seed { disks.disk.restartAfterPowerLoss(seed: seed &* 1000 &+ UInt64(operations)) }
            store = try disks.start(named: 1).store
            partition = try disks.open(in: store, epoch: 2)
            let found = partition.figures
            #expect(
                found.logEndOffset >= (seed == nil ? disks.counts.appended : disks.counts.flushed)
                    && found.logStartOffset == 1, "operation \(operations)")
            try disks.append(2, to: partition, flushing: false)
            let records = try Self.records(of: partition)
            for future in store.resumeFutures(of: { _ in partition }, random: &disks.random) {
                try disks.catchUp(future, in: store)
                try disks.finish(future, in: store)
            }
            #expect(try disks.folders.count == 1 && Self.records(of: partition) == records, "operation \(operations)")
        }
    }

    private static func records(of partition: Partition) throws -> [[UInt8]] {
        let figures = partition.figures
        return try (figures.logStartOffset.rawValue..<figures.logEndOffset.rawValue).map {
            try partition.storedBatches(from: Offset($0), to: Offset($0 + 1), bytesMax: 1).array
        }
    }

    @Test(
        "stays where it is if the target is full, and fails the target after another error", arguments: [ENOSPC, EIO])
    func failingTarget(errno: Int32) throws {
        let disks = try TwoDisks()
        let (store, partition, future) = try disks.moving()
        try disks.append(1, to: partition, flushing: false)
        disks.disk.fail(.write, errno: errno)
        #expect(future.copy(bytesMax: 200, in: store, time: TwoDisks.time) == .failed(LogError(.storage, "")))
        disks.disk.fail(.write, errno: 0)
        #expect(store.failedDirectoryIDs == (errno == EIO ? [TwoDisks.directoryID(1)] : []))
        #expect(future.swap(in: store, time: TwoDisks.time) == .overtaken)
        try disks.append(1, to: partition, flushing: true)
        #expect(partition.folder == "/a/t-0")
    }

    @Test("fails only the target if a write of the swap fails there, and is recovered from its original")
    func failingSwap() throws {
        let producer = RestlessProducer()
        let disks = try TwoDisks(observer: producer)
        let (store, partition, future) = try disks.movingBehind()
        let disk = disks.disk
        producer.failingDisk.withLock { $0 = disk }
        producer.partition.withLock { $0 = partition }
        #expect(future.swap(in: store, time: TwoDisks.time) == .failed(LogError(.storage, "")))
        producer.partition.withLock { $0 = nil }
        producer.failingDisk.withLock { $0 = nil }
        disk.fail(.write, errno: 0)
        _ = store.endFuture(future, keepsCopy: true)
        store.fail(directoryOf: partition)
        try store.close([partition], brokerEpoch: 10)
        #expect(store.failedDirectoryIDs == [TwoDisks.directoryID(1)])
        #expect(store.isFailed(TwoDisks.id) && store.directoryID(of: TwoDisks.id) == TwoDisks.directoryID(1))
        let next = try disks.start(["/a"], named: 1).store
        let written = partition.withState { $0.log.writtenEnd }
        #expect(next.previousBrokerEpoch == .unknown)
        #expect(try disks.open(in: next, epoch: 2).figures.logEndOffset >= written)
    }

    @Test("is not served from its copy while the original may be offline, but when that directory was given up")
    func offlineSource() throws {
        let disks = try TwoDisks()
        let (first, partition, future) = try disks.moving()
        try disks.append(1, to: partition, flushing: false)
        future.end(closing: true)
        try first.close([partition], brokerEpoch: 10)
        let (store, lost) = try disks.start(["/b"], offline: ["/a"], named: 1)
        #expect(lost == [TwoDisks.id])
        #expect(throws: LogError(.unavailable, "")) { try disks.open(in: store) }
        try store.close([], brokerEpoch: 11)
        let last = try disks.start(["/b"], named: 1).store
        // The copy lacks a record, so the controller must not count on it.
        #expect(last.previousBrokerEpoch == .unknown)
        #expect(try disks.open(in: last).figures.logEndOffset == 6)
    }

    /// What a crash has done to the logs of a move.
    enum Crash { case nothing, renamesOriginal, emptiesMarkOfOriginal, emptiesMarkOfCopy }

    @Test(
        "of a cloud topic starts anew in the target, and one of its old logs says what the store must have",
        arguments: [
            (Crash.nothing, "/a"), (.renamesOriginal, "/b"), (.emptiesMarkOfOriginal, "/b"), (.emptiesMarkOfCopy, "/a"),
        ])
    func cloud(crash: Crash, witness: String) throws {
        let disks = try TwoDisks()
        let (first, partition, future) = try disks.movingCache()
        switch crash {
        case .nothing: break
        case .renamesOriginal: _ = try first.retire(partition, random: &disks.random)
        case .emptiesMarkOfOriginal:
            try first.directories[0].directory.setStoreMark(StoreMark(), of: PartitionFolder(disks.name))
        case .emptiesMarkOfCopy: try first.directories[1].directory.setStoreMark(StoreMark(), of: future.folder)
        }
        let store = try disks.start().store
        let caches = store.closedCaches(of: TwoDisks.id)
        #expect(caches.filter { $0.mark.endOffset > 0 }.map(\.directory.path) == [witness])
        #expect(caches.last?.mark.endOffset == 4)
        #expect(caches.allSatisfy { $0.mark.isClosed && !$0.mark.isFinal })
        let replica = try disks.open(in: store, epoch: 2)
        #expect(replica.folder == "/b/t-0" && replica.figures.logEndOffset == 0)
    }

    @Test("of a cloud topic keeps both logs if the source is offline at a start, and ranks the longer one last")
    func cloudWithOfflineSource() throws {
        let disks = try TwoDisks()
        let (_, partition, _) = try disks.movingCache()
        try partition.withState { try $0.log.changeStoreMark { $0.endOffset = 7 } }
        try partition.settle()
        #expect(try disks.start(["/b"], offline: ["/a"], named: 1).lost == [])
        let caches = try disks.start().store.closedCaches(of: TwoDisks.id)
        #expect(caches.map(\.directory.path) == ["/b", "/a"])
    }

    @Test("of a cloud topic keeps the logs of a rival recovery for the operator")
    func rivalCaches() throws {
        let disks = try TwoDisks()
        let (store, partition, _) = try disks.moving()
        try partition.withState { try $0.log.changeStoreMark { ($0.epoch, $0.endOffset) = (1, 4) } }
        try partition.settle()
        for place in store.directories { try place.directory.setRecoveryPlan("rival") }
        disks.storage = .cloud
        #expect(try disks.start().store.closedCaches(of: TwoDisks.id).isEmpty)
        #expect(try disks.folders == ["/a/t-0.ID-stray", "/b/t-0.ID-stray"])
        #expect(!disks.disk.files(under: "/").contains { $0.hasSuffix("/apus-deletable") })
    }

    @Test(
        "is not taken for deleted after a crash if the metadata has leapt without a lineage", arguments: [false, true])
    func leapWithoutLineage(hasLeapt: Bool) throws {
        let place = try TwoDisks().start().store.directories[0]
        var image = MetadataImage()
        try image.apply(.noOp(NoOpRecord()), at: Offset(hasLeapt ? MetadataLeap.offsets : 9), epoch: 1)
        #expect(place.mayHaveLostMetadata(image, isOnlyVoter: false) == hasLeapt)
    }

    @Test("has its copy set aside if it has left the broker meanwhile")
    func reassigned() throws {
        let disks = try TwoDisks()
        _ = try disks.moving()
        _ = try disks.start(replicas: [2])
        #expect(try disks.folders == ["/a/t-0.ID-stray", "/b/t-0.ID-stray"])
    }

    @Test("leaves its old directory behind if that has files that are not the log's", arguments: ["", ".tail_0_1_5"])
    func foreignFiles(mark: String) throws {
        let disks = try TwoDisks()
        let (store, _, future) = try disks.moving()
        try disks.disk.replaceContents(of: "/a/t-0/00000000000000000009.log\(mark).set-aside", with: [1])
        try disks.finish(future, in: store)
        let kept: [String] = disks.disk.files(under: "/a/t-0.").sorted().map { String($0.suffix(9)) }
        #expect(kept == ["set-aside", ".metadata"])
        #expect(try disks.folders == ["/a/t-0.ID-stray", "/b/t-0"])
    }

    @Test("finds the tails in its old directory for a loss report")
    func tailsAfterMove() throws {
        let disks = try TwoDisks()
        let (store, partition, future) = try disks.moving()
        let segment = "/a/t-0/00000000000000000000.log"
        let bytes = try #require(disks.disk.content(of: segment))
        try disks.disk.replaceContents(of: segment + ".tail_1_2_5.set-aside", with: bytes)
        try disks.finish(future, in: store)
        let tails = try store.setAsideTails(of: [partition])[TwoDisks.id]
        let summary = try tails?.summary(ofElection: 2, producersMax: 1)
        #expect(summary?.firstOffset == Offset(0))
    }

    @Test("resumes with a topic name that does not fit into the name of its copy")
    func longName() throws {
        let disks = try TwoDisks(topic: String(repeating: "x", count: 249))
        _ = try disks.moving()
        let store = try disks.start().store
        let partition = try disks.open(in: store)
        let future = try #require(store.resumeFutures(of: { _ in partition }, random: &disks.random).first)
        try disks.catchUp(future, in: store)
        try disks.finish(future, in: store)
        #expect(try disks.folders == ["/b/\(disks.name)"])
    }
}
