import Core
import Wire

/// Tries one test on one payload. It reads only the messages on the path, and compares the values at the end of the path
/// in the readable style. A path may also lead to a part of a date or a decimal, as in `born.year`.
struct RecordSearch {
    private typealias Path = ArraySlice<String>

    private let test: FieldTest
    private let reader: MessageReader
    private var decoder: MessageDecoder
    private var budget = Budget.values
    private var depth = 0
    /// The bytes of JSON of all compared values. Each byte of a packed list can stand for a long name of an enum.
    private var outputSize = 0

    init(for test: FieldTest, reader: MessageReader) {
        self.test = test
        self.reader = reader
        self.decoder = MessageDecoder(reader, style: .readable)
    }

    mutating func holds(in parts: Range<Int>, as type: MessageType) throws(SchemaError) -> Bool {
        try self.message(parts, as: type, at: self.test.path[...])
    }

    private mutating func message(_ parts: Range<Int>, as type: MessageType, at path: Path) throws(SchemaError) -> Bool
    {
        guard self.depth < SchemaLimits.depthMax else { return false }
        self.depth += 1
        defer { self.depth -= 1 }
        let field = type.wellKnown == nil ? path.first.flatMap { self.reader.pool.field(named: $0, of: type) } : nil
        let slots = try self.reader.slots(of: parts, as: type, wanted: field, &self.budget)
        if type.wellKnown == .any { return try self.any(slots, as: type, at: path) }
        if type.wellKnown != nil { return try self.whole(parts, as: type, at: path) }
        if let field { return try self.field(slots.values(of: field), of: field, at: path.dropFirst()) }
        guard path.isEmpty else { return false }
        guard let logical = LogicalMessage(slots, as: type) else { return self.test.acceptsObject }
        if let isFulfilled = logical.numberFulfils(self.test) { return isFulfilled }
        return try self.whole(parts, as: type, at: path)
    }

    /// The members of an `Any` are `@type`, and either the fields of its content or `value`.
    private mutating func any(_ slots: MessageReader.Slots, as type: MessageType, at path: Path) throws(SchemaError)
        -> Bool
    {
        guard let name = path.first.map({ ExactText($0) }) else { return self.test.acceptsObject }
        guard !Array(slots).isEmpty else { return false }
        let typeURL = slots.values(of: type.fields[0])
        let content = slots.values(of: type.fields[1])
        if name == ExactText("@type") { return try self.element(typeURL, of: type.fields[0], at: path.dropFirst()) }
        let inner = self.reader.pool.message(at: self.reader.last(of: typeURL).text ?? "")
        if let inner, inner.wellKnown == nil { return try self.message(content, as: inner, at: path) }
        guard name == ExactText("value") else { return false }
        if let inner { return try self.message(content, as: inner, at: path.dropFirst()) }
        return try self.element(content, of: type.fields[1], at: path.dropFirst())
    }

    private mutating func field(_ values: Range<Int>, of field: LinkedField, at path: Path) throws(SchemaError) -> Bool
    {
        if values.isEmpty, field.hasPresence { return false }
        guard field.isRepeated else { return try self.element(values, of: field, at: path) }
        if let entry = self.reader.pool.entry(of: field) { return try self.map(values, of: entry, at: path) }
        for index in values {
            if try self.element(index..<index + 1, of: field, at: path) { return true }
        }
        return false
    }

    /// The last entry of a key wins.
    private mutating func map(_ entries: Range<Int>, of type: MessageType, at path: Path) throws(SchemaError) -> Bool {
        guard let wanted = path.first else { return self.test.acceptsObject }
        for entry in entries.reversed() {
            let slots = try self.reader.slots(of: entry..<entry + 1, as: type, &self.budget)
            let key = try MessageDecoder.key(slots.value(of: type.fields[0]), of: type.fields[0])
            guard ExactText(key) == ExactText(wanted) else { continue }
            return try self.element(slots.values(of: type.fields[1]), of: type.fields[1], at: path.dropFirst())
        }
        return false
    }

    private mutating func element(_ values: Range<Int>, of field: LinkedField, at path: Path) throws(SchemaError)
        -> Bool
    {
        if field.kind.scalar == nil {
            return try self.message(values, as: try self.reader.pool.message(of: field), at: path)
        }
        if path.isEmpty, case .scalar(let scalar) = field.kind, scalar.isInteger, self.test.comparesWithNumber {
            return self.test.accepts(.integer(scalar.integer(of: self.reader.last(of: values))))
        }
        self.reader.compared.reset()
        try self.decoder.element(values, of: field, &self.reader.compared)
        return try self.compare(at: path)
    }

    /// Searches a message that has a JSON form of its own.
    private mutating func whole(_ parts: Range<Int>, as type: MessageType, at path: Path) throws(SchemaError) -> Bool {
        self.reader.compared.reset()
        try self.decoder.decode(parts, as: type, into: &self.reader.compared)
        return try self.compare(at: path)
    }

    private mutating func compare(at path: Path) throws(SchemaError) -> Bool {
        let json = self.reader.compared.bytes
        self.outputSize += json.count
        try MessageDecoder.checkOutput(size: self.outputSize)
        let isFulfilled = json.withUnsafeBytes { bytes -> Bool? in
            // A string without escapes needs no parser.
            guard path.isEmpty, bytes.first == UInt8(ascii: "\"") else { return nil }
            let end = bytes.plainText(from: 1).end
            guard end == bytes.count - 1 else { return nil }
            return self.test.accepts(.text(UnsafeRawBufferPointer(rebasing: bytes[1..<end])))
        }
        return isFulfilled ?? self.test.holds(inJSON: json, at: Array(path))
    }
}
