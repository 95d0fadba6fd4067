import Configuration
package import Core

/// Times and durations in the forms of Kafka's tools.
package enum TimeInput {
    static let example = "2026-05-01T12:00:00.000"

    /// The time of an option; nil if it is not given.
    static func time(_ option: String, _ parsed: ParsedCommand) throws(CommandLineError) -> Timestamp? {
        guard let text = parsed.value(option) else { return nil }
        guard let time = self.time(text) else {
            throw parsed.invalid(
                option, "a time from 1970 on, such as \(self.example) in UTC or 2026-05-01T14:00:00+02:00")
        }
        return time
    }

    /// Reads a time as in RFC 3339. As in Kafka, one without a zone is in UTC, and a zone may be `+02` or `+0200`.
    package static func time(_ text: String) -> Timestamp? { InternetTime.timestamp(ofISO8601: text) }

    /// The duration of an option with a unit, which may also be as in ISO 8601; nil if it is not given.
    static func duration(_ option: String, _ parsed: ParsedCommand) throws(CommandLineError) -> Interval? {
        guard let text = parsed.value(option), text.uppercased().contains("P") else {
            return try parsed.interval(option, least: .zero)
        }
        guard let duration = Interval(iso8601: text) else {
            throw parsed.invalid(option, "a duration such as P1DT2H30M or 7d")
        }
        return duration
    }
}
