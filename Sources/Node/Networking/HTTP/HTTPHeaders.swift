/// The header fields of a request or response, in their order. Names are compared without regard to case.
package struct HTTPHeaders: Hashable, Sendable, ExpressibleByDictionaryLiteral {
    package struct Field: Hashable, Sendable {
        package var name: String
        package var value: String
    }

    package private(set) var fields: [Field] = []

    package init(dictionaryLiteral elements: (String, String)...) {
        self.fields = elements.map { Field(name: $0.0, value: $0.1) }
    }

    /// The value of the first field with this name. Setting it replaces all of them.
    package subscript(name: String) -> String? {
        get { self.fields.first { Self.matches($0.name, name) }?.value }
        set {
            self.fields.removeAll { Self.matches($0.name, name) }
            if let newValue { self.add(name, newValue) }
        }
    }

    /// The values of all fields with this name.
    package func values(_ name: String) -> [String] { self.fields.filter { Self.matches($0.name, name) }.map(\.value) }

    /// Adds a field, also if there is one with this name.
    package mutating func add(_ name: String, _ value: String) { self.fields.append(Field(name: name, value: value)) }

    /// Whether two texts are equal except for the case of ASCII letters.
    package static func matches(_ one: some StringProtocol, _ other: String) -> Bool {
        func lower(_ byte: UInt8) -> UInt8 { byte &- UInt8(ascii: "A") < 26 ? byte | 0x20 : byte }
        return one.utf8.count == other.utf8.count && one.utf8.elementsEqual(other.utf8) { lower($0) == lower($1) }
    }
}
