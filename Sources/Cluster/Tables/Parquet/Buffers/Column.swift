import Core

/// One field of a `RowBuffer`.
///
/// A setter writes to the current parent: the open row, the struct that was opened in it, or the last element of a list
/// or map. It replaces an earlier value there. A setter that throws changes nothing.
package final class Column {
    package let field: ColumnField
    /// The columns of `field.type.children`.
    package let children: [Column]
    let parent: Occurrences
    let own: Occurrences
    /// Nil unless this is a list or a map.
    let elements: Occurrences?
    let values: PlainValues
    private let isText: Bool

    init(field: ColumnField, parent: Occurrences) {
        let own = Occurrences(parent: parent, isOptional: !field.isRequired)
        let elements: Occurrences?
        switch field.type {
        case .list, .map: elements = Occurrences(parent: own, isRepeated: true)
        default: elements = nil
        }
        let inner = elements ?? own
        self.field = field
        self.children = field.type.children.map { Column(field: $0, parent: inner) }
        self.parent = parent
        self.own = own
        self.elements = elements
        self.values = PlainValues(type: field.type)
        self.isText = field.type == .string
    }

    /// Whether the current parent has a value in this column.
    package var isSet: Bool { self.own.isCurrent }

    /// Whether all rows are null.
    package var isEmpty: Bool { self.own.count == 0 }

    /// Sets a boolean.
    package func setBoolean(_ value: Bool) {
        self.begin(.boolean)
        self.values.append(boolean: value)
    }

    /// Sets an int, a date or a long.
    package func setInt(_ value: Int32) {
        if self.values.physical == .int64 {
            self.setLong(Int64(value))
            return
        }
        self.begin(.int32)
        self.values.append(bits32: UInt32(bitPattern: value))
    }

    /// Sets a long, a time or a timestamp.
    package func setLong(_ value: Int64) {
        self.begin(.int64)
        self.values.append(bits64: UInt64(bitPattern: value))
    }

    /// Sets a float or a double.
    package func setFloat(_ value: Float) {
        if self.values.physical == .double {
            self.setDouble(Double(value))
            return
        }
        self.begin(.float)
        self.values.append(bits32: value.bitPattern)
    }

    /// Sets a double.
    package func setDouble(_ value: Double) {
        self.begin(.double)
        self.values.append(bits64: value.bitPattern)
    }

    /// Sets the unscaled value of a decimal. Throws `invalidValue` if it exceeds the precision.
    package func setDecimal(_ value: Int128) throws(ParquetError) {
        precondition(self.values.decimalMax != 0)
        guard value.magnitude <= self.values.decimalMax.magnitude else {
            throw self.field.failure(.invalidValue, "cannot hold a decimal with so many digits")
        }
        self.begin(self.values.physical)
        self.values.append(decimal: value)
    }

    /// Like `setDecimal(_:)`, from two's complement of any length.
    package func setDecimal(bigEndian bytes: UnsafeRawBufferPointer) throws(ParquetError) {
        try self.setDecimal(PlainValues.integer(bigEndian: bytes))
    }

    /// Sets a string, a binary or a fixed. Throws `invalidValue` for invalid UTF-8 or a wrong length.
    package func setBytes(_ bytes: UnsafeRawBufferPointer) throws(ParquetError) {
        let width = self.values.width
        if self.isText, !bytes.isUTF8 {
            throw self.field.failure(.invalidValue, "cannot hold a string that is not UTF-8")
        }
        guard width == 0 || width == bytes.count else {
            throw self.field.failure(.invalidValue, "takes \(width) bytes, not \(bytes.count)")
        }
        self.begin(width == 0 ? .bytes : .fixed)
        self.values.append(bytes: bytes)
    }

    /// Sets a string or a binary.
    package func setString(_ value: String) {
        self.begin(.bytes)
        var text = value
        text.withUTF8 { self.values.append(bytes: UnsafeRawBufferPointer($0)) }
    }

    /// Sets an empty struct, list or map, unless one is set. A struct must be open before its fields are set.
    package func open() {
        if !self.isSet { self.begin(.group) }
    }

    /// Opens a list or a map, and adds an element, which becomes the current parent of `children`.
    package func addElement() {
        guard let elements = self.elements else { preconditionFailure("only lists and maps have elements") }
        self.open()
        elements.owners.append(Int32(self.own.count - 1))
    }

    /// Removes what is set in the current parent.
    package func setNull() {
        if self.isSet { self.truncate(parentCount: self.parent.count - 1) }
    }

    /// The values of a primitive column in the open row, as in `PlainValues`. The memory is valid until the buffer changes.
    package var encodedInOpenRow: UnsafeRawBufferPointer {
        precondition(self.children.isEmpty)
        let start = self.values.position(of: self.own.countBeforeOpenRow)
        return UnsafeRawBufferPointer(rebasing: self.values.encoded[start...])
    }

    /// The value of a primitive column outside of lists and maps; nil for null.
    package func value(row: Int) -> ColumnValue? {
        self.index(of: row, in: self.own).map { self.values.value(at: $0) }
    }

    /// Whether a row has a value in a column at the top level.
    package func isSet(inRow row: Int) -> Bool { !self.own.range(within: row..<(row + 1)).isEmpty }

    /// Like `value(row:)` for a string, a binary or a fixed. The memory is valid until the buffer changes.
    package func bytes(row: Int) -> UnsafeRawBufferPointer? {
        self.index(of: row, in: self.own).map { self.values.bytes(at: $0) }
    }

    /// This column and all below it, in the order of a file.
    var flattened: [Column] {
        var columns: [Column] = [self]
        for child in self.children { columns += child.flattened }
        return columns
    }

    /// Removes the values of this column alone, not those of its children.
    func removeAll() {
        self.own.owners.removeAll()
        self.elements?.owners.removeAll()
        self.values.removeAll()
    }

    func truncate(parentCount: Int) {
        guard let last = self.own.owners.last, Int(last) >= parentCount else { return }
        self.own.truncate(parentCount: parentCount)
        self.elements?.truncate(parentCount: self.own.count)
        if self.children.isEmpty { self.values.truncate(to: self.own.count) }
        for child in self.children { child.truncate(parentCount: child.parent.count) }
    }

    /// Copies the values of this field within `parents`, which the parent has just copied from `buffer`.
    func append(from buffer: RowBuffer, within parents: [Range<Int>]) {
        guard let source = buffer.column(id: self.field.id), source.own.count > 0 else { return }
        var runs = self.own.append(from: source.own, within: parents)
        if let elements = self.elements, let sourceElements = source.elements {
            runs = elements.append(from: sourceElements, within: runs)
        }
        if self.children.isEmpty { for run in runs { self.values.append(from: source.values, run) } }
        for child in self.children { child.append(from: buffer, within: runs) }
    }

    @inline(__always)
    private func begin(_ physical: PhysicalType) {
        precondition(self.values.physical == physical, "the column has another type")
        precondition(self.parent.isRowOpen || self.parent.isCurrent, "the row, struct or element is not open")
        let owner = Int32(self.parent.count - 1)
        if self.own.owners.last == owner { self.truncate(parentCount: Int(owner)) }
        self.own.owners.append(owner)
    }

    private func index(of row: Int, in node: Occurrences) -> Int? {
        guard let parent = node.parent else {
            precondition(row >= 0 && row < node.count && self.children.isEmpty && self.own.repetition == 0)
            return row
        }
        guard let owner = self.index(of: row, in: parent) else { return nil }
        return node.range(within: owner..<owner + 1).first
    }
}
