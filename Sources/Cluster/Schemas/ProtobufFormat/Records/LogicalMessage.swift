import Core
import Wire

/// A message of a `LogicalKind`, read as the number, date or time that it stands for.
struct LogicalMessage {
    private let logical: LogicalKind
    /// They have the shape that `LogicalKind` has checked.
    private let fields: [LinkedField]
    private let slots: MessageReader.Slots

    /// The limit that `google.type.DateTime` sets for an offset from UTC.
    private static let offsetSecondsMax: UInt64 = 18 * 3600

    init?(_ slots: MessageReader.Slots, as type: MessageType) {
        guard let logical = type.logical else { return nil }
        self.logical = logical
        self.fields = type.fields
        self.slots = slots
    }

    /// Tries a test on all digits of a decimal, or of the amount of a `Money`. Nil unless the message is a valid number.
    func numberFulfils(_ test: FieldTest) -> Bool? {
        let digits: [UInt8]?
        switch self.logical {
        case .date, .timeOfDay, .dateTime: return nil
        case .binaryDecimal: return test.accepts(.logical(.decimal(self.value(0).content, scale: self.integer(2))))
        case .textDecimal: digits = Self.number(Array(self.value(0).content))
        case .money:
            let units = Int64(truncatingIfNeeded: self.value(1).bits)
            digits = SecondsAndNanos(seconds: units, nanos: Int64(self.integer(2))).decimal.map { Array($0.utf8) }
        }
        return digits?.withUnsafeBytes { test.accepts(.text($0)) }
    }

    /// Writes a number or ISO 8601 text. Returns false and writes nothing if only an object can show the message: money,
    /// a date without a year, or an invalid value.
    func write(to writer: inout JSONWriter, reader: MessageReader, _ budget: inout Budget) throws(SchemaError) -> Bool {
        switch self.logical {
        case .money: return false
        case .binaryDecimal: LogicalValue.decimal(self.value(0).content, scale: self.integer(2)).write(to: &writer)
        case .textDecimal:
            guard let number = Self.number(Array(self.value(0).content)) else { return false }
            writer.raw(number)
        case .date:
            guard let date = self.date else { return false }
            writer.string(date.description)
        case .timeOfDay:
            guard let clock = self.clock(from: 0) else { return false }
            writer.string(clock)
        case .dateTime:
            guard let date = self.date, let clock = self.clock(from: 3),
                let zone = try self.zone(reader: reader, &budget)
            else { return false }
            writer.string("\(date)T\(clock)\(zone)")
        }
        return true
    }

    private func value(_ index: Int) -> ProtobufFieldView { self.slots.value(of: self.fields[index]) }

    private func integer(_ index: Int) -> Int { Int(ScalarType.int32.integer(of: self.value(index))) }

    private var date: CivilDate? {
        self.integer(0) == 0 ? nil : CivilDate(year: self.integer(0), month: self.integer(1), day: self.integer(2))
    }

    /// - Parameter index: of the hours, which the minutes, seconds and nanoseconds follow.
    private func clock(from index: Int) -> String? {
        let hours = self.integer(index)
        let minutes = self.integer(index + 1)
        let seconds = self.integer(index + 2)
        guard (0..<24).contains(hours), (0..<60).contains(minutes), (0..<60).contains(seconds) else { return nil }
        let sinceMidnight: Int = hours * 3600 + minutes * 60 + seconds
        return SecondsAndNanos(seconds: Int64(sinceMidnight), nanos: Int64(self.integer(index + 3))).clock
    }

    /// The end of a `DateTime`: `Z`, `+02:00`, `[Europe/Paris]`, or nothing for a local time. Nil if it is invalid.
    private func zone(reader: MessageReader, _ budget: inout Budget) throws(SchemaError) -> String? {
        let offset = self.fields[7]
        let timeZone = self.fields[8]
        guard let slot = Array(self.slots).last(where: { $0.field === offset || $0.field === timeZone }) else {
            return ""
        }
        guard let type = reader.pool.message(named: slot.field.typeName), let first = type.fields.first else {
            return nil
        }
        let value = try reader.slots(of: slot.values, as: type, &budget).value(of: first)
        if slot.field === timeZone { return value.text.map { "[\($0)]" } }
        let seconds = Int64(truncatingIfNeeded: value.bits)
        guard seconds.magnitude <= Self.offsetSecondsMax, seconds.isMultiple(of: 60) else { return nil }
        guard seconds != 0 else { return "Z" }
        return (seconds < 0 ? "-" : "+") + UTCTime.hourAndMinute(abs(seconds))
    }

    /// The JSON number for the text of a `google.type.Decimal`, which may also be empty, `+1`, `.5`, `1.` or `007`.
    private static func number(_ text: [UInt8]) -> [UInt8]? {
        var rest = text[...]
        func take(_ letters: String, atMost count: Int = 1) -> [UInt8] {
            let taken = Array(rest.prefix(count).prefix(while: { letters.utf8.contains($0) }))
            rest = rest.dropFirst(taken.count)
            return taken
        }
        func digits() -> [UInt8] { take("0123456789", atMost: text.count) }

        var number = take("+-").filter { $0 == UInt8(ascii: "-") }
        let whole = digits()
        let point = take(".")
        let fraction = digits()
        guard text.isEmpty || !whole.isEmpty || !fraction.isEmpty else { return nil }
        number += whole.dropLast().drop(while: { $0 == UInt8(ascii: "0") })
        number.append(whole.last ?? UInt8(ascii: "0"))
        if !fraction.isEmpty { number += point + fraction }
        if let marker = take("eE").first {
            number.append(marker)
            number += take("+-")
            number += digits()
        }
        return rest.isEmpty && number.last?.isDigit == true ? number : nil
    }
}
