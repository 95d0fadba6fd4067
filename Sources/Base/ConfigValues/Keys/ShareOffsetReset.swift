package import Core

/// The value of the group config `share.auto.offset.reset`: where a share group begins to read a partition.
package enum ShareOffsetReset: Hashable, Sendable {
    case earliest
    case latest
    /// At the first record that is at most this old.
    case byDuration(Interval)

    /// Reads `earliest`, `latest`, or a duration as in `by_duration:PT1H`.
    package init?(_ text: String) {
        let prefix = "by_duration:"
        if text == "earliest" {
            self = .earliest
        } else if text == "latest" {
            self = .latest
        } else if text.hasPrefix(prefix), let age = Interval(iso8601: String(text.dropFirst(prefix.count))) {
            self = .byDuration(age)
        } else {
            return nil
        }
    }
}

extension Interval {
    /// Reads `PnDTnHnMn.nS`, of which parts may be left out. Nil for other text, and above 100 years.
    package init?(iso8601 text: String) {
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
        guard rest.isEmpty, milliseconds <= 36_525 * 86_400_000 else { return nil }
        self = .milliseconds(milliseconds)
    }
}
