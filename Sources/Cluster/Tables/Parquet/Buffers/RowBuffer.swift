/// Rows in memory, stored by column. The columns of a row may be set in any order; the others are null.
///
/// The caller limits the size with `byteCount`.
package final class RowBuffer {
    package let fields: [ColumnField]
    /// The columns of `fields`.
    package let columns: [Column]
    let root: Occurrences
    private let all: [Column]
    private let requiredColumns: [Column]
    private let byID: [Int32: Column]
    /// The elements of each list and map, with the number of columns in which an element takes a level.
    private let lists: [(elements: Occurrences, columnCount: Int)]

    /// Throws `invalidSchema` for invalid types, repeated ids and nesting beyond `ColumnField.depthMax`.
    package init(fields: [ColumnField]) throws(ParquetError) {
        try ColumnField.validate(fields)
        let root = Occurrences(parent: nil)
        let columns: [Column] = fields.map { Column(field: $0, parent: root) }
        let all: [Column] = columns.flatMap { $0.flattened }
        var lists: [(elements: Occurrences, columnCount: Int)] = []
        for column in all {
            if let elements = column.elements { lists.append((elements, column.flattened.count - 1)) }
        }
        self.fields = fields
        self.columns = columns
        self.root = root
        self.all = all
        self.requiredColumns = all.filter { $0.field.isRequired }
        self.byID = Dictionary(uniqueKeysWithValues: all.map { ($0.field.id, $0) })
        self.lists = lists
    }

    /// The column of a field at any depth.
    package func column(id: Int32) -> Column? { self.byID[id] }

    /// The number of ended rows.
    package var rowCount: Int { self.root.count - (self.root.isRowOpen ? 1 : 0) }

    /// At least the memory in use, and the levels that a file needs for the elements of lists. It visits every column.
    package var byteCount: Int {
        var size = 4 * self.root.count
        for column in self.all { size += 4 * column.own.count + column.values.byteCount }
        for list in self.lists { size += (4 + list.columnCount) * list.elements.count }
        return size
    }

    /// Opens a row in which all columns are null.
    package func beginRow() {
        precondition(!self.root.isRowOpen)
        self.root.owners.append(Int32(self.root.count))
        self.root.isRowOpen = true
    }

    /// Ends the open row. If a required value is missing, it cancels the row and throws `invalidValue`.
    package func endRow() throws(ParquetError) {
        precondition(self.root.isRowOpen)
        for column in self.requiredColumns where column.own.count != column.parent.count {
            self.cancelRow()
            throw column.field.failure(.invalidValue, "is required, but has no value")
        }
        self.root.isRowOpen = false
    }

    /// Removes the open row, if there is one.
    package func cancelRow() {
        guard self.root.isRowOpen else { return }
        self.root.owners.removeLast()
        self.root.isRowOpen = false
        for column in self.columns { column.truncate(parentCount: self.root.count) }
    }

    /// Removes all rows. A column frees memory that was mostly unused. Otherwise every column could grow to the size of
    /// a full buffer.
    package func removeAll() {
        self.root.owners.removeAll()
        self.root.isRowOpen = false
        for column in self.all { column.removeAll() }
    }

    /// Copies `rows` in that order, or all rows. It matches columns by id, and widens their values.
    ///
    /// Throws `invalidSchema` without a change if a column of `source` is missing here or does not fit.
    package func append(from source: RowBuffer, rows: [Int]? = nil) throws(ParquetError) {
        try ColumnField.check(source.fields, fit: self.fields, isProjection: false)
        var runs: [Range<Int>] = rows == nil ? [0..<source.rowCount] : []
        for row in rows ?? [] {
            if let last = runs.last, last.upperBound == row {
                runs[runs.count - 1] = last.lowerBound..<row + 1
            } else {
                runs.append(row..<row + 1)
            }
        }
        self.append(from: source, runs: runs)
    }

    /// Adds a row whose columns come from several buffers. `source` gets the id of each column at the top level, and
    /// returns nil for null. The field must be the same in the other buffer.
    package func appendRow(from source: (Int32) -> (buffer: RowBuffer, row: Int)?) {
        precondition(!self.root.isRowOpen)
        self.root.owners = Owners(count: self.root.count + 1)
        for column in self.columns {
            guard let (buffer, row) = source(column.field.id) else { continue }
            precondition(buffer !== self && row >= 0 && row < buffer.rowCount)
            column.append(from: buffer, within: [row..<(row + 1)])
        }
    }

    /// The caller has checked that the fields of `source` fit.
    func append(from source: RowBuffer, runs: [Range<Int>]) {
        precondition(source !== self && !self.root.isRowOpen)
        for run in runs {
            precondition(run.lowerBound >= 0 && run.upperBound <= source.rowCount)
            self.root.owners = Owners(count: self.root.count + run.count)
        }
        for column in self.columns { column.append(from: source, within: runs) }
    }
}
