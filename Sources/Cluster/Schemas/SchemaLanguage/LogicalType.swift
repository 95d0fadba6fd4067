/// What the numbers or bytes of a type of Avro or JSON Schema stand for. A type that is text already, such as a UUID in
/// a string, has none.
enum LogicalType: Equatable, Sendable {
    case decimal(scale: Int)
    /// Avro's bytes that hold the unscaled bytes and then the scale.
    case bigDecimal
    /// Debezium's record of the scale and the unscaled bytes.
    case variableScaleDecimal
    case date
    case time(LogicalValue.Unit)
    case instant(LogicalValue.Unit)
    case localInstant(LogicalValue.Unit)
    case uuid

    static let connectDecimalName = "org.apache.kafka.connect.data.Decimal"
    /// Debezium's instant as a text of ISO 8601.
    static let zonedTimestampName = "io.debezium.time.ZonedTimestamp"

    /// A type of Kafka Connect or Debezium. Nil for `connectDecimalName`, since each format has its own place for the scale.
    init?(connectName: String) {
        switch connectName {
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

    /// Whether both count in the same scale and unit. A time zone does not change the count.
    func countsLike(_ other: LogicalType) -> Bool {
        switch (self, other) {
        case (.instant(let own), .localInstant(let unit)), (.localInstant(let own), .instant(let unit)): own == unit
        default: self == other
        }
    }

    /// The kind of its column; nil if no column holds such a decimal.
    func valueKind(precision: Int?) -> ValueType.Kind? {
        switch self {
        case .decimal(let scale): ValueType.Kind(precision: precision, scale: scale)
        case .bigDecimal, .variableScaleDecimal, .uuid: .text
        case .date: .date
        case .time(let unit): .time(unit)
        case .instant(let unit): .instant(unit)
        case .localInstant(let unit): .localInstant(unit)
        }
    }
}
