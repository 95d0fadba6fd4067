import ApusCore
import ClusterMetadata
import Iceberg
import SimulatedStorage
import Tables

/// The files that the brokers must delete in the end, for all tables that a topic name has had.
///
/// An idle table is not swept. So a file counts only if records have followed it, or if its topic was deleted.
struct TableGarbage {
    private let store: ObservedStore
    /// The keys of the table and the ends of its logs at the last look.
    private var listed: [String] = []
    private var ends: [Offset] = []
    /// The keys from before the last records, and the generation of that time.
    private var due: [String] = []
    private var generation: Int64 = 0
    private var unused: String?
    private var dropped: [String] = []

    /// Snapshots that outlive so many generations are from a clock that was ahead, and keep their files.
    private static let generationCountMax: Int64 = 10

    init(_ store: ObservedStore) {
        self.store = store
    }

    /// Describes a file that is left; nil if there is none.
    var complaint: String? {
        if let key = self.unused { return "the store still has \(key), which the current snapshot does not need" }
        let key: String? = self.dropped.first { !self.store.deletedTableKeys.contains($0) }
        return key.map { "the store still has \($0), whose topic was deleted" }
    }

    /// - Parameter needed: the files of the newest snapshot.
    mutating func look(at summary: TableSummary, of topic: TopicImage, needed: [TableKey], in memory: ClusterMemory) {
        let ids: [TopicIDPartition] = topic.partitionIndexes.map { TopicIDPartition(topicID: topic.id, partition: $0) }
        let current: [Offset] = ids.map { memory.committedEnd($0) }
        if current != self.ends {
            self.due = self.listed
            self.generation = summary.metadata.generation
        }
        self.ends = current
        self.listed = self.store.objects.keys(prefix: TableKey.folder(of: topic.id.uuid))
        self.unused = nil
        if summary.snapshotCount > 1, summary.metadata.generation > self.generation + Self.generationCountMax { return }
        // The last records never reach a frozen table, and an unclean election may have lost them.
        guard memory.metadata.tableConfig(ofTopic: topic.name).isOn, ids.allSatisfy({ memory.forks[$0] == nil }) else {
            return
        }
        let kept: Set<String> = Set(needed.map { $0.description })
        let deleted = self.store.deletedTableKeys
        self.unused = self.due.first { !kept.contains($0) && !deleted.contains($0) }
    }

    mutating func topicDeleted() {
        self.dropped += self.listed
        self.listed = []
        self.due = []
        self.unused = nil
    }
}
