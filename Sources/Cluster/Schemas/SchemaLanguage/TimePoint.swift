import Core

/// A date, an instant or a time of day, in the one unit in which conditions compare them.
struct TimePoint: Sendable {
    /// Since 1970 in UTC, or since midnight if the point has no date.
    let nanoseconds: Int128
    let hasDate: Bool
    /// Whether the point was read from text with a zone.
    var hasZone = false

    static let nanosecondsPerDay: Int128 = 86_400_000_000_000
    /// The days of the years 0 to 9999.
    private static let days: ClosedRange<Int128> = -719_528...2_932_896
    /// From `10:00` to `2026-11-21T10:00:00.123456789+01:00`.
    private static let textSizes = 5...35

    /// `2026-11-21`; nil unless the year has four digits.
    var dateText: String? {
        let day = (self.nanoseconds - self.sinceMidnight) / Self.nanosecondsPerDay
        return Self.days.contains(day) ? CivilDate(days: Int64(day)).description : nil
    }

    /// ISO 8601 without a zone, and without a fraction of zero; nil if the year or the time of day is out of range.
    func text(fractionDigits: Int) -> String? {
        let (seconds, fraction) = Int64(self.sinceMidnight).quotientAndRemainder(dividingBy: 1_000_000_000)
        var clock = UTCTime(Timestamp(seconds * 1000)).clock
        if fraction > 0 { clock += ".\(fraction.padded(to: 9).prefix(fractionDigits))" }
        guard self.hasDate else { return self.sinceMidnight == self.nanoseconds ? clock : nil }
        return self.dateText.map { "\($0)T\(clock)" }
    }

    private var sinceMidnight: Int128 {
        let rest = self.nanoseconds % Self.nanosecondsPerDay
        return rest < 0 ? rest + Self.nanosecondsPerDay : rest
    }
}

extension TimePoint {
    /// Reads a date, a time, or both with `T` or a space between them. The seconds are optional. A date alone means
    /// midnight, and a time without a zone is in UTC.
    init?(_ text: some Collection<UInt8>, ignoringZone: Bool = false) {
        guard Self.textSizes.contains(text.count) else { return nil }
        var rest = Array(text)[...]
        let date = CivilDate(String(decoding: rest.prefix(10), as: UTF8.self))
        if date != nil {
            rest = rest.count == 10 ? Array("T00:00".utf8)[...] : rest.dropFirst(10)
            guard let separator = rest.popFirst(), "Tt ".utf8.contains(separator) else { return nil }
        }
        let zone = rest.drop { "0123456789:.".utf8.contains($0) }
        let clock = rest.dropLast(zone.count)
        var complete = Array("1970-01-01T".utf8)
        complete += clock
        if clock.count == 5 { complete += ":00".utf8 }
        let inUTC = complete + [UInt8(ascii: "Z")]
        guard zone.isEmpty || InternetTime.milliseconds(of: complete + Array(zone)) != nil else { return nil }
        complete = zone.isEmpty || ignoringZone ? inUTC : complete + Array(zone)
        let finerDigits = Array(clock.dropFirst("10:00:00.000".count)) + Array("000000".utf8)
        guard let milliseconds = InternetTime.milliseconds(of: complete), let finer = Int(digits: finerDigits.prefix(6))
        else { return nil }
        let midnight = Int128(date?.days ?? 0) * Self.nanosecondsPerDay
        let time = Int128(milliseconds * 1_000_000 + Int64(finer))
        self.init(nanoseconds: midnight + time, hasDate: date != nil, hasZone: !zone.isEmpty)
    }
}
