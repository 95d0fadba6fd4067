import ApusCore
import ClusterMetadata
import FileSystem
import KafkaRecords
import LogStorage
import Replication
import SimulatedStorage
import Telemetry
import Testing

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
    private func start(boot: String, isOnlyReplica: Bool = false, at time: Timestamp = 7) throws -> (
        store: LogStore, partition: Partition
    ) {
        let store = try LogStore(directories: [self.directory], clusterID: "c", nodeID: 1, bootID: boot, log: .disabled)
        let policy = TopicPolicy(
            log: LogConfiguration(), replica: ReplicaPolicy(minInSyncReplicas: 1),
            validation: BatchValidator(rules: TopicRecordRules()))
        let partition = try store.open(
            self.id, name: self.name, directoryID: nil, localID: 1, policy: policy, isOnlyReplica: isOnlyReplica,
            time: time, seed: 1, effectHandler: RecordedEffects())
        store.saveIncidents()
        return (store, partition)
    }

    @Test("A power loss of the only replica is kept across restarts, and a kill is none")
    func powerLoss() throws {
        let loss = LogIncident(.lostEnd, in: self.name, from: 0, at: 7)
        #expect(try self.start(boot: "a").store.incidents.isEmpty)
        #expect(try self.start(boot: "a", isOnlyReplica: true).store.incidents.isEmpty)
        #expect(try self.start(boot: "b").store.incidents.isEmpty)
        #expect(try self.start(boot: "c", isOnlyReplica: true).store.incidents == [loss])
        #expect(try self.start(boot: "c", isOnlyReplica: true, at: 900_000).store.incidents == [loss])
    }

    @Test("The crash of a broker that names no boot counts as a power loss")
    func unknownBoot() throws {
        let loss = LogIncident(.lostEnd, in: self.name, from: 0, at: 7)
        #expect(try self.start(boot: "a", isOnlyReplica: true).store.incidents == [loss])
    }

    @Test("A log that ends before its checkpoints is reported without a reboot")
    func shortLog() throws {
        _ = try self.start(boot: "a")
        try self.directory.write([(self.name, 9)], .highWatermark)
        try self.directory.write([(self.name, 9)], .recoveryPoint)
        let kinds: [LogIncident.Kind] = try self.start(boot: "a", isOnlyReplica: true).store.incidents.map(\.kind)
        #expect(kinds == [.missingRecords, .lostEnd])
    }

    @Test("Another replica repairs what a crash takes, except for the first snapshot", arguments: [false, true])
    func notices(isRepaired: Bool) throws {
        let store = try self.start(boot: "a").store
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
        #expect(LogIncidents(text: "0 lost-end t\n" + incidents.text).all == added)
    }

    @Test("A truncation of committed records that sets nothing aside lowers the checkpoint")
    func staleWatermark() throws {
        let (store, partition) = try self.start(boot: "a")
        let assignment = PartitionAssignment(leader: 2, leaderEpoch: 2, partitionEpoch: 2, replicas: [1, 2], isr: [2])
        _ = partition.apply(assignment, brokers: [], now: Instant(nanoseconds: 0))
        #expect(partition.truncate(.restart(at: 9), endOffset: 0, leaderEpoch: 2).highWatermark == Offset(9))
        try store.writeCheckpoints([partition])
        _ = store.truncate(partition, failures: LogFailures()) {
            partition.truncate(.restart(at: 4), endOffset: 9, leaderEpoch: 2)
        }
        #expect(try self.directory.offsets(.highWatermark)[self.name] == Offset(4))
    }

    @Test("Another replica repairs a missing end, but no gap between flushed segments")
    func gap() throws {
        let store = try self.start(boot: "a").store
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
