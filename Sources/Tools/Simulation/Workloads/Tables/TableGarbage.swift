import Core
import SimulatedStorage
import Tables

/// The files that the brokers must delete in the end, for all tables that a topic name has had.
struct TableGarbage {
    private let store: ObservedStore
    /// The keys of the table at the last look.
    private var listed: [String] = []
    private var unused: String?
    private var dropped: [(topic: TopicID, key: String)] = []

    /// The snapshots from a clock that was further ahead keep their files for longer than a simulation waits.
    private static let leadMillisecondsMax: Int64 = 5000

    init(_ store: ObservedStore) {
        self.store = store
    }

    /// Describes a file that is left; nil if there is none.
    func complaint(isHeld: (TopicID) -> Bool) -> String? {
        if let key = self.unused { return "the store still has \(key), which the current snapshot does not need" }
        let key: String? = self.dropped.first { !self.store.deletedTableKeys.contains($0.key) && !isHeld($0.topic) }?
            .key
        return key.map { "the store still has \($0), whose topic was deleted" }
    }

    /// - Parameters:
    ///   - needed: the files of the newest snapshot.
    ///   - time: by the coordinator's clock.
    mutating func look(at summary: TableSummary, needed: [TableKey], time: Timestamp) {
        self.listed = self.store.objects.keys(prefix: TableKey.folder(of: summary.metadata.table))
        self.unused = nil
        // The files of both tables stay, for good if the table was frozen meanwhile.
        guard summary.rebuiltKey == nil else { return }
        let lead: Int64 = summary.committedAt.rawValue - time.rawValue
        if summary.snapshotCount > 1, lead > Self.leadMillisecondsMax { return }
        let kept: Set<String> = Set(needed.map { $0.description })
        var others: [String] = self.listed.filter { !kept.contains($0) }
        // One more metadata file stays as a spare.
        if let spare = others.lastIndex(where: { $0.hasSuffix(TableKey.Kind.metadata.rawValue) }) {
            others.remove(at: spare)
        }
        self.unused = others.first
    }

    mutating func topicDeleted(_ topic: TopicID) {
        self.dropped += self.listed.map { (topic, $0) }
        self.listed = []
        self.unused = nil
    }
}
