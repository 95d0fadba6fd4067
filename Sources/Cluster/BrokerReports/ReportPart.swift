package import ApusCore
package import KafkaPrimitives
package import Lag

/// A value in the payload of a call between brokers. Fields follow each other without tags.
package protocol ReportPart: Sendable {
    init(from reader: inout ByteReader) throws(DecodeError)
    func encode(into writer: inout ByteWriter)
}

extension ReportPart {
    private static var version: Int8 { 0 }

    /// Decodes a payload. Throws `unsupportedVersion` if it is from a release with another layout.
    package init(payload: ByteSlice) throws(DecodeError) {
        var reader = ByteReader(payload)
        guard try reader.readInt8() == Self.version else { throw reader.failure(.unsupportedVersion) }
        try self.init(from: &reader)
    }

    package var payload: ByteSlice {
        var writer = ByteWriter()
        writer.writeInt8(Self.version)
        self.encode(into: &writer)
        return writer.finish()
    }

    /// Decodes the value of a config in the metadata. Nil if a later release has written it.
    package init?(hexadecimal text: String) {
        let digits = text.utf8.compactMap { Character(Unicode.Scalar($0)).hexDigitValue }
        guard digits.count == text.utf8.count else { return nil }
        let bytes = stride(from: 1, to: digits.count, by: 2).map { UInt8(digits[$0 - 1] << 4 | digits[$0]) }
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
    package init(from reader: inout ByteReader) throws(DecodeError) {
        guard let value = Self(rawValue: try reader.part()) else { throw reader.failure(.unsupportedVersion) }
        self = value
    }

    package func encode(into writer: inout ByteWriter) { writer.put(self.rawValue) }
}

extension ByteReader {
    package mutating func part<Part: ReportPart>() throws(DecodeError) -> Part { try Part(from: &self) }
}

extension ByteWriter {
    package mutating func put<each Part: ReportPart>(_ parts: repeat each Part) {
        repeat (each parts).encode(into: &self)
    }
}

extension Int64: ReportPart {
    package init(from reader: inout ByteReader) throws(DecodeError) { self = try reader.readVarlong() }
    package func encode(into writer: inout ByteWriter) { writer.writeVarlong(self) }
}

extension Int32: ReportPart {
    package init(from reader: inout ByteReader) throws(DecodeError) { self = try reader.readVarint() }
    package func encode(into writer: inout ByteWriter) { writer.writeVarint(self) }
}

extension Int: ReportPart {
    package init(from reader: inout ByteReader) throws(DecodeError) { self = Int(try reader.readVarlong()) }
    package func encode(into writer: inout ByteWriter) { writer.writeVarlong(Int64(self)) }
}

/// Its length is not limited to that of Kafka's strings.
extension String: ReportPart {
    package init(from reader: inout ByteReader) throws(DecodeError) { self = try reader.readLongString() }
    package func encode(into writer: inout ByteWriter) { writer.writeLongString(self) }
}

extension Optional: ReportPart where Wrapped: ReportPart {
    package init(from reader: inout ByteReader) throws(DecodeError) {
        self = try reader.readBoolean() ? Wrapped(from: &reader) : nil
    }

    package func encode(into writer: inout ByteWriter) {
        writer.writeBoolean(self != nil)
        self?.encode(into: &writer)
    }
}

extension Array: ReportPart where Element: ReportPart {
    package init(from reader: inout ByteReader) throws(DecodeError) {
        self = []
        for _ in 0..<(try reader.readArrayCount(compact: true) ?? 0) { self.append(try Element(from: &reader)) }
    }

    package func encode(into writer: inout ByteWriter) {
        writer.writeCount(self.count, compact: true)
        for element in self { element.encode(into: &writer) }
    }
}

extension IntegerValue where RawValue: ReportPart {
    package init(from reader: inout ByteReader) throws(DecodeError) { self.init(try RawValue(from: &reader)) }
    package func encode(into writer: inout ByteWriter) { self.rawValue.encode(into: &writer) }
}

extension Offset: ReportPart {}
extension Timestamp: ReportPart {}
extension PartitionIndex: ReportPart {}
extension NodeID: ReportPart {}
extension LeaderEpoch: ReportPart {}
extension BrokerEpoch: ReportPart {}
extension ProducerID: ReportPart {}

extension TopicPartition: ReportPart {
    package init(from reader: inout ByteReader) throws(DecodeError) {
        self.init(topic: try reader.part(), partition: try reader.part())
    }

    package func encode(into writer: inout ByteWriter) {
        writer.put(self.topic)
        writer.put(self.partition)
    }
}

extension Bool: ReportPart {
    package init(from reader: inout ByteReader) throws(DecodeError) { self = try reader.readBoolean() }

    package func encode(into writer: inout ByteWriter) { writer.writeBoolean(self) }
}

extension TopicID: ReportPart {
    package init(from reader: inout ByteReader) throws(DecodeError) { self.init(try reader.readUUID()) }

    package func encode(into writer: inout ByteWriter) { writer.writeUUID(self.uuid) }
}

extension TopicIDPartition: ReportPart {
    package init(from reader: inout ByteReader) throws(DecodeError) {
        self.init(topicID: TopicID(try reader.readUUID()), partition: try reader.part())
    }

    package func encode(into writer: inout ByteWriter) {
        writer.writeUUID(self.topicID.uuid)
        writer.put(self.partition)
    }
}

/// A leader's answer about some offsets. Newer fields follow all logs, because earlier releases neither send nor read them.
package struct UnreadLogs: Equatable, ReportPart {
    package var logs: [UnreadLog?]

    package init(_ logs: [UnreadLog?]) { self.logs = logs }

    package init(from reader: inout ByteReader) throws(DecodeError) {
        self.logs = try reader.part()
        guard reader.remaining > 0 else { return }
        for (index, count) in zip(self.logs.indices, try [Int64](from: &reader)) { self.logs[index]?.skipped = count }
        guard reader.remaining > 0 else { return }
        for (index, time) in zip(self.logs.indices, try [Timestamp?](from: &reader)) {
            self.logs[index]?.retainedFrom = time
        }
        guard reader.remaining > 0 else { return }
        for (index, size) in zip(self.logs.indices, try [Int64?](from: &reader)) {
            self.logs[index]?.bytesAfterSegment = size
        }
    }

    package func encode(into writer: inout ByteWriter) {
        writer.put(self.logs)
        writer.put(self.logs.map { $0?.skipped ?? 0 })
        writer.put(self.logs.map { $0?.retainedFrom })
        writer.put(self.logs.map { $0?.bytesAfterSegment })
    }
}

extension UnreadLog: ReportPart {
    package init(from reader: inout ByteReader) throws(DecodeError) {
        self.init(
            start: try reader.part(), end: try reader.part(), stableEnd: try Offset(from: &reader),
            bytes: try Int64?(from: &reader), logBytes: try reader.part())
        switch try reader.readInt8() {
        case 0: self.first = .nothing
        case 1: self.first = .data(try reader.part())
        default: self.first = .unknown
        }
    }

    package func encode(into writer: inout ByteWriter) {
        for offset in [self.start, self.end, self.stableEnd] { writer.put(offset) }
        writer.put(self.bytes)
        writer.put(self.logBytes)
        switch self.first {
        case .nothing: writer.writeInt8(0)
        case .data(let time):
            writer.writeInt8(1)
            writer.put(time)
        case .unknown: writer.writeInt8(2)
        }
    }
}
