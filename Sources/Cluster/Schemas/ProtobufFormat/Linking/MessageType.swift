import Core
import Wire

/// The types that one file declares, by their full names. Fields refer to types by name, so there are no cycles.
struct FileTypes: Sendable {
    var messages: [String: MessageType] = [:]
    var enums: [String: EnumType] = [:]
    var extensions: [ExtensionKey: LinkedField] = [:]
    var extensionsByName: [String: LinkedField] = [:]
    /// By the identity of the `LinkedField`.
    var annotations: [ObjectIdentifier: FieldAnnotations] = [:]
}

struct ExtensionKey: Hashable {
    let number: Int
    let extendee: String
    /// A key is looked up in each import, and its name may be long.
    private let digest: Int

    init(extendee: String, number: Int) {
        self.number = number
        self.extendee = extendee
        self.digest = extendee.hashValue ^ number
    }

    func hash(into hasher: inout Hasher) { hasher.combine(self.digest) }
}

/// A message, indexed for reading and writing records.
final class MessageType: Sendable {
    /// The full name.
    let name: String
    let package: String
    /// The short names of the messages that it declares, without map entries.
    let nestedNames: [String]
    /// In the order of their numbers. If a stored schema uses a number twice, the first field has it.
    let fields: [LinkedField]
    /// By both the declared names and the JSON names.
    let byName: [ExactText: LinkedField]
    let required: [LinkedField]
    /// The fields that the readable style shows even if they are unset.
    let alwaysReadable: [LinkedField]
    /// The same for the complete style. It follows `includingDefaultValueFields` in Java, which also shows the scalars of proto2.
    let alwaysComplete: [LinkedField]
    let extensionRanges: NumberRanges
    /// If true, `fields` are the key and the value.
    let isMapEntry: Bool
    let wellKnown: WellKnownType?
    let logical: LogicalKind?

    init(_ message: Message, name: String, package: String, isProto3: Bool) {
        let declared = message.fields.map { LinkedField($0, of: message, extensionName: nil, isProto3: isProto3) }
        self.name = name
        self.package = package
        self.nestedNames = message.members.messageNames
        let byNumber = Dictionary(declared.map { ($0.number, $0) }) { first, _ in first }
        self.fields = byNumber.values.sorted { $0.number < $1.number }
        let names = self.fields.map { (ExactText($0.jsonName), $0) } + self.fields.map { (ExactText($0.name), $0) }
        self.byName = Dictionary(names) { first, _ in first }
        self.required = self.fields.filter { $0.label == .required }
        self.alwaysReadable = self.fields.filter { $0.isRepeated || !$0.hasPresence }
        self.alwaysComplete = self.fields.filter {
            $0.isRepeated || !$0.hasPresence || !isProto3 && $0.kind.scalar != nil && $0.oneof == nil
        }
        self.extensionRanges = NumberRanges(message.extensionRanges.map(\.numbers))
        self.isMapEntry = message.isValidMapEntry
        self.wellKnown = WellKnownType(name: name, fields: self.fields)
        self.logical = LogicalKind(name: name, fields: self.fields)
    }

    /// The declared field with a number. Most messages count their fields from 1.
    @inline(__always)
    subscript(number number: Int) -> LinkedField? {
        let isInPlace = number >= 1 && number <= self.fields.count && self.fields[number - 1].number == number
        let index = isInPlace ? number - 1 : self.fields.partitioningIndex { $0.number >= number }
        return index < self.fields.count && self.fields[index].number == number ? self.fields[index] : nil
    }

    /// The name without the package.
    var localName: Substring { self.name.dropFirst(self.package.isEmpty ? 0 : self.package.utf8.count + 1) }
}

final class LinkedField: Sendable {
    /// The full name for an extension.
    let name: String
    let jsonName: String
    let number: Int
    let label: Field.Label?
    let kind: Field.Kind
    /// The full name of its message or enum.
    let typeName: String
    let oneof: String?
    let extendee: String?
    let isPacked: Bool
    /// Whether a zero differs from an absent value.
    let hasPresence: Bool
    let isProto3: Bool
    let encoding: FieldEncoding

