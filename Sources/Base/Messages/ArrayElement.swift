import Core
import Wire

/// A value that the generated messages have in arrays. The generator declares the conformances of its structures.
///
/// The protocol is internal, so that the optimizer compiles one loop for each element type and drops the rest.
protocol ArrayElement {
    /// - Parameter flexible: whether `version` has compact lengths and tagged fields.
    init(from reader: inout ByteReader, version: Int16, flexible: Bool) throws(DecodeError)

    func encode(into writer: inout ByteWriter, version: Int16, flexible: Bool)
}

// The loops use `while`, because a debug build takes several times as long for a step of `for`.

extension ByteReader {
    /// Reads an array within the limits of `readArrayCount`. Throws `unexpectedNull` for null.
    mutating func readArray<Element: ArrayElement>(
        elementSizeMin: Int, version: Int16, flexible: Bool
    ) throws(DecodeError) -> [Element] {
        guard let count = try self.readArrayCount(compact: flexible, elementSizeMin: elementSizeMin) else {
            throw self.failure(.unexpectedNull)
        }
        return try self.readElements(count: count, version: version, flexible: flexible)
    }

    /// Reads an array within the limits of `readArrayCount`. Null is nil if `nullable`, and an error otherwise.
    mutating func readNullableArray<Element: ArrayElement>(
        elementSizeMin: Int, version: Int16, flexible: Bool, nullable: Bool = true
    ) throws(DecodeError) -> [Element]? {
        guard let count = try self.readArrayCount(compact: flexible, elementSizeMin: elementSizeMin) else {
            guard nullable else { throw self.failure(.unexpectedNull) }
            return nil
        }
        return try self.readElements(count: count, version: version, flexible: flexible)
    }

    @inline(__always)
    private mutating func readElements<Element: ArrayElement>(
        count: Int, version: Int16, flexible: Bool
    ) throws(DecodeError) -> [Element] {
        var elements: [Element] = []
        elements.reserveCapacity(count)
        var index = 0
        while index < count {
            elements.append(try Element(from: &self, version: version, flexible: flexible))
            index += 1
        }
        return elements
    }
}

extension ByteWriter {
    mutating func writeArray(_ elements: [some ArrayElement], version: Int16, flexible: Bool) {
        let count = elements.count
        self.writeCount(count, compact: flexible)
        var index = 0
        while index < count {
            elements[index].encode(into: &self, version: version, flexible: flexible)
            index += 1
        }
    }

    /// Writes nil as null if `nullable`, and otherwise as an empty array.
    mutating func writeNullableArray(
        _ elements: [some ArrayElement]?, version: Int16, flexible: Bool, nullable: Bool = true
    ) {
        if let elements {
            self.writeArray(elements, version: version, flexible: flexible)
        } else {
            self.writeCount(nullable ? -1 : 0, compact: flexible)
        }
    }
}

extension String: ArrayElement {
    init(from reader: inout ByteReader, version: Int16, flexible: Bool) throws(DecodeError) {
        self = try reader.readString(compact: flexible)
    }

    func encode(into writer: inout ByteWriter, version: Int16, flexible: Bool) {
        writer.writeString(self, compact: flexible)
    }
}

extension Int8: ArrayElement {
    init(from reader: inout ByteReader, version: Int16, flexible: Bool) throws(DecodeError) {
        self = try reader.readInt8()
    }

    func encode(into writer: inout ByteWriter, version: Int16, flexible: Bool) { writer.writeInt8(self) }
}

extension Int16: ArrayElement {
    init(from reader: inout ByteReader, version: Int16, flexible: Bool) throws(DecodeError) {
        self = try reader.readInt16()
    }

    func encode(into writer: inout ByteWriter, version: Int16, flexible: Bool) { writer.writeInt16(self) }
}

extension Int32: ArrayElement {
    init(from reader: inout ByteReader, version: Int16, flexible: Bool) throws(DecodeError) {
        self = try reader.readInt32()
    }

    func encode(into writer: inout ByteWriter, version: Int16, flexible: Bool) { writer.writeInt32(self) }
}

extension KafkaUUID: ArrayElement {
    init(from reader: inout ByteReader, version: Int16, flexible: Bool) throws(DecodeError) {
        self = try reader.readUUID()
    }

    func encode(into writer: inout ByteWriter, version: Int16, flexible: Bool) { writer.writeUUID(self) }
}

extension NodeID: ArrayElement {
    init(from reader: inout ByteReader, version: Int16, flexible: Bool) throws(DecodeError) {
        self.init(rawValue: try reader.readInt32())
    }

    func encode(into writer: inout ByteWriter, version: Int16, flexible: Bool) { writer.writeInt32(self.rawValue) }
}

extension PartitionIndex: ArrayElement {
    init(from reader: inout ByteReader, version: Int16, flexible: Bool) throws(DecodeError) {
        self.init(rawValue: try reader.readInt32())
    }

    func encode(into writer: inout ByteWriter, version: Int16, flexible: Bool) { writer.writeInt32(self.rawValue) }
}

extension Offset: ArrayElement {
    init(from reader: inout ByteReader, version: Int16, flexible: Bool) throws(DecodeError) {
        self.init(rawValue: try reader.readInt64())
    }

    func encode(into writer: inout ByteWriter, version: Int16, flexible: Bool) { writer.writeInt64(self.rawValue) }
}

extension ProducerID: ArrayElement {
    init(from reader: inout ByteReader, version: Int16, flexible: Bool) throws(DecodeError) {
        self.init(rawValue: try reader.readInt64())
    }

    func encode(into writer: inout ByteWriter, version: Int16, flexible: Bool) { writer.writeInt64(self.rawValue) }
}
