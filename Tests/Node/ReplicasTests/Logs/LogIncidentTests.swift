import Core
import Log
import Metadata
import Replication
import SimulatedStorage
import System
import Testing
import Wire

@testable import Replicas

@Suite("What a broker keeps about the losses of its logs")
struct LogIncidentTests {
    private let directory: LogDirectory
    private let id = TopicIDPartition(topicID: TopicID(KafkaUUID(high: 1, low: 2)), partition: 0)
    private let name = TopicPartition(topic: "t", partition: 0)

    init() throws {
        self.directory = try LogDirectory(
            path: "/data", cache: OpenFileCache(fileSystem: SimulatedFileSystem(), capacity: 10))
        try self.directory.write(MetaProperties(clusterID: "c", nodeID: 1, directoryID: KafkaUUID(high: 1, low: 1)))
        try self.directory.createFolder(PartitionFolder(self.name), topicID: self.id.topicID)
    }

    /// Starts as after a crash.
    private func start(isOnlyReplica: Bool = false) throws -> (
        store: LogStore, partition: Partition
    ) {
        let store = try LogStore(directories: [self.directory], clusterID: "c", nodeID: 1, log: .disabled)
        let policy = TopicPolicy(
            log: LogConfiguration(), replica: ReplicaPolicy(minInSyncReplicas: 1),
            validation: BatchValidator(rules: TopicRecordRules()))
        let partition = try store.open(
            self.id, name: self.name, directoryID: nil, localID: 1, policy: policy, isOnlyReplica: isOnlyReplica,
            time: 7, seed: 1, effectHandler: RecordedEffects())
        store.saveIncidents()
        return (store, partition)
    }

    @Test("A crash is not an incident, but an only replica that ends before its checkpoints is, also after restarts")
    func shortLog() throws {
        #expect(try self.start(isOnlyReplica: true).store.incidents.isEmpty)
        try self.directory.write([(self.name, 9)], .highWatermark)
        try self.directory.write([(self.name, 9)], .recoveryPoint)
        let incidents = try self.start(isOnlyReplica: true).store.incidents
        #expect(incidents.map(\.kind) == [.missingRecords, .lostEnd])
        #expect(try self.start().store.incidents == incidents)
    }

    @Test("Another replica repairs what a crash takes, except for the first snapshot", arguments: [false, true])
    func notices(isRepaired: Bool) throws {
        let store = try self.start().store
        let report = store.reporter(of: self.name, storage: .tiered, repairedFrom: isRepaired ? Offset(9) : nil, at: 7)
        let notices: [RecoveryNotice.Kind] = [.removesRecords, .forgetsProducers, .showsDeletedRecords]
        for kind in notices { report(RecoveryNotice(kind, [], cause: "", firstOffset: 3)) }
        let expected: [LogIncident.Kind] = isRepaired ? [.lostSnapshot] : [.lostSnapshot, .undeletedRecords]
        #expect(store.incidents.map(\.kind) == expected)
    }

    @Test("Many incidents displace only the oldest of their kind")
    func limit() {
        var added = [LogIncident(.lostEnd, in: self.name, from: 0, at: 0)]
        for index in 0...LogIncidents.countMax {
            let name = TopicPartition(topic: "t\(index)", partition: 0)
            added.append(LogIncident(.doubtfulRetry, in: name, from: 0, at: Timestamp(Int64(index))))
        }
        var incidents = LogIncidents()
        for incident in added { _ = incidents.add(incident) }
        added.remove(at: 1)
        #expect(LogIncidents(text: "boot a\n0 lost-end t\n" + incidents.text).all == added)
    }

    @Test("A truncation of committed records that sets nothing aside lowers the checkpoints")
    func staleWatermark() throws {
        let (store, partition) = try self.start()
        let assignment = PartitionAssignment(leader: 2, leaderEpoch: 2, partitionEpoch: 2, replicas: [1, 2], isr: [2])
        _ = partition.apply(assignment, brokers: [], now: Instant(nanoseconds: 0))
        #expect(partition.truncate(.restart(at: 9), endOffset: 0, leaderEpoch: 2).highWatermark == Offset(9))
        try store.writeCheckpoints([partition])
        _ = store.truncate(partition, failures: LogFailures()) {
            partition.truncate(.restart(at: 4), endOffset: 9, leaderEpoch: 2)
        }
        #expect(try self.directory.offsets(.highWatermark)[self.name] == Offset(4))
        #expect(try self.directory.offsets(.logStart)[self.name] == Offset(4))
    }

    @Test("A truncation to before the first segment lowers the checkpoint, because its tail begins later")
    func truncationBeforeStart() throws {
        let (store, partition) = try self.start()
        func follow(in epoch: LeaderEpoch) {
            let assignment = PartitionAssignment(
                leader: 2, leaderEpoch: epoch, partitionEpoch: 2, replicas: [1, 2], isr: [2])
            _ = partition.apply(assignment, brokers: [], now: Instant(nanoseconds: 0))
        }
        follow(in: 2)
        _ = partition.truncate(.restart(at: 9), endOffset: 0, leaderEpoch: 2)
        var options = RecordBatchBuilder.Options()
        (options.baseOffset, options.leaderEpoch) = (9, 2)
        var builder = RecordBatchBuilder(options)
        builder.append(timestamp: 0, key: nil, value: nil)
        let batch = try #require(try builder.finish(scratch: CompressionScratch()))
        _ = partition.append(
            FetchedRecords(leaderEpoch: 2, fetchOffset: 9, records: batch, highWatermark: 10, logStartOffset: 9),
            time: 0)
        try store.writeCheckpoints([partition])
        follow(in: 3)
        let progress = store.truncate(partition, failures: LogFailures()) {
            partition.truncate(.truncate(to: 4), endOffset: 10, leaderEpoch: 3, election: 3)
        }
        #expect(progress.tail != nil)
        #expect(try self.directory.offsets(.highWatermark)[self.name] == Offset(4))
    }

    @Test("Another replica repairs a missing end, but no gap between flushed segments")
    func gap() throws {
        let store = try self.start().store
        let report = store.reporter(of: self.name, storage: .local, repairedFrom: Offset(9), at: 7)
        report(RecoveryNotice(.missesRecords, [], cause: "", firstOffset: 1, lastOffset: 8))
        report(RecoveryNotice(.missesRecords, ["2.log"], cause: "", firstOffset: 2, lastOffset: 9))
        report(RecoveryNotice(.missesRecords, ["3.log"], cause: "", firstOffset: 3, lastOffset: 8))
        #expect(store.incidents == [LogIncident(.missingRecords, in: self.name, from: 3, at: 7)])
    }

    @Test("Losses within an hour keep the lowest offset")
    func lowestOffset() {
        let text = "0 lost-end t 0 5 0\n0 lost-end t 0 3 1\n0 lost-end t 0 8 70000\n"
        #expect(LogIncidents(text: text).text == "0 lost-end t 0 3 70000\n")
        #expect(LogIncidents(text: text + "0 lost-end t 0 9 3670000\n").text == "0 lost-end t 0 9 3670000\n")
    }
}
