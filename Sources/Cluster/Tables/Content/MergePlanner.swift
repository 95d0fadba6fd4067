import Core
import Metadata

/// Chooses files to merge, and gives each to one broker at a time.
///
/// A size class has the files whose numbers of rows have as many digits in base 32, and 32 of them make a file of a higher
/// class. So a row is written again once for each 32-fold growth of its file.
struct MergePlanner: Sendable {
    /// When the files that brokers are merging are offered again. Until then, a merge that fails does not block others.
    private var leases: [TableKey: Instant] = [:]

    private static let fileCountMax = 64
    private static let growth = 32
    /// For keyed tables, where each file may need a new delete file in each round, and for tiny files.
    private static let eagerGrowth = 8
    /// Writing such a file again costs less than the metadata of its commit.
    private static let tinyBytes: Int64 = 16 << 10
    /// Leaves room below the 64 MiB of a file, if the rows compress worse together.
    private static let bytesMax: Int64 = 48 << 20
    private static let leaseTime = Interval.seconds(300)
    /// A table partition without a new file in this many snapshots, such as yesterday's, has its small files merged.
    private static let quietSnapshotCount: Int64 = 100
    private static let smallBytes: Int64 = 4 << 20

    mutating func release(_ keys: [TableKey]) {
        for key in keys { self.leases[key] = nil }
    }

    /// The files of a keyed table go to the leader of their partition only, which has their index.
    mutating func next(in content: TableContent, of topic: TopicImage, for broker: NodeID, now: Instant) -> TableMerge?
    {
        self.leases = self.leases.filter { $0.value > now }
        let isKeyed = content.ledger.isKeyed
        var partitions: [TablePartition: [TableContent.File]] = [:]
        for (key, entry) in content.files where key.kind == .rows && self.leases[key] == nil {
            guard entry.file.byteCount <= Self.bytesMax / 2 || Self.isSparse(entry.file, in: content) else { continue }
            guard !isKeyed || entry.owner.flatMap({ topic[$0]?.leader }) == broker else { continue }
            partitions[entry.file.partition, default: []].append(entry)
        }
        let choices = partitions.values.compactMap { Self.choose(from: $0, in: content) }
        guard let files = choices.max(by: { ($0.count, $1[0].key) < ($1.count, $0[0].key) }) else { return nil }
        for file in files { self.leases[file.key] = now + Self.leaseTime }
        return content.merge(of: files)
    }

    /// Whether a third of the rows are deleted.
    private static func isSparse(_ file: TableFile, in content: TableContent) -> Bool {
        guard let deletes = content.deleteFile(of: file.key) else { return false }
        return deletes.rowCount > (file.rowCount - 1) / 3
    }

    /// At least one file of a table partition, or nil.
    private static func choose(from entries: [TableContent.File], in content: TableContent) -> [TableFile]? {
        let ordered = entries.sorted { ($0.sequenceNumber, $0.file.key) < ($1.sequenceNumber, $1.file.key) }
        let files = ordered.map { $0.file }
        let sparse = files.filter { Self.isSparse($0, in: content) }
        guard sparse.isEmpty else { return Self.fitting(sparse) }
        let growth = content.ledger.isKeyed ? Self.eagerGrowth : Self.growth
        let classes = Dictionary(grouping: files) { String($0.rowCount, radix: growth).utf8.count }
        for (_, similar) in classes.sorted(by: { $0.key < $1.key }) {
            let chosen = Self.fitting(similar)
            if chosen.count >= growth || chosen.count < similar.count { return chosen }
        }
        let tiny = files.filter { $0.byteCount < Self.tinyBytes }
        guard tiny.count < Self.eagerGrowth else { return Self.fitting(tiny) }
        let small = files.filter { $0.byteCount < Self.smallBytes }
        guard small.count > 2, let newest = ordered.last,
            newest.sequenceNumber <= content.metadata.lastSequenceNumber - Self.quietSnapshotCount
        else { return nil }
        return Self.fitting(small)
    }

    /// The first file, and as many of the next ones as a merge takes.
    private static func fitting(_ files: [TableFile]) -> [TableFile] {
        var chosen: [TableFile] = []
        var byteCount: Int64 = 0
        for file in files.prefix(Self.fileCountMax) {
            byteCount = byteCount.addingClamped(file.byteCount)
            guard chosen.isEmpty || byteCount <= Self.bytesMax else { break }
            chosen.append(file)
        }
        return chosen
    }
}
