import Core
import Log
import Replication
import SimulatedStorage
import System
import Testing
import Wire

@testable import Replicas

struct LogStoreTests {
    /// The previous broker epoch for these clean shutdown files in the log directories.
    private func previousEpoch(_ marks: [BrokerEpoch?]) throws -> BrokerEpoch {
        let cache = OpenFileCache(fileSystem: SimulatedFileSystem(), capacity: 10)
        let directories = try marks.enumerated().map { index, epoch in
            let directory = try LogDirectory(path: "/data-\(index)", cache: cache)
            try directory.write(
                MetaProperties(clusterID: "c", nodeID: 1, directoryID: KafkaUUID(high: 1, low: UInt64(index + 1))))
            if let epoch { try directory.write(CleanShutdownMark(brokerEpoch: epoch)) }
            return directory
        }
        let store = try LogStore(
            directories: directories, clusterID: "c", nodeID: 1, log: LogSink(levels: LogLevels(.warn)).logger("test"))
        return store.previousBrokerEpoch
    }

    @Test("A shutdown was clean if all log directories were closed with the same broker epoch")
    func previousBrokerEpoch() throws {
        #expect(try self.previousEpoch([7, 7, 7]) == 7)
        // A disk was replaced or failed before the shutdown.
        #expect(try self.previousEpoch([7, nil]) == .unknown)
        #expect(try self.previousEpoch([nil, 7]) == .unknown)
        // A directory was temporarily removed from log.dirs.
        #expect(try self.previousEpoch([7, 5]) == .unknown)
        #expect(try self.previousEpoch([nil]) == .unknown)
    }

    @Test("A checkpoint that has waited for the disk does not undo a later change of the files")
    func overtakenCheckpoint() throws {
        let directory = try LogDirectory(
            path: "/data", cache: OpenFileCache(fileSystem: SimulatedFileSystem(), capacity: 10))
        try directory.write(MetaProperties(clusterID: "c", nodeID: 1, directoryID: KafkaUUID(high: 1, low: 1)))
        let store = try LogStore(directories: [directory], clusterID: "c", nodeID: 1, log: .disabled)
        let name = TopicPartition(topic: "t", partition: 0)
        let early = store.planCheckpoints(of: [], in: 0)
        try store.write(logStartOffset: 7, of: name, in: 0)
        _ = try store.writeCheckpoints(planned: early)
        #expect(try directory.offsets(.logStart, reportingTo: .disabled) == [name: 7])
        _ = try store.writeCheckpoints(planned: store.planCheckpoints(of: [], in: 0))
        #expect(try directory.offsets(.logStart, reportingTo: .disabled) == [:])
    }

    @Test("The files of a deleted log are closed, so that the disk has their space back")
    func deletedFiles() throws {
        let cache = OpenFileCache(fileSystem: SimulatedFileSystem(), capacity: 10)
        let directory = try LogDirectory(path: "/data", cache: cache)
        try directory.write(MetaProperties(clusterID: "c", nodeID: 1, directoryID: KafkaUUID(high: 1, low: 1)))
        let store = try LogStore(
            directories: [directory], clusterID: "c", nodeID: 1, log: LogSink(levels: LogLevels(.warn)).logger("test"))
        let policy = TopicPolicy(
            log: LogConfiguration(), replica: ReplicaPolicy(minInSyncReplicas: 1),
            validation: BatchValidator(rules: TopicRecordRules()))
        let partition = try store.open(
            TopicIDPartition(topicID: TopicID(KafkaUUID(high: 1, low: 2)), partition: 0),
            name: TopicPartition(topic: "t", partition: 0), directoryID: nil, localID: 1, policy: policy,
            time: 1_700_000_000_000, seed: 1, effectHandler: RecordedEffects())
        #expect(cache.openCount > 0)
        var random = SeededRandom(seed: 1)
        let retired = try #require(try store.retire(partition, random: &random))
        #expect(cache.openCount == 0)
        // A late reader must not open them again.
        #expect(throws: LogError.self) { try partition.flush() }
        #expect(try directory.partitionFolders().map(\.state) == [.deleted])
        store.delete([retired])
        #expect(try directory.partitionFolders().isEmpty)
    }

    @Test("A new log does not get the records of a deleted one whose directory could not be renamed")
    func unrenamed() throws {
        let directory = try LogDirectory(
            path: "/data", cache: OpenFileCache(fileSystem: SimulatedFileSystem(), capacity: 10))
        try directory.write(MetaProperties(clusterID: "c", nodeID: 1, directoryID: KafkaUUID(high: 1, low: 1)))
        let store = try LogStore(
            directories: [directory], clusterID: "c", nodeID: 1, log: LogSink(levels: LogLevels(.error)).logger("test"))
        let name = TopicPartition(topic: "t", partition: 0)
        let folder = PartitionFolder(name)
        try directory.createFolder(folder, topicID: TopicID(KafkaUUID(high: 1, low: 2)))
        let new = TopicIDPartition(topicID: TopicID(KafkaUUID(high: 1, low: 3)), partition: 0)
        let policy = TopicPolicy(
            log: LogConfiguration(), replica: ReplicaPolicy(minInSyncReplicas: 1),
            validation: BatchValidator(rules: TopicRecordRules()))
        _ = try store.open(
            new, name: name, directoryID: nil, localID: 1, policy: policy, time: 1_700_000_000_000, seed: 1,
            effectHandler: RecordedEffects())
        #expect(Set(try directory.partitionFolders().map(\.state)) == [.current, .stray])
        #expect(try directory.topicID(of: folder) == new.topicID)
    }

