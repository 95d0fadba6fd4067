package import Core

/// A value that brokers store or exchange, as a version byte followed by JSON.
///
/// Readers ignore members that they do not know, so a later release may add some without a new version.
/// `generate-messages` writes the conformances from schemas; this file has those of the primitive types.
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

extension Set: StoredValue where Element == Int {
    package var json: JSONValue { self.sorted().json }

    package init?(json: JSONValue) {
        guard let values = [Int](json: json) else { return nil }
        self.init(values)
    }
}

extension Dictionary: StoredValue where Key == String, Value: StoredValue {
    package var json: JSONValue {
        .object(self.sorted { $0.key < $1.key }.map { JSONValue.Member(name: $0.key, value: $0.value.json) })
    }

    package init?(json: JSONValue) {
        guard case .object(let members) = json else { return nil }
        self = [:]
        for member in members { self[member.name] = Value(json: member.value) }
    }
}

extension String: StoredValue {
    package var json: JSONValue { .string(self) }

    package init?(json: JSONValue) {
        guard let value = json.string else { return nil }
        self = value
    }
}

extension Bool: StoredValue {
    package var json: JSONValue { .boolean(self) }

    package init?(json: JSONValue) {
        guard case .boolean(let value) = json else { return nil }
        self = value
    }
}

/// With one decimal place.
extension Double: StoredValue {
    package var json: JSONValue { .double((self * 10).rounded() / 10) }

    package init?(json: JSONValue) {
        guard let value = json.number else { return nil }
        self = value
    }
}

/// In milliseconds, and never negative.
extension Interval: StoredValue {
    package var json: JSONValue { .integer(self.milliseconds) }

    package init?(json: JSONValue) {
        guard let value = json.integer else { return nil }
        self = .milliseconds(Swift.max(0, value))
    }
}

extension CivilDate: StoredValue {
    package var json: JSONValue { .string(self.description) }

    package init?(json: JSONValue) {
        guard let text = json.string else { return nil }
        self.init(text)
    }
}

extension TopicID: StoredValue {
    package var json: JSONValue { .string(self.description) }

    package init?(json: JSONValue) {
        guard let text = json.string, let id = KafkaUUID(text) else { return nil }
        self.init(id)
    }
}

extension StoredValue where Self: FixedWidthInteger {
    package var json: JSONValue { .integer(Int64(self)) }

    package init?(json: JSONValue) {
        guard let value = json.integer else { return nil }
        self.init(exactly: value)
    }
}

extension StoredValue where Self: RawRepresentable, RawValue: StoredValue {
    package var json: JSONValue { self.rawValue.json }

    package init?(json: JSONValue) {
        guard let value = RawValue(json: json) else { return nil }
        self.init(rawValue: value)
    }
}

/// Writes members of stored values. Nil becomes null.
package enum Stored {
    package static func value(_ value: (some StoredValue)?) -> JSONValue { value?.json ?? .null }
    package static func text(_ value: String?) -> JSONValue { self.value(value) }
    package static func texts(_ values: [String]) -> JSONValue { values.json }
    package static func count(_ value: Int?) -> JSONValue { self.value(value) }
}

extension JSONValue {
    package func text(_ member: String) -> String? { self[member]?.string }
    package func texts(_ member: String) -> [String] { self[member]?.strings ?? [] }
    package func integer(_ member: String) -> Int64? { self[member]?.integer }
    package func flag(_ member: String) -> Bool { self[member] == .boolean(true) }
    package func node(_ member: String) -> NodeID? { self.value(member) }

    /// A number from 0 to the largest `Int32`, so that sums and products of a few do not overflow.
    package func count(_ member: String) -> Int? { self.integer(member).map { Int(max(0, Int32(clamping: $0))) } }

    package func value<Value: StoredValue>(_ member: String) -> Value? { self[member].flatMap { Value(json: $0) } }

    /// The version of the type of a stored object. Version 0 is not written.
    package var layoutVersion: Int64 { self.integer("layout") ?? 0 }

    /// An array as an object with these members; nil if it has another length.
    package func namingElements(_ names: [String]) -> JSONValue? {
        guard let values = self.array, values.count == names.count else { return nil }
        return .object(zip(names, values).map { Member(name: $0, value: $1) })
    }
}
