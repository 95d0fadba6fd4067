import Core
import Wire

/// Tries one test on one payload. It reads only the messages on the path, and compares the values at the end of the path
/// in the readable style. A path may also lead to a part of a date or a decimal, as in `born.year`.
struct RecordSearch {
    private typealias Value = ProtobufField.Value
    private typealias Path = ArraySlice<String>

    private let test: FieldTest
    private let pool: TypePool
    private var decoder: MessageDecoder
    private var budget = Budget.values
    private var depth = 0
    /// The bytes of JSON of all compared values. Each byte of a packed list can stand for a long name of an enum.
    private var outputSize = 0

    init(for test: FieldTest, pool: TypePool) {
        self.test = test
        self.pool = pool
        self.decoder = MessageDecoder(pool: pool, style: .readable)
    }

    mutating func holds(in payload: ByteSlice, as type: MessageType) throws(SchemaError) -> Bool {
        try self.message([.bytes(payload)], as: type, at: self.test.path[...])
    }

    private mutating func message(_ parts: [Value], as type: MessageType, at path: Path) throws(SchemaError) -> Bool {
        guard self.depth < SchemaLimits.depthMax else { return false }
        self.depth += 1
        defer { self.depth -= 1 }
        let slots = try self.pool.slots(of: parts, as: type, &self.budget)
        if type.wellKnown == .any { return try self.any(slots, as: type, at: path) }
        if type.wellKnown != nil { return try self.whole(parts, as: type, at: path) }
        if let name = path.first {
            guard let field = self.pool.field(named: name, of: type) else { return false }
            return try self.field(slots.slot(of: field), at: path.dropFirst())
        }
        guard let logical = LogicalMessage(slots, as: type) else { return self.test.acceptsObject }
        if let isFulfilled = logical.numberFulfils(self.test) { return isFulfilled }
        return try self.whole(parts, as: type, at: path)
    }

    /// The members of an `Any` are `@type`, and either the fields of its content or `value`.
    private mutating func any(_ slots: [TypePool.Slot], as type: MessageType, at path: Path) throws(SchemaError) -> Bool
    {
        guard let name = path.first.map({ ExactText($0) }) else { return self.test.acceptsObject }
        guard !slots.isEmpty else { return false }
        let typeURL = slots.value(of: type.fields[0])
        let content = slots.value(of: type.fields[1])
        if name == ExactText("@type") { return try self.element([typeURL], of: type.fields[0], at: path.dropFirst()) }
        let inner = self.pool.message(at: typeURL.text ?? "")
        if let inner, inner.wellKnown == nil { return try self.message([content], as: inner, at: path) }
        guard name == ExactText("value") else { return false }
        if let inner { return try self.message([content], as: inner, at: path.dropFirst()) }
        return try self.element([content], of: type.fields[1], at: path.dropFirst())
    }

    private mutating func field(_ slot: TypePool.Slot, at path: Path) throws(SchemaError) -> Bool {
        if slot.values.isEmpty, slot.field.hasPresence { return false }
        guard slot.field.isRepeated else { return try self.element(slot.values, of: slot.field, at: path) }
        if let entry = self.pool.entry(of: slot.field) { return try self.map(slot.values, of: entry, at: path) }
        for value in slot.values {
            if try self.element([value], of: slot.field, at: path) { return true }
        }
        return false
    }

    /// The last entry of a key wins.
    private mutating func map(_ entries: [Value], of type: MessageType, at path: Path) throws(SchemaError) -> Bool {
        guard let wanted = path.first else { return self.test.acceptsObject }
        for entry in entries.reversed() {
            let slots = try self.pool.slots(of: [entry], as: type, &self.budget)
            let key = try MessageDecoder.key(slots.value(of: type.fields[0]), of: type.fields[0])
            guard ExactText(key) == ExactText(wanted) else { continue }
            return try self.element(slots.slot(of: type.fields[1]).values, of: type.fields[1], at: path.dropFirst())
        }
        return false
    }

    private mutating func element(_ values: [Value], of field: LinkedField, at path: Path) throws(SchemaError) -> Bool {
        if field.kind.scalar == nil { return try self.message(values, as: try self.pool.message(of: field), at: path) }
        var writer = JSONWriter()
        try self.decoder.element(values, of: field, &writer)
        return try self.json(writer.bytes, at: path)
    }

    /// Searches a message that has a JSON form of its own.
    private mutating func whole(_ parts: [Value], as type: MessageType, at path: Path) throws(SchemaError) -> Bool {
        var writer = JSONWriter()
        try self.decoder.decode(parts, as: type, into: &writer)
        return try self.json(writer.bytes, at: path)
    }

    private mutating func json(_ bytes: [UInt8], at path: Path) throws(SchemaError) -> Bool {
        self.outputSize += bytes.count
        try MessageDecoder.checkOutput(size: self.outputSize)
        var test = self.test
        test.path = Array(path)
        return test.holds(inJSON: bytes)
    }
}
