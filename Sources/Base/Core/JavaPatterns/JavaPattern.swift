import CPCRE2

/// A pattern or a replacement that is invalid, or a search that has reached its limits.
package struct PatternError: Error, Hashable, Sendable, CustomStringConvertible {
    package let description: String

    init(_ description: String) {
        self.description = description
    }
}

/// A regular expression with the syntax and the meaning of Java's `Pattern`.
package final class JavaPattern: Equatable, @unchecked Sendable {
    // Unchecked: the compiled pattern never changes, and PCRE2 allows concurrent matching.

    /// The number of capturing groups.
    package let groupCount: Int
    private let source: String
    private let groupNumbers: [String: Int]
    /// The number in PCRE2 of the match and of each group of Java.
    private let positions: [Int]
    private let positionCount: Int
    private let code: OpaquePointer

    /// A search may run on an event loop. These steps take some milliseconds.
    private static let stepsMax: UInt32 = 1_000_000
    private static let kibibytesMax: UInt32 = 16 * 1024

    /// - Throws: if the pattern is invalid, or uses a construct that is not supported.
    package init(_ pattern: String) throws(PatternError) {
        var translator = PatternTranslator(pattern)
        let translated = try translator.translate()
        var reason = [CChar](repeating: 0, count: 256)
        guard let code = apus_pcre2_compile(translated, &reason, reason.count) else {
            throw PatternError(String(decoding: reason.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self))
        }
        self.code = code
        self.source = pattern
        self.groupCount = translator.groupCount
        self.groupNumbers = translator.groupNumbers
        self.positions = (0...translator.groupCount).map { $0 == 0 ? 0 : Int(apus_pcre2_group(code, "g\($0)")) }
        self.positionCount = translator.groupCount + translator.addedGroupCount + 1
    }

    deinit { pcre2_code_free_8(self.code) }

    package static func == (lhs: JavaPattern, rhs: JavaPattern) -> Bool {
        lhs.source.utf8.elementsEqual(rhs.source.utf8)
    }

    /// Whether the pattern matches all of `text`.
    package func matches(_ text: String) throws(PatternError) -> Bool {
        try self.search(Array(text.utf8), from: 0, isWhole: true) != nil
    }

    /// `replacement` with the groups of a match of all of `text`; nil if the pattern does not match all of it.
    package func replacing(whole text: String, with replacement: String) throws(PatternError) -> String? {
        let bytes = Array(text.utf8)
        guard let groups = try self.search(bytes, from: 0, isWhole: true) else { return nil }
        let result = try self.expand(Array(replacement.utf8)[...]) { groups[$0].map { bytes[$0] } ?? [] }
        return String(decoding: result, as: UTF8.self)
    }

    /// Replaces the first match or all matches, like Java's `Matcher`. In `replacement`, `$1` and `${name}` stand for
    /// groups, and a backslash escapes the next character.
    ///
    /// - Throws: also if there is a match and `replacement` is invalid.
    package func replacing(in text: String, with replacement: String, all: Bool) throws(PatternError) -> String {
        let bytes = Array(text.utf8)
        var result: [UInt8] = []
        var (copied, start) = (0, 0)
        while start <= bytes.count, let groups = try self.search(bytes, from: start, isWhole: false) {
            guard let match = groups[0], match.lowerBound >= copied else { break }
            result += bytes[copied..<match.lowerBound]
            result += try self.expand(Array(replacement.utf8)[...]) { groups[$0].map { bytes[$0] } ?? [] }
            (copied, start) = (match.upperBound, match.upperBound)
            guard all else { break }
            guard match.isEmpty else { continue }
            repeat { start += 1 } while start < bytes.count && UTF8.isContinuation(bytes[start])
        }
        return String(decoding: result + bytes[copied...], as: UTF8.self)
    }

    /// The bytes of the match and of each group; nil if there is no match.
    private func search(_ bytes: [UInt8], from start: Int, isWhole: Bool) throws(PatternError) -> [Range<Int>?]? {
        var bounds = [Int](repeating: -1, count: 2 * self.positionCount)
        let result = apus_pcre2_match(
            self.code, bytes, bytes.count, start, isWhole ? 1 : 0, Self.stepsMax, Self.kibibytesMax, &bounds,
            UInt32(self.positionCount))
        guard result >= 0 else { throw PatternError("the search takes too many steps") }
        guard result == 1 else { return nil }
        return self.positions.map { group in
            let (lower, upper) = (bounds[2 * group], bounds[2 * group + 1])
            return lower >= 0 && lower <= upper ? lower..<upper : nil
        }
    }

    private func expand(
        _ replacement: ArraySlice<UInt8>, group: (Int) -> ArraySlice<UInt8>
    ) throws(PatternError) -> [UInt8] {
        var rest = replacement
        var result: [UInt8] = []
        while let byte = rest.popFirst() {
            switch byte {
            case UInt8(ascii: "\\"):
                guard let escaped = rest.popFirst() else { throw PatternError("the replacement ends with a backslash") }
                result.append(escaped)
            case UInt8(ascii: "$"): result += group(try self.groupNumber(&rest))
            default: result.append(byte)
            }
        }
        return result
    }

    /// Reads what follows a `$`: a name in braces, or as many digits as form the number of a group.
    private func groupNumber(_ rest: inout ArraySlice<UInt8>) throws(PatternError) -> Int {
        let missing = PatternError("a $ in the replacement does not refer to a group")
        if rest.first == UInt8(ascii: "{") {
            guard let end = rest.firstIndex(of: UInt8(ascii: "}")),
                let number = self.groupNumbers[String(decoding: rest[..<end].dropFirst(), as: UTF8.self)]
            else { throw missing }
            rest = rest[end...].dropFirst()
            return number
        }
        var number: Int?
        while let digit = rest.first.map({ Int($0) - 0x30 }), (0...9).contains(digit),
            (number ?? 0) * 10 + digit <= self.groupCount
        {
            number = (number ?? 0) * 10 + digit
            rest.removeFirst()
        }
        guard let number else { throw missing }
        return number
    }
}