    /// - Parameter message: nil for an extension.
    init(_ field: Field, of message: Message?, extensionName: String?, isProto3: Bool) {
        self.name = extensionName ?? field.name
        self.jsonName = extensionName.map { "[\($0)]" } ?? field.jsonName ?? field.defaultJSONName
        self.number = field.number
        self.label = field.label
        self.kind = field.kind
        self.typeName = field.type.full
        self.oneof = field.oneof.flatMap { message?.oneofs[$0].name }
        self.extendee = field.extendee?.full
        self.isPacked = field.label == .repeated && field.kind.isNumeric && (field.options.flag ?? isProto3)
        let isPlain = isProto3 && field.label == nil && field.oneof == nil && message != nil
        self.hasPresence = field.kind.scalar == nil || !isPlain && message?.isMapEntry != true
        self.isProto3 = isProto3
        self.encoding = FieldEncoding(field)
    }

    var isRepeated: Bool { self.label == .repeated }

    var isNullValue: Bool { self.kind == .enumeration && self.typeName == "google.protobuf.NullValue" }
}

/// How a field occurs in a payload. It has no references, so that reading a value counts none.
struct FieldEncoding: Sendable {
    let isInOneof: Bool
    private let wireType: ProtobufFieldView.WireType
    private let mayBePacked: Bool

    init(_ field: Field) {
        self.isInOneof = field.oneof != nil
        self.wireType = field.kind.scalar?.wireType ?? (field.kind == .group ? .group : .bytes)
        self.mayBePacked = field.label == .repeated && field.kind.isNumeric
    }

    /// Adds an occurrence of the field, unpacked. Returns false for another wire type, which counts as an unknown field.
    @inline(__always)
    func add(_ value: ProtobufFieldView, to values: inout [ProtobufFieldView], _ budget: inout Budget)
        throws(SchemaError) -> Bool
    {
        if value.wireType == self.wireType {
            values.append(value)
            return true
        }
        guard self.mayBePacked, value.wireType == .bytes else { return false }
        try values.append(packed: value.content, of: value.number, as: self.wireType, &budget)
        return true
    }
}

extension [ProtobufFieldView] {
    /// Appends the elements of a packed field.
    mutating func append(
        packed bytes: UnsafeRawBufferPointer, of number: Int, as wireType: ProtobufFieldView.WireType,
        _ budget: inout Budget
    ) throws(SchemaError) {
        var scanner = ProtobufScanner(bytes)
        while !scanner.isAtEnd {
            try budget.spend()
            do {
                self.append(try scanner.untagged(number, wireType))
            } catch {
                throw SchemaError(.invalidData, "a packed field has an incomplete or invalid element")
            }
        }
    }
}

extension [LinkedField] {
    /// The types of the fields, such as `int32 named string*`; nil unless their numbers count from 1.
    var shape: String? {
        guard self.last?.number == self.count else { return nil }
        let types = self.map { field in
            let type = if case .scalar(let scalar) = field.kind { scalar.keyword } else { "named" }
            return type + (field.isRepeated ? "*" : "")
        }
        return types.joined(separator: " ")
    }
}

final class EnumType: Sendable {
    /// The first name of each number.
    let names: [Int: String]
    let numbers: [ExactText: Int]
    /// The first number, which an unset field has.
    let defaultNumber: Int
    /// Whether only the declared numbers are valid, as in proto2.
    let isClosed: Bool

    init(_ enumeration: Enumeration, isClosed: Bool) {
        self.names = Dictionary(enumeration.values.map { ($0.number, $0.name) }) { first, _ in first }
        self.numbers = Dictionary(enumeration.values.map { (ExactText($0.name), $0.number) }) { first, _ in first }
        self.defaultNumber = enumeration.values.first?.number ?? 0
        self.isClosed = isClosed
    }
}

/// Ranges of field or enum numbers, sorted for searching.
struct NumberRanges: Sendable {
    private let ranges: [ClosedRange<Int>]

    init(_ ranges: [ClosedRange<Int>]) { self.ranges = ranges.sorted { $0.lowerBound < $1.lowerBound } }

    /// A number that is in two ranges.
    var overlap: Int? { zip(self.ranges, self.ranges.dropFirst()).first { $0.overlaps($1) }?.1.lowerBound }

    /// It may miss a number if ranges overlap.
    func contains(_ number: Int) -> Bool {
        var rest = self.ranges[...]
        while !rest.isEmpty {
            let middle = rest.startIndex + rest.count / 2
            if rest[middle].contains(number) { return true }
            rest = number < rest[middle].lowerBound ? rest[..<middle] : rest[(middle + 1)...]
        }
        return false
    }
}
