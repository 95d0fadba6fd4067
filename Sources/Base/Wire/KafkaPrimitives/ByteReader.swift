public import Core

/// Decodes Kafka's primitive types. Integers are big-endian.
///
/// Reads a slice without copying: byte fields are slices of the same storage. Lengths are checked against the remaining
/// bytes before memory is allocated. Do not use a reader after it has thrown an error.
///
/// Source: Kafka protocol guide, "Protocol Primitive Types"; KIP-482 for the compact types.
public struct ByteReader {
    @usableFromInline let slice: ByteSlice
    @usableFromInline let base: UnsafeRawPointer
    /// The number of bytes read.
    public var position: Int
    /// How many more elements arrays may have in total, to limit the work that a message causes.
    public var elementsLeft = Int.max
    /// How many times an element counts; see `weighElements`.
    @usableFromInline var elementWeight = 1
    /// Whether strings with too many combining marks are rejected. Stored records must stay readable with them.
    @usableFromInline var checksMarks = false
    /// Whether an array may have more than `arrayCountMax` elements, for a file whose size is limited instead.
    public var allowsLongArrays = false

    /// The maximum number of elements of an array.
    public static let arrayCountMax = 1_000_000
    /// The maximum number of tagged fields of a structure.
    public static let taggedFieldCountMax = 10_000

    @inlinable
    public init(_ slice: ByteSlice) {
        self.init(slice: slice, base: slice.pointer, position: 0)
    }

    /// Creates a reader for what a client has sent.
    @inlinable
    public init(untrusted slice: ByteSlice, elementsMax: Int = .max) {
        self.init(slice)
        self.elementsLeft = elementsMax
        self.checksMarks = true
    }

    @usableFromInline
    init(slice: ByteSlice, base: UnsafeRawPointer, position: Int) {
        self.slice = slice
        self.base = base
        self.position = position
    }

    /// The number of remaining bytes.
    @inlinable
    public var remaining: Int { self.slice.count - self.position }

    /// The remaining bytes, sharing the storage.
    @inlinable
    public var rest: ByteSlice { self.slice[self.position..<self.slice.count] }

    @inlinable
    public func failure(_ code: DecodeError.Code) -> DecodeError {
        DecodeError(code, at: self.position)
    }

    /// Throws `trailingBytes` if there are remaining bytes.
    @inlinable
    public func expectEnd() throws(DecodeError) {
        guard self.remaining == 0 else { throw self.failure(.trailingBytes) }
    }
}

// MARK: Fixed-width values

extension ByteReader {
    @inlinable
    public mutating func readInteger<Value: FixedWidthInteger>(_: Value.Type) throws(DecodeError) -> Value {
        let size = MemoryLayout<Value>.size
        guard self.remaining >= size else { throw self.failure(.truncated) }
        let value = (self.base + self.position).loadUnaligned(as: Value.self)
        self.position += size
        return Value(bigEndian: value)
    }

    @inlinable
    public mutating func readInt8() throws(DecodeError) -> Int8 { try self.readInteger(Int8.self) }

    @inlinable
    public mutating func readInt16() throws(DecodeError) -> Int16 { try self.readInteger(Int16.self) }

    @inlinable
    public mutating func readUInt16() throws(DecodeError) -> UInt16 { try self.readInteger(UInt16.self) }

    @inlinable
    public mutating func readInt32() throws(DecodeError) -> Int32 { try self.readInteger(Int32.self) }

    @inlinable
    public mutating func readUInt32() throws(DecodeError) -> UInt32 { try self.readInteger(UInt32.self) }

    @inlinable
    public mutating func readInt64() throws(DecodeError) -> Int64 { try self.readInteger(Int64.self) }

    @inlinable
    public mutating func readFloat64() throws(DecodeError) -> Double {
        Double(bitPattern: try self.readInteger(UInt64.self))
    }

    @inlinable
    public mutating func readBoolean() throws(DecodeError) -> Bool { try self.readInteger(UInt8.self) != 0 }

    @inlinable
    public mutating func readUUID() throws(DecodeError) -> KafkaUUID {
        let high = try self.readInteger(UInt64.self)
        return KafkaUUID(high: high, low: try self.readInteger(UInt64.self))
    }
}

// MARK: Variable-width integers

extension ByteReader {
    /// Reads an unsigned 32-bit varint.
    @inlinable
    public mutating func readUnsignedVarint() throws(DecodeError) -> UInt32 {
        if self.remaining > 0 {
            let byte = (self.base + self.position).load(as: UInt8.self)
            if byte < 0x80 {
                self.position += 1
                return UInt32(byte)
            }
        }
        let value = try self.readUnsignedVarlong()
        guard let narrow = UInt32(exactly: value) else { throw self.failure(.invalidVarint) }
        return narrow
    }

    /// Reads an unsigned 64-bit varint.
    @inlinable
    public mutating func readUnsignedVarlong() throws(DecodeError) -> UInt64 {
        var value: UInt64 = 0
        var shift: UInt64 = 0
        while true {
            guard self.remaining > 0 else { throw self.failure(.truncated) }
            let byte = (self.base + self.position).load(as: UInt8.self)
            self.position += 1
            // The tenth byte has only one bit of the value.
            if shift == 63, byte > 1 { throw self.failure(.invalidVarint) }
            value |= UInt64(byte & 0x7f) << shift
            if byte < 0x80 { return value }
            shift += 7
        }
    }

