import Configuration
import Core

/// A value of the output: a member of a JSON object and a column of a table.
struct DumpField {
    /// The name of the member; nil to omit it from JSON.
    var name: String?
    var value: JSONValue
    /// The title of the column; nil to omit it from tables.
    var title: String?
    var cell: String

    /// Creates a field for JSON and tables.
    init(_ name: String, title: String? = nil, _ value: JSONValue, cell: String? = nil) {
        self.name = name
        self.value = value
        self.title = title ?? name
        self.cell = cell ?? Self.cell(value)
    }

    static func number(_ name: String, title: String? = nil, _ value: some BinaryInteger) -> DumpField {
        DumpField(name, title: title, .integer(Int64(value)))
    }

    static func number(_ name: String, title: String? = nil, _ value: some IntegerValue) -> DumpField {
        .number(name, title: title, value.rawValue)
    }

    static func text(_ name: String, title: String? = nil, _ value: String) -> DumpField {
        DumpField(name, title: title, .string(value))
    }

    /// Milliseconds in JSON, a date in tables.
    static func time(_ name: String, title: String? = nil, _ value: Timestamp) -> DumpField {
        // Years up to 9999. Larger values, as in damaged files, are shown as numbers.
        let isDate = value >= 0 && value.rawValue < 253_402_300_800_000
        return DumpField(
            name, title: title, .integer(value.rawValue), cell: isDate ? UTCTime(value).description : "\(value)")
    }

    /// Creates a field for tables only.
    static func shown(_ title: String, _ cell: String) -> DumpField {
        var field = DumpField(title, .null, cell: cell)
        field.name = nil
        return field
    }

    /// Creates a field for JSON only.
    static func hidden(_ name: String, _ value: JSONValue) -> DumpField {
        var field = DumpField(name, value)
        field.title = nil
        return field
    }

    private static func cell(_ value: JSONValue) -> String {
        if case .string(let text) = value { return text }
        return value.text
    }
}
