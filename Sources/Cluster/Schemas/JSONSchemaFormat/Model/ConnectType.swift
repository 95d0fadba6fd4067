import Core

/// A logical type of Kafka Connect or Debezium. Connect's converter writes the name of the type as the `title` of a schema.
enum ConnectType: Equatable, Sendable {
    /// The unscaled bytes in Base64.
    case decimal(scale: Int)
    /// An object with the `scale`, and with the unscaled bytes in Base64 as its `value`.
    case variableScaleDecimal
    case date
    case time(LogicalValue.Unit)
    case instant(LogicalValue.Unit)
    case localInstant(LogicalValue.Unit)

    /// More than the JSON of the longest decimal takes.
    private static let valueBytesMax = 2 * LogicalValue.decimalBytesMax

    /// Nil for any other title, and for a decimal without a scale.
    init?(of schema: ExactJSON) {
        guard let title = schema["title"]?.string else { return nil }
        switch title {
        case "org.apache.kafka.connect.data.Decimal":
            guard let value = schema["connect.parameters"]?["scale"], let scale = Int32(value.string ?? value.compact)
            else { return nil }
            self = .decimal(scale: Int(scale))
        case "io.debezium.data.VariableScaleDecimal": self = .variableScaleDecimal
        case "org.apache.kafka.connect.data.Date", "io.debezium.time.Date": self = .date
        case "org.apache.kafka.connect.data.Time", "io.debezium.time.Time": self = .time(.milliseconds)
        case "io.debezium.time.MicroTime": self = .time(.microseconds)
        case "io.debezium.time.NanoTime": self = .time(.nanoseconds)
        case "org.apache.kafka.connect.data.Timestamp": self = .instant(.milliseconds)
        case "io.debezium.time.Timestamp": self = .localInstant(.milliseconds)
        case "io.debezium.time.MicroTimestamp": self = .localInstant(.microseconds)
        case "io.debezium.time.NanoTimestamp": self = .localInstant(.nanoseconds)
        default: return nil
        }
    }

    /// The type without its time zone, which does not change what a value counts.
    fileprivate var withoutZone: ConnectType {
        if case .instant(let unit) = self { .localInstant(unit) } else { self }
    }

    /// Calls `body` with the meaning of a JSON value. Returns nil if the value does not have the form of this type.
    func withValue<Outcome>(of json: [UInt8], _ body: (LogicalValue) -> Outcome) -> Outcome? {
        guard json.count <= Self.valueBytesMax,
            case .success(let value) = Result(catching: { try ExactJSON(json, else: .invalidData) })
        else { return nil }
        switch self {
        case .decimal(let scale): return Self.withDecimal(value, scale: scale, body)
        case .variableScaleDecimal:
            guard let unscaled = value["value"], let scale = value["scale"]?.integer else { return nil }
            return Self.withDecimal(unscaled, scale: Int(scale), body)
        case .date: return value.integer.map { body(.date(days: $0)) }
        case .time(let unit): return value.integer.map { body(.time($0, unit)) }
        case .instant(let unit): return value.integer.map { body(.instant($0, unit)) }
        case .localInstant(let unit): return value.integer.map { body(.localInstant($0, unit)) }
        }
    }

    private static func withDecimal<Outcome>(_ unscaled: ExactJSON, scale: Int, _ body: (LogicalValue) -> Outcome)
        -> Outcome?
    {
        guard let text = unscaled.string, let bytes = Base64.decode(text.utf8), !bytes.isEmpty else { return nil }
        return bytes.withUnsafeBytes { body(.decimal($0, scale: scale)) }
    }
}

extension Subschema {
    /// Whether both have a `ConnectType`, but with another scale, unit or meaning. Readers convert no values.
    func misreads(_ writer: Subschema) -> Bool {
        guard let read = self.connectType, let written = writer.connectType else { return false }
        return read.withoutZone != written.withoutZone
    }
}
