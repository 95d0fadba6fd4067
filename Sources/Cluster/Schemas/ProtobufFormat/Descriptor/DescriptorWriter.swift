import Wire

/// Writes a linked file as a FileDescriptorProto.
///
/// Source: the field numbers of google/protobuf/descriptor.proto.
struct DescriptorWriter {
    private let isProto3: Bool

    static func bytes(of file: ProtoFile) -> [UInt8] {
        let writer = DescriptorWriter(isProto3: file.isProto3)
        var output = ProtobufWriter()
        // A schema has no path of its own, but a pool needs a name for each file.
        output.write(1, text: "default")
        if !file.package.isEmpty { output.write(2, text: file.package) }
        for entry in file.imports { output.write(3, text: entry.path) }
        for message in file.members.messages { output.write(4, bytes: writer.message(message)) }
        for enumeration in file.members.enums { output.write(5, bytes: Self.enumeration(enumeration)) }
        for service in file.services { output.write(6, bytes: Self.service(service)) }
        for field in file.members.extensions { output.write(7, bytes: writer.field(field)) }
        output.write(8, options: file.options)
        for (index, entry) in file.imports.enumerated() where entry.modifier != nil {
            output.write(entry.modifier == .public ? 10 : 11, integer: index)
        }
        if file.isProto3 { output.write(12, text: "proto3") }
        return output.bytes
    }

    private func message(_ message: Message) -> [UInt8] {
        var output = ProtobufWriter()
        output.write(1, text: message.name)
        var oneofs = message.oneofs
        var names = Set(message.fields.map(\.name) + oneofs.map(\.name))
        for var field in message.fields {
            if message.isMapEntry, field.label == .optional { field.label = nil }
            if self.isProto3, field.label == .optional {
                // Such a field is the only member of a synthetic oneof, which follows the real ones.
                var name = field.name.hasPrefix("_") ? field.name : "_" + field.name
                // protoc only prepends, which takes cubic time for a stored schema with repeated names.
                if names.contains(name) { name = "X" + name }
                if names.contains(name) { name += "_\(oneofs.count)" }
                while !names.insert(name).inserted { name = "X" + name }
                field.oneof = oneofs.count
                oneofs.append(Message.Oneof(name: name))
            }
            output.write(2, bytes: self.field(field))
        }
        for nested in message.members.messages { output.write(3, bytes: self.message(nested)) }
        for enumeration in message.members.enums { output.write(4, bytes: Self.enumeration(enumeration)) }
        for range in message.extensionRanges {
            var entry = Self.range(range.numbers.lowerBound, range.numbers.upperBound + 1)
            entry.write(3, options: range.options)
            output.write(5, bytes: entry.bytes)
        }
        for field in message.members.extensions { output.write(6, bytes: self.field(field)) }
        var options = ProtobufWriter(message.options.bytes)
        if message.isMapEntry { options.write(7, integer: 1) }
        output.write(7, options: Options(bytes: options.bytes))
        for oneof in oneofs {
            var entry = ProtobufWriter()
            entry.write(1, text: oneof.name)
            entry.write(2, options: oneof.options)
            output.write(8, bytes: entry.bytes)
        }
        for range in message.reserved.ranges {
            output.write(9, bytes: Self.range(range.lowerBound, range.upperBound + 1).bytes)
        }
        for name in message.reserved.names { output.write(10, text: name) }
        return output.bytes
    }

    private func field(_ field: Field) -> [UInt8] {
        var output = ProtobufWriter()
        output.write(1, text: field.name)
        if let extendee = field.extendee { output.write(2, text: "." + extendee.full) }
        output.write(3, integer: field.number)
        output.write(4, integer: field.label == .repeated ? 3 : field.label == .required ? 2 : 1)
        switch field.kind {
        case .scalar(let type): output.write(5, integer: type.rawValue)
        case .group: output.write(5, integer: 10)
        case .message: output.write(5, integer: 11)
        case .enumeration: output.write(5, integer: 14)
        }
        if !field.type.full.isEmpty { output.write(6, text: "." + field.type.full) }
        switch field.canonicalDefault {
        case .word(let word): output.write(7, text: word)
        case .string(let bytes) where field.kind == .scalar(.string): output.write(7, bytes: bytes)
        case .string(let bytes): output.write(7, text: OptionValue.escaped(bytes, keepsUnicode: false))
        case .aggregate, .list, nil: break
        }
        output.write(8, options: field.options)
        if let oneof = field.oneof { output.write(9, integer: oneof) }
        if let name = field.jsonName { output.write(10, text: name) }
        if self.isProto3, field.label == .optional { output.write(17, integer: 1) }
        return output.bytes
    }

    private static func range(_ start: Int, _ end: Int) -> ProtobufWriter {
        var output = ProtobufWriter()
        output.write(1, integer: start)
        output.write(2, integer: end)
        return output
    }

    private static func enumeration(_ enumeration: Enumeration) -> [UInt8] {
        var output = ProtobufWriter()
        output.write(1, text: enumeration.name)
        for value in enumeration.values {
            var entry = ProtobufWriter()
            entry.write(1, text: value.name)
            entry.write(2, integer: value.number)
            entry.write(3, options: value.options)
            output.write(2, bytes: entry.bytes)
        }
        output.write(3, options: enumeration.options)
        for range in enumeration.reserved.ranges {
            output.write(4, bytes: Self.range(range.lowerBound, range.upperBound).bytes)
        }
        for name in enumeration.reserved.names { output.write(5, text: name) }
        return output.bytes
    }

    private static func service(_ service: Service) -> [UInt8] {
        var output = ProtobufWriter()
        output.write(1, text: service.name)
        for method in service.methods {
            var entry = ProtobufWriter()
            entry.write(1, text: method.name)
            entry.write(2, text: "." + method.input.full)
            entry.write(3, text: "." + method.output.full)
            entry.write(4, options: method.options)
            if method.streamsInput { entry.write(5, integer: 1) }
            if method.streamsOutput { entry.write(6, integer: 1) }
            output.write(2, bytes: entry.bytes)
        }
        output.write(3, options: service.options)
        return output.bytes
    }
}

extension ProtobufWriter {
    fileprivate mutating func write(_ number: Int, options: Options) {
        if !options.bytes.isEmpty { self.write(number, bytes: options.bytes) }
    }
}
