package import ApusCore
import BrokerReports
package import ClusterMetadata
package import KafkaStoredMessages

/// The loss reports in the metadata. They are committed with their elections, and every node has them.
///
/// Each is a config of the broker -1, which Kafka and earlier releases keep without reading it, and which no request can
/// change. The key is `apus.loss.TOPIC_ID.PARTITION.LEADER_EPOCH`. The value is the payload in hexadecimal digits, so it
/// begins with its version.
package enum LossReportStore {
    package static let resource = ConfigResource.broker(-1)
    /// Keeps the reports below a megabyte of metadata.
    package static let countMax = 1000

    private static let prefix = "apus.loss."
    /// A report that is older than 30 days makes room for any new one.
    private static let protectedMilliseconds: Int64 = 30 * 86_400_000
    /// Limits the lookups for an epoch that is long past.
    private static let epochsMax: Int32 = 1000
    /// The longest value of a config in the metadata log.
    private static let valueBytesMax = Int(Int16.max)

    /// The reports that this release can read, the newest first.
    package static func all(in image: MetadataImage) -> [LossReport] {
        (image.configurations[self.resource] ?? [:]).values.compactMap(LossReport.init(hexadecimal:)).sorted {
            ($1.time, $0.partition, $1.leaderEpoch) < ($0.time, $1.partition, $0.leaderEpoch)
        }
    }

    package static func report(
        of partition: TopicIDPartition, leaderEpoch: LeaderEpoch, in image: MetadataImage
    ) -> LossReport? {
        image.configurations[self.resource]?[self.key(partition, leaderEpoch)].flatMap(LossReport.init(hexadecimal:))
    }

    /// The reports of a partition's elections after `epoch`, in ascending order.
    package static func reports(of partition: TopicIDPartition, after epoch: LeaderEpoch, in image: MetadataImage)
        -> [LossReport]
    {
        guard image.configurations[self.resource] != nil, let current = image.partition(partition)?.leaderEpoch,
            current > epoch, current >= 0
        else { return [] }
        return (max(epoch.rawValue + 1, current.rawValue - self.epochsMax)...current.rawValue).compactMap {
            self.report(of: partition, leaderEpoch: LeaderEpoch($0), in: image)
        }
    }

    /// Whether a report waits for a broker, whose log may then have the only copy of lost records.
    package static func awaits(_ broker: NodeID, for partition: TopicIDPartition, in image: MetadataImage) -> Bool {
        self.reports(of: partition, after: .unknown, in: image).contains { report in
            report.replicas.contains { $0.id == broker && report.awaits($0) }
        }
    }

    /// Whether a partition has no report, and none can have been dropped for lack of room.
    package static func provesNoElection(of partition: TopicIDPartition, in image: MetadataImage) -> Bool {
        image.configurations[self.resource]?.count ?? 0 < self.countMax
            && self.lastElections(in: image)[partition] == nil
    }

    /// The record that stores a report, or replaces it; nil if it has too many replicas for a record.
    package static func record(_ report: LossReport) -> ConfigRecord? {
        let value = report.hexadecimal
        return value.utf8.count > self.valueBytesMax ? nil : self.record(self.key(report), value)
    }

    /// The records that add reports, and delete others beyond `countMax`. Recent alarming reports are kept first, then
    /// the newer ones. Within a minute the stored ones stay, so that a large outage does not rewrite them all the time.
    package static func records(adding added: [LossReport], to image: MetadataImage) -> [ConfigRecord] {
        let stored = image.configurations[self.resource] ?? [:]
        guard stored.count + added.count > self.countMax, let now = added.map(\.time).max() else {
            return added.compactMap { self.record($0) }
        }
        func rank(_ report: LossReport?, isStored: Bool) -> (Int, Int64, Int) {
            // The report of a later release cannot be judged, so it stays.
            guard let report else { return (2, 0, 1) }
            // The schema registry learns from its report that it must not hand out the next ids again.
            if report.topic == InternalTopic.schemas, now - report.time < self.protectedMilliseconds {
                return (2, 0, 1)
            }
            let isProtected = report.isAlarming && now - report.time < self.protectedMilliseconds
            return (isProtected ? 1 : 0, report.time.rawValue / 60_000, isStored ? 1 : 0)
        }
        var entries = stored.map { (key: $0.key, rank: rank(LossReport(hexadecimal: $0.value), isStored: true)) }
        entries += added.map { (key: self.key($0), rank: rank($0, isStored: false)) }
        entries.sort { $0.rank == $1.rank ? $0.key < $1.key : $0.rank > $1.rank }
        let dropped = Set(entries.dropFirst(self.countMax).map(\.key))
        return dropped.filter { stored[$0] != nil }.sorted().map { self.record($0, nil) }
            + added.filter { !dropped.contains(self.key($0)) }.compactMap { self.record($0) }
    }

    /// The leader epoch of the last report of each partition. Reads only the keys.
    package static func lastElections(in image: MetadataImage) -> [TopicIDPartition: LeaderEpoch] {
        var epochs: [TopicIDPartition: LeaderEpoch] = [:]
        for key in (image.configurations[self.resource] ?? [:]).keys where key.hasPrefix(self.prefix) {
            let parts = key.dropFirst(self.prefix.count).split(separator: ".")
            guard parts.count == 3, let topic = KafkaUUID(String(parts[0])), let index = Int32(parts[1]),
                let epoch = Int32(parts[2])
            else { continue }
            let partition = TopicIDPartition(topicID: TopicID(topic), partition: PartitionIndex(index))
            epochs[partition] = max(epochs[partition] ?? .unknown, LeaderEpoch(epoch))
        }
        return epochs
    }

    private static func key(_ report: LossReport) -> String { self.key(report.partition, report.leaderEpoch) }

    private static func key(_ partition: TopicIDPartition, _ leaderEpoch: LeaderEpoch) -> String {
        "\(self.prefix)\(partition.topicID).\(partition.partition).\(leaderEpoch)"
    }

    private static func record(_ key: String, _ value: String?) -> ConfigRecord {
        var record = ConfigRecord()
        record.resourceType = self.resource.kind.rawValue
        record.resourceName = self.resource.name
        record.name = key
        record.value = value
        return record
    }
}

extension MetadataDelta {
    /// Whether the configs of a broker or their defaults have changed. Loss reports are not such configs.
    package var hasChangedBrokerConfigurations: Bool {
        self.changedConfigurations.contains { $0.kind == .broker && $0 != LossReportStore.resource }
    }
}
