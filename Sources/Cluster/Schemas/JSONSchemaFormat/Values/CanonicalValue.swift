import Core

/// A value as `enum`, `const` and `uniqueItems` compare it. The order of members and the spelling of numbers are lost.
struct CanonicalValue: Hashable, Sendable {
    let text: ExactText

    init(_ value: ExactJSON, _ budget: inout Budget) throws(SchemaError) {
        var writer = JSONWriter()
        try Self.write(value, to: &writer, &budget)
        self.text = ExactText(String(decoding: writer.bytes, as: UTF8.self))
    }

    private static func write(_ value: ExactJSON, to writer: inout JSONWriter, _ budget: inout Budget)
        throws(SchemaError)
    {
        switch value {
        case .null, .boolean:
            try budget.spend()
            value.write(to: &writer)
        case .string(let text):
            try budget.spend(text.steps)
            writer.string(text.text)
        case .number(let digits):
            try budget.spend(ExactText(digits).steps)
            writer.raw(try ExactNumber(digits).canonical)
        case .array(let elements):
            try budget.spend()
            writer.beginArray()
            for element in elements { try Self.write(element, to: &writer, &budget) }
            writer.endArray()
        case .object(let members):
            try budget.spend(members.reduce(1) { $0 + $1.name.steps })
            writer.beginObject()
            for member in members.sorted(by: { $0.name < $1.name }) {
                writer.key(member.name.text)
                try Self.write(member.value, to: &writer, &budget)
            }
            writer.endObject()
        }
    }
}

extension ExactText {
    /// The cost of hashing, comparing or scanning the text once.
    var steps: Int { 1 + self.text.utf8.count / 64 }

    /// The start of the text as a part of a JSON pointer, for a message.
    var pointerToken: String {
        self.text.excerpt.unicodeScalars.map { $0 == "~" ? "~0" : $0 == "/" ? "~1" : String($0) }.joined()
    }
}
