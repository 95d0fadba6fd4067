import Core
import Operations
import SimulatedStorage
import System
import Testing
import Wire

@Suite("The check and the export of a store")
struct StoreIntegrityTests {
    private static let segment = StoredCluster.segmentKey("tiered", 0)

    /// The keys of the damaged objects.
    private static func check(_ cluster: StoredCluster, _ inventory: StoreInventory, isQuick: Bool) throws -> [String] {
        try StoreIntegrity(inventory.topics, of: inventory, isQuick: isQuick, cluster.session).damage.map(\.key)
    }

    /// The offsets in each exported log after a power loss, and the keys of what they lack.
    private static func export(
        _ cluster: StoredCluster, _ inventory: StoreInventory
    ) throws -> (offsets: [[Int64]], losses: [String]) {
        let files = SimulatedFileSystem()
        let export = try PartitionExport(to: "/export", files: files, session: cluster.session, now: 6)
        let exported = try export.export(inventory.topics.flatMap(\.partitions))
        files.restartAfterPowerLoss(seed: 1)
        let offsets = exported.map { partition in
            let logs = files.files(under: partition.path).filter { $0.hasSuffix(".log") }.sorted()
            let bytes = ByteSlice(logs.flatMap { files.content(of: $0) ?? [] })
            return RecordBatchSequence(bytes).map(\.header.baseOffset.rawValue)
        }
        return (offsets, export.losses.map(\.key))
    }

    @Test("name the same damage, and the export has all other records")
    func damage() throws {
        let third = StoredCluster.writeAheadKey(2)
        let folder = String(third.dropLast(20))
        let all: [Int64] = [0, 1, 2, 3]
        let cases: [(change: (StoredCluster) -> Void, quick: [String], full: [String], offsets: [[Int64]])] = [
            ({ _ in }, [], [], [all, [0, 1]]),
            ({ $0.put("topics/notes.txt", []) }, [], [], [all, [0, 1]]),
            ({ $0.delete(Self.segment) }, [Self.segment], [Self.segment], [all, [1]]),
            ({ $0.put(Self.segment, [RemoteSegment.header]) }, [Self.segment], [Self.segment], [all, [1]]),
            ({ $0.damage(Self.segment) }, [], [Self.segment], [all, [1]]),
            ({ $0.delete(third) }, [], [folder], [[0, 1], [0, 1]]),
            (
                { $0.damage(StoredCluster.writeAheadKey(3)) }, [], [StoredCluster.writeAheadKey(3)],
                [[0, 1, 2], [0, 1]]
            ),
        ]
        for (change, quick, full, offsets) in cases {
            let cluster = try StoredCluster()
            change(cluster)
            let inventory = try StoreInventory(cluster.session)
            let found = try [true, false].map { try Self.check(cluster, inventory, isQuick: $0) }
            #expect(found == [quick, full])
            let exported = try Self.export(cluster, inventory)
            #expect(exported.offsets == offsets && exported.losses == full, "\(exported)")
        }
    }

    @Test("take a segment that retention has removed since the listing for no damage")
    func retention() throws {
        let cluster = try StoredCluster()
        let inventory = try StoreInventory(cluster.session)
        var manifest = try StoredCluster.manifest("tiered")
        manifest.id.number += 1
        manifest.segments.removeFirst()
        manifest.logStartOffset = 1
        cluster.put(manifest.key, manifest.encoded())
        cluster.delete(Self.segment)
        #expect(try Self.check(cluster, inventory, isQuick: false) == [])
        let exported = try Self.export(cluster, inventory)
        #expect(exported.offsets == [[0, 1, 2, 3], [1]] && exported.losses == [])
    }

    @Test("read the next manifest if the leader replaces the listed one")
    func replacedManifest() throws {
        let cluster = try StoredCluster()
        let old = try StoredCluster.manifest("tiered")
        var new = old
        new.id.number += 1
        cluster.store.intercept { [store = cluster.store, new] request, _, _ in
            guard request.subject == old.key else { return false }
            store.set(new.key, to: ByteSlice(new.encoded().flatMap(\.array)))
            store.set(old.key, to: nil)
            return false
        }
        let inventory = try StoreInventory(cluster.session)
        #expect(inventory.damage.isEmpty && inventory.topics.last?.newest == new)
    }

    @Test("write no directory outside the target, and replace none")
    func directories() throws {
        let cluster = try StoredCluster()
        var manifest = try StoredCluster.manifest("../outside")
        manifest.segments = []
        cluster.put(manifest.key, manifest.encoded())
        let partitions = try StoreInventory(cluster.session).topics.flatMap(\.partitions)
        let export = try PartitionExport(to: "/export", files: SimulatedFileSystem(), session: cluster.session, now: 6)
        let invalid = DamagedObject(key: manifest.key, reason: "the name of its topic is invalid")
        #expect(throws: StoreFailure("\(invalid)")) { try export.export(partitions) }
        #expect(try export.export([partitions[1]]).map(\.offsets) == [0..<4])
        #expect(throws: StoreFailure("/export/cloud-0 exists; export to another directory")) {
            try export.export([partitions[1]])
        }
    }

    @Test("leave no partition directory after an interruption, and can be repeated")
    func interrupted() throws {
        let cluster = try StoredCluster()
        let files = SimulatedFileSystem()
        let partitions = try StoreInventory(cluster.session).topics.flatMap(\.partitions)
        let export = try PartitionExport(to: "/export", files: files, session: cluster.session, now: 6)
        cluster.store.faults.isDown = true
        #expect(throws: StoreFailure.self) { try export.export(partitions) }
        #expect(!files.files(under: "/export").contains { $0.hasPrefix("/export/cloud-0/") })
        cluster.store.faults.isDown = false
        #expect(try export.export(partitions).first?.offsets == 0..<4)
        #expect(files.files(under: "/export/cloud-0.incomplete") == [])
    }

    @Test("report a store that is down after three attempts")
    func down() throws {
        let cluster = try StoredCluster()
        cluster.store.faults.isDown = true
        let error = #expect(throws: StoreFailure.self) { try cluster.session.get(Self.segment) }
        #expect(error?.description.hasPrefix("cannot use the store simulated: \(Self.segment)") == true)
        #expect(cluster.session.store.status[.get].failures == 3)
    }
}
