import Core
import Wire

/// Writes one payload as JSON in a `RecordStyle`. Members are in the order of their field numbers.
///
/// Source: protobuf.dev, "ProtoJSON Format".
struct MessageDecoder {
    typealias Value = ProtobufFieldView
    typealias Slots = MessageReader.Slots

    private let reader: MessageReader
    private let style: RecordStyle
    /// The bytes that the writer had before this record.
    private let outputStart: Int
    private var budget = Budget.values
    private var depth = 0

    init(_ reader: MessageReader, style: RecordStyle, outputStart: Int = 0) {
        self.reader = reader
        self.style = style
        self.outputStart = outputStart
    }

    /// - Parameter parts: the occurrences of the message, which are merged.
    mutating func decode(_ parts: Range<Int>, as type: MessageType, into writer: inout JSONWriter) throws(SchemaError) {
        try self.message(parts, as: type, &writer)
        try self.checkOutput(writer)
    }

    private func checkOutput(_ writer: JSONWriter, adding count: Int = 0) throws(SchemaError) {
        try Self.checkOutput(size: writer.bytes.count - self.outputStart + count)
    }

    static func checkOutput(size: Int) throws(SchemaError) {
        guard size <= SchemaLimits.outputBytesMax else {
            throw SchemaError(.tooLarge, "the JSON has more than \(SchemaLimits.outputBytesMax) bytes")
        }
    }

    /// - Parameter typeURL: is written as the first member, for a message in an `Any`.
    private mutating func message(
        _ parts: Range<Int>, as type: MessageType, typeURL: String? = nil, _ writer: inout JSONWriter
    ) throws(SchemaError) {
        try SchemaLimits.checkRecord(depth: self.depth)
        self.depth += 1
        defer { self.depth -= 1 }
        let slots = try self.reader.slots(of: parts, as: type, &self.budget)
        if let wellKnown = type.wellKnown, typeURL == nil { return try self.write(wellKnown, slots, as: type, &writer) }
        if self.style == .readable, typeURL == nil, let logical = LogicalMessage(slots, as: type),
            try logical.write(to: &writer, reader: self.reader, &self.budget)
        {
            return
        }
        writer.beginObject()
        if let typeURL {
            writer.key("@type")
            writer.string(typeURL)
        }
        if let wellKnown = type.wellKnown {
            writer.key("value")
            try self.write(wellKnown, slots, as: type, &writer)
        } else {
            try self.members(slots, of: type, &writer)
        }
        writer.endObject()
    }

    private mutating func members(_ slots: Slots, of type: MessageType, _ writer: inout JSONWriter) throws(SchemaError)
    {
        var unset: ArraySlice<LinkedField> = []
        if self.style != .standard {
            let shown = self.style == .complete ? type.alwaysComplete : type.alwaysReadable
            unset = shown.filter { slots.values(of: $0).isEmpty }[...]
            try self.budget.spend(unset.count)
        }
        for slot in slots {
            while !unset.isEmpty, unset[unset.startIndex].number < slot.field.number {
                try self.member(nil, of: unset.removeFirst(), &writer)
            }
            try self.member(slot.values, of: slot.field, &writer)
        }
        for field in unset { try self.member(nil, of: field, &writer) }
    }

    /// - Parameter values: nil for the default.
    private mutating func member(_ values: Range<Int>?, of field: LinkedField, _ writer: inout JSONWriter)
        throws(SchemaError)
    {
        try self.checkOutput(writer)
        writer.key(field.jsonName)
        let values = values ?? (field.isRepeated ? 0..<0 : self.reader.add(self.reader.pool.defaultValue(of: field)))
        try self.field(values, of: field, &writer)
    }

    mutating func field(_ values: Range<Int>, of field: LinkedField, _ writer: inout JSONWriter) throws(SchemaError) {
        guard field.isRepeated else { return try self.element(values, of: field, &writer) }
        if let entry = self.reader.pool.entry(of: field) { return try self.map(values, of: entry, &writer) }
        writer.beginArray()
        for index in values { try self.element(index..<index + 1, of: field, &writer) }
        writer.endArray()
    }

    /// The last entry of a key wins, and takes the place of the first.
    private mutating func map(_ entries: Range<Int>, of type: MessageType, _ writer: inout JSONWriter)
        throws(SchemaError)
    {
        var keys: [ExactText] = []
        var values = [ExactText: Range<Int>](minimumCapacity: entries.count)
        for entry in entries {
            let slots = try self.reader.slots(of: entry..<entry + 1, as: type, &self.budget)
            let key = ExactText(try Self.key(slots.value(of: type.fields[0]), of: type.fields[0]))
            if values.updateValue(slots.values(of: type.fields[1]), forKey: key) == nil { keys.append(key) }
        }
        writer.beginObject()
        for key in keys {
            try self.checkOutput(writer, adding: key.text.utf8.count)
            writer.key(key.text)
            try self.element(values[key] ?? 0..<0, of: type.fields[1], &writer)
        }
        writer.endObject()
    }

