import ApusCore
import KafkaPrimitives
import KafkaRecords
package import ManagementAPI
import RegularExpressions

/// Which records a read returns. It looks at the bytes in the batch and allocates nothing.
package struct RecordFilter: Sendable {
    package enum Part: String, CaseIterable, Sendable {
        case key, value, headers
    }

    private enum Pattern {
        case literal([UInt8])
        case expression(RegularExpression)
    }

    /// From this time on, and before that one.
    var since: Timestamp?
    var until: Timestamp?
    /// A read that is to begin beyond the end of a log stands at that end, so it scans lower offsets as they arrive.
    var firstOffset: Offset = 0
    private var pattern: Pattern?
    private var (inKey, inValue, inHeaders) = (true, true, true)

    /// In the worst case, each byte of a record takes a step for each instruction.
    private static let instructionsMax = 2000

    /// Accepts all records.
    package init() {}

    package init(text: String?, regex: String?, ignoresCase: Bool, parts: [Part]) throws(APIError) {
        (self.inKey, self.inValue, self.inHeaders) = (
            parts.contains(.key), parts.contains(.value), parts.contains(.headers)
        )
        let flags = ignoresCase ? "(?i)" : ""
        switch (text, regex) {
        case (nil, nil): break
        case (_?, _?): throw .invalid("cannot be combined with text", field: "regex")
        case (let text?, nil) where !ignoresCase: self.pattern = .literal(Array(text.utf8))
        case (let text?, nil):
            guard let expression = RegularExpression(flags + Self.quoted(text)) else {
                throw .invalid("has too many braces to ignore the case", field: "text")
            }
            self.pattern = .expression(expression)
        case (nil, let regex?):
            guard let expression = RegularExpression(flags + regex) else {
                throw .invalid("is not an expression of RE2; check its brackets, or search with text", field: "regex")
            }
            guard expression.size <= Self.instructionsMax else {
                throw .invalid("needs more than \(Self.instructionsMax) instructions of RE2", field: "regex")
            }
            self.pattern = .expression(expression)
        }
    }

    var hasPattern: Bool { self.pattern != nil }

    /// Whether one record can take seconds.
    var mayBeSlow: Bool { if case .expression = self.pattern { true } else { false } }

    /// False if none of the decompressed records of a batch can match.
    func mayMatch(records: ByteSlice) -> Bool {
        if case .literal = self.pattern { self.occurs(in: records) } else { true }
    }

    func matches(_ record: Record) -> Bool {
        if record.offset < self.firstOffset { return false }
        if let since = self.since, record.timestamp < since { return false }
        if let until = self.until, record.timestamp >= until { return false }
        guard self.pattern != nil else { return true }
        return (self.inKey && self.occurs(in: record.key)) || (self.inValue && self.occurs(in: record.value))
            || (self.inHeaders && record.headers.contains { self.occurs(in: $0.key) || self.occurs(in: $0.value) })
    }

    private func occurs(in bytes: ByteSlice?) -> Bool {
        bytes?.withUnsafeBytes { bytes in
            switch self.pattern {
            case nil: true
            case .literal(let literal): RegularExpression.literal(literal, occursIn: bytes)
            case .expression(let expression): expression.occurs(in: bytes)
            }
        } ?? false
    }

    /// The expression that matches `text`.
    private static func quoted(_ text: String) -> String {
        let bytes = text.utf8.flatMap { byte -> [UInt8] in
            guard byte < 0x80, (byte | 0x20) &- 0x61 >= 26 else { return [byte] }
            return Array(("\\x" + (byte < 0x10 ? "0" : "") + String(byte, radix: 16)).utf8)
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}
