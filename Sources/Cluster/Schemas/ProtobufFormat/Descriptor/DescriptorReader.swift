import Core
import Wire

/// Reads a FileDescriptorProto. It refuses what text cannot express, because the registry stores the text.
///
/// Source: the field numbers of google/protobuf/descriptor.proto.
struct DescriptorReader {
    private let isProto3: Bool

    static func file(_ bytes: [UInt8]) throws(SchemaError) -> ProtoFile {
        let record = try Record(ByteSlice(bytes))
        let syntax = try record.text(12) ?? ""
        guard ExactText(syntax) != ExactText("editions") else { throw Self.invalid(Parser.editionsRefusal) }
        guard syntax.isASCII, ["", "proto2", "proto3"].contains(syntax) else {
            throw Self.invalid("unknown syntax '\(syntax.excerpt)'")
        }
        let reader = DescriptorReader(isProto3: syntax == "proto3")
        var file = ProtoFile(isProto3: reader.isProto3, package: try record.text(2) ?? "")
        guard file.package.isEmpty || file.package.nameParts.allSatisfy(\.isIdentifier) else {
            throw Self.invalid("'\(file.package.excerpt)' is not a valid package")
        }
        file.imports = try record.texts(3).map { ProtoFile.Import(path: $0) }
        for (number, modifier) in [(11, ProtoFile.Import.Modifier.weak), (10, .public)] {
            for index in try record.integers(number) {
                guard file.imports.indices.contains(index) else { throw Self.invalid("there is no import \(index)") }
                file.imports[index].modifier = modifier
            }
        }
        file.options = record.options(8)
        for message in try record.records(4) { file.members.messages.append(try reader.message(message, depth: 1)) }
        for enumeration in try record.records(5) { file.members.enums.append(try Self.enumeration(enumeration)) }
        for field in try record.records(7) { file.members.extensions.append(try reader.extension(field)) }
        for service in try record.records(6) { file.services.append(try Self.service(service)) }
        try Self.checkGroups(of: file.members.extensions, in: file.members)
        return file
    }

    fileprivate static func invalid(_ cause: String) -> SchemaError { Position.descriptor.error(cause) }

    private func message(_ record: Record, depth: Int) throws(SchemaError) -> Message {
        guard depth <= SchemaLimits.depthMax else { throw Position.descriptor.tooDeep }
        var message = Message(name: try record.name(), options: record.options(7))
        message.isMapEntry = try Record.flag(7, of: message.options) ?? false
        let oneofs = try record.records(8)
        // Only the oneofs that members refer to are kept, which drops the synthetic ones of proto3's optional fields.
        var kept: [Int: Int] = [:]
        for entry in try record.records(2) {
            var field = try self.field(entry)
            if let index = entry.integer(9), entry.integer(17) != 1 {
                guard oneofs.indices.contains(index), field.label != .repeated, field.label != .required else {
                    throw Self.invalid("the field '\(field.name.excerpt)' cannot be in oneof \(index)")
                }
                if kept[index] == nil {
                    kept[index] = message.oneofs.count
                    message.oneofs.append(.init(name: try oneofs[index].name(), options: oneofs[index].options(2)))
                }
                field.oneof = kept[index]
                field.label = nil
            }
            message.fields.append(field)
        }
        for nested in try record.records(3) {
            message.members.messages.append(try self.message(nested, depth: depth + 1))
        }
        for enumeration in try record.records(4) { message.members.enums.append(try Self.enumeration(enumeration)) }
        for field in try record.records(6) { message.members.extensions.append(try self.extension(field)) }
        for range in try record.records(5) {
            message.extensionRanges.append(.init(numbers: try range.fieldNumbers(), options: range.options(3)))
        }
        for range in try record.records(9) { message.reserved.ranges.append(try range.fieldNumbers()) }
        message.reserved.names = try record.texts(10)
        try Self.checkGroups(of: message.fields + message.members.extensions, in: message.members)
        return message
    }

    /// Text declares a group together with its field, so the two must match.
    private static func checkGroups(of fields: [Field], in members: Members) throws(SchemaError) {
        var unused = Set(members.messages.map(\.name))
        for field in fields where field.kind == .group {
            let name = field.type.written
            guard unused.remove(name) != nil, name.lowercased() == field.name, name.utf8.first?.isUppercase == true
            else {
                throw Self.invalid("the group '\(field.name.excerpt)' needs a message of its name beside it")
            }
        }
    }

    private func `extension`(_ record: Record) throws(SchemaError) -> Field {
        var field = try self.field(record)
        field.extendee = try record.typeName(2)
        return field
    }

    private func field(_ record: Record) throws(SchemaError) -> Field {
        var field = Field(name: try record.name(), number: record.integer(3) ?? 0, options: record.options(8))
        guard Field.numbers.contains(field.number) else {
            throw Self.invalid("the field '\(field.name.excerpt)' has the invalid number \(field.number)")
        }
        switch record.integer(4) {
        case 2: field.label = .required
        case 3: field.label = .repeated
        default: field.label = !self.isProto3 || record.integer(17) == 1 ? .optional : nil
        }
        if let scalar = record.integer(5).flatMap(ScalarType.init) {
            field.kind = .scalar(scalar)
        } else {
            field.type = try record.typeName(6)
        }
        if record.integer(5) == 10 {
            field.kind = .group
            field.type.written = field.type.written.nameParts.last ?? ""
        }
        // protoc writes the JSON name of every field, but the text had only the unusual ones.
        if let name = try record.text(10), !name.isASCII || name != field.defaultJSONName { field.jsonName = name }
        field.options.flag = try Record.flag(2, of: field.options)
        if let value = record.contents(7).last { field.defaultValue = try Self.defaultValue(value.array, of: field) }
        return field
    }

