package import Core
package import Messages
import Wire

/// The loss reports in the metadata. They are committed with their elections, and every node has them.
///
/// Each is a config of the broker -1, which Kafka and earlier releases keep without reading it, and which no request can
/// change. The key is `apus.loss.TOPIC_ID.PARTITION.LEADER_EPOCH`. The value is the payload in hexadecimal digits, so it
/// begins with its version.
package struct LossReportStore: Equatable, Sendable {
    /// All configs of `resource` by key. A config that is not a readable report also counts against `countMax`.
    private var configs: [String: Decoded<LossReport>] = [:]
    /// The leader epochs that the keys name. They show an election even if its report is unreadable.
    private var elections: [TopicIDPartition: Set<LeaderEpoch>] = [:]

    package static let resource = ConfigResource.broker(-1)
    /// Keeps the reports below a megabyte of metadata.
    package static let countMax = 1000

    private static let prefix = "apus.loss."
    /// A report that is older than 30 days makes room for any new one.
    private static let protectedMilliseconds: Int64 = 30 * 86_400_000
    /// The longest value of a config in the metadata log.
    private static let valueBytesMax = Int(Int16.max)

    /// A store without reports.
    package init() {}

    /// The reports that this release can read, the newest first.
    package var all: [LossReport] {
        self.configs.values.compactMap(\.value).sorted {
            ($1.time, $0.partition, $1.leaderEpoch) < ($0.time, $1.partition, $0.leaderEpoch)
        }
    }

    package func report(of partition: TopicIDPartition, leaderEpoch: LeaderEpoch) -> LossReport? {
        self.configs[Self.key(partition, leaderEpoch)]?.value
    }

    /// The reports of a partition, in ascending order of their leader epochs.
    package func reports(of partition: TopicIDPartition) -> [LossReport] {
        guard let epochs = self.elections[partition] else { return [] }
        return epochs.sorted().compactMap { self.report(of: partition, leaderEpoch: $0) }
    }

    /// The leader epoch of a partition's last report, readable or not; -1 if there is none.
    package func lastElection(of partition: TopicIDPartition) -> LeaderEpoch {
        self.elections[partition]?.max() ?? .unknown
    }

    /// Whether reports may have been dropped for lack of room.
    package var isFull: Bool { self.configs.count >= Self.countMax }

    /// Whether a partition has no report, and none can have been dropped.
    package func provesNoElection(of partition: TopicIDPartition) -> Bool {
        !self.isFull && self.elections[partition] == nil
    }

    /// The record that stores a report, or replaces it; nil if it has too many replicas for a record.
    package static func record(_ report: LossReport) -> ConfigRecord? {
        let value = report.hexadecimal
        return value.utf8.count > self.valueBytesMax ? nil : self.resource.record(key: self.key(report), value: value)
    }

    /// The records that add reports, and delete others beyond `countMax`. Recent alarming reports are kept first, then
    /// the newer ones. Within a minute the stored ones stay, so that a large outage does not rewrite them all the time.
    package func records(adding added: [LossReport]) -> [ConfigRecord] {
        guard self.configs.count + added.count > Self.countMax, let now = added.map(\.time).max() else {
            return added.compactMap(Self.record)
        }
        func rank(_ report: LossReport?, isStored: Bool) -> (Int, Int64, Int) {
            // The report of a later release cannot be judged, so it stays.
            guard let report else { return (2, 0, 1) }
            // The schema registry learns from its report that it must not hand out the next ids again.
            if report.topic == InternalTopic.schemas, now - report.time < Self.protectedMilliseconds {
                return (2, 0, 1)
            }
            let isProtected = report.isAlarming && now - report.time < Self.protectedMilliseconds
            return (isProtected ? 1 : 0, report.time.rawValue / 60_000, isStored ? 1 : 0)
        }
        var entries = self.configs.map { key, decoded in (key: key, rank: rank(decoded.value, isStored: true)) }
        entries += added.map { (key: Self.key($0), rank: rank($0, isStored: false)) }
        entries.sort { $0.rank == $1.rank ? $0.key < $1.key : $0.rank > $1.rank }
        let dropped = Set(entries.dropFirst(Self.countMax).map(\.key))
        let deleted = dropped.filter { self.configs[$0] != nil }.sorted()
        let kept = added.filter { !dropped.contains(Self.key($0)) }
        return deleted.map { Self.resource.record(key: $0, value: nil) } + kept.compactMap(Self.record)
    }

    /// Replays a config of `resource`. A nil text deletes the config.
    mutating func set(_ key: String, to text: String?) {
        self.configs[key] = text.map(Decoded<LossReport>.init(hexadecimal:))
        guard let (partition, epoch) = Self.election(named: key) else { return }
        var epochs = self.elections[partition] ?? []
        if text == nil { epochs.remove(epoch) } else { epochs.insert(epoch) }
        self.elections[partition] = epochs.isEmpty ? nil : epochs
    }

    private static func key(_ report: LossReport) -> String { self.key(report.partition, report.leaderEpoch) }

    private static func key(_ partition: TopicIDPartition, _ leaderEpoch: LeaderEpoch) -> String {
        "\(self.prefix)\(partition.topicID).\(partition.partition).\(leaderEpoch)"
    }

    /// The inverse of `key`; nil for the key of another config.
    private static func election(named key: String) -> (TopicIDPartition, LeaderEpoch)? {
        let parts = key.dropFirst(self.prefix.count).split(separator: ".")
        guard parts.count == 3, let topic = KafkaUUID(String(parts[0])), let index = Int32(parts[1]),
            let epoch = Int32(parts[2])
        else { return nil }
        let partition = TopicIDPartition(topicID: TopicID(topic), partition: PartitionIndex(index))
        return key == self.key(partition, LeaderEpoch(epoch)) ? (partition, LeaderEpoch(epoch)) : nil
    }
}
