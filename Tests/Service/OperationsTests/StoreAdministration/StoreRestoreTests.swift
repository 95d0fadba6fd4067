import Configuration
import Coordination
import Core
import Log
import Messages
import Metadata
import Operations
import SimulatedStorage
import System
import Testing
import Wire

@Suite("A restore from a store")
struct StoreRestoreTests {
    private static let leap = MetadataLeap.offsets
    private let cluster: StoredCluster
    private let files = SimulatedFileSystem()

    init() throws { self.cluster = try StoredCluster() }

    /// The restore of node 1, which is one of `voters`.
    private func restore(voters: ClosedRange<Int> = 1...1, from cluster: StoredCluster? = nil) throws -> StoreRestore {
        let text = """
            process.roles=broker,controller
            node.id=1
            controller.quorum.voters=\(voters.map { "\($0)@localhost:909\($0)" }.joined(separator: ","))
            controller.listener.names=CONTROLLER
            listeners=PLAINTEXT://localhost:9090,CONTROLLER://localhost:9091
            log.dirs=/data
            """
        return try StoreRestore(
            try BrokerConfiguration(properties: try PropertyFile.parse(text, file: "f")), quorum: .fixed,
            files: self.files, session: (cluster ?? self.cluster).session)
    }

    private func begin(isDryRun: Bool = false) throws -> Backup {
        try self.restore().begin(brokers: [1, 2], isDryRun: isDryRun, now: 6).plan
    }

    private static func failure(_ work: () throws -> Void) -> String {
        do {
            try work()
            return "no failure"
        } catch {
            return "\(error)"
        }
    }

    @Test("stores the notice that stops the old cluster and then the plan, unless it is a dry run")
    func writes() throws {
        let before = self.cluster.store.keys(prefix: "")
        let trial = try self.begin(isDryRun: true)
        #expect(self.cluster.store.keys(prefix: "") == before)
        #expect(Self.failure { _ = try self.restore().storedPlan() }.hasPrefix("no restore has begun"))
        #expect(try self.begin() == trial)
        let added = self.cluster.store.keys(prefix: "").filter { !before.contains($0) }
        #expect(added == [trial.key, ObjectKeys.notice(Offset(100 + Self.leap))])
        #expect(try self.restore().storedPlan() == trial)
    }

