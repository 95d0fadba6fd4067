import ApusCore
import Glibc

extension Timestamp {
    private static let months = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"]

    /// Parses `2026-11-21T10:00:00Z`, and ignores fractions of a second.
    init?(isoDate text: String) {
        self.init(fields: text.split { "-T:.Z+".contains($0) }.prefix(6).compactMap { UInt16($0) })
    }

    /// Parses `Sat, 21 Nov 2026 10:00:00 GMT`.
    init?(httpDate text: String) {
        let words = text.split { " :".contains($0) }
        guard words.count == 8, let month = Self.months.firstIndex(of: String(words[2])) else { return nil }
        self.init(fields: ([words[3], "\(month + 1)", words[1]] + words[4...6]).compactMap { UInt16($0) })
    }

    /// - Parameter fields: year, month, day, hour, minute and second.
    private init?(fields: [UInt16]) {
        guard fields.count == 6, (1970...9999).contains(fields[0]) else { return nil }
        var time = tm()
        (time.tm_year, time.tm_mon, time.tm_mday) = (Int32(fields[0]) - 1900, Int32(fields[1]) - 1, Int32(fields[2]))
        (time.tm_hour, time.tm_min, time.tm_sec) = (Int32(fields[3]), Int32(fields[4]), Int32(fields[5]))
        self.init(Int64(timegm(&time)) * 1000)
    }
}
