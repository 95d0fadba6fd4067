import Configuration
import ControllerNode
import Core
import Log
import Messages
import Metadata
import Raft
import SimulatedStorage
import System
import Testing
import Wire

@testable import Operations

struct StoppedNodeTests {
    private static let metadata = "/logs/__cluster_metadata-0"
    private static let segment = "00000000000000000000.log"
    private let disk = SimulatedFileSystem()

    /// Node 1 has a snapshot up to offset 100, two more metadata records, and logs of `orders` and of an unknown topic.
    init() throws {
        var random = SeededRandom(seed: 1)
        _ = try StorageFormatter(
            configuration: Self.configuration(), clusterID: "one", quorum: .none, fileSystem: self.disk
        ).format(now: 0, using: &random)
        let directory = try LogDirectory(path: "/logs", cache: OpenFileCache(fileSystem: self.disk, capacity: 1))
        let topics = [
            "orders": Sample.topicID, "later": TopicID(KafkaUUID(high: 8, low: 8)),
            PartitionFolder.metadataTopic: TopicID(.clusterMetadata),
        ]
        for (name, id) in topics.sorted(by: { $0.key < $1.key }) {
            try directory.createFolder(PartitionFolder(TopicPartition(topic: name, partition: 0)), topicID: id)
        }
        try OfflineMetadata.write(
            Sample.records(), voters: VoterSet(members: [1, 2, 3].map { Voter(key: ReplicaKey(id: $0)) }),
            end: OffsetAndEpoch(offset: 100, epoch: 3), time: 0, folder: Self.metadata, fileSystem: self.disk)
        try self.write("\(Self.metadata)/00000000000000000100.log", from: 100, epochs: [3, 4])
        try self.write("/logs/orders-0/\(Self.segment)", from: 0, epochs: [5, 5, 6])
        try self.write("/logs/later-0/\(Self.segment)", from: 0, epochs: [0])
    }

    private static func configuration(_ changes: [String: String] = [:]) throws -> BrokerConfiguration {
        let values = [
            "node.id": "1", "process.roles": "broker,controller", "controller.listener.names": "CONTROLLER",
            "listeners": "PLAINTEXT://h1:9092,CONTROLLER://h1:9093", "log.dirs": "/logs",
            "controller.quorum.bootstrap.servers": "h1:9093",
        ]
        var properties = Properties()
        for (key, value) in values.merging(changes, uniquingKeysWith: { $1 }) {
            properties.set(Property(key: key, value: value, origin: .commandLine))
        }
        return try BrokerConfiguration(properties: properties)
    }

    /// Writes a segment with one batch for each epoch. Each has a metadata record that changes nothing.
    private func write(_ path: String, from offset: Offset, epochs: [LeaderEpoch]) throws {
        var bytes: [UInt8] = []
        for (index, epoch) in epochs.enumerated() {
            var options = RecordBatchBuilder.Options()
            options.baseOffset = offset + Int64(index)
            options.leaderEpoch = epoch
            options.producerID = 77
            var writer = ByteWriter()
            MetadataRecord.noOp(NoOpRecord()).encode(into: &writer, version: 0)
            var builder = RecordBatchBuilder(options)
            builder.append(timestamp: 0, key: nil, value: writer.finish())
            bytes += try builder.finish(scratch: CompressionScratch())?.array ?? []
        }
        try self.disk.replaceContents(of: path, with: bytes)
    }

    private func node(_ changes: [String: String] = [:]) throws -> StoppedNode {
        try StoppedNode(Self.configuration(changes), fileSystem: self.disk)
    }

    private func report() throws -> NodeReport { try self.node().report(now: 0) }

    /// The contents of the files in a directory, which must have some, by their relative paths.
    private func files(in directory: String = "/logs") throws -> [String: [UInt8]] {
        let paths = self.disk.files(under: directory).filter { $0.hasPrefix(directory + "/") }
        try #require(!paths.isEmpty)
        return Dictionary(
            uniqueKeysWithValues: paths.map { (String($0.dropFirst(directory.count)), self.disk.content(of: $0) ?? []) }
        )
    }

