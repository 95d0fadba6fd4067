import Core
import Log
import Tables
import Wire

/// The last rows of keys in one partition for which Debezium has not sent unchanged values. They are written once the former
/// rows of their keys are found. It does no I/O.
///
/// A value comes from the latest earlier row of the key in the same row group that has no omission there. Otherwise it comes from
/// the row that the round replaces in a file. Those files are read one at a time, because the values can be far larger than
/// the round.
final class IncompleteRows {
    private struct Entry {
        let row: Int
        let omission: RowTranslator.Omission
        /// Whether no earlier row group of the round has the key.
        let replacesCommitted: Bool
        /// The row that this one replaces in a file.
        var former: OutputFiles.Place?
        /// For columns of the omission, the row of `buffer` that has the value.
        var sources: [Int32: Int] = [:]
        /// Whether values are missing, and no delete has come between.
        var isOpen = true
    }

    /// Whether a row was written without one of its unchanged values.
    private(set) var lacksValues = false
    private let buffer: RowBuffer
    private let omissions: [Int: RowTranslator.Omission]
    private let partition: TablePartition
    private var entries: [KeyHash.Value: Entry] = [:]

    /// - Parameter buffer: the last row group of the round. It must not change any more.
    init(_ buffer: RowBuffer, omissions: [Int: RowTranslator.Omission], partition: TablePartition) {
        self.buffer = buffer
        self.omissions = omissions
        self.partition = partition
    }

    /// Keeps the last row of a key if it has an omission, and returns whether it does.
    func hold(_ row: Int, of key: KeyHash.Value, after former: OutputFiles.Place?, replacesCommitted: Bool) -> Bool {
        guard let omission = self.omissions[row] else { return false }
        self.entries[key] = Entry(row: row, omission: omission, replacesCommitted: replacesCommitted, former: former)
        return true
    }

    /// Takes values from another row of the buffer. Pass the rows of a key from the last to the first.
    func noteEarlier(_ row: Int, of key: KeyHash.Value, isDelete: Bool) {
        guard var entry = self.entries[key], entry.isOpen else { return }
        let lacked: [Int32] = self.omissions[row]?.columns ?? []
        for id in entry.omission.columns where !isDelete && entry.sources[id] == nil && !lacked.contains(id) {
            entry.sources[id] = row
        }
        entry.isOpen = !isDelete && entry.sources.count < entry.omission.columns.count
        self.entries[key] = entry
    }

    /// Notes a live row of the committed table.
    func noteCommitted(_ place: OutputFiles.Place, of key: KeyHash.Value) {
        if self.entries[key]?.replacesCommitted == true { self.entries[key]?.former = place }
    }

    /// A file with missing values; nil if only `writeRest` remains.
    var nextFile: TableKey? { self.entries.values.compactMap { $0.isOpen ? $0.former?.file : nil }.min() }

    /// Writes the rows that take values from a file.
    func write(from bytes: ByteSlice, of file: TableKey, to output: OutputFiles) throws {
        let waiting: [KeyHash.Value: Entry] = self.entries.filter { $0.value.isOpen && $0.value.former?.file == file }
        let ids: Set<Int32> = Set(waiting.values.flatMap { (entry: Entry) -> [Int32] in entry.omission.columns })
        let reader = try ParquetReader(bytes)
        guard waiting.values.allSatisfy({ ($0.former?.row ?? 0) < reader.rowCount }) else {
            throw TableWait("it has other rows than its manifest says")
        }
        let formerRows = try RowBuffer(fields: self.buffer.fields.filter { ids.contains($0.id) })
        for group in 0..<reader.groupCount {
            let rows: Range<Int> = reader.rows(ofGroup: group)
            let entries: [Entry] = waiting.values.filter { rows.contains($0.former?.row ?? -1) }
            guard !entries.isEmpty else { continue }
            try reader.read(group: group, into: formerRows, isProjection: true)
            try self.write(entries, formerRows: formerRows, firstRow: rows.lowerBound, to: output)
            formerRows.removeAll()
        }
        for key in waiting.keys { self.entries[key] = nil }
    }

    /// Writes the rows that need no file, or whose keys have no former row.
    func writeRest(to output: OutputFiles) throws {
        let entries: [Entry] = Array(self.entries.values)
        self.entries = [:]
        if !entries.isEmpty { try self.write(entries, formerRows: nil, firstRow: 0, to: output) }
    }

    private func write(_ entries: [Entry], formerRows: RowBuffer?, firstRow: Int, to output: OutputFiles) throws {
        let rows = try RowBuffer(fields: self.buffer.fields)
        for entry in entries.sorted(by: { $0.row < $1.row }) {
            func source(of id: Int32) -> (buffer: RowBuffer, row: Int)? {
                guard entry.omission.columns.contains(id) else { return (self.buffer, entry.row) }
                if let row = entry.sources[id] { return (self.buffer, row) }
                guard let formerRows, let former = entry.former else { return nil }
                return (formerRows, former.row - firstRow)
            }
            // Debezium sends a null as it is. So a null here means that the former row has lacked the value too.
            let isComplete: Bool = entry.omission.columns.allSatisfy { (id: Int32) -> Bool in
                guard let found = source(of: id) else { return false }
                return found.buffer.column(id: id)?.isSet(inRow: found.row) == true
            }
            if !isComplete { self.lacksValues = true }
            rows.appendRow { (id: Int32) -> (buffer: RowBuffer, row: Int)? in
                isComplete && entry.omission.notes.contains(id) ? nil : source(of: id)
            }
        }
        try output.write(rows, to: self.partition)
    }
}
