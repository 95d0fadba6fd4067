import Core
import Replicas
import System
import Tables
import Wire

/// Removes the rows of the cuts that a round has found, and takes their positions back in the same commit.
final class RowRemoval: @unchecked Sendable {
    // Unchecked: `TableJob` runs one step at a time, and only steps access the mutable state.

    private let job: TableJob
    private let state: TableState
    private let cuts: [PartitionIndex: TableCut]
    private let output: OutputFiles
    private var proposal: TableProposal
    /// The data files that were not searched yet.
    private var left: [TableFile]

    /// - Parameter cursors: each has a cut.
    static func start(_ job: TableJob, cursors: [PartitionCursor]) {
        job.services.tables.state(of: job.table.id, filesOf: cursors.map(\.partition)) { result in
            job.run {
                let state = try result.get()
                RowRemoval(cursors, state, job).proceed()
            }
        }
    }

    private init(_ cursors: [PartitionCursor], _ state: TableState, _ job: TableJob) {
        let cuts: [TableCut] = cursors.compactMap(\.cut)
        let ranges: [TableRange] = cursors.compactMap(\.range)
        precondition(cuts.count == cursors.count && ranges.count == cursors.count, "each cut has its range")
        self.job = job
        self.state = state
        self.cuts = Dictionary(uniqueKeysWithValues: cuts.map { ($0.partition, $0) })
        self.output = OutputFiles(of: job, generation: state.generation)
        self.proposal = TableProposal(generation: state.generation, ranges: ranges)
        self.left = state.files.filter { (file: TableFile) -> Bool in
            file.key.kind == .rows && cuts.contains { $0.mayConcern(file) }
        }
    }

    /// The positions of the rows in a data file that the cuts remove, in ascending order.
    static func rows(in bytes: ByteSlice, removedBy cuts: [PartitionIndex: TableCut]) throws -> [Int] {
        let reader = try ParquetReader(bytes)
        let columns: [KafkaColumn] = [.partition, .offset, .epoch]
        let buffer = try RowBuffer(fields: columns.map(\.field))
        var rows: [Int] = []
        for group in 0..<reader.groupCount {
            try reader.read(group: group, into: buffer, isProjection: true)
            let firstRow: Int = reader.rows(ofGroup: group).lowerBound
            for row in 0..<buffer.rowCount {
                guard case .int(let partition)? = buffer.columns[0].value(row: row),
                    case .long(let offset)? = buffer.columns[1].value(row: row),
                    case .int(let epoch)? = buffer.columns[2].value(row: row)
                else { throw TableWait("a row lacks its partition, offset or epoch") }
                guard let cut = cuts[PartitionIndex(partition)] else { continue }
                if cut.removes(Offset(offset), in: LeaderEpoch(epoch)) { rows.append(firstRow + row) }
            }
            buffer.removeAll()
        }
        return rows
    }

    private func proceed() {
        guard let file = self.left.popLast() else { return self.finish() }
        self.job.get(file.key) { bytes in
            try Self.rows(in: bytes, removedBy: self.cuts)
        } then: { (rows: [Int]) in
            guard !rows.isEmpty else { return self.proceed() }
            self.job.getDeletes(of: file, among: self.state.files) { former in
                self.proposal.removed += try self.output.delete(
                    rows, of: file, besides: former, at: self.state.location)
                self.proceed()
            }
        }
    }

    private func finish() {
        let files = self.output.take()
        self.proposal.added = files.map(\.file)
        self.job.put(files) { self.job.propose(self.proposal) { self.end() } }
    }

    private func end() {
        for (partition, cut) in self.cuts.sorted(by: { $0.key < $1.key }) {
            self.job.services.tier.services.log.warn(
                "the log was truncated; its table has removed the rows from this offset on, and reads the log again",
                [
                    "partition": LogValue(TopicPartition(topic: self.job.table.name, partition: partition)),
                    "offset": LogValue(cut.offset),
                ])
        }
        self.job.end(.more)
    }
}
