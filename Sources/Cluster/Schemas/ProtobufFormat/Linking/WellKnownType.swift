import Core

/// The messages that have a JSON form of their own.
///
/// Source: protobuf.dev, "ProtoJSON Format".
enum WellKnownType: Sendable {
    case any, timestamp, duration, fieldMask, value
    /// A wrapper, a Struct or a ListValue. Its JSON is that of its only field.
    case singleField

    private static let prefix = "google.protobuf."
    private static let shapes: [String: (type: WellKnownType, fields: String)] = [
        "Any": (.any, "string bytes"), "Timestamp": (.timestamp, "int64 int32"), "Duration": (.duration, "int64 int32"),
        "FieldMask": (.fieldMask, "string*"), "Value": (.value, "named double string bool named named"),
        "Struct": (.singleField, "named*"), "ListValue": (.singleField, "named*"),
        "DoubleValue": (.singleField, "double"), "FloatValue": (.singleField, "float"),
        "Int64Value": (.singleField, "int64"), "UInt64Value": (.singleField, "uint64"),
        "Int32Value": (.singleField, "int32"), "UInt32Value": (.singleField, "uint32"),
        "BoolValue": (.singleField, "bool"), "StringValue": (.singleField, "string"),
        "BytesValue": (.singleField, "bytes"),
    ]

    /// A reference can declare other fields under a well-known name. Such a message is an ordinary one.
    init?(name: String, fields: [LinkedField]) {
        guard name.hasPrefix(Self.prefix), let shape = Self.shapes[String(name.dropFirst(Self.prefix.count))],
            fields.shape == shape.fields
        else { return nil }
        self = shape.type
    }
}

/// The messages that stand for one number, date or time, although their standard JSON is an object.
enum LogicalKind: String, Sendable {
    case binaryDecimal = "confluent.type.Decimal"
    case textDecimal = "google.type.Decimal"
    case money = "google.type.Money"
    case date = "google.type.Date"
    case timeOfDay = "google.type.TimeOfDay"
    case dateTime = "google.type.DateTime"

    /// Nil also for a message that has one of the names, but other fields.
    init?(name: String, fields: [LinkedField]) {
        guard let type = LogicalKind(rawValue: name), fields.shape == type.shape else { return nil }
        self = type
    }

    private var shape: String {
        switch self {
        case .binaryDecimal: "bytes uint32 int32"
        case .textDecimal: "string"
        case .money: "string int64 int32"
        case .date: "int32 int32 int32"
        case .timeOfDay: "int32 int32 int32 int32"
        case .dateTime: "int32 int32 int32 int32 int32 int32 int32 named named"
        }
    }
}

/// The fields of a Timestamp or a Duration.
struct SecondsAndNanos {
    var seconds: Int64
    var nanos: Int64

    /// The years 1 to 9999.
    private static let timestampSeconds: ClosedRange<Int64> = -62_135_596_800...253_402_300_799
    /// 10,000 years.
    private static let durationSecondsMax: UInt64 = 315_576_000_000
    private static let nanosPerSecond: Int64 = 1_000_000_000

    /// `2026-11-21T10:00:00.250Z`; nil if it is out of range.
    var timestamp: String? {
        guard Self.timestampSeconds.contains(self.seconds), let clock = self.clock else { return nil }
        return "\(CivilDate(seconds: self.seconds))T\(clock)Z"
    }

    /// `-1.500s`; nil if it is out of range, or if the signs of the fields differ.
    var duration: String? {
        self.seconds.magnitude <= Self.durationSecondsMax ? self.decimal.map { $0 + "s" } : nil
    }

    /// `-1.500`; nil if the nanoseconds are out of range, or if the signs of the fields differ.
    var decimal: String? {
        guard self.nanos.magnitude < Self.nanosPerSecond, self.seconds.signum() * self.nanos.signum() >= 0 else {
            return nil
        }
        return "\(self.seconds < 0 || self.nanos < 0 ? "-" : "")\(self.seconds.magnitude)\(self.fraction)"
    }

    /// The time of day, as in `10:00:00.250`; nil if the nanoseconds are out of range.
    var clock: String? {
        guard (0..<Self.nanosPerSecond).contains(self.nanos) else { return nil }
        let seconds = (self.seconds % CivilDate.secondsPerDay + CivilDate.secondsPerDay) % CivilDate.secondsPerDay
        return UTCTime(Timestamp(seconds * 1000)).clock + self.fraction
    }

    /// It has 0, 3, 6 or 9 digits.
    private var fraction: String {
        var digits = String(Self.nanosPerSecond + abs(self.nanos)).dropFirst()
        while digits.hasSuffix("000") { digits = digits.dropLast(3) }
        return digits.isEmpty ? "" : "." + digits
    }

    static func timestamp(_ text: String) -> SecondsAndNanos? {
        var bytes = Array(text.utf8)
        guard let nanos = Self.removeFraction(&bytes, at: "2026-11-21T10:00:00".utf8.count),
            !bytes.contains(UInt8(ascii: ".")), let milliseconds = InternetTime.milliseconds(of: bytes),
            Self.timestampSeconds.contains(milliseconds / 1000)
        else { return nil }
        return SecondsAndNanos(seconds: milliseconds / 1000, nanos: nanos)
    }

    static func duration(_ text: String) -> SecondsAndNanos? {
        var bytes = Array(text.utf8)
        guard bytes.popLast() == UInt8(ascii: "s"),
            let nanos = Self.removeFraction(&bytes, at: bytes.lastIndex { !$0.isDigit } ?? 0),
            let seconds = Int64(String(decoding: bytes, as: UTF8.self)), seconds.magnitude <= Self.durationSecondsMax
        else { return nil }
        return SecondsAndNanos(seconds: seconds, nanos: bytes.first == UInt8(ascii: "-") ? -nanos : nanos)
    }

    /// If there is a point at the index, removes it with its one to nine digits, and returns them as nanoseconds.
    private static func removeFraction(_ bytes: inout [UInt8], at point: Int) -> Int64? {
        guard point < bytes.count, bytes[point] == UInt8(ascii: ".") else { return 0 }
        let digits = Array(bytes[(point + 1)...].prefix(while: \.isDigit))
        guard (1...9).contains(digits.count) else { return nil }
        bytes.removeSubrange(point...(point + digits.count))
        return Int(digits: (digits + Array("00000000".utf8)).prefix(9)).map { Int64($0) }
    }
}
