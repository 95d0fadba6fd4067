import Core
import Wire

/// Writes one payload as JSON in a `RecordStyle`. Members are in the order of their field numbers.
///
/// Source: protobuf.dev, "ProtoJSON Format".
struct MessageDecoder {
    typealias Value = ProtobufField.Value
    typealias Slot = TypePool.Slot

    private let pool: TypePool
    private let style: RecordStyle
    /// The bytes that the writer had before this record.
    private let outputStart: Int
    private var budget = Budget.values
    private var depth = 0
    /// The fields that the style shows even if they are unset, by the identity of their `MessageType`.
    private var alwaysShown: [ObjectIdentifier: [LinkedField]] = [:]

    init(pool: TypePool, style: RecordStyle, outputStart: Int = 0) {
        self.pool = pool
        self.style = style
        self.outputStart = outputStart
    }

    /// - Parameter parts: the occurrences of the message, which are merged.
    mutating func decode(_ parts: [Value], as type: MessageType, into writer: inout JSONWriter) throws(SchemaError) {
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
        _ parts: [Value], as type: MessageType, typeURL: String? = nil, _ writer: inout JSONWriter
    ) throws(SchemaError) {
        try SchemaLimits.checkRecord(depth: self.depth)
        self.depth += 1
        defer { self.depth -= 1 }
        let slots = try self.pool.slots(of: parts, as: type, &self.budget)
        if let wellKnown = type.wellKnown, typeURL == nil { return try self.write(wellKnown, slots, as: type, &writer) }
        if self.style == .readable, typeURL == nil, let logical = LogicalMessage(slots, as: type),
            try logical.write(to: &writer, pool: self.pool, &self.budget)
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
            for slot in try self.addingDefaults(to: slots, of: type) {
                try self.checkOutput(writer)
                writer.key(slot.field.jsonName)
                try self.field(slot, &writer)
            }
        }
        writer.endObject()
    }

    private mutating func addingDefaults(to slots: [Slot], of type: MessageType) throws(SchemaError) -> [Slot] {
        guard self.style != .standard else { return slots }
        let present = Set(slots.map(\.field.number))
        let shown = self.alwaysShown[ObjectIdentifier(type)] ?? type.fields.filter { self.showsDefault(of: $0) }
        self.alwaysShown[ObjectIdentifier(type)] = shown
        let absent = shown.filter { !present.contains($0.number) }
        try self.budget.spend(absent.count)
        var slots = slots
        for field in absent {
            slots.append(Slot(field: field, values: field.isRepeated ? [] : [self.pool.defaultValue(of: field)]))
        }
        return slots.sorted { $0.field.number < $1.field.number }
    }

    /// The complete style follows `includingDefaultValueFields` in Java, which also shows the unset scalars of proto2.
    private func showsDefault(of field: LinkedField) -> Bool {
        if field.isRepeated || !field.hasPresence { return true }
        return self.style == .complete && !field.isProto3 && field.kind.scalar != nil && field.oneof == nil
    }

    mutating func field(_ slot: Slot, _ writer: inout JSONWriter) throws(SchemaError) {
        guard slot.field.isRepeated else { return try self.element(slot.values, of: slot.field, &writer) }
        if let entry = self.pool.entry(of: slot.field) { return try self.map(slot.values, of: entry, &writer) }
        writer.beginArray()
        for value in slot.values { try self.element([value], of: slot.field, &writer) }
        writer.endArray()
    }

    /// The last entry of a key wins, and takes the place of the first.
    private mutating func map(_ entries: [Value], of type: MessageType, _ writer: inout JSONWriter) throws(SchemaError)
    {
        var keys: [ExactText] = []
        var values: [ExactText: [Value]] = [:]
        for entry in entries {
            let slots = try self.pool.slots(of: [entry], as: type, &self.budget)
            let key = ExactText(try Self.key(slots.value(of: type.fields[0]), of: type.fields[0]))
            if values.updateValue(slots.slot(of: type.fields[1]).values, forKey: key) == nil { keys.append(key) }
        }
        writer.beginObject()
        for key in keys {
            try self.checkOutput(writer, adding: key.text.utf8.count)
            writer.key(key.text)
            try self.element(values[key] ?? [], of: type.fields[1], &writer)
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
    mutating func element(_ values: [Value], of field: LinkedField, _ writer: inout JSONWriter)
        throws(SchemaError)
    {
        try self.checkOutput(writer)
        guard let scalar = field.kind.scalar else {
            return try self.message(values, as: try self.pool.message(of: field), &writer)
        }
        let value = values.last ?? scalar.zero
        try self.checkOutput(writer, adding: value.content.count)
        switch scalar {
        case .string: writer.string(try Self.text(value, of: field))
        case .bytes: Self.base64(value, &writer)
        case .bool: writer.boolean(value.bits != 0)
        case .double: writer.floatingPoint(value.double)
        case .float: writer.floatingPoint(value.float)
        case .int64, .uint64, .sint64, .fixed64, .sfixed64: writer.string(String(scalar.integer(of: value)))
        case .int32, .uint32, .sint32, .fixed32, .sfixed32:
            let number = Int(scalar.integer(of: value))
            if field.isNullValue {
                writer.null()
            } else if field.kind == .enumeration, let name = self.pool.enumeration(named: field.typeName)?.names[number]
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
        return String(decoding: value.content.array, as: UTF8.self)
    }

    private static func base64(_ value: Value, _ writer: inout JSONWriter) {
        Base64.encode(value.content.array).withUnsafeBytes { writer.string(utf8: $0) }
    }

    // MARK: - Well-known types

    private mutating func write(
        _ wellKnown: WellKnownType, _ slots: [Slot], as type: MessageType, _ writer: inout JSONWriter
    ) throws(SchemaError) {
        switch wellKnown {
        case .singleField: try self.field(slots.slot(of: type.fields[0]), &writer)
        case .value: if let slot = slots.last { try self.field(slot, &writer) } else { writer.null() }
        case .any:
            let typeURL = try Self.text(slots.value(of: type.fields[0]), of: type.fields[0])
            try self.any(typeURL, slots.value(of: type.fields[1]), &writer)
        case .fieldMask:
            var paths: [String] = []
            for path in slots.slot(of: type.fields[0]).values {
                paths.append(try Self.text(path, of: type.fields[0]).camelCased(startsUpper: false))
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

    private mutating func any(_ typeURL: String, _ value: Value, _ writer: inout JSONWriter) throws(SchemaError) {
        if let type = self.pool.message(at: typeURL) {
            return try self.message([value], as: type, typeURL: typeURL, &writer)
        }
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