    @Test("A new log does not get the offsets of a deleted one with the same name")
    func recreated() throws {
        let fileSystem = SimulatedFileSystem()
        let directory = try LogDirectory(path: "/data", cache: OpenFileCache(fileSystem: fileSystem, capacity: 10))
        try directory.write(MetaProperties(clusterID: "c", nodeID: 1, directoryID: KafkaUUID(high: 1, low: 1)))
        let policy = TopicPolicy(
            log: LogConfiguration(), replica: ReplicaPolicy(minInSyncReplicas: 1),
            validation: BatchValidator(rules: TopicRecordRules()))
        func open(_ topic: UInt64, in store: LogStore) throws -> Partition {
            try store.open(
                TopicIDPartition(topicID: TopicID(KafkaUUID(high: 1, low: topic)), partition: 0),
                name: TopicPartition(topic: "t", partition: 0), directoryID: nil, localID: 1, policy: policy,
                time: 1_700_000_000_000, seed: topic, effectHandler: RecordedEffects())
        }
        func start() throws -> LogStore {
            fileSystem.restartAfterKill()
            let directory = try LogDirectory(path: "/data", cache: OpenFileCache(fileSystem: fileSystem, capacity: 10))
            return try LogStore(
                directories: [directory], clusterID: "c", nodeID: 1,
                log: LogSink(levels: LogLevels(.warn)).logger("test"))
        }
        for isRestarted in [false, true] {
            var store = try start()
            let first = try open(2, in: store)
            try directory.write([(first.topicPartition, 900)], .logStart)
            try directory.write([(first.topicPartition, 950)], .highWatermark)
            if isRestarted {
                store = try start()
                _ = try open(3, in: store)
            } else {
                var random = SeededRandom(seed: 1)
                _ = try store.retire(first, random: &random)
                _ = try open(3, in: store)
            }
            let figures = try open(3, in: start()).figures
            #expect(figures.logStartOffset == 0 && figures.highWatermark == 0)
            var random = SeededRandom(seed: 2)
            let last = try start()
            last.delete([try #require(try last.retire(try open(3, in: last), random: &random))])
        }
    }

    @Test("The cleaner's checkpoint counts only within a cleanly closed log", arguments: [false, true], [23, 41])
    func compactedEnd(isClean: Bool, checkpointed: Int) throws {
        let fileSystem = SimulatedFileSystem()
        let directory = try LogDirectory(path: "/data", cache: OpenFileCache(fileSystem: fileSystem, capacity: 10))
        try directory.write(MetaProperties(clusterID: "c", nodeID: 1, directoryID: KafkaUUID(high: 1, low: 1)))
        let id = TopicIDPartition(topicID: TopicID(KafkaUUID(high: 1, low: 2)), partition: 0)
        let name = TopicPartition(topic: "t", partition: 0)
        try directory.createFolder(PartitionFolder(name), topicID: id.topicID)
        // The log ends at offset 40.
        try fileSystem.replaceContents(of: "/data/t-0/00000000000000000040.log", with: [UInt8]())
        try directory.write([(name, 36)], .highWatermark)
        try directory.write([(name, Offset(Int64(checkpointed)))], .compacted)
        if isClean { try directory.write(CleanShutdownMark(brokerEpoch: .unknown)) }
        let store = try LogStore(directories: [directory], clusterID: "c", nodeID: 1, log: .disabled)
        let policy = TopicPolicy(
            log: LogConfiguration(), replica: ReplicaPolicy(minInSyncReplicas: 1),
            validation: BatchValidator(rules: TopicRecordRules()))
        let partition = try store.open(
            id, name: name, directoryID: nil, localID: 1, policy: policy, time: 1_700_000_000_000, seed: 1,
            effectHandler: RecordedEffects())
        let expected: Offset = isClean && checkpointed == 23 ? 23 : 0
        #expect(partition.figures.compactedEnd == expected)
    }

    @Test("A checkpoint beyond the end of a recovered log is lowered on the disk")
    func lostEnd() throws {
        let directory = try LogDirectory(
            path: "/data", cache: OpenFileCache(fileSystem: SimulatedFileSystem(), capacity: 10))
        try directory.write(MetaProperties(clusterID: "c", nodeID: 1, directoryID: KafkaUUID(high: 1, low: 1)))
        let id = TopicIDPartition(topicID: TopicID(KafkaUUID(high: 1, low: 2)), partition: 0)
        let name = TopicPartition(topic: "t", partition: 0)
        try directory.createFolder(PartitionFolder(name), topicID: id.topicID)
        try directory.write([(name, 9)], .highWatermark)
        let log = LogSink(levels: LogLevels(.error)).logger("test")
        let store = try LogStore(directories: [directory], clusterID: "c", nodeID: 1, log: log)
        let policy = TopicPolicy(
            log: LogConfiguration(), replica: ReplicaPolicy(minInSyncReplicas: 1),
            validation: BatchValidator(rules: TopicRecordRules()))
        let partition = try store.open(
            id, name: name, directoryID: nil, localID: 1, policy: policy, time: 1_700_000_000_000, seed: 1,
            effectHandler: RecordedEffects())
        #expect(partition.recoveredEnd == Offset(0))
        try store.lowerHighWatermarks(of: [partition])
        #expect(try directory.offsets(.highWatermark)[name] == Offset(0))
    }
}
