package import API
import Core
import Schemas
import Wire

/// Which records a read returns. A pattern is sought in the stored bytes, in the JSON to which they decode, and in JSON
/// without its escapes.
package struct RecordFilter: Sendable {
    package enum Part: String, CaseIterable, Sendable {
        case key, value, headers
    }

    enum Verdict {
        case match, mismatch
        /// The record costs too much to decide.
        case undecided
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
    var key: [UInt8]?
    var keys = PartSearch(isKey: true)
    var values = PartSearch(isKey: false)
    var style = RecordStyle.standard
    var doubts: [PathDoubt] = []
    /// The timer that the conditions of `keys` and `values` check.
    var timer: ConditionTimer?
    private var pattern: Pattern?
    private var (inKey, inValue, inHeaders) = (true, true, true)

    /// In the worst case, each byte of a record takes a step for each instruction.
    private static let instructionsMax = 2000
    /// For one record. RE2 cannot be interrupted, and a step takes about 10 ns in the worst case.
    private static let stepsMax = 250_000_000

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

    /// Whether few records may match.
    var isSelective: Bool { self.pattern != nil || self.key != nil || self.hasCondition }

    private var hasCondition: Bool { self.keys.condition != nil || self.values.condition != nil }

    private var hasType: Bool { self.keys.type != .auto || self.values.type != .auto }

    private var readsEnvelopes: Bool { self.style == .readable }

    private var usesSchemas: Bool { self.keys.decoder != nil || self.values.decoder != nil }

    /// Whether a scan looks up the schemas of records.
    var decodes: Bool { self.usesSchemas && self.isSelective || !self.doubts.isEmpty }

    /// Whether one record can take seconds.
    var mayBeSlow: Bool {
        if case .expression = self.pattern { return true }
        return self.hasCondition || self.decodes || (self.hasType || self.readsEnvelopes) && self.isSelective
    }

    /// False if none of the decompressed records of a batch can match.
    func mayMatch(records: ByteSlice) -> Bool {
        guard !self.hasType, self.doubts.isEmpty else { return true }
        guard case .literal = self.pattern, !records.withUnsafeBytes({ self.occurs(in: $0) }) else { return true }
        let hasEscapes = records.withUnsafeBytes { RegularExpression.literal([JSONEscapes.backslash], occursIn: $0) }
        let decodes = self.usesSchemas
        guard hasEscapes || decodes || self.readsEnvelopes else { return false }
        func hasOtherForm(_ bytes: UnsafeRawBufferPointer?) -> Bool {
            guard let bytes else { return false }
            if self.readsEnvelopes, ConnectEnvelope.mayEnclose(bytes) { return true }
            return decodes && bytes.first == 0 || hasEscapes && JSONEscapes.mayBeJSON(bytes)
        }
        var mayMatch = false
        RawRecord.forEach(in: records) { _, record in
            mayMatch = hasOtherForm(record.key) || hasOtherForm(record.value) || record.hasHeaders
            return !mayMatch
        }
        return mayMatch
    }

    func verdict(on record: Record) -> Verdict {
        if record.offset < self.firstOffset { return .mismatch }
        if let since = self.since, record.timestamp < since { return .mismatch }
        if let until = self.until, record.timestamp >= until { return .mismatch }
        for doubt in self.doubts { doubt.consider(record, keys: self.keys, values: self.values) }
        if let key = self.key, !self.keys.equals(key, in: record, style: self.style) { return .mismatch }
        let isAccepted = self.keys.accepts(record) && self.values.accepts(record)
        if self.timer?.reset() == true { return .undecided }
        guard isAccepted else { return .mismatch }
        return self.pattern == nil ? .match : self.verdictOfPattern(on: record)
    }

    private func verdictOfPattern(on record: Record) -> Verdict {
        var bytesLeft = Int.max
        if case .expression(let expression) = self.pattern { bytesLeft = Self.stepsMax / max(1, expression.size) }
        var isComplete = true
        func isInBytes(_ bytes: UnsafeRawBufferPointer) -> Bool {
            guard bytes.count <= bytesLeft else {
                isComplete = false
                return false
            }
            bytesLeft -= bytes.count
            return self.occurs(in: bytes)
        }
        func isInText(_ bytes: UnsafeRawBufferPointer) -> Bool {
            isInBytes(bytes) || JSONEscapes.resolved(bytes)?.withUnsafeBytes(isInBytes) == true
        }
        func isInPart(_ search: PartSearch) -> Bool {
            if search.bytes(of: record)?.withUnsafeBytes(isInText) == true { return true }
            guard case .success(let json) = search.json(of: record, style: self.style) else { return false }
            return json.withUnsafeBytes(isInText)
        }
        func isInHeaders() -> Bool {
            record.headers.contains { $0.key.withUnsafeBytes(isInBytes) || $0.value?.withUnsafeBytes(isInText) == true }
        }
        if self.inKey, isInPart(self.keys) { return .match }
        if self.inValue, isInPart(self.values) { return .match }
        if self.inHeaders, isInHeaders() { return .match }
        return isComplete ? .mismatch : .undecided
    }

    private func occurs(in bytes: UnsafeRawBufferPointer) -> Bool {
        switch self.pattern {
        case nil: true
        case .literal(let literal): RegularExpression.literal(literal, occursIn: bytes)
        case .expression(let expression): expression.occurs(in: bytes)
        }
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
