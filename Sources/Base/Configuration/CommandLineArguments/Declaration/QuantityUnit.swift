/// The unit in which a duration, a size or a rate is counted. Converts texts such as `7d`, `1h30m` and `1.5GB`.
///
/// kB, MB, GB, TB and PB are powers of 1000; KiB, MiB, GiB, TiB and PiB are powers of 1024.
package enum QuantityUnit: Hashable, Sendable {
    case milliseconds
    case seconds
    case minutes
    case hours
    case bytes
    case bytesPerSecond

    /// Why a text cannot be converted.
    package enum Problem: Error, Hashable, Sendable {
        case malformed
        /// The result is not a whole number, such as `500ms` in seconds.
        case fractional
        /// The result does not fit into 64 bits.
        case tooLarge
    }

    private static let durations: [String: Int128] = [
        "ms": 1, "s": 1000, "m": 60_000, "min": 60_000, "h": 3_600_000, "d": 86_400_000, "w": 604_800_000,
    ]

    private static let sizes: [String: Int128] = [
        "b": 1, "kb": 1000, "mb": 1_000_000, "gb": 1_000_000_000, "tb": 1_000_000_000_000,
        "pb": 1_000_000_000_000_000, "kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30, "tib": 1 << 40, "pib": 1 << 50,
    ]

    /// More decimal places cannot give a whole number of milliseconds or of decimal bytes.
    private static let placesMax = 15

    /// The unit of an option, by the name of its value in the help.
    init?(valueName: String) {
        switch valueName {
        case "MS": self = .milliseconds
        case "SECONDS": self = .seconds
        case "BYTES": self = .bytes
        case "BYTES_PER_SECOND": self = .bytesPerSecond
        default: return nil
        }
    }

    package var isDuration: Bool { self != .bytes && self != .bytesPerSecond }

    /// The plural name, for messages.
    package var name: String {
        switch self {
        case .milliseconds: "milliseconds"
        case .seconds: "seconds"
        case .minutes: "minutes"
        case .hours: "hours"
        case .bytes: "bytes"
        case .bytesPerSecond: "bytes per second"
        }
    }

    /// Milliseconds or bytes in one unit.
    var factor: Int128 {
        switch self {
        case .milliseconds, .bytes, .bytesPerSecond: 1
        case .seconds: 1000
        case .minutes: 60_000
        case .hours: 3_600_000
        }
    }

    /// The number of these units in `text`. An integer without a unit is returned as it is, also a negative one.
    package func count(in text: String) throws(Problem) -> Int64 {
        if let number = Int64(text) { return number }
        let (count, rest) = try self.smallestUnits(in: text).quotientAndRemainder(dividingBy: self.factor)
        guard let narrow = Int64(exactly: count) else { throw .tooLarge }
        guard rest == 0 else { throw .fractional }
        return narrow
    }

    /// What a text should have been, to follow the word "expected".
    package func expectation(after problem: Problem) -> String {
        switch problem {
        case .fractional: "a whole number of \(self.name)"
        case .tooLarge: "at most \(Int64.max) \(self.name)"
        case .malformed:
            "\(self.name), or "
                + (self.isDuration ? "a duration such as 5s, 10m, 1h30m or 7d" : "a size such as 512KiB, 10MB or 1GiB")
        }
    }

    /// The milliseconds or bytes in `text`. Only a duration may have several terms.
    func smallestUnits(in text: String) throws(Problem) -> Int128 {
        var rest = Array(text.utf8)[...]
        if self == .bytesPerSecond, text.hasSuffix("/s") { rest = rest.dropLast(2) }
        var total: Int128 = 0
        var isFirst = true
        repeat {
            let number = rest.prefix { Self.isDigit($0) || $0 == UInt8(ascii: ".") }
            rest = rest.dropFirst(number.count)
            let word = rest.prefix { !Self.isDigit($0) }
            rest = rest.dropFirst(word.count)
            let suffix = String(decoding: word.drop { $0 == UInt8(ascii: " ") }, as: UTF8.self)
            let known = self.isDuration ? Self.durations[suffix] : Self.sizes[suffix.lowercased()]
            guard let factor = word.isEmpty && isFirst ? self.factor : known, isFirst || self.isDuration else {
                throw .malformed
            }
            let (sum, overflow) = total.addingReportingOverflow(try Self.product(number, factor))
            guard !overflow else { throw .tooLarge }
            (total, isFirst) = (sum, false)
        } while !rest.isEmpty
        return total
    }

    /// A decimal number times `factor`, without rounding.
    private static func product(_ number: ArraySlice<UInt8>, _ factor: Int128) throws(Problem) -> Int128 {
        let parts = number.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        guard parts.count <= 2, parts.allSatisfy({ !$0.isEmpty }) else { throw .malformed }
        guard let whole = Int64(String(decoding: parts[0], as: UTF8.self)) else { throw .tooLarge }
        var (numerator, denominator): (Int128, Int128) = (0, 1)
        for digit in parts.dropFirst().joined().prefix(Self.placesMax) {
            numerator = numerator * 10 + Int128(digit - UInt8(ascii: "0"))
            denominator *= 10
        }
        guard parts.dropFirst().joined().dropFirst(Self.placesMax).allSatisfy({ $0 == UInt8(ascii: "0") }),
            (numerator * factor).isMultiple(of: denominator)
        else { throw .fractional }
        return Int128(whole) * factor + numerator * factor / denominator
    }

    private static func isDigit(_ byte: UInt8) -> Bool { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) }
}
