import Core
import Wire

/// Converts options between text and the bytes of a descriptor. The canonical form is what the bytes decode to, so it
/// is the same for a file and for its descriptor.
struct OptionLinker {
    let symbols: SymbolTable
    let pool: TypePool

    func link(_ file: inout ProtoFile, in scope: Int) throws(SchemaError) {
        try self.link(&file.options, "File", in: scope)
        try self.link(&file.members, in: scope)
        for index in file.services.indices {
            try self.link(&file.services[index].options, "Service", in: scope)
            for method in file.services[index].methods.indices {
                try self.link(&file.services[index].methods[method].options, "Method", in: scope)
            }
        }
    }

    private func link(_ members: inout Members, in scope: Int) throws(SchemaError) {
        for index in members.messages.indices { try self.link(&members.messages[index], in: scope) }
        for index in members.extensions.indices { try self.link(&members.extensions[index], in: scope) }
        for index in members.enums.indices {
            try self.link(&members.enums[index].options, "Enum", in: scope)
            for value in members.enums[index].values.indices {
                try self.link(&members.enums[index].values[value].options, "EnumValue", in: scope)
            }
        }
    }

    private func link(_ message: inout Message, in parent: Int) throws(SchemaError) {
        let scope = self.symbols.scope(message.name, in: parent)
        try self.link(&message.options, "Message", in: parent)
        for index in message.fields.indices { try self.link(&message.fields[index], in: scope) }
        for index in message.oneofs.indices { try self.link(&message.oneofs[index].options, "Oneof", in: scope) }
        for index in message.extensionRanges.indices {
            try self.link(&message.extensionRanges[index].options, "ExtensionRange", in: parent)
        }
        try self.link(&message.members, in: scope)
    }

    private func link(_ field: inout Field, in scope: Int) throws(SchemaError) {
        try self.link(&field.options, "Field", in: scope)
        guard let written = field.defaultValue, field.label != .repeated, let scalar = field.kind.scalar else { return }
        if field.kind != .enumeration {
            field.canonicalDefault = Self.encode(written, as: scalar).map { value in
                withExtendedLifetime(value) { Self.decode(value.view, as: scalar) }
            }
        } else if case .word(let name) = written,
            self.pool.enumeration(named: field.type.full)?.numbers[ExactText(name)] != nil
        {
            field.canonicalDefault = written
        }
    }

    /// - Parameter owner: the start of the name of the options message.
    private func link(_ options: inout Options, _ owner: String, in scope: Int) throws(SchemaError) {
        // The built-in files have no options, so they do not ask for themselves while they are linked.
        guard !options.written.isEmpty || !options.bytes.isEmpty,
            let type = BuiltInImports.optionTypes["\(owner)Options"]
        else { return }
        let isFromText = options.bytes.isEmpty
        var unknown: [Option] = []
        for option in options.written {
            if let bytes = self.encode(option.name[...], option.value, in: type, from: scope) {
                options.bytes += bytes
            } else {
                unknown.append(option)
            }
        }
        var budget = Budget.values
        let known: [Option]
        let payload = ByteSlice(options.bytes)
        defer { withExtendedLifetime(payload) {} }
        let reader = MessageReader(self.pool)
        do {
            known = try self.decode(reader.begin(with: payload), in: reader, as: type, from: scope, depth: 1, &budget)
        } catch {
            let code = error.code == .tooLarge ? error.code : .invalidSchema
            throw Position.descriptor.error("invalid options: \(error.message)", code: code)
        }
        if !isFromText { options.written = known }
        options.canonical = (known + unknown).sorted(byKey: { ExactText($0.nameText) })
    }

    // MARK: - From text

    /// Nil if a name is not declared, or if the value does not fit.
    private func encode(
        _ name: ArraySlice<Option.NamePart>, _ value: OptionValue, in type: MessageType, from scope: Int
    ) -> [UInt8]? {
        guard let field = name.first.flatMap({ self.field($0, of: type, from: scope) }) else { return nil }
        var values = [value]
        if name.count > 1 {
            values = [.aggregate([Option(name: Array(name.dropFirst()), value: value)])]
        } else if case .list(let elements) = value, field.isRepeated {
            values = elements
        }
        var writer = ProtobufWriter()
        for value in values {
            guard let encoded = self.encode(value, for: field, from: scope) else { return nil }
            writer.write(field.number, encoded)
        }
        return writer.bytes
    }

    private func field(_ name: Option.NamePart, of type: MessageType, from scope: Int) -> LinkedField? {
        switch name {
        case .field(let name):
            // The text format calls a group by the name of its message.
            if let group = type.byName[ExactText(name.lowercased())], group.kind == .group { return group }
            return type.byName[ExactText(name)].flatMap { $0.name == name ? $0 : nil }
        case .extension(let name):
            let symbol = self.symbols.resolve(name, from: scope, kinds: [.extensionField], isStrict: false)
            return symbol.flatMap { self.pool.extension(named: self.symbols.fullName(of: $0), of: type) }
        }
    }