    private func damageLastByte(of path: String) throws {
        self.disk.corrupt(path, at: try #require(self.disk.content(of: path)).count - 1)
    }

    @Test("A report has the ends of all logs")
    func ends() throws {
        let report = try self.report()
        #expect(report.end == OffsetAndEpoch(offset: 102, epoch: 4))
        #expect(report.logs.map(\.end) == [.init(offset: 1, epoch: 0), .init(offset: 3, epoch: 6)])
        #expect(report.voters.map(\.id) == [1, 2, 3] && report.producerID == 77 && report.damage == nil)
        #expect(report.endpoints == [QuorumEndpoint(listenerName: "CONTROLLER", host: "h1", port: 9093)])
    }

    @Test("Logs count up to their damage, and inspecting does not cut them")
    func damagedLogs() throws {
        try self.damageLastByte(of: "\(Self.metadata)/00000000000000000100.log")
        try self.damageLastByte(of: "/logs/orders-0/\(Self.segment)")
        let before = try self.files()
        let report = try self.report()
        #expect(report.end == OffsetAndEpoch(offset: 101, epoch: 3))
        #expect(report.damage == "it cannot be read from offset 101 on")
        #expect(report.logs.last?.end == OffsetAndEpoch(offset: 2, epoch: 5))
        #expect(try self.files() == before)
    }

    @Test("The epoch of a leader that has written nothing counts, unless its log has lost records", arguments: [3, 4])
    func epochWithoutRecords(start: Int) throws {
        try self.disk.replaceContents(
            of: "/logs/orders-0/leader-epoch-checkpoint", with: Array("0\n3\n5 0\n6 2\n9 \(start)\n".utf8))
        try self.write("/logs/orders-0/00000000000000000003.log", from: 3, epochs: [])
        #expect(try self.report().logs.last?.end == OffsetAndEpoch(offset: 3, epoch: start == 3 ? 9 : 6))
    }

    @Test("An empty log has the earlier epoch of its file only if its records are in the store")
    func interruptedSkip() throws {
        func epoch(with name: String, _ text: String) throws -> LeaderEpoch? {
            try self.disk.replaceContents(of: "/logs/orders-0/\(name)", with: Array(text.utf8))
            return try self.report().logs.last?.end.epoch
        }
        try self.disk.removeIfPresent("/logs/orders-0/\(Self.segment)")
        try self.write("/logs/orders-0/00000000000000000020.log", from: 20, epochs: [])
        #expect(try epoch(with: "leader-epoch-checkpoint", "0\n1\n9 2\n") == .unknown)
        #expect(try epoch(with: "store-mark", "") == 9)
        #expect(try epoch(with: "restart-offset", "0\n1\n20\n") == .unknown)
    }

    @Test(
        "A voter that has served under a plan and lost its metadata log does not take that plan again",
        arguments: [false, true])
    func repeatedPlan(wasEmpty: Bool) throws {
        if wasEmpty { try self.disk.removeTree(Self.metadata) }
        let broker = Sample.report(2, isController: false)
        let plan = try RecoveryPlan([self.report(), broker])
        _ = try self.node().apply(plan)
        try LogDirectory(path: "/logs", cache: OpenFileCache(fileSystem: self.disk, capacity: 1)).setBegunPlan(
            plan.id)
        try self.disk.removeTree(Self.metadata)
        #expect(refusal { try self.node().apply(plan) } == .outdatedReport)
    }

    @Test("A node with a damaged snapshot gets the metadata of another")
    func damagedSnapshot() throws {
        try self.damageLastByte(of: "\(Self.metadata)/\(SnapshotID(offset: 100, epoch: 3).fileName)")
        let report = try self.report()
        #expect(report.metadata.isEmpty && report.damage != nil)
        let plan = try RecoveryPlan([report, Sample.report(2, isController: false)])
        #expect(try self.node().apply(plan).isChanged)
        #expect(try self.report().end == plan.start)
    }

    @Test("Applying keeps the old metadata log and unknown logs, and a second time changes nothing")
    func applying() throws {
        let (metadata, later) = try (self.files(in: Self.metadata), self.files(in: "/logs/later-0"))
        let plan = try RecoveryPlan([self.report()])
        let outcome = try self.node().apply(plan)
        #expect(try self.files(in: outcome.copy) == metadata)
        #expect(try outcome.setAside.map(self.files) == [later])
        let report = try self.report()
        #expect(report.end == plan.start && report.voters == [report.key])
        #expect(report.logs.map(\.name) == [Sample.orders])
        // The recovered cluster creates a topic that the plan does not know.
        let directory = "/logs/newer-0"
        try self.disk.rename(outcome.setAside[0], to: directory)
        let before = try self.files()
        #expect(try self.node().apply(plan) == StoppedNode.Outcome(isChanged: false, copy: outcome.copy))
        #expect(try self.files() == before)
    }

    @Test("A node that has made no report replays its journal, whose entries would not find a renamed log")
    func journal() throws {
        let plan = try RecoveryPlan([self.report()])
        try self.disk.createDirectory("/logs/apus-journal")
        _ = try self.node().apply(plan)
        #expect(try self.disk.attributes("/logs/apus-journal") == nil)
    }

    @Test("After a crash at any operation, applying again gives the same files", arguments: [false, true])
    func crashes(losesPower: Bool) throws {
        let plan = try RecoveryPlan([self.report()])
        let start = self.disk.operationCount
        _ = try self.node().apply(plan)
        let count = self.disk.operationCount - start
        try #require(count > 10)
        for operation in 0..<count {
            for seed in UInt64(1)...(losesPower ? 4 : 1) {
                let other = try Self()
                other.disk.crash(afterOperations: operation)
                _ = refusal { try other.node().apply(plan) }
                if losesPower { other.disk.restartAfterPowerLoss(seed: seed) } else { other.disk.restartAfterKill() }
                _ = try other.node().apply(plan)
                other.disk.restartAfterPowerLoss(seed: seed)
                #expect(try other.files() == self.files(), "operation \(operation), seed \(seed)")
            }
        }
    }

    @Test("A node that runs, or whose directories are not its own, is refused")
    func wrongDirectories() throws {
        #expect(refusal { try self.node(["node.id": "2"]) } == .unusableDirectory)
        #expect(refusal { try self.node(["log.dirs": "/logs,/other"]) } == .unusableDirectory)
        #expect(try self.disk.attributes("/other") == nil)
        try LogDirectory(path: "/other", cache: OpenFileCache(fileSystem: self.disk, capacity: 1))
            .write(MetaProperties(clusterID: "two", nodeID: 1, directoryID: nil))
        #expect(refusal { try self.node(["log.dirs": "/logs,/other"]) } == .otherCluster)
        let running = try self.node()
        withExtendedLifetime(running) { #expect(refusal { try self.node() } == .running) }
    }

    @Test("A plan that does not suit the node changes nothing")
    func wrongPlans() throws {
        let report = try self.report()
        var (foreign, outdated) = (report, report)
        foreign.clusterID = "two"
        outdated.end.offset = 101
        let before = try self.files()
        #expect(refusal { try self.node().apply(RecoveryPlan([foreign])) } == .otherCluster)
        #expect(refusal { try self.node().apply(RecoveryPlan([outdated])) } == .outdatedReport)
        let voters = ["controller.quorum.voters": "1@h1:9093", "controller.quorum.bootstrap.servers": ""]
        #expect(refusal { try self.node(voters).apply(RecoveryPlan([report])) } == .staticVoters)
        #expect(try self.files() == before)
    }

    @Test("A node takes another plan only after a new inspection")
    func secondPlan() throws {
        let reports = [try self.report(), Sample.report(2)]
        _ = try self.node().apply(RecoveryPlan(reports))
        #expect(refusal { try self.node().apply(RecoveryPlan(reports, voter: 2)) } == .otherPlan)
        let second = try RecoveryPlan([self.report(), reports[1]], voter: 2)
        _ = try self.node().apply(second)
        #expect(try self.report().voters == [reports[1].key])
        #expect(refusal { try self.node().apply(RecoveryPlan(reports)) } == .otherPlan)
    }
}
