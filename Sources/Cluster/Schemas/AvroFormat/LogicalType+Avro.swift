import Core

// Source: Avro 1.12 specification, "Logical Types". Kafka Connect and Debezium put their names into `connect.name`.

extension LogicalType {
    /// Nil for an unknown name, and for a name that does not fit the kind of the type.
    init?(of type: AvroType, in types: [AvroType]) {
        guard let name = type.logicalName ?? type.name?.full.text, name.isASCII else { return nil }
        switch (type.kind, name) {
        case (.bytes, "decimal"), (.bytes, Self.connectDecimalName), (.fixed, "decimal"):
            guard type.logicalName != nil, let scale = Self.scale(of: type) else { return nil }
            self = .decimal(scale: scale)
        case (.bytes, "big-decimal"): self = .bigDecimal
        case (.fixed, "uuid") where type.size == 16 && type.logicalName != nil: self = .uuid
        case (.int, "date"): self = .date
        case (.int, "time-millis"): self = .time(.milliseconds)
        case (.long, "time-micros"): self = .time(.microseconds)
        case (.long, "timestamp-millis"): self = .instant(.milliseconds)
        case (.long, "timestamp-micros"): self = .instant(.microseconds)
        case (.long, "timestamp-nanos"): self = .instant(.nanoseconds)
        case (.long, "local-timestamp-millis"): self = .localInstant(.milliseconds)
        case (.long, "local-timestamp-micros"): self = .localInstant(.microseconds)
        case (.long, "local-timestamp-nanos"): self = .localInstant(.nanoseconds)
        default:
            guard let connect = LogicalType(connectName: name), connect.isStored(as: type, in: types) else {
                return nil
            }
            self = connect
        }
    }

    /// Whether Connect's converter writes this logical type as such a type.
    private func isStored(as type: AvroType, in types: [AvroType]) -> Bool {
        switch self {
        case .variableScaleDecimal: type.kind == .record && type.fields.map { types[$0.type].kind } == [.int, .bytes]
        case .date, .time(.milliseconds): type.kind == .int
        case .time, .instant, .localInstant: type.kind == .long
        case .decimal, .bigDecimal, .uuid: false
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
