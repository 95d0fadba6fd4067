package import Core
package import Tables

/// A few rows of a table, for people.
package struct TableSample: Sendable {
    package let fields: [ColumnField]
    /// The excerpt of each field; nil for null.
    package private(set) var rows: [[String?]] = []

    package init(fields: [ColumnField]) { self.fields = fields }

    package var isFull: Bool { self.rows.count >= TableMerge.sampleCount }

    /// Returns the sample with the first rows of a data file that its delete file leaves. Throws if a file is damaged.
    package func adding(_ bytes: ByteSlice, of file: TableFile, deletes: ByteSlice?) throws -> TableSample {
        let deleted: [Int] = try deletes.map { try OutputFiles.deletedRows(in: $0, of: file) } ?? []
        let reader = try ParquetReader(bytes)
        var sample = self
        for group in 0..<reader.groupCount where !sample.isFull {
            let buffer = try RowBuffer(fields: self.fields)
            try reader.read(group: group, into: buffer, without: deleted)
            for row in 0..<min(buffer.rowCount, TableMerge.sampleCount - sample.rows.count) {
                sample.rows.append(buffer.columns.map { $0.excerpt(at: row) })
            }
        }
        return sample
    }
}
