/// How a number of bytes is written for a person. Units are powers of 1000.
package enum SizeFormat: Sendable {
    /// `950 B`, `1.20 kB`, `12.0 MB`
    case threeDigits
    /// `950 B`, `1.2 kB`, `120 MB`
    case oneDecimal
    /// Up to four digits, rounded down: `950 B`, `1200 kB`, `12 MB`
    case whole

    private static let prefixes = ["", "k", "M", "G", "T", "P", "E"]

    package func text(bytes: Double) -> String {
        let (digits, prefix) = self.scaled(bytes)
        return "\(digits) \(prefix)B"
    }

    /// A number of other things than bytes: `950`, `1.20k`.
    package func text(count: Double) -> String {
        let (digits, prefix) = self.scaled(count)
        return digits + prefix
    }

    private var largestPrefix: String {
        switch self {
        case .threeDigits: "E"
        case .oneDecimal: "P"
        case .whole: "T"
        }
    }

    private func scaled(_ number: Double) -> (digits: String, prefix: String) {
        var value = number
        var power = 0
        while value.magnitude >= (self == .whole ? 10_000 : 999.5), Self.prefixes[power] != self.largestPrefix {
            value = self == .whole ? (value / 1000).rounded(.towardZero) : value / 1000
            power += 1
        }
        return (value.text(places: power == 0 ? 0 : self.places(for: value.magnitude)), Self.prefixes[power])
    }

    private func places(for value: Double) -> Int {
        switch self {
        case .threeDigits: value >= 99.95 ? 0 : value >= 9.995 ? 1 : 2
        case .oneDecimal: value >= 100 ? 0 : 1
        case .whole: 0
        }
    }
}