    private static func defaultValue(_ bytes: [UInt8], of field: Field) throws(SchemaError) -> OptionValue {
        guard field.kind != .scalar(.string) else { return .string(bytes) }
        let invalid = Self.invalid("the field '\(field.name.excerpt)' has an invalid default")
        let isBytes = field.kind == .scalar(.bytes)
        do throws(SchemaError) {
            var parser = try Parser(isBytes ? [0x22] + bytes + [0x22] : bytes)
            let value = isBytes ? .string(try parser.stringBytes()) : try parser.word()
            guard parser.token.kind == .end else { throw invalid }
            return value
        } catch {
            throw invalid
        }
    }

    private static func enumeration(_ record: Record) throws(SchemaError) -> Enumeration {
        var enumeration = Enumeration(name: try record.name(), options: record.options(3))
        enumeration.options.flag = try Record.flag(2, of: enumeration.options)
        for value in try record.records(2) {
            enumeration.values.append(
                .init(name: try value.name(), number: value.integer(2) ?? 0, options: value.options(3)))
        }
        for range in try record.records(4) {
            // Unlike the ranges of a message, these include their end.
            let first = range.integer(1) ?? 0
            let last = range.integer(2) ?? 0
            guard first <= last else { throw Self.invalid("the range from \(first) to \(last) is empty") }
            enumeration.reserved.ranges.append(first...last)
        }
        enumeration.reserved.names = try record.texts(5)
        return enumeration
    }

    private static func service(_ record: Record) throws(SchemaError) -> Service {
        var service = Service(name: try record.name(), options: record.options(3))
        for method in try record.records(2) {
            service.methods.append(
                Service.Method(
                    name: try method.name(), input: try method.typeName(2), output: try method.typeName(3),
                    streamsInput: method.integer(5) == 1, streamsOutput: method.integer(6) == 1,
                    options: method.options(4)))
        }
        return service
    }
}

/// The fields of one message of a descriptor, by their numbers.
private struct Record {
    private var values: [Int: [ProtobufField.Value]] = [:]

    init(_ bytes: ByteSlice) throws(SchemaError) {
        var reader = ProtobufReader(bytes)
        do {
            while let field = try reader.next() { self.values[field.number, default: []].append(field.value) }
        } catch {
            throw DescriptorReader.invalid("the text is Base64, but not a FileDescriptorProto (\(error))")
        }
    }

    static func flag(_ number: Int, of options: Options) throws(SchemaError) -> Bool? {
        options.bytes.isEmpty ? nil : try Record(ByteSlice(options.bytes)).integer(number).map { $0 != 0 }
    }

    func integer(_ number: Int) -> Int? {
        self.varints(number).last.map { Int(ScalarType.int32.integer(of: $0)) }
    }

    func integers(_ number: Int) throws(SchemaError) -> [Int] {
        var values = self.varints(number)
        var budget = Budget.values
        do {
            for packed in self.contents(number) {
                try packed.withUnsafeBytes { bytes throws(SchemaError) in
                    try values.append(packed: bytes, of: number, as: .varint, &budget)
                }
            }
        } catch {
            throw DescriptorReader.invalid(error.message)
        }
        return values.map { Int(ScalarType.int32.integer(of: $0)) }
    }

    private func varints(_ number: Int) -> [ProtobufFieldView] {
        self.values[number, default: []].map(\.view).filter { $0.wireType == .varint }
    }

    func contents(_ number: Int) -> [ByteSlice] {
        self.values[number, default: []].compactMap { if case .bytes(let content) = $0 { content } else { nil } }
    }

    func records(_ number: Int) throws(SchemaError) -> [Record] { try self.contents(number).map(Record.init) }

    func options(_ number: Int) -> Options { Options(bytes: self.contents(number).flatMap(\.array)) }

    func texts(_ number: Int) throws(SchemaError) -> [String] {
        try self.contents(number).map { content throws(SchemaError) in
            guard let text = String(validating: content.array, as: UTF8.self) else {
                throw DescriptorReader.invalid("a name is not UTF-8")
            }
            return text
        }
    }

    func text(_ number: Int) throws(SchemaError) -> String? { try self.texts(number).last }

    func name() throws(SchemaError) -> String {
        let name = try self.text(1) ?? ""
        guard name.isIdentifier else { throw DescriptorReader.invalid("'\(name.excerpt)' is not a valid name") }
        return name
    }

    func typeName(_ number: Int) throws(SchemaError) -> TypeName {
        let name = try self.text(number) ?? ""
        guard name.isASCII else { throw DescriptorReader.invalid("'\(name.excerpt)' is not a valid name") }
        return TypeName(written: name)
    }

    /// A range whose end is excluded. That of a MessageSet ends beyond the field numbers, and is cut.
    func fieldNumbers() throws(SchemaError) -> ClosedRange<Int> {
        let first = self.integer(1) ?? 0
        let end = self.integer(2) ?? 0
        guard Field.numbers.contains(first), first < end else {
            throw DescriptorReader.invalid("the range from \(first) to before \(end) is invalid")
        }
        return first...min(end - 1, Field.numbers.upperBound)
    }
}
