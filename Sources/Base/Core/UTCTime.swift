/// A timestamp as text in UTC. Its description is in ISO 8601 format: `2026-11-21T10:00:00.000Z`.
package struct UTCTime: Hashable, Sendable, CustomStringConvertible {
    package var timestamp: Timestamp

    private static let weekdays = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"]
    private static let months = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"]

    package init(_ timestamp: Timestamp) {
        self.timestamp = timestamp
    }

    /// Reads the format of `httpDate`. The weekday and the name of the zone are ignored.
    package init?(httpDate text: String) {
        let words = text.split(separator: " ").map(String.init)
        guard words.count == 6, let month = Self.months.firstIndex(of: words[2]), let day = Int(digits: words[1].utf8),
            let milliseconds = InternetTime.milliseconds(
                of: Array("\(words[3])-\((month + 1).padded(to: 2))-\(day.padded(to: 2))T\(words[4])Z".utf8)),
            milliseconds >= 0
        else { return nil }
        self.init(Timestamp(milliseconds))
    }

    package var description: String {
        "\(self.date)T\(self.clock).\(Int(self.timestamp.rawValue.modulo(1000)).padded(to: 3))Z"
    }

    /// `2026-11-21T10:00:00Z`
    package var wholeSeconds: String { "\(self.date)T\(self.clock)Z" }

    /// `Sat, 21 Nov 2026 10:00:00 GMT`. Source: RFC 9110, section 5.6.7.
    package var httpDate: String {
        let date = CivilDate(seconds: self.seconds)
        let (year, month, day) = date.parts
        return
            "\(Self.weekdays[date.weekday]), \(day.padded(to: 2)) \(Self.months[month - 1]) \(year) \(self.clock) GMT"
    }

    /// `10:00:00`
    package var clock: String { "\(Self.hourAndMinute(self.seconds)):\(Int(self.seconds.modulo(60)).padded(to: 2))" }

    /// `10:00`, for a number of seconds since some midnight.
    package static func hourAndMinute(_ seconds: Int64) -> String {
        let minute = Int(seconds.modulo(CivilDate.secondsPerDay)) / 60
        return "\((minute / 60).padded(to: 2)):\((minute % 60).padded(to: 2))"
    }

    private var seconds: Int64 { self.timestamp.rawValue.floored(by: 1000) }

    private var date: String { CivilDate.text(ofDay: self.seconds.floored(by: CivilDate.secondsPerDay)) }
}
