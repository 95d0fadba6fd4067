import Core

/// Reads `.proto` text. It checks the grammar; `Linker` and `FileValidator` check the meaning.
///
/// Source: protobuf.dev, "Protocol Buffers Language Specification", for proto2 and proto3.
struct Parser {
    var lexer: Lexer
    var token: Lexer.Token
    private var depth = 0

    static let editionsRefusal = "Protobuf editions are not supported; use the syntax proto2 or proto3"
    /// Each range gets a copy of the options, so without a limit a short text could cause much work.
    private static let rangesSharingOptionsMax = 4

    init(_ bytes: [UInt8]) throws(SchemaError) {
        self.lexer = Lexer(bytes)
        self.token = try self.lexer.next()
    }

    static func file(_ bytes: [UInt8]) throws(SchemaError) -> ProtoFile {
        var parser = try Parser(bytes)
        var file = ProtoFile()
        file.isProto3 = try parser.syntaxIsProto3()
        while parser.token.kind != .end { try parser.statement(of: &file) }
        return file
    }

    private mutating func syntaxIsProto3() throws(SchemaError) -> Bool {
        guard self.token.text != "edition" else { throw self.token.position.error(Self.editionsRefusal) }
        guard try self.take("syntax") else { return false }
        try self.expect("=")
        let position = self.token.position
        let syntax = try self.string()
        guard syntax.isASCII, syntax == "proto2" || syntax == "proto3" else {
            throw position.error("the syntax must be proto2 or proto3, not '\(syntax.excerpt)'")
        }
        try self.expect(";")
        return syntax == "proto3"
    }

    private mutating func statement(of file: inout ProtoFile) throws(SchemaError) {
        let position = self.token.position
        switch self.token.text {
        case ";": try self.advance()
        case "option": file.options.written.append(try self.optionStatement())
        case "service": file.services.append(try self.service())
        case "message", "enum", "extend": try self.member(of: &file.members)
        case "package":
            guard file.package.isEmpty else { throw position.error("the file has two packages") }
            try self.advance()
            file.package = try self.dottedName()
            file.packagePosition = position
            try self.expect(";")
        case "import":
            try self.advance()
            let modifier = ProtoFile.Import.Modifier(rawValue: self.token.text)
            if modifier != nil { try self.advance() }
            file.imports.append(ProtoFile.Import(path: try self.string(), modifier: modifier, position: position))
            try self.expect(";")
        default: throw self.expected("message, enum, service, extend, import, package or option")
        }
    }

    private mutating func member(of members: inout Members) throws(SchemaError) {
        let keyword = try self.identifier()
        let position = self.token.position
        switch keyword {
        case "message": members.messages.append(try self.body(of: try self.identifier(), at: position))
        case "enum": members.enums.append(try self.enumeration())
        default:
            let extendee = try self.typeName()
            try self.expect("{")
            while try self.hasStatement() {
                var field = try self.field(groups: &members.messages)
                field.extendee = extendee
                members.extensions.append(field)
            }
        }
    }

    // MARK: - Messages

    private mutating func body(of name: String, at position: Position) throws(SchemaError) -> Message {
        guard self.depth < SchemaLimits.depthMax else { throw position.tooDeep }
        self.depth += 1
        defer { self.depth -= 1 }
        var message = Message(name: name, position: position)
        var entries: [Message] = []
        try self.expect("{")
        while try self.hasStatement() {
            switch self.token.text {
            case "message", "enum", "extend": try self.member(of: &message.members)
            case "option": message.options.written.append(try self.optionStatement())
            case "oneof": try self.oneof(of: &message)
            case "reserved": try self.reserved(&message.reserved, in: Field.numbers)
            case "extensions": message.extensionRanges += try self.extensionRanges()
            case "map" where try self.following() == "<": message.fields.append(try self.map(entries: &entries))
            default: message.fields.append(try self.field(groups: &message.members.messages))
            }
        }
        // Entries come last, so that they do not shift the indexes of the declared messages.
        message.members.messages += entries
        message.isMapEntry = message.options.boolean("map_entry") ?? false
        message.options.written.removeAll { $0.name == [.field("map_entry")] }
        return message
    }

    private mutating func oneof(of message: inout Message) throws(SchemaError) {
        try self.advance()
        var oneof = Message.Oneof(position: self.token.position)
        oneof.name = try self.identifier()
        try self.expect("{")
        while try self.hasStatement() {
            if self.token.text == "option" {
                oneof.options.written.append(try self.optionStatement())
                continue
            }
            var field = try self.field(groups: &message.members.messages)
            guard field.label == nil else { throw field.position.error("a member of a oneof cannot have a label") }
            field.oneof = message.oneofs.count
            message.fields.append(field)
        }
        message.oneofs.append(oneof)
    }

    private mutating func field(groups: inout [Message]) throws(SchemaError) -> Field {
        var field = Field(position: self.token.position)
        field.label = Field.Label(rawValue: self.token.text)
        if field.label != nil { try self.advance() }
        if self.token.text == "map", try self.following() == "<" {
            throw field.position.error("a map cannot have a label, be in a oneof or be an extension")
        }
        guard try self.take("group") else {
            try self.type(of: &field)
            try self.nameAndNumber(of: &field)
            try self.expect(";")
            return field
        }
        try self.nameAndNumber(of: &field)
        guard field.name.utf8.first?.isUppercase == true else {
            throw field.position.error("the name of a group must start with a capital letter")
        }
        groups.append(try self.body(of: field.name, at: field.position))
        field.kind = .group
        field.type.written = field.name
        field.name = field.name.lowercased()
        return field
    }

