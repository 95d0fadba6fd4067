/// The declarations of one file, from text or from a descriptor. The readers fill in what is written, and `Linker`
/// adds what names and options mean.
struct ProtoFile: Sendable {
    var isProto3 = false
    /// Empty if the file has none.
    var package = ""
    var packagePosition = Position.descriptor
    var imports: [Import] = []
    var options = Options()
    var members = Members()
    var services: [Service] = []

    struct Import: Sendable {
        enum Modifier: String {
            case `public`, weak
        }

        var path: String
        var modifier: Modifier?
        var position = Position.descriptor
    }
}

/// What both a file and a message can declare.
struct Members: Sendable {
    /// In the order of message indexes. It includes groups and map entries.
    var messages: [Message] = []
    var enums: [Enumeration] = []
    var extensions: [Field] = []

    /// Without map entries.
    var messageNames: [String] { self.messages.filter { !$0.isValidMapEntry }.map(\.name) }
}

struct Message: Sendable {
    var name = ""
    var position = Position.descriptor
    var fields: [Field] = []
    var oneofs: [Oneof] = []
    var members = Members()
    var extensionRanges: [ExtensionRange] = []
    var reserved = Reserved()
    /// Without `map_entry`.
    var options = Options()
    var isMapEntry = false
    /// Whether this is the entry of a `map<>` field, which the text does not declare.
    var isImplicit = false

    struct Oneof: Sendable {
        var name = ""
        var position = Position.descriptor
        var options = Options()
    }

    struct ExtensionRange: Sendable {
        var numbers: ClosedRange<Int>
        var options = Options()
    }

    /// Whether this is a map entry with just a key and a value of the allowed types.
    var isValidMapEntry: Bool {
        guard self.isMapEntry, self.fields.count == 2, self.oneofs.isEmpty, self.extensionRanges.isEmpty,
            self.members.messages.isEmpty, self.members.enums.isEmpty, self.members.extensions.isEmpty,
            self.fields.allSatisfy({ $0.label == nil || $0.label == .optional }),
            case .scalar(let key) = self.fields[0].kind
        else { return false }
        return key.isMapKey && self.fields.map(\.name) == ["key", "value"] && self.fields.map(\.number) == [1, 2]
    }
}

struct Field: Sendable {
    var name = ""
    var position = Position.descriptor
    var number = 0
    /// As text has it: nil in a oneof, and for a plain field of proto3.
    var label: Label?
    /// Until it is linked, a field of an enum has the kind `message`.
    var kind = Kind.message
    /// Empty for a scalar.
    var type = TypeName()
    /// An index into the oneofs of the message.
    var oneof: Int?
    var extendee: TypeName?
    var jsonName: String?
    var defaultValue: OptionValue?
    /// One spelling for all equal defaults; nil if the default does not fit the type.
    var canonicalDefault: OptionValue?
    /// Without `json_name` and `default`.
    var options = Options()

    static let numbers = 1...(1 << 29 - 1)

    enum Label: String {
        case optional, required, repeated
    }

    enum Kind: Equatable {
        case scalar(ScalarType)
        case enumeration, message, group

        /// How a value is encoded; nil for a message or a group.
        var scalar: ScalarType? {
            switch self {
            case .scalar(let type): type
            case .enumeration: .int32
            case .message, .group: nil
            }
        }

        var isNumeric: Bool { self.scalar.map { $0 != .string && $0 != .bytes } ?? false }
    }

    /// The name of the entry message if this field is a map.
    var entryName: String { self.name.camelCased(startsUpper: true) + "Entry" }

    var defaultJSONName: String { self.name.camelCased(startsUpper: false) }
}

struct TypeName: Sendable {
    var written = ""
    /// The full name, without a leading dot.
    var full = ""
}

struct Enumeration: Sendable {
    var name = ""
    var position = Position.descriptor
    var values: [Value] = []
    var reserved = Reserved()
    var options = Options()

    static let numbers = Int(Int32.min)...Int(Int32.max)

    struct Value: Sendable {
        var name = ""
        var position = Position.descriptor
        var number = 0
        var options = Options()
    }
}

struct Reserved: Sendable {
    var ranges: [ClosedRange<Int>] = []
    var names: [String] = []
}

struct Service: Sendable {
    var name = ""
    var position = Position.descriptor
    var methods: [Method] = []
    var options = Options()

    struct Method: Sendable {
        var name = ""
        var position = Position.descriptor
        var input = TypeName()
        var output = TypeName()
        var streamsInput = false
        var streamsOutput = false
        var options = Options()
    }
}

/// A place in the text. Lines and columns start at 1, and a column counts characters.
struct Position: Sendable {
    var line: Int
    var column: Int

    /// A descriptor has no lines.
    static let descriptor = Position(line: 0, column: 0)

    func error(_ cause: String, code: SchemaError.Code = .invalidSchema) -> SchemaError {
        SchemaError(code, (self.line == 0 ? "descriptor: " : "line \(self.line), column \(self.column): ") + cause)
    }

    var tooDeep: SchemaError { self.error("more than \(SchemaLimits.depthMax) levels are nested", code: .tooLarge) }
}

extension String {
    /// Drops each underscore and capitalizes the ASCII letter after it.
    func camelCased(startsUpper: Bool) -> String {
        var bytes: [UInt8] = []
        var isUpper = startsUpper
        for byte in self.utf8 {
            let isUnderscore = byte == UInt8(ascii: "_")
            if !isUnderscore { bytes.append(isUpper && byte.isLowercase ? byte - 0x20 : byte) }
            isUpper = isUnderscore
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    /// The full name of a member of this scope.
    func qualifying(_ name: String) -> String { self.isEmpty ? name : "\(self).\(name)" }
}
