package import ApusCore

/// A value that brokers store or exchange, as a version byte followed by JSON.
///
/// Readers ignore members that they do not know, so a later release may add some without a new version.
package protocol StoredValue: Sendable {
    var json: JSONValue { get }

    /// Nil if a required member is missing or has another type.
    init?(json: JSONValue)
}

extension StoredValue {
    package var stored: [UInt8] { [0] + self.json.text.utf8 }

    /// Nil for another version, and for bytes that are not such a value.
    package init?(stored bytes: [UInt8]) {
        guard bytes.first == 0, let json = JSONValue(Array(bytes.dropFirst())) else { return nil }
        self.init(json: json)
    }
}

extension JSONValue: StoredValue {
    package var json: JSONValue { self }

    package init?(json: JSONValue) { self = json }
}

extension Array: StoredValue where Element: StoredValue {
    package var json: JSONValue { .array(self.map(\.json)) }

    /// Omits the elements that cannot be read.
    package init?(json: JSONValue) {
        guard let values = json.array else { return nil }
        self = values.compactMap { Element(json: $0) }
    }
}

/// Writes members of stored values. Nil becomes null.
package enum Stored {
    package static func text(_ value: String?) -> JSONValue { value.map { .string($0) } ?? .null }
    package static func texts(_ values: [String]) -> JSONValue { .array(values.map { .string($0) }) }
    package static func integer(_ value: Int64?) -> JSONValue { value.map { .integer($0) } ?? .null }
    package static func count(_ value: Int?) -> JSONValue { self.integer(value.map { Int64($0) }) }
    package static func time(_ value: Timestamp?) -> JSONValue { self.integer(value?.rawValue) }
    package static func node(_ value: NodeID?) -> JSONValue { self.integer(value.map { Int64($0.rawValue) }) }
}

extension JSONValue {
    package func text(_ member: String) -> String? { self[member]?.string }
    package func texts(_ member: String) -> [String] { self[member]?.strings ?? [] }
    package func integer(_ member: String) -> Int64? { self[member]?.integer }
    package func flag(_ member: String) -> Bool { self[member] == .boolean(true) }
    package func time(_ member: String) -> Timestamp? { self.integer(member).map { Timestamp($0) } }
    package func node(_ member: String) -> NodeID? {
        self.integer(member).flatMap { Int32(exactly: $0) }.map { NodeID($0) }
    }

    /// A number from 0 to the largest `Int32`, so that sums and products of a few do not overflow.
    package func count(_ member: String) -> Int? { self.integer(member).map { Int(max(0, Int32(clamping: $0))) } }

    package func value<Value: StoredValue>(_ member: String) -> Value? { self[member].flatMap { Value(json: $0) } }
    package func values<Value: StoredValue>(_ member: String) -> [Value] { self.value(member) ?? [] }
}
