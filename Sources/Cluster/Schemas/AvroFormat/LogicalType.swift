import Core

/// What the numbers or bytes of a type stand for. A type that is text already, such as a UUID in a string, has none.
///
/// Source: Avro 1.12 specification, "Logical Types"; the names that Kafka Connect and Debezium put into `connect.name`.
enum LogicalType: Equatable, Sendable {
    case decimal(scale: Int)
    /// Bytes that hold the unscaled bytes and then the scale.
    case bigDecimal
    /// Debezium's record of the scale and the unscaled bytes.
    case variableScaleDecimal
    case date
    case time(LogicalValue.Unit)
    case instant(LogicalValue.Unit)
    case localInstant(LogicalValue.Unit)
    case uuid

    /// Nil for an unknown name, and for a name that does not fit the kind of the type.
    init?(of type: AvroType, in types: [AvroType]) {
        guard let name = type.logicalName ?? type.name?.full.text, name.utf8.allSatisfy({ $0 < 0x80 }) else {
            return nil
        }
        switch (type.kind, name) {
        case (.bytes, "decimal"), (.bytes, "org.apache.kafka.connect.data.Decimal"), (.fixed, "decimal"):
            guard type.logicalName != nil, let scale = Self.scale(of: type) else { return nil }
            self = .decimal(scale: scale)
        case (.bytes, "big-decimal"): self = .bigDecimal
        case (.record, "io.debezium.data.VariableScaleDecimal"):
            guard type.fields.map({ types[$0.type].kind }) == [.int, .bytes] else { return nil }
            self = .variableScaleDecimal
        case (.fixed, "uuid") where type.size == 16 && type.logicalName != nil: self = .uuid
        case (.int, "date"), (.int, "org.apache.kafka.connect.data.Date"), (.int, "io.debezium.time.Date"): self = .date
        case (.int, "time-millis"), (.int, "org.apache.kafka.connect.data.Time"), (.int, "io.debezium.time.Time"):
            self = .time(.milliseconds)
        case (.long, "time-micros"), (.long, "io.debezium.time.MicroTime"): self = .time(.microseconds)
        case (.long, "io.debezium.time.NanoTime"): self = .time(.nanoseconds)
        case (.long, "timestamp-millis"), (.long, "org.apache.kafka.connect.data.Timestamp"):
            self = .instant(.milliseconds)
        case (.long, "timestamp-micros"): self = .instant(.microseconds)
        case (.long, "timestamp-nanos"): self = .instant(.nanoseconds)
        case (.long, "local-timestamp-millis"), (.long, "io.debezium.time.Timestamp"):
            self = .localInstant(.milliseconds)
        case (.long, "local-timestamp-micros"), (.long, "io.debezium.time.MicroTimestamp"):
            self = .localInstant(.microseconds)
        case (.long, "local-timestamp-nanos"), (.long, "io.debezium.time.NanoTimestamp"):
            self = .localInstant(.nanoseconds)
        default: return nil
        }
    }

    /// Reads a value, which borrows the bytes of the payload.
    ///
    /// - Parameter size: that of a fixed.
    func read(_ kind: AvroType.Kind, size: Int, from reader: inout PayloadReader) throws(PayloadFault) -> LogicalValue {
        switch self {
        case .decimal, .bigDecimal:
            return try self.decimal(in: kind == .fixed ? reader.take(size) : reader.sizedBytes())
        case .variableScaleDecimal:
            let scale = Int(try reader.int())
            return .decimal(try reader.sizedBytes(), scale: scale)
        case .date: return .date(days: try reader.int())
        case .time(let unit): return try .time(kind == .int ? reader.int() : reader.long(), unit)
        case .instant(let unit): return .instant(try reader.long(), unit)
        case .localInstant(let unit): return .localInstant(try reader.long(), unit)
        case .uuid: return .uuid(try reader.take(size))
        }
    }

    /// The value of a `decimal` or a `bigDecimal`, the two logical types of `bytes`.
    func decimal(in bytes: UnsafeRawBufferPointer) throws(PayloadFault) -> LogicalValue {
        if case .decimal(let scale) = self { return .decimal(bytes, scale: scale) }
        var reader = PayloadReader(bytes)
        let unscaled = try reader.sizedBytes()
        return .decimal(unscaled, scale: Int(try reader.int()))
    }

    /// Whether both count in the same scale and unit. A time zone does not change the count.
    func countsLike(_ other: LogicalType) -> Bool {
        switch (self, other) {
        case (.instant(let own), .localInstant(let unit)), (.localInstant(let own), .instant(let unit)): own == unit
        default: self == other
        }
    }

    /// Connect writes the scale as text.
    private static func scale(of type: AvroType) -> Int? {
        guard let value = type.property("scale") ?? type.property("connect.parameters")?["scale"] else { return 0 }
        return Int32(value.string ?? value.compact).map { Int($0) }
    }
}

extension AvroType {
    /// Searches the properties once, because a type can have many properties and many uses.
    mutating func readLogicalType(in types: [AvroType]) {
        self.logicalName = (self.property("logicalType") ?? self.property("connect.name"))?.string
        self.precision = self.property("precision")?.integer
        self.logical = LogicalType(of: self, in: types)
    }

    fileprivate func property(_ name: String) -> ExactJSON? { ExactJSON.object(self.properties)[name] }

    /// Nil unless the older type has a logical type that this type changes or drops.
    func changeOfMeaning(from older: AvroType) -> String? {
        guard older.logical != nil, older.logical != self.logical else { return nil }
        return "the type changes from \(older.meaning) to \(self.meaning), so old values get another meaning"
    }

    /// The logical type, or else the type, for a message.
    var meaning: String {
        if case .decimal(let scale)? = self.logical { return "decimal with scale \(scale)" }
        return (self.logicalName ?? self.label).excerpt
    }
}