    /// Reads a zigzag-encoded 32-bit varint, as in record batches.
    @inlinable
    public mutating func readVarint() throws(DecodeError) -> Int32 {
        let raw = try self.readUnsignedVarint()
        return Int32(bitPattern: raw >> 1) ^ -Int32(bitPattern: raw & 1)
    }

    /// Reads a zigzag-encoded 64-bit varint, as in record batches.
    @inlinable
    public mutating func readVarlong() throws(DecodeError) -> Int64 {
        let raw = try self.readUnsignedVarlong()
        return Int64(bitPattern: raw >> 1) ^ -Int64(bitPattern: raw & 1)
    }
}

// MARK: Strings, bytes and counts

extension ByteReader {
    /// Reads the next `count` bytes, sharing the storage.
    @inlinable
    public mutating func readSlice(count: Int) throws(DecodeError) -> ByteSlice {
        guard count >= 0 else { throw self.failure(.invalidLength) }
        guard count <= self.remaining else { throw self.failure(.truncated) }
        let result = self.slice[self.position..<self.position + count]
        self.position += count
        return result
    }

    @inlinable
    public mutating func skip(count: Int) throws(DecodeError) {
        guard count >= 0 else { throw self.failure(.invalidLength) }
        guard count <= self.remaining else { throw self.failure(.truncated) }
        self.position += count
    }

    /// Reads the length of a string: 16 bits, or the length plus one as a varint if `compact`. Nil is null.
    @inlinable
    public mutating func readStringLength(compact: Bool) throws(DecodeError) -> Int? {
        let length = compact ? Int(try self.readUnsignedVarint()) - 1 : Int(try self.readInt16())
        if length == -1 { return nil }
        guard length >= 0, length <= Int(Int16.max) else { throw self.failure(.invalidLength) }
        guard length <= self.remaining else { throw self.failure(.truncated) }
        return length
    }

    /// Reads the length of a byte field: 32 bits, or the length plus one as a varint if `compact`. Nil is null.
    @inlinable
    public mutating func readBytesLength(compact: Bool) throws(DecodeError) -> Int? {
        let length = compact ? Int(try self.readUnsignedVarint()) - 1 : Int(try self.readInt32())
        if length == -1 { return nil }
        guard length >= 0 else { throw self.failure(.invalidLength) }
        guard length <= self.remaining else { throw self.failure(.truncated) }
        return length
    }

    /// Reads the length of an array. It is at most `arrayCountMax` unless `allowsLongArrays` is set. The elements must
    /// fit into the remaining bytes if each takes at least `elementSizeMin` bytes. Nil is null.
    @inlinable
    public mutating func readArrayCount(compact: Bool, elementSizeMin: Int = 1) throws(DecodeError) -> Int? {
        let count = compact ? Int(try self.readUnsignedVarint()) - 1 : Int(try self.readInt32())
        if count == -1 { return nil }
        guard count >= 0, count <= Self.arrayCountMax || self.allowsLongArrays else {
            throw self.failure(.invalidLength)
        }
        guard count <= self.remaining / elementSizeMin else { throw self.failure(.truncated) }
        guard count * self.elementWeight <= self.elementsLeft else { throw self.failure(.tooManyElements) }
        self.elementsLeft -= count * self.elementWeight
        return count
    }

    /// The following elements belong to a resource whose name is sent once, but hashed or stored for each of them. They
    /// count once more for every 256 bytes of the name.
    @inlinable
    public mutating func weighElements(by name: String?) {
        self.elementWeight = max(self.elementWeight, 1 + (name?.utf8.count ?? 0) / 256)
    }

    /// Reads a string. Invalid UTF-8 is replaced, which can triple the length. Throws an error if the result is too
    /// long to be encoded again.
    @inlinable
    public mutating func readNullableString(compact: Bool) throws(DecodeError) -> String? {
        guard let length = try self.readStringLength(compact: compact) else { return nil }
        let bytes = UnsafeRawBufferPointer(start: self.base + self.position, count: length)
        self.position += length
        let value = String(decoding: bytes, as: UTF8.self)
        if length > ByteWriter.stringBytesMax / 3, value.utf8.count > ByteWriter.stringBytesMax {
            throw self.failure(.invalidLength)
        }
        if self.checksMarks, value.hasTooManyMarks { throw self.failure(.tooManyMarks) }
        return value
    }

    @inlinable
    public mutating func readString(compact: Bool) throws(DecodeError) -> String {
        guard let value = try self.readNullableString(compact: compact) else { throw self.failure(.unexpectedNull) }
        return value
    }

    @inlinable
    public mutating func readNullableBytes(compact: Bool) throws(DecodeError) -> ByteSlice? {
        guard let length = try self.readBytesLength(compact: compact) else { return nil }
        return try self.readSlice(count: length)
    }

    @inlinable
    public mutating func readBytes(compact: Bool) throws(DecodeError) -> ByteSlice {
        guard let value = try self.readNullableBytes(compact: compact) else { throw self.failure(.unexpectedNull) }
        return value
    }

    @inlinable
    public mutating func readRecords(compact: Bool) throws(DecodeError) -> RecordsPayload {
        guard let bytes = try self.readNullableBytes(compact: compact) else { return .null }
        return .bytes(bytes)
    }
}

extension ByteReader {
    /// Reads what `ByteWriter.writeLongString` has written.
    public mutating func readLongString() throws(DecodeError) -> String {
        try self.readBytes(compact: true).withUnsafeBytes { String(decoding: $0, as: UTF8.self) }
    }
}