    @Test("includes a topic that the old cluster has stored just before the notice")
    func lateTopic() throws {
        var manifest = try StoredCluster.manifest("late")
        manifest.metadataOffset = 120
        self.cluster.store.observe { [store = self.cluster.store, manifest] _ in
            store.set(manifest.key, to: ByteSlice(manifest.encoded().flatMap(\.array)))
        }
        let summary = try self.restore().summary(of: try self.begin())
        #expect(
            [summary.cloudTopics, summary.tieredTopics, summary.localTopics] == [
                ["cloud"], ["late", "tiered"], ["local"],
            ])
        #expect(summary.clusterID == "old-cluster" && summary.offsetCount == 2)
    }

    @Test("begins beyond the notices of the old cluster, and beyond a restored cluster that has made no backup")
    func offsetsOfPlans() throws {
        self.cluster.put(ObjectKeys.notice(500), [])
        let plans = [try self.begin(), try self.begin()]
        #expect(plans.map(\.metadataOffset.rawValue) == [500 + Self.leap, 500 + 2 * Self.leap])
        #expect(plans.map(\.metadataEpoch) == [100_002, 200_002])
    }

    @Test("drops the configs that name brokers of the old cluster")
    func configs() throws {
        var image = MetadataImage()
        for record in try self.begin().records where record.partition == nil {
            try image.apply(try MetadataRecord(decoding: record.value), at: 0, epoch: 0)
        }
        let names = image.configuration(of: .defaultBroker).keys.sorted()
        #expect(names == ["apus.cloud.identity", "apus.cloud.restored.producer.id"])
        #expect(
            StoredCluster.topics.map { image.topic(named: $0)?.partitions[0].replicas } == [
                [1, 2], [2], [1, 2], [2, 1],
            ])
    }

    @Test("uses an older backup in place of a damaged one, and says so")
    func olderBackup() throws {
        let newer = StoredCluster.metadata(at: 200)
        self.cluster.put(newer)
        self.cluster.damage(newer.key)
        let result = try self.restore().begin(brokers: [1], isDryRun: true, now: 6)
        #expect(result.skipped.map(\.key) == [newer.key])
        #expect(result.plan.metadataOffset == Offset(100 + Self.leap))
    }

    @Test("that cannot succeed names the cause, and leaves the old cluster running")
    func refusals() throws {
        let metadata = StoredCluster.metadata().key
        let offsets = try StoredCluster.offsets().key
        let manifest = try StoredCluster.manifest("tiered").key
        let other = StoreIdentity(id: KafkaUUID(high: 9, low: 9), clusterID: "other")
        let replaceIdentity: (StoredCluster) -> Void = {
            $0.delete(StoredCluster.identity.key)
            $0.put(other.key, other.encoded())
        }
        let cases: [(brokers: [NodeID], change: (StoredCluster) -> Void, expected: String)] = [
            ([2, 3], { _ in }, "lacks this node, 1"),
            ([1], { $0.delete(StoredCluster.identity.key) }, "is not the store of a cluster"),
            ([1], { $0.damage(StoredCluster.identity.key) }, StoredCluster.identity.key),
            ([1], replaceIdentity, "lacks the identity that its backup of the metadata names"),
            ([1], { $0.delete(metadata) }, "has no backup of the metadata"),
            ([1], { $0.damage(metadata) }, "no backup of the metadata can be read"),
            ([1], { $0.damage(offsets) }, "delete backups/offsets/0000000000/ to give up"),
            ([1], { $0.damage(manifest) }, manifest),
            ([1], { $0.delete(manifest) }, "it has segments, but no manifest"),
        ]
        for (brokers, change, expected) in cases {
            let cluster = try StoredCluster()
            change(cluster)
            let before = cluster.store.keys(prefix: "")
            let failure = Self.failure {
                _ = try self.restore(from: cluster).begin(brokers: brokers, isDryRun: false, now: 6)
            }
            #expect(failure.contains(expected), "\(failure)")
            #expect(cluster.store.keys(prefix: "") == before)
        }
    }

    @Test("gives a node no metadata once its cluster has used the store", arguments: [true, false])
    func started(byBackup: Bool) throws {
        let plan = try self.begin()
        #expect(try !self.restore().hasStarted(plan))
        if byBackup {
            self.cluster.put(StoredCluster.metadata(at: plan.metadataOffset + 1))
        } else {
            self.cluster.put(ObjectKeys.notice(plan.metadataOffset + 1), [])
        }
        #expect(
            Self.failure { _ = try self.restore().hasStarted(plan) }.hasSuffix("begin a new restore with --brokers"))
        #expect(try self.restore(voters: 1...3).hasStarted(plan))
        try self.restore(voters: 1...3).format(with: plan, hasStarted: true)
        #expect(self.files.files(under: "/data/__cluster_metadata-0").isEmpty)
    }

    @Test("formats an empty node with the cluster id, the metadata and the offsets, which survive a power loss")
    func format() throws {
        try self.files.createDirectory("/data")
        try self.files.createDirectory("/data/lost+found")
        try self.files.synchronizeDirectory("/")
        try self.restore().checkDirectories()
        try self.restore().format(with: try self.begin(), hasStarted: false)
        self.files.restartAfterPowerLoss(seed: 1)
        #expect(try FormattedDirectories.read(["/data"], fileSystem: self.files).first?["cluster.id"] == "old-cluster")
        let snapshot = "/data/__cluster_metadata-0/00000001099511627877-0000100002.checkpoint"
        #expect(self.files.content(of: snapshot)?.isEmpty == false)
        let log = ByteSlice(self.files.content(of: "/data/__consumer_offsets-0/00000000000000000000.log") ?? [])
        #expect(RecordBatchSequence(log).map(\.header.nextOffset) == [2])
        #expect(Self.failure { try self.restore().checkDirectories() }.contains("/data is not empty"))
    }

    @Test("keeps a group's offset in a cloud topic, limits it in a tiered one, and drops it in a local one")
    func groupOffsets() throws {
        var found: [String: Offset] = [:]
        for record in try self.begin().records where record.partition != nil {
            let decoded = try GroupRecord.decode(EncodedRecord(key: record.key, value: record.value), producer: nil)
            if case .offset(let key, let value, _) = decoded { found[key.topic] = value?.offset }
        }
        #expect(found == ["cloud": 3, "tiered": 2])
    }
}