    static func key(_ value: Value, of field: LinkedField) throws(SchemaError) -> String {
        switch field.kind.scalar {
        case .string, nil: try Self.text(value, of: field)
        case .bool: value.bits == 0 ? "false" : "true"
        case let scalar?: String(scalar.integer(of: value))
        }
    }

    /// - Parameter values: one scalar, the parts of one message, or none for the default.
    mutating func element(_ values: Range<Int>, of field: LinkedField, _ writer: inout JSONWriter)
        throws(SchemaError)
    {
        try self.checkOutput(writer)
        guard let scalar = field.kind.scalar else {
            return try self.message(values, as: try self.reader.pool.message(of: field), &writer)
        }
        let value = self.reader.last(of: values)
        try self.checkOutput(writer, adding: value.content.count)
        switch scalar {
        case .string where value.content.isUTF8: writer.string(utf8: value.content)
        case .string: writer.string(try Self.text(value, of: field))
        case .bytes: Self.base64(value, &writer)
        case .bool: writer.boolean(value.bits != 0)
        case .double: writer.floatingPoint(value.double)
        case .float: writer.floatingPoint(value.float)
        case .uint64, .fixed64: writer.string(String(value.bits))
        case .int64, .sint64, .sfixed64: writer.quotedInteger(Int64(truncatingIfNeeded: scalar.integer(of: value)))
        case .int32, .uint32, .sint32, .fixed32, .sfixed32:
            let number = Int(truncatingIfNeeded: scalar.integer(of: value))
            if field.isNullValue {
                writer.null()
            } else if field.kind == .enumeration,
                let name = self.reader.pool.enumeration(named: field.typeName)?.names[number]
            {
                writer.string(name)
            } else {
                writer.integer(Int64(number))
            }
        }
    }

    private static func text(_ value: Value, of field: LinkedField) throws(SchemaError) -> String {
        if let text = value.text { return text }
        guard !field.isProto3 else {
            throw SchemaError(.invalidData, "the field '\(field.name.excerpt)' is not UTF-8")
        }
        return String(decoding: value.content, as: UTF8.self)
    }

    private static func base64(_ value: Value, _ writer: inout JSONWriter) {
        Base64.encode(Array(value.content)).withUnsafeBytes { writer.string(utf8: $0) }
    }

    // MARK: - Well-known types

    private mutating func write(
        _ wellKnown: WellKnownType, _ slots: Slots, as type: MessageType, _ writer: inout JSONWriter
    ) throws(SchemaError) {
        switch wellKnown {
        case .singleField: try self.field(slots.values(of: type.fields[0]), of: type.fields[0], &writer)
        case .value:
            guard let slot = Array(slots).last else { return writer.null() }
            try self.field(slot.values, of: slot.field, &writer)
        case .any:
            let typeURL = try Self.text(slots.value(of: type.fields[0]), of: type.fields[0])
            try self.any(typeURL, slots.values(of: type.fields[1]), &writer)
        case .fieldMask:
            var paths: [String] = []
            for index in slots.values(of: type.fields[0]) {
                paths.append(try Self.text(self.reader[index], of: type.fields[0]).camelCased(startsUpper: false))
            }
            writer.string(paths.joined(separator: ","))
        case .timestamp, .duration:
            let time = SecondsAndNanos(
                seconds: Int64(truncatingIfNeeded: slots.value(of: type.fields[0]).bits),
                nanos: Int64(Int32(truncatingIfNeeded: slots.value(of: type.fields[1]).bits)))
            guard let text = wellKnown == .timestamp ? time.timestamp : time.duration else {
                throw SchemaError(.invalidData, "a \(type.name) is out of range")
            }
            writer.string(text)
        }
    }

    private mutating func any(_ typeURL: String, _ content: Range<Int>, _ writer: inout JSONWriter) throws(SchemaError)
    {
        if let type = self.reader.pool.message(at: typeURL) {
            return try self.message(content, as: type, typeURL: typeURL, &writer)
        }
        let value = self.reader.last(of: content)
        try self.checkOutput(writer, adding: typeURL.utf8.count + value.content.count)
        writer.beginObject()
        if !typeURL.isEmpty || !value.content.isEmpty {
            writer.key("@type")
            writer.string(typeURL)
            writer.key("value")
            Self.base64(value, &writer)
        }
        writer.endObject()
    }
}
