import Core
import Log
import Tables
import Wire

/// Adds the position deletes and the incomplete rows to a round of a keyed table, one partition and one file at a time.
final class RowDeletion: @unchecked Sendable {
    // Unchecked: `TableJob` runs one step at a time, and only steps access the mutable state.

    private let job: TableJob
    private let location: TableLocation
    private let output: OutputFiles
    private let changes: [PartitionIndex: KeyChanges]
    private let keyValues: KeyValues?
    private let keySchemaIDs: [Int32]?
    private let committed: [PartitionIndex?: [TableFile]]
    private let written: [PartitionIndex?: [TableFile]]
    private let completion: @Sendable (TableProposal) -> Void
    private var proposal: TableProposal
    private var ranges: ArraySlice<TableRange>
    /// The current partition, and its committed data files that were not searched yet.
    private var partition: TopicIDPartition
    private var left: [TableFile] = []
    /// The rows of the current file with a changed key.
    private var found: [(row: Int, key: KeyHash.Value)] = []
    /// Those of the current partition, until they are written.
    private var incomplete: IncompleteRows?

    /// Further partitions are left to the next round, so that the coordinator accepts the proposal.
    private static let fileCountMax = 2000
    /// Delete files are uploaded when they take this much memory.
    private static let pendingBytesMax = 8 << 20

    /// - Parameters:
    ///   - round: has the ranges and the data files.
    ///   - keySchemaIDs: the schemas that `rows.keyValues` can find.
    ///   - state: has the files of the partitions with changes.
    ///   - completion: runs as a step, when all files of the proposal are in the store.
    init(
        _ round: TableProposal, rows: RoundRows, keySchemaIDs: [Int32]?, state: TableState, output: OutputFiles,
        job: TableJob, completion: @escaping @Sendable (TableProposal) -> Void
    ) {
        self.job = job
        self.location = state.location
        self.output = output
        self.changes = rows.changes
        self.keyValues = rows.keyValues
        self.keySchemaIDs = keySchemaIDs
        self.committed = Dictionary(grouping: state.files) { $0.partition.kafkaPartition }
        self.written = Dictionary(grouping: round.added) { $0.partition.kafkaPartition }
        self.completion = completion
        self.proposal = TableProposal(generation: round.generation)
        self.proposal.keyForms = round.keyForms
        self.ranges = round.ranges[...]
        self.partition = TopicIDPartition(topicID: job.table.id, partition: 0)
    }

    func proceed() throws {
        guard self.output.byteCount < Self.pendingBytesMax else { return self.upload { try self.proceed() } }
        while self.left.isEmpty {
            if let file = self.incomplete?.nextFile { return self.complete(from: file) }
            try self.incomplete?.writeRest(to: self.output)
            self.incomplete = nil
            guard self.proposal.added.count + self.output.count < Self.fileCountMax, let range = self.ranges.popFirst()
            else { return self.upload { self.completion(self.proposal) } }
            try self.begin(range)
        }
        let (file, keys) = (self.left.removeLast(), self.job.services.keys)
        self.found = []
        if let hashes = keys.hashes(of: file.key, in: self.partition) {
            self.search(hashes, from: 0)
            return self.searched(file)
        }
        self.job.get(file.key) { bytes in
            try keys.read(bytes, of: file, in: self.partition, by: self.keyValues) { self.search($0, from: $1) }
        } then: {
            self.searched(file)
        }
    }

    private func begin(_ range: TableRange) throws {
        self.proposal.ranges.append(range)
        guard let changes = self.changes[range.partition] else { return }
        for file in self.written[range.partition] ?? [] {
            self.proposal.added.append(file)
            if let rows = changes.replaced[file.key] {
                try self.output.delete(rows.sorted(), of: file, at: self.location)
            }
        }
        self.partition.partition = range.partition
        self.incomplete = changes.incomplete
        self.left = (self.committed[range.partition] ?? []).filter { $0.key.kind == .rows }
        if changes.isTruncated {
            for file in self.committed[range.partition] ?? [] { self.proposal.removed.append(file.key) }
            self.left = []
        }
        self.job.services.keys.keep(Set(self.left.map(\.key)), of: self.partition, schemaIDs: self.keySchemaIDs)
    }

    private func search(_ hashes: KeyIndex.Hashes, from firstRow: Int) {
        let rows: [Int] = self.changes[self.partition.partition]?.rows(among: hashes, from: firstRow) ?? []
        for row in rows { self.found.append((row, hashes[row - firstRow])) }
    }

    private func searched(_ file: TableFile) {
        guard !self.found.isEmpty else { return self.job.run { try self.proceed() } }
        self.job.getDeletes(of: file, among: self.committed[self.partition.partition] ?? []) { former in
            if let incomplete = self.incomplete {
                let gone = Set(former.rows)
                for (row, key) in self.found where !gone.contains(row) {
                    incomplete.noteCommitted(OutputFiles.Place(file: file.key, row: row), of: key)
                }
            }
            self.proposal.removed += try self.output.delete(
                self.found.map(\.row), of: file, besides: former, at: self.location)
            try self.proceed()
        }
    }

    private func complete(from file: TableKey) {
        self.job.get(file) { bytes in
            try self.incomplete?.write(from: bytes, of: file, to: self.output)
        } then: { _ in
            try self.proceed()
        }
    }

    private func upload(then next: @escaping TableJob.Step) {
        let files = self.output.take()
        self.proposal.added += files.map(\.file)
        self.job.put(files, then: next)
    }
}
