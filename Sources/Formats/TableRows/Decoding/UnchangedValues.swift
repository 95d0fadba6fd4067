import Parquet

/// Finds the placeholders that Debezium sends for large values that an update has not changed.
struct UnchangedValues {
    private var candidates: [(column: Column, leaf: Column)] = []

    /// The default of Debezium's `unavailable.value.placeholder`.
    private static let text = "__debezium_unavailable_value"

    /// What the placeholder becomes in each type of column, in Parquet's PLAIN encoding.
    private static let forms: [[UInt8]] = {
        let text = UnchangedValues.text
        let hex: String = text.utf8.map { String($0, radix: 16) }.joined()
        let base64 = "X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ=="
        let uuid = "b68a35a7-17ad-35b3-af2a-ae46edb4545a"
        let hstore = "{\"\(text)\":\"\(text)\"}"
        var forms: [[UInt8]] = []
        for form in [text, hex, base64, uuid, hstore] {
            let length: [UInt8] = [UInt8(form.utf8.count), 0, 0, 0]
            forms.append(length + Array(form.utf8))
        }
        // An array of numbers has an element for each byte.
        func add<Number>(_ numbers: [Number]) { forms.append(numbers.withUnsafeBytes { [UInt8]($0) }) }
        add(text.utf8.map { Int32($0) })
        add(text.utf8.map { Int64($0) })
        add(text.utf8.map { Float($0) })
        add(text.utf8.map { Double($0) })
        return forms
    }()

    /// - Parameter columns: at the top level of a row.
    init(among columns: [Column]) {
        for column in columns {
            switch column.field.type {
            case .string, .binary, .list, .map:
                var leaf = column
                while let child = leaf.children.first { leaf = child }
                self.candidates.append((column, leaf))
            default: break
            }
        }
    }

    /// Replaces the placeholders of the open row with null. Returns the row's `_kafka_error` if there were any.
    func clear() -> String? {
        var names: [String] = []
        for (column, leaf) in self.candidates where Self.isPlaceholder(leaf.encodedInOpenRow) {
            column.setNull()
            names.append(column.field.name)
        }
        guard !names.isEmpty else { return nil }
        return """
            null replaces the unchanged values that Debezium did not send: \(names.joined(separator: ", ")); \
            set REPLICA IDENTITY FULL on the source table, or let Debezium reselect these columns
            """
    }

    private static func isPlaceholder(_ encoded: UnsafeRawBufferPointer) -> Bool {
        guard encoded.count > Self.text.utf8.count else { return false }
        return Self.forms.contains { $0.count == encoded.count && $0.elementsEqual(encoded) }
    }
}
