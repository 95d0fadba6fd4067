package import Core

/// Numbers and lists as they appear in findings and reports.
package enum Wording {
    /// `1 partition`, `12,000 partitions`.
    package static func count(_ number: some BinaryInteger, _ noun: String) -> String {
        "\(self.digits(number)) \(noun)\(number == 1 ? "" : "s")"
    }

    /// The number with a comma between thousands.
    package static func digits(_ number: some BinaryInteger) -> String {
        let digits = Array(String(number.magnitude))
        let groups = stride(from: digits.count, to: 0, by: -3).map { String(digits[max(0, $0 - 3)..<$0]) }
        return (number < 0 ? "-" : "") + groups.reversed().joined(separator: ",")
    }

    /// `512 B`, `1.5 GB`.
    package static func bytes(_ count: some BinaryInteger) -> String {
        SizeFormat.oneDecimal.text(bytes: Double(count))
    }

    /// `250 ms`, `45 s`, `3 min 20 s`, `2 h 5 min`, `12 days`.
    package static func duration(milliseconds: Int64) -> String {
        let seconds = max(0, milliseconds) / 1000
        func pair(_ large: Int64, _ name: String, _ small: Int64, _ smallName: String) -> String {
            "\(large) \(name)" + (small == 0 ? "" : " \(small) \(smallName)")
        }
        switch seconds {
        case 0: return "\(max(0, milliseconds)) ms"
        case ..<60: return "\(seconds) s"
        case ..<3600: return pair(seconds / 60, "min", seconds % 60, "s")
        case ..<172_800: return pair(seconds / 3600, "h", seconds / 60 % 60, "min")
        default: return self.count(seconds / 86_400, "day")
        }
    }

    /// ISO 8601 in UTC, in whole seconds.
    package static func time(_ time: Timestamp) -> String { UTCTime(max(time, 0)).wholeSeconds }

    package static func percent(_ share: Double) -> String { "\((share * 100).text(places: 0)) %" }

    /// `a, b, c and 9 more`.
    ///
    /// - Parameter total: the number of all items, if `items` has only the first ones.
    package static func list(_ items: [String], total: Int? = nil) -> String {
        let shown = Array(items.prefix(3))
        let more = (total ?? items.count) - shown.count
        if more > 0 { return shown.joined(separator: ", ") + " and \(self.digits(more)) more" }
        guard let last = shown.last, shown.count > 1 else { return shown.first ?? "" }
        return shown.dropLast().joined(separator: ", ") + " and " + last
    }

    /// A topic in a text. The quotes let `hiding` find it.
    package static func topic(_ name: String) -> String { "'\(name)'" }

    package static func partition(_ name: TopicPartition) -> String { "\(self.topic(name.topic))[\(name.partition)]" }

    /// The text without the names of some topics.
    package static func hiding(_ topics: Set<String>, in text: String) -> String {
        guard !topics.isEmpty else { return text }
        return text.utf8.split(separator: UInt8(ascii: "'"), omittingEmptySubsequences: false)
            .map { String(decoding: $0, as: UTF8.self) }
            .map { topics.contains($0) ? "(hidden)" : $0 }
            .joined(separator: "'")
    }

    /// The text, or its beginning and a digest if it has more than `bytesMax` bytes. Different texts stay different.
    package static func clipped(_ text: String, to bytesMax: Int) -> String {
        guard text.utf8.count > bytesMax else { return text }
        var end = text.utf8.index(text.startIndex, offsetBy: bytesMax - 20)
        while UTF8.isContinuation(text.utf8[end]) { end = text.utf8.index(before: end) }
        return String(decoding: text.utf8[..<end], as: UTF8.self) + "... " + self.digest([text])
    }

    /// 16 hexadecimal digits that are the same in every process (FNV-1a).
    package static func digest(_ parts: [String]) -> String {
        var hash: UInt64 = 0xCBF2_9CE4_8422_2325
        for part in parts {
            for byte in Array(part.utf8) + [0xFF] { hash = (hash ^ UInt64(byte)) &* 0x100_0000_01B3 }
        }
        return hash.padded(to: 16, radix: 16)
    }

    /// Escapes `&`, `<` and `>`, as HTML and Slack require.
    package static func withoutMarkup(_ text: String) -> String {
        var escaped = ""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "&": escaped += "&amp;"
            case "<": escaped += "&lt;"
            case ">": escaped += "&gt;"
            default: escaped.unicodeScalars.append(scalar)
            }
        }
        return escaped
    }
}