    private func encode(_ value: OptionValue, for field: LinkedField, from scope: Int) -> ProtobufField.Value? {
        switch (field.kind, value) {
        case (.scalar(let scalar), _): return Self.encode(value, as: scalar)
        case (.enumeration, .word(let word)):
            let number = self.enumeration(of: field)?.numbers[ExactText(word)].map { Int128($0) } ?? value.integer
            return number.flatMap(ScalarType.int32.value(of:))
        case (.message, .aggregate(let members)), (.group, .aggregate(let members)):
            guard let type = self.pool.message(named: field.typeName) else { return nil }
            var bytes: [UInt8] = []
            for member in members {
                guard let part = self.encode(member.name[...], member.value, in: type, from: scope) else { return nil }
                bytes += part
            }
            return field.nested(bytes)
        default: return nil
        }
    }

    static func encode(_ value: OptionValue, as scalar: ScalarType) -> ProtobufField.Value? {
        switch (scalar, value) {
        case (.string, .string(let bytes)), (.bytes, .string(let bytes)): .bytes(ByteSlice(bytes))
        case (.bool, _): value.boolean.map { .varint($0 ? 1 : 0) }
        case (.double, _): value.double.map { .fixed64($0.bitPattern) }
        case (.float, _): value.double.map { .fixed32(Float($0).bitPattern) }
        default: value.integer.flatMap(scalar.value(of:))
        }
    }

    /// A standard option may have an enum of descriptor.proto, which the file need not import.
    private func enumeration(of field: LinkedField) -> EnumType? {
        self.pool.enumeration(named: field.typeName) ?? BuiltInImports.descriptorTypes.enums[field.typeName]
    }

    // MARK: - From bytes

    private func decode(
        _ parts: Range<Int>, in reader: MessageReader, as type: MessageType, from scope: Int, depth: Int,
        _ budget: inout Budget
    ) throws(SchemaError) -> [Option] {
        guard depth <= SchemaLimits.depthMax else { throw SchemaError(.tooLarge, "they are nested too deeply") }
        var options: [Option] = []
        for slot in try reader.slots(of: parts, as: type, &budget) {
            let field = slot.field
            var values: [OptionValue] = []
            if let scalar = field.kind.scalar {
                let names = field.kind == .enumeration ? self.enumeration(of: field)?.names : nil
                values = slot.values.map { reader[$0] }.map { value in
                    names?[Int(scalar.integer(of: value))].map(OptionValue.word) ?? Self.decode(value, as: scalar)
                }
            } else {
                let nested = try self.pool.message(of: field)
                for parts in field.isRepeated ? slot.values.map({ $0..<$0 + 1 }) : [slot.values] {
                    values.append(
                        .aggregate(
                            try self.decode(parts, in: reader, as: nested, from: scope, depth: depth + 1, &budget)))
                }
                // The entries of a map are encoded in any order.
                if nested.isMapEntry { values = values.sorted(byKey: { ExactText(Self.key(of: $0)) }) }
            }
            let name = [self.name(of: field, from: scope, isInAggregate: depth > 1)]
            for value in values {
                let word = if case .word(let word) = value { word } else { "" }
                try self.pool.expand(by: 32 + field.name.utf8.count + word.utf8.count)
            }
            options += values.map { Option(name: name, value: $0) }
        }
        return options
    }

    private static func key(of entry: OptionValue) -> String {
        guard case .aggregate(let members) = entry else { return "" }
        return members.first { $0.name == [.field("key")] }?.value.text ?? ""
    }

    private func name(of field: LinkedField, from scope: Int, isInAggregate: Bool) -> Option.NamePart {
        guard field.extendee != nil else {
            return .field(field.kind == .group ? field.typeName.nameParts.last ?? field.name : field.name)
        }
        // The leading dot is needed only if an inner scope hides the name.
        let symbol = self.symbols.resolve(field.name, from: scope, kinds: [.extensionField], isStrict: true)
        let isVisible = symbol.map(self.symbols.fullName) == field.name
        return .extension(isVisible || isInAggregate ? field.name : "." + field.name)
    }

    private static func decode(_ value: ProtobufFieldView, as scalar: ScalarType) -> OptionValue {
        switch scalar {
        case .string, .bytes: .string(Array(value.content))
        case .bool: .word(value.bits == 0 ? "false" : "true")
        case .double: .word(value.double.isNaN ? "nan" : value.double.description)
        case .float: .word(value.float.isNaN ? "nan" : value.float.description)
        default: .word(String(scalar.integer(of: value)))
        }
    }
}
