package import ApusCore
import CommandLineArguments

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
        guard let duration = self.duration(text) else {
            throw parsed.invalid(option, "a duration such as P1DT2H30M or 7d")
        }
        return duration
    }

    /// Reads `PnDTnHnMn.nS`, of which parts may be left out. Nil for other text, and above 100 years.
    package static func duration(_ text: String) -> Interval? {
        var rest = Array(text.trimmed.uppercased().utf8)[...]
        guard rest.popFirst() == UInt8(ascii: "P"), !rest.isEmpty, rest.last != UInt8(ascii: "T") else { return nil }
        var milliseconds: Int64 = 0
        func take(_ letter: Unicode.Scalar, worth unit: Int64) {
            let number = rest.prefix { (0x30...0x39).contains($0) || (letter == "S" && $0 == UInt8(ascii: ".")) }
            let parts = number.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
            guard rest.dropFirst(number.count).first == UInt8(ascii: letter), parts.count <= 2,
                let whole = Int(digits: parts[0]),
                let thousandths = Int(digits: (parts.dropFirst().flatMap(\.self) + Array("000".utf8)).prefix(3))
            else { return }
            milliseconds += Int64(whole) * unit + Int64(thousandths)
            rest = rest.dropFirst(number.count + 1)
        }
        take("D", worth: 86_400_000)
        if rest.first == UInt8(ascii: "T") {
            rest.removeFirst()
            take("H", worth: 3_600_000)
            take("M", worth: 60_000)
            take("S", worth: 1000)
        }
        return rest.isEmpty && milliseconds <= 36_525 * 86_400_000 ? .milliseconds(milliseconds) : nil
    }
}
