import Core

/// The way to a field of a record, such as `customer.id`. It leads through each element of an array.
package struct FieldPath: Sendable, CustomStringConvertible {
    /// From the outermost member. Empty for the whole value.
    package let names: [String]

    package init(names: [String]) { self.names = names }

    package init(_ text: String) throws(SchemaError) {
        var parser = ConditionParser(text)
        self.names = try parser.path()
        try parser.finish()
    }

    /// The path as a condition spells it.
    package var description: String {
        guard !self.names.isEmpty else { return "." }
        return self.names.map { name in
            !name.isEmpty && name.utf8.allSatisfy(\.isOfFieldName) ? name : ExactJSON.text(name).compact
        }
        .joined(separator: ".")
    }

    /// The field for a cell of a table: a string without its quotes, any other value as JSON, and several values with
    /// commas between them. Nil if the bytes lack the field or are not JSON.
    package func text(inJSON bytes: [UInt8]) -> String? {
        var text: [UInt8] = []
        var isFound = false
        let isJSON = self.forEachValue(inJSON: bytes) { reader throws(SyntaxError) in
            if isFound { text += ", ".utf8 }
            isFound = true
            if case .string = try reader.peek() {
                text += try reader.stringBytes()
            } else {
                text += try reader.raw()
            }
        }
        return isJSON && isFound ? String(decoding: text, as: UTF8.self) : nil
    }

    /// Returns whether the bytes are JSON.
    ///
    /// - Parameter read: must read one value, which is never an array.
    func forEachValue(inJSON bytes: [UInt8], _ read: (inout JSONReader<SyntaxError>) throws(SyntaxError) -> Void)
        -> Bool
    {
        var reader = JSONReader<SyntaxError>(bytes, dialect: .deep)
        do {
            try Self.follow(self.names[...], &reader, read)
            try reader.finish()
            return true
        } catch {
            return false
        }
    }

    private static func follow(
        _ names: ArraySlice<String>, _ reader: inout JSONReader<SyntaxError>,
        _ read: (inout JSONReader<SyntaxError>) throws(SyntaxError) -> Void
    ) throws(SyntaxError) {
        switch (try reader.peek(), names.first) {
        case (.array, _): try reader.elements { reader throws(SyntaxError) in try Self.follow(names, &reader, read) }
        case (.object, let wanted?):
            try reader.members { name, reader throws(SyntaxError) in
                guard ExactText(name) == ExactText(wanted) else { return try reader.skip() }
                try Self.follow(names.dropFirst(), &reader, read)
            }
        case (_, _?): try reader.skip()
        case (_, nil): try read(&reader)
        }
    }
}

extension [UInt8] {
    /// Whether the bytes are one JSON value.
    package var isJSON: Bool {
        FieldPath(names: []).forEachValue(inJSON: self) { reader throws(SyntaxError) in try reader.skip() }
    }
}
