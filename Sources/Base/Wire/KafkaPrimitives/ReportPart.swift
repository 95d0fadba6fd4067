package import Core

/// A value in the payload of a call between nodes. `generate-messages` writes the conformances from schemas; this file has
/// those of the primitive types.
///
/// A payload is the version of its outermost type, the fields in their order, and any tagged fields.
package protocol ReportPart: Sendable {
    static var layoutVersion: Int8 { get }
    /// False only for a type whose payload has always been sent without its version.
    static var sendsVersion: Bool { get }

    init(from reader: inout PartReader) throws(DecodeError)
    func encode(into writer: inout PartWriter)
}

extension ReportPart {
    package static var layoutVersion: Int8 { 0 }
    package static var sendsVersion: Bool { true }

    /// Decodes a payload. Throws `unsupportedVersion` if it is from a release with another layout.
    package init(payload: ByteSlice) throws(DecodeError) {
        var reader = PartReader(bytes: ByteReader(payload))
        if Self.sendsVersion, try reader.bytes.readInt8() != Self.layoutVersion { throw reader.unknownLayout }
        let start = reader.bytes
        self = try Self(from: &reader)
        try reader.readTags()
        guard !reader.tags.isEmpty else { return }
        // Only the first pass shows where the tagged fields begin.
        reader.bytes = start
        self = try Self(from: &reader)
    }

    package var payload: ByteSlice {
        var writer = PartWriter()
        if Self.sendsVersion { writer.bytes.writeInt8(Self.layoutVersion) }
        self.encode(into: &writer)
        return writer.finish()
    }
}

/// A part that the metadata stores as the value of a config.
package protocol ConfigPart: ReportPart {}

extension ConfigPart {
    /// Decodes the value of a config in the metadata. Nil if a later release has written it.
    package init?(hexadecimal text: String) {
        let digits = text.utf8.compactMap { $0.hexadecimalValue }
        guard digits.count == text.utf8.count else { return nil }
        let bytes = stride(from: 1, to: digits.count, by: 2).map { digits[$0 - 1] << 4 | digits[$0] }
        do {
            try self.init(payload: ByteSlice(bytes))
        } catch {
            return nil
        }
    }

    /// The payload as the value of a config.
    package var hexadecimal: String { String(hexadecimalOf: self.payload.array) }
}

/// An enumeration that is written as the name of its case.
extension ReportPart where Self: RawRepresentable<String> {
    package init(from reader: inout PartReader) throws(DecodeError) {
        guard let value = Self(rawValue: try String(from: &reader)) else { throw reader.unknownLayout }
        self = value
    }

    package func encode(into writer: inout PartWriter) { self.rawValue.encode(into: &writer) }
}

extension Bool: ReportPart {
    package init(from reader: inout PartReader) throws(DecodeError) { self = try reader.bytes.readBoolean() }
    package func encode(into writer: inout PartWriter) { writer.bytes.writeBoolean(self) }
}

extension Int8: ReportPart {
    package init(from reader: inout PartReader) throws(DecodeError) { self = try reader.bytes.readInt8() }
    package func encode(into writer: inout PartWriter) { writer.bytes.writeInt8(self) }
}

extension Double: ReportPart {
    package init(from reader: inout PartReader) throws(DecodeError) { self = try reader.bytes.readFloat64() }
    package func encode(into writer: inout PartWriter) { writer.bytes.writeFloat64(self) }
}

extension KafkaUUID: ReportPart {
    package init(from reader: inout PartReader) throws(DecodeError) { self = try reader.bytes.readUUID() }
    package func encode(into writer: inout PartWriter) { writer.bytes.writeUUID(self) }
}

extension Int64: ReportPart {
    package init(from reader: inout PartReader) throws(DecodeError) { self = try reader.bytes.readVarlong() }
    package func encode(into writer: inout PartWriter) { writer.bytes.writeVarlong(self) }
}

extension Int32: ReportPart {
    package init(from reader: inout PartReader) throws(DecodeError) { self = try reader.bytes.readVarint() }
    package func encode(into writer: inout PartWriter) { writer.bytes.writeVarint(self) }
}

extension Int: ReportPart {
    package init(from reader: inout PartReader) throws(DecodeError) { self = Int(try reader.bytes.readVarlong()) }
    package func encode(into writer: inout PartWriter) { writer.bytes.writeVarlong(Int64(self)) }
}

/// Its length is not limited to that of Kafka's strings.
extension String: ReportPart {
    package init(from reader: inout PartReader) throws(DecodeError) { self = try reader.bytes.readLongString() }
    package func encode(into writer: inout PartWriter) { writer.bytes.writeLongString(self) }
}

extension Optional: ReportPart where Wrapped: ReportPart {
    package static var layoutVersion: Int8 { Wrapped.layoutVersion }

    package init(from reader: inout PartReader) throws(DecodeError) {
        self = try reader.bytes.readBoolean() ? Wrapped(from: &reader) : nil
    }

    package func encode(into writer: inout PartWriter) {
        writer.bytes.writeBoolean(self != nil)
        self?.encode(into: &writer)
    }
}

extension Array: ReportPart where Element: ReportPart {
    package static var layoutVersion: Int8 { Element.layoutVersion }

    package init(from reader: inout PartReader) throws(DecodeError) {
        self = []
        for _ in 0..<(try reader.count()) { self.append(try Element(from: &reader)) }
    }

    package func encode(into writer: inout PartWriter) {
        writer.put(count: self.count)
        for element in self { element.encode(into: &writer) }
    }
}

extension IntegerValue where RawValue: ReportPart {
    package init(from reader: inout PartReader) throws(DecodeError) { self.init(try RawValue(from: &reader)) }
    package func encode(into writer: inout PartWriter) { self.rawValue.encode(into: &writer) }
}
