import Configuration
import Core
import Wire

// A person writes a decimal as a number, and a date, a time or a UUID as text.

extension AvroType {
    /// Nil if the type takes no readable values.
    var readableExample: ExactJSON? {
        guard let logical = self.logical, self.hasReadableSize else { return nil }
        switch logical {
        case .decimal(let scale) where scale > 0 && LogicalValue.plainScales.contains(scale):
            return .number("0." + String(repeating: "0", count: scale))
        case .decimal, .bigDecimal, .variableScaleDecimal: return .number("0")
        case .date: return .text("1970-01-01")
        case .time: return .text("00:00:00")
        case .instant: return .text("1970-01-01T00:00:00Z")
        case .localInstant: return .text("1970-01-01T00:00:00")
        case .uuid: return .text(KafkaUUID.zero.hyphenated)
        }
    }

    /// Whether the value is meant as a readable value of this type. Avro's JSON encoding has no such value.
    func isReadable(_ value: ExactJSON) -> Bool {
        guard let logical = self.logical, self.hasReadableSize else { return false }
        switch (logical, value) {
        case (.decimal, .number), (.bigDecimal, .number), (.variableScaleDecimal, .number): return true
        case (.date, .string), (.time, .string), (.instant, .string), (.localInstant, .string): return true
        // Sixteen code points up to 255 take at most 32 bytes.
        case (.uuid, .string(let text)): return text.text.utf8.count == 36
        default: return false
        }
    }

    /// A readable value in Avro's JSON encoding; nil if the value is not meant as a readable value.
    ///
    /// - Throws: `invalidData` if the type cannot hold the value exactly; `tooLarge`.
    func standardValue(of value: ExactJSON, _ budget: inout Budget) throws(SchemaError) -> ExactJSON? {
        guard let logical = self.logical, self.isReadable(value) else { return nil }
        let text = value.string ?? value.compact
        try budget.spend(text.utf8.count / 64)
        let count: Int64?
        switch logical {
        case .decimal, .bigDecimal, .variableScaleDecimal: return try self.decimal(text, &budget)
        case .date: count = CivilDate(text)?.days
        case .time(let unit): count = unit.count(in: text, hasDate: false, hasZone: false)
        case .instant(let unit): count = unit.count(in: text, hasDate: true, hasZone: true)
        case .localInstant(let unit): count = unit.count(in: text, hasDate: true, hasZone: false)
        case .uuid:
            guard let uuid = KafkaUUID(hyphenated: text) else { throw self.unreadable(text) }
            var writer = ByteWriter()
            writer.writeInteger(uuid.high)
            writer.writeInteger(uuid.low)
            return Self.codePoints(writer.withUnsafeBytes { Array($0) })
        }
        guard let count else { throw self.unreadable(text) }
        return .number(String(count))
    }

    /// Whether the stored bytes of a decimal are also plain text, such as a number in quotes, a price or Base64.
    func mayBeText(_ text: String) -> Bool {
        guard self.kind != .record, self.isReadable(.number("0")) else { return false }
        return text.unicodeScalars.allSatisfy { scalar in
            switch scalar {
            case " "..."~", "\t", "\n", "\r", "\u{A0}"..."\u{A5}": true
            default: false
            }
        }
    }

    /// Refuses bytes that a decimal cannot have.
    func checkDecimal(_ bytes: [UInt8], _ budget: inout Budget) throws(SchemaError) {
        guard case .decimal? = self.logical else { return }
        let advice = "a string stands for the stored bytes, so write the decimal as a number without quotes"
        guard self.kind != .fixed || bytes.count == self.size else {
            throw SchemaError(.invalidData, "\(self.summary) has \(self.size) bytes, not \(bytes.count); \(advice)")
        }
        guard let precision = self.precision, precision > 0 else { return }
        let digitCount = LogicalValue.digitCount(ofUnscaled: bytes)
        try budget.spend(digitCount * digitCount / 512)
        guard Int64(digitCount) <= precision else {
            throw SchemaError(.invalidData, "the value has more than \(precision) digits; \(advice)")
        }
    }

    /// The refusal of a string for which `mayBeText` holds.
    func ambiguity(of text: String) -> SchemaError {
        let bytes = text.unicodeScalars.map { UInt8($0.value) }
        var stored = "a decimal"
        if case .decimal(let scale)? = self.logical {
            var writer = JSONWriter()
            bytes.withUnsafeBytes { LogicalValue.decimal($0, scale: scale).write(to: &writer) }
            stored = String(decoding: writer.bytes, as: UTF8.self).excerpt
        }
        return SchemaError(
            .ambiguous,
            "the string '\(text.excerpt)' can mean what it says, or the stored bytes of \(stored); "
                + "write the one that you mean as a number without quotes")
    }

    private var hasReadableSize: Bool { self.kind != .fixed || (1...LogicalValue.decimalBytesMax).contains(self.size) }

    private func decimal(_ text: String, _ budget: inout Budget) throws(SchemaError) -> ExactJSON {
        let number = try ExactNumber(text)
        // A value with its own scale keeps the zeros at the end of its fraction.
        let fraction = text.utf8.drop { $0 != UInt8(ascii: ".") }.dropFirst().prefix(while: \.isDigit)
        var scale = Int32(clamping: max(fraction.count, -number.exponent))
        if case .decimal(let declared)? = self.logical { scale = Int32(clamping: declared) }
        let precision = min(Int(clamping: self.precision ?? .max), ExactNumber.unscaledDigitsMax)
        guard let bytes = number.unscaledBytes(scale: scale, precision: precision) else {
            throw SchemaError(
                .invalidData, "\(text.excerpt) does not fit into \(precision) digits with \(scale) after the point")
        }
        try budget.spend((bytes.count * bytes.count + self.size) / 64)
        if self.logical == .variableScaleDecimal {
            return .object([
                ExactJSON.Member(self.fields[0].name, .number(String(scale))),
                ExactJSON.Member(self.fields[1].name, Self.codePoints(bytes)),
            ])
        }
        if self.logical == .bigDecimal {
            var writer = ByteWriter()
            writer.writeVarlong(Int64(bytes.count))
            bytes.withUnsafeBytes { writer.writeBytes($0) }
            writer.writeVarint(scale)
            return Self.codePoints(writer.withUnsafeBytes { Array($0) })
        }
        guard self.kind != .fixed || bytes.count <= self.size else {
            throw SchemaError(.invalidData, "\(text.excerpt) does not fit into \(self.size) bytes")
        }
        let padding = [UInt8](repeating: number.sign < 0 ? 0xFF : 0, count: max(0, self.size - bytes.count))
        return Self.codePoints(padding + bytes)
    }

    private func unreadable(_ text: String) -> SchemaError {
        let form = self.readableExample?.string ?? ""
        let name = self.logicalName ?? self.label
        return SchemaError(
            .invalidData, "expected text like '\(form)' that \(name) holds exactly, not '\(text.excerpt)'")
    }

    private static func codePoints(_ bytes: [UInt8]) -> ExactJSON {
        .text(FileText.latin1(bytes))
    }
}
