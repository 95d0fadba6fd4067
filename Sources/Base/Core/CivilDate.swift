/// A day of the proleptic Gregorian calendar.
package struct CivilDate: Hashable, Comparable, Sendable, LosslessStringConvertible {
    /// Days since 1970-01-01.
    package let days: Int64

    package static let secondsPerDay: Int64 = 86_400
    /// The days of 400 years, after which the calendar repeats.
    private static let daysPerEra: Int64 = 146_097
    /// The days from 0000-03-01 to 1970-01-01. Years begin in March in the formulas, so that a leap day comes last.
    private static let daysBeforeEpoch: Int64 = 719_468

    /// - Parameter days: is clamped to about five million years, so that no calculation overflows.
    package init(days: Int64) { self.days = Int64(Int32(clamping: days)) }

    /// The day in UTC of a time in seconds since 1970.
    package init(seconds: Int64) { self.init(days: seconds.floored(by: Self.secondsPerDay)) }

    /// Nil if the day does not exist, or if the year is outside of 0 to 9999.
    package init?(year: Int, month: Int, day: Int) {
        guard (0...9999).contains(year), (1...12).contains(month), (1...31).contains(day) else { return nil }
        self.init(days: Self.first(of: month, year).days + Int64(day - 1))
        guard self.parts.month == month else { return nil }
    }

    /// Reads `2026-11-21`.
    package init?(_ text: String) {
        let fields = text.utf8.split(separator: UInt8(ascii: "-"), omittingEmptySubsequences: false)
        let numbers = fields.compactMap { Int(digits: $0) }
        guard fields.map(\.count) == [4, 2, 2], numbers.count == 3 else { return nil }
        self.init(year: numbers[0], month: numbers[1], day: numbers[2])
    }

    /// The first day of a month from 1 to 12.
    package static func first(of month: Int, _ year: Int) -> CivilDate {
        let year = Int64(month <= 2 ? year - 1 : year)
        let era = year.floored(by: 400)
        let yearOfEra = year - era * 400
        let dayOfYear = Int64(153 * ((month + 9) % 12) + 2) / 5
        let dayOfEra = yearOfEra * 365 + yearOfEra / 4 - yearOfEra / 100 + dayOfYear
        return CivilDate(days: era * Self.daysPerEra + dayOfEra - Self.daysBeforeEpoch)
    }

    package var parts: (year: Int, month: Int, day: Int) { Self.parts(ofDay: self.days) }

    /// - Parameter days: since 1970-01-01. It may be the day of any `Timestamp`.
    static func parts(ofDay days: Int64) -> (year: Int, month: Int, day: Int) {
        let era = (days + Self.daysBeforeEpoch).floored(by: Self.daysPerEra)
        let dayOfEra = Int(days + Self.daysBeforeEpoch - era * Self.daysPerEra)
        let yearOfEra = (dayOfEra - dayOfEra / 1460 + dayOfEra / 36_524 - dayOfEra / 146_096) / 365
        let dayOfYear = dayOfEra - (365 * yearOfEra + yearOfEra / 4 - yearOfEra / 100)
        let shifted = (5 * dayOfYear + 2) / 153
        let month = (shifted + 2) % 12 + 1
        return (yearOfEra + Int(era) * 400 + (month <= 2 ? 1 : 0), month, dayOfYear - (153 * shifted + 2) / 5 + 1)
    }

    /// From 0 for Monday to 6 for Sunday.
    package var weekday: Int { Int((self.days + 3).modulo(7)) }

    /// Midnight in UTC, in seconds since 1970.
    package var seconds: Int64 { self.days * Self.secondsPerDay }

    package var description: String { Self.text(ofDay: self.days) }

    static func text(ofDay days: Int64) -> String {
        let (year, month, day) = Self.parts(ofDay: days)
        return "\(year.padded(to: 4))-\(month.padded(to: 2))-\(day.padded(to: 2))"
    }

    package func adding(days: Int) -> CivilDate { CivilDate(days: self.days + Int64(Int32(clamping: days))) }

    package static func < (left: CivilDate, right: CivilDate) -> Bool { left.days < right.days }
}

extension Int64 {
    /// The quotient, rounded down.
    func floored(by divisor: Int64) -> Int64 { self / divisor - (self % divisor < 0 ? 1 : 0) }

    /// What `floored` leaves. It is not negative.
    func modulo(_ divisor: Int64) -> Int64 { (self % divisor + divisor) % divisor }
}

extension Int {
    /// Reads one to nine ASCII digits.
    package init?(digits: some Collection<UInt8>) {
        guard (1...9).contains(digits.count), digits.allSatisfy({ (48...57).contains($0) }) else { return nil }
        self = digits.reduce(0) { $0 * 10 + Int($1 - 48) }
    }
}