    private mutating func map(entries: inout [Message]) throws(SchemaError) -> Field {
        var field = Field(position: self.token.position, label: .repeated)
        var key = Field(name: "key", position: field.position, number: 1)
        var value = Field(name: "value", position: field.position, number: 2)
        try self.advance()
        try self.expect("<")
        try self.type(of: &key)
        try self.expect(",")
        try self.type(of: &value)
        try self.expect(">")
        try self.nameAndNumber(of: &field)
        try self.expect(";")
        let entry = Message(
            name: field.entryName, position: field.position, fields: [key, value], isMapEntry: true, isImplicit: true)
        guard entry.isValidMapEntry else {
            throw field.position.error("the key of a map must be an integer, a boolean or a string")
        }
        guard entry.name.isIdentifier else { throw field.position.error("the name of a map needs a letter first") }
        field.type.written = entry.name
        entries.append(entry)
        return field
    }

    private mutating func type(of field: inout Field) throws(SchemaError) {
        if let scalar = ScalarType.byKeyword[self.token.text] {
            field.kind = .scalar(scalar)
            try self.advance()
        } else {
            field.type = try self.typeName()
        }
    }

    private mutating func nameAndNumber(of field: inout Field) throws(SchemaError) {
        field.name = try self.identifier()
        try self.expect("=")
        field.number = try self.integer(in: Field.numbers)
        for option in try self.bracketedOptions().written {
            switch option.name {
            case [.field("default")]:
                guard field.defaultValue == nil else { throw field.position.error("the field has two defaults") }
                field.defaultValue = option.value
            case [.field("json_name")]:
                guard field.jsonName == nil, case .string(let bytes) = option.value,
                    let name = String(validating: bytes, as: UTF8.self)
                else { throw field.position.error("json_name must be one string") }
                field.jsonName = name
            default: field.options.written.append(option)
            }
        }
        field.options.flag = field.options.boolean("packed")
    }

    private mutating func extensionRanges() throws(SchemaError) -> [Message.ExtensionRange] {
        try self.advance()
        let position = self.token.position
        let ranges = try self.ranges(in: Field.numbers)
        let options = try self.bracketedOptions()
        try self.expect(";")
        guard options.written.isEmpty || ranges.count <= Self.rangesSharingOptionsMax else {
            throw position.error(
                "more than \(Self.rangesSharingOptionsMax) ranges share their options", code: .tooLarge)
        }
        return ranges.map { Message.ExtensionRange(numbers: $0, options: options) }
    }

    private mutating func reserved(_ reserved: inout Reserved, in numbers: ClosedRange<Int>) throws(SchemaError) {
        try self.advance()
        if self.token.kind == .string {
            repeat { reserved.names.append(try self.string()) } while try self.take(",")
        } else {
            reserved.ranges += try self.ranges(in: numbers)
        }
        try self.expect(";")
    }

    private mutating func ranges(in numbers: ClosedRange<Int>) throws(SchemaError) -> [ClosedRange<Int>] {
        var ranges: [ClosedRange<Int>] = []
        repeat {
            let first = try self.integer(in: numbers)
            var last = first
            if try self.take("to") {
                last = try self.take("max") ? numbers.upperBound : try self.integer(in: first...numbers.upperBound)
            }
            ranges.append(first...last)
        } while try self.take(",")
        return ranges
    }

    // MARK: - Enums and services

    private mutating func enumeration() throws(SchemaError) -> Enumeration {
        var enumeration = Enumeration(position: self.token.position)
        enumeration.name = try self.identifier()
        try self.expect("{")
        while try self.hasStatement() {
            switch self.token.text {
            case "option" where try self.following() != "=":
                enumeration.options.written.append(try self.optionStatement())
            case "reserved" where try self.following() != "=":
                try self.reserved(&enumeration.reserved, in: Enumeration.numbers)
            default:
                var value = Enumeration.Value(position: self.token.position)
                value.name = try self.identifier()
                try self.expect("=")
                value.number = try self.integer(in: Enumeration.numbers)
                value.options = try self.bracketedOptions()
                try self.expect(";")
                enumeration.values.append(value)
            }
        }
        enumeration.options.flag = enumeration.options.boolean("allow_alias")
        return enumeration
    }

    private mutating func service() throws(SchemaError) -> Service {
        try self.advance()
        var service = Service(position: self.token.position)
        service.name = try self.identifier()
        try self.expect("{")
        while try self.hasStatement() {
            if self.token.text == "option" {
                service.options.written.append(try self.optionStatement())
            } else {
                service.methods.append(try self.method())
            }
        }
        return service
    }

    private mutating func method() throws(SchemaError) -> Service.Method {
        var method = Service.Method(position: self.token.position)
        try self.expect("rpc")
        method.name = try self.identifier()
        try self.expect("(")
        method.streamsInput = try self.take("stream")
        method.input = try self.typeName()
        try self.expect(")")
        try self.expect("returns")
        try self.expect("(")
        method.streamsOutput = try self.take("stream")
        method.output = try self.typeName()
        try self.expect(")")
        if try self.take("{") {
            while try self.hasStatement() { method.options.written.append(try self.optionStatement()) }
        } else {
            try self.expect(";")
        }
        return method
    }
}
