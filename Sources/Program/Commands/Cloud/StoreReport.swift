import Configuration
import Core
import Operations
import System
import Wire

/// The output of `apus cloud status`.
struct StoreReport {
    let name: String
    let inventory: StoreInventory
    let topics: [StoreInventory.Topic]
    /// Of the metadata; nil if there is none.
    let backupTime: Timestamp?

    func lines(byPartition: Bool) -> [String] {
        let writeAheadLogs = self.inventory.writeAheadLogs.values.joined()
        let head = [
            "Store:       \(self.name)", "Cluster:     \(self.clusterIDs.joined(separator: ", "))",
            "Objects:     \(self.inventory.objectCount), \(AdminOutput.size(self.inventory.byteCount))",
            "Write-ahead: \(AdminOutput.counted(writeAheadLogs.count, "object")) in "
                + "\(AdminOutput.counted(self.inventory.writeAheadLogs.count, "stream")), \(AdminOutput.size(self.writeAheadBytes))",
            "Last backup: \(self.backupTime.map { "\(UTCTime($0))" } ?? "none")",
        ]
        guard !self.topics.isEmpty else { return head }
        let note = ["", "The latest records of cloud topics are in the write-ahead objects, and not in this table."]
        return head + [""]
            + (byPartition ? self.partitionTable : self.topicTable).text.split(separator: "\n").map(String.init)
            + (writeAheadLogs.isEmpty ? [] : note)
    }

    var json: JSONValue {
        .object([
            "store": .string(self.name), "clusterIds": .array(self.clusterIDs.map { .string($0) }),
            "objects": AdminOutput.json(count: self.inventory.objectCount), "bytes": .integer(self.inventory.byteCount),
            "streams": AdminOutput.json(count: self.inventory.writeAheadLogs.count),
            "streamBytes": .integer(self.writeAheadBytes),
            "lastBackup": AdminOutput.json(text: self.backupTime.map { "\(UTCTime($0))" }),
            "topics": .array(self.topics.map(Self.json)), "damage": Self.json(self.inventory.damage),
        ])
    }

    static func json(_ damage: [DamagedObject]) -> JSONValue {
        .array(damage.map { .object(["key": .string($0.key), "reason": .string($0.reason)]) })
    }

    private var clusterIDs: [String] { Set(self.inventory.identities.map(\.clusterID)).sorted() }

    private var writeAheadBytes: Int64 {
        self.inventory.writeAheadLogs.values.joined().reduce(0) { $0.addingClamped(Int64($1.size)) }
    }

    private var topicTable: TextTable {
        var table = TextTable([
            .init("Topic"), .init("Id"), .init("Kind"), .init("Partitions", .right), .init("Segments", .right),
            .init("Size", .right),
        ])
        for topic in self.topics {
            let manifests = topic.partitions.map(\.manifest)
            table.add([
                topic.newest.topic, "\(topic.id)", Self.kind(of: topic), "\(manifests.count)",
                "\(manifests.reduce(0) { $0 + $1.segments.count })",
                AdminOutput.size(manifests.reduce(Int64(0)) { $0 + $1.byteCount }),
            ])
        }
        return table
    }

    private var partitionTable: TextTable {
        var table = TextTable([
            .init("Topic"), .init("Partition", .right), .init("Epoch", .right), .init("Start", .right),
            .init("End", .right),
            .init("Segments", .right), .init("Size", .right),
        ])
        for manifest in self.topics.flatMap(\.partitions).map(\.manifest) {
            table.add([
                manifest.topic, "\(manifest.partition.partition)", "\(manifest.id.epoch)", "\(manifest.logStartOffset)",
                "\(manifest.endOffset)", "\(manifest.segments.count)", AdminOutput.size(manifest.byteCount),
            ])
        }
        return table
    }

    private static func kind(of topic: StoreInventory.Topic) -> String { topic.isCloud ? "cloud" : "tiered" }

    private static func json(_ topic: StoreInventory.Topic) -> JSONValue {
        let partitions = topic.partitions.map(\.manifest).map { manifest in
            JSONValue.object([
                "partition": AdminOutput.json(manifest.partition.partition),
                "leaderEpoch": AdminOutput.json(manifest.id.epoch),
                "startOffset": AdminOutput.json(manifest.logStartOffset),
                "endOffset": AdminOutput.json(manifest.endOffset),
                "segments": AdminOutput.json(count: manifest.segments.count), "bytes": .integer(manifest.byteCount),
            ])
        }
        return .object([
            "topic": .string(topic.newest.topic), "id": .string("\(topic.id)"), "kind": .string(Self.kind(of: topic)),
            "partitions": .array(partitions),
        ])
    }
}
