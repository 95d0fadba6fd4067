import Core

/// Converts one payload to JSON.
///
/// Source: Avro 1.12 specification, "JSON Encoding".
struct AvroDecoder {
    private let types: [AvroType]
    /// Whether logical types are shown as what they stand for, and unions without their wrappers.
    private let isReadable: Bool
    /// Whether a record with a logical type keeps its fields.
    private let isExpanded: Bool
    private var reader: PayloadReader
    /// The size at which the JSON writer holds the most output that a record may have.
    private let outputEnd: Int

    /// - Parameter outputStart: the number of bytes that the JSON writer holds already.
    init(types: [AvroType], payload: UnsafeRawBufferPointer, style: RecordStyle, outputStart: Int) {
        self.isReadable = style == .readable || style == .expanded
        self.isExpanded = style == .expanded
        self.types = types
        self.reader = PayloadReader(payload)
        self.outputEnd = outputStart + SchemaLimits.outputBytesMax
    }

    mutating func decode(root: Int, into json: inout JSONWriter) throws(SchemaError) {
        do throws(PayloadFault) {
            if self.types[root].kind == .bytes {
                let bytes = try self.reader.take(self.reader.remaining)
                if self.isReadable, let logical = self.types[root].logical {
                    try logical.decimal(in: bytes).write(to: &json)
                } else {
                    try self.write(bytes: bytes, into: &json)
                }
            } else {
                try self.value(root, depth: 0, into: &json)
            }
            try self.checkRoom(for: 0, in: json)
            guard self.reader.remaining == 0 else { throw .trailingBytes }
        } catch {
            throw SchemaError(error.code, "at byte \(self.reader.position): \(error.cause)")
        }
    }

    /// Converts one value at the position of another reader.
    mutating func decode(_ type: Int, from reader: inout PayloadReader, into json: inout JSONWriter)
        throws(PayloadFault)
    {
        self.reader = reader
        try self.value(type, depth: 0, into: &json)
        reader = self.reader
    }

    private mutating func value(_ type: Int, depth: Int, into json: inout JSONWriter) throws(PayloadFault) {
        if self.isReadable, let logical = self.types[type].logical,
            !self.isExpanded || self.types[type].kind != .record
        {
            try logical.read(self.types[type].kind, size: self.types[type].size, from: &self.reader).write(to: &json)
            return try self.checkRoom(for: 0, in: json)
        }
        switch self.types[type].kind {
        case .null: json.null()
        case .boolean: json.boolean(try self.reader.boolean())
        case .int: json.integer(try self.reader.int())
        case .long: json.integer(try self.reader.long())
        case .float: json.floatingPoint(try self.reader.float())
        case .double: json.floatingPoint(try self.reader.double())
        case .bytes: try self.write(bytes: self.reader.sizedBytes(), into: &json)
        case .fixed: try self.write(bytes: self.reader.take(self.types[type].size), into: &json)
        case .string:
            let text = try self.reader.text()
            try self.checkRoom(for: text.count, in: json)
            json.string(utf8: text)
        case .enum:
            let symbols = self.types[type].symbols
            json.string(symbols[try self.reader.index(below: symbols.count)])
        case .union: try self.union(self.types[type].children, depth: depth, into: &json)
        case .record: try self.record(self.types[type].fields, depth: depth, into: &json)
        case .array:
            json.beginArray()
            try self.elements(self.types[type].children[0], hasKeys: false, depth: depth, into: &json)
            json.endArray()
        case .map:
            json.beginObject()
            try self.elements(self.types[type].children[0], hasKeys: true, depth: depth, into: &json)
            json.endObject()
        }
        try self.checkRoom(for: 0, in: json)
    }

    private mutating func union(_ branches: [Int], depth: Int, into json: inout JSONWriter) throws(PayloadFault) {
        let branch = branches[try self.reader.index(below: branches.count)]
        if self.isReadable || self.types[branch].kind == .null {
            return try self.value(branch, depth: depth, into: &json)
        }
        json.beginObject()
        json.key(self.types[branch].label)
        try self.value(branch, depth: depth, into: &json)
        json.endObject()
    }

    private mutating func record(
        _ fields: [AvroType.Field], depth: Int, into json: inout JSONWriter
    ) throws(PayloadFault) {
        try self.reader.enter(valueCount: fields.count, depth: depth)
        json.beginObject()
        for index in fields.indices {
            try self.checkRoom(for: fields[index].name.utf8.count, in: json)
            json.key(fields[index].name)
            try self.value(fields[index].type, depth: depth + 1, into: &json)
        }
        json.endObject()
    }

    private mutating func elements(
        _ type: Int, hasKeys: Bool, depth: Int, into json: inout JSONWriter
    ) throws(PayloadFault) {
        while let block = try self.reader.block(depth: depth) {
            for _ in 0..<block.count {
                if hasKeys {
                    let key = try self.reader.text()
                    try self.checkRoom(for: key.count, in: json)
                    json.key(String(decoding: key, as: UTF8.self))
                }
                try self.value(type, depth: depth + 1, into: &json)
            }
            try self.reader.leave(block)
        }
    }

    private func write(bytes: UnsafeRawBufferPointer, into json: inout JSONWriter) throws(PayloadFault) {
        try self.checkRoom(for: bytes.count, in: json)
        bytes.withCodePoints { json.string(utf8: $0) }
    }

    private func checkRoom(for size: Int, in json: JSONWriter) throws(PayloadFault) {
        guard json.bytes.count + size <= self.outputEnd else { throw .tooMuchOutput }
    }
}
