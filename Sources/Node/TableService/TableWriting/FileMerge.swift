import Core
import Tables
import Wire

/// Rewrites the files that the coordinator has chosen, without their deleted rows.
final class FileMerge: @unchecked Sendable {
    // Unchecked: `TableJob` runs one step at a time, and only steps access the mutable state.

    private let job: TableJob
    private let merge: TableMerge
    private let buffer: RowBuffer
    private let output: OutputFiles
    private var left: ArraySlice<TableFile>

    /// Leaves room for one more row group of a round within 32 MiB.
    private static let groupBytesMin = 12 << 20

    static func start(_ job: TableJob) {
        job.services.tables.merge(of: job.table.id) { result in
            job.run {
                guard let merge = try result.get(), !merge.files.isEmpty else { return job.end(.done) }
                try FileMerge(merge, job).proceed()
            }
        }
    }

    private init(_ merge: TableMerge, _ job: TableJob) throws {
        self.job = job
        self.merge = merge
        self.buffer = try RowBuffer(fields: merge.columns.fields)
        self.output = OutputFiles(of: job, generation: merge.generation)
        self.left = ArraySlice(merge.files.filter { $0.key.kind == .rows })
    }

    private func proceed() throws {
        guard let file = self.left.popFirst() else { return try self.finish() }
        self.job.getDeletes(of: file, among: self.merge.files) { self.copy(file, without: $0.rows) }
    }

    private func copy(_ file: TableFile, without deleted: [Int]) {
        self.job.get(file.key) { bytes in
            let reader = try ParquetReader(bytes)
            for group in 0..<reader.groupCount where !self.job.isCancelled {
                try reader.read(group: group, into: self.buffer, without: deleted)
                if self.buffer.byteCount >= Self.groupBytesMin { try self.flush() }
            }
        } then: {
            try self.proceed()
        }
    }

    private func flush() throws {
        guard self.buffer.rowCount > 0 else { return }
        try self.output.write(self.buffer, to: self.merge.files[0].partition)
        self.buffer.removeAll()
    }

    private func finish() throws {
        try self.flush()
        let (job, files) = (self.job, self.output.take())
        let proposal = TableProposal(
            generation: self.merge.generation, added: files.map(\.file), removed: self.merge.files.map(\.key))
        job.put(files) { job.propose(proposal) { job.end(.more) } }
    }
}
