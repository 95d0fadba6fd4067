public import Core

/// Encodes Kafka's primitive types into memory that grows as needed. Integers are big-endian.
///
/// Parts of files are not copied: the writer stores their position, and the network code sends them from the file.
///
/// Source: Kafka protocol guide, "Protocol Primitive Types"; KIP-482 for the compact types.
public struct ByteWriter: ~Copyable {
    @usableFromInline var storage: ByteStorage
    /// The number of bytes written, without parts of files.
    public var count: Int
    /// Parts of files, ordered by position.
    public var splices: [Splice]
    /// Whether a string or length did not fit into its length field and was omitted.
    @usableFromInline var hasOverflowed = false

    /// The maximum length of a string in bytes.
    public static let stringBytesMax = Int(Int16.max)

    /// A part of a file that is sent before the byte at `position`.
    public struct Splice: Sendable {
        public var position: Int
        public var region: FileRegion
    }

    public init(capacity: Int = 256) {
        self.storage = ByteStorage(capacity: capacity)
        self.count = 0
        self.splices = []
    }

    /// Reserves `size` more bytes.
    @inlinable
    public mutating func reserve(_ size: Int) {
        if self.count + size > self.storage.capacity { self.grow(size) }
    }

    @usableFromInline
    @inline(never)
    mutating func grow(_ size: Int) {
        let larger = ByteStorage(capacity: max(self.storage.capacity * 2, self.count + size))
        larger.base.copyMemory(from: self.storage.base, byteCount: self.count)
        self.storage = larger
    }

    /// The length of the message in bytes, including parts of files.
    public var totalCount: Int { self.splices.reduce(self.count) { $0 + $1.region.count } }

    /// The reason why the message is invalid, or nil if it is valid. Check it before you send or store a message that
    /// contains data of clients.
    public var failure: EncodeError? {
        if self.hasOverflowed { return .valueTooLong }
        return self.totalCount > Int(Int32.max) ? .messageTooLong : nil
    }

    /// The written bytes. They must not be overwritten afterwards.
    public consuming func finish() -> ByteSlice {
        ByteSlice(storage: self.storage, start: 0, count: self.count)
    }

    /// Calls `body` with the written bytes.
    public borrowing func withUnsafeBytes<Result>(_ body: (UnsafeRawBufferPointer) -> Result) -> Result {
        body(UnsafeRawBufferPointer(start: self.storage.base, count: self.count))
    }

    /// Removes the bytes and keeps the memory. Do not call it if a slice of the bytes was handed out.
    public mutating func removeAll() {
        self.count = 0
        self.hasOverflowed = false
        self.splices.removeAll(keepingCapacity: true)
    }
}

// MARK: Fixed-width values

extension ByteWriter {
    @inlinable
    public mutating func writeInteger(_ value: some FixedWidthInteger) {
        let size = value.bitWidth / 8
        self.reserve(size)
        (self.storage.base + self.count).storeBytes(of: value.bigEndian, as: type(of: value))
        self.count += size
    }

    @inlinable
    public mutating func writeInt8(_ value: Int8) { self.writeInteger(value) }

    @inlinable
    public mutating func writeInt16(_ value: Int16) { self.writeInteger(value) }

    @inlinable
    public mutating func writeUInt16(_ value: UInt16) { self.writeInteger(value) }

    @inlinable
    public mutating func writeInt32(_ value: Int32) { self.writeInteger(value) }

    @inlinable
    public mutating func writeUInt32(_ value: UInt32) { self.writeInteger(value) }

    @inlinable
    public mutating func writeInt64(_ value: Int64) { self.writeInteger(value) }

    @inlinable
    public mutating func writeFloat64(_ value: Double) { self.writeInteger(value.bitPattern) }

    @inlinable
    public mutating func writeBoolean(_ value: Bool) { self.writeInteger(value ? UInt8(1) : UInt8(0)) }

    @inlinable
    public mutating func writeUUID(_ value: KafkaUUID) {
        self.writeInteger(value.high)
        self.writeInteger(value.low)
    }

    /// Overwrites four written bytes at `position`, for a length that is known only later.
    public mutating func overwriteInt32(_ value: Int32, at position: Int) {
        precondition(position >= 0 && position + 4 <= self.count)
        (self.storage.base + position).storeBytes(of: value.bigEndian, as: Int32.self)
    }
}

// MARK: Variable-width integers

extension ByteWriter {
    @inlinable
    public mutating func writeUnsignedVarint(_ value: UInt32) { self.writeUnsignedVarlong(UInt64(value)) }

    @inlinable
    public mutating func writeUnsignedVarlong(_ value: UInt64) {
        self.reserve(10)
        var rest = value
        while rest >= 0x80 {
            (self.storage.base + self.count).storeBytes(of: UInt8(truncatingIfNeeded: rest) | 0x80, as: UInt8.self)
            self.count += 1
            rest >>= 7
        }
        (self.storage.base + self.count).storeBytes(of: UInt8(truncatingIfNeeded: rest), as: UInt8.self)
        self.count += 1
    }

    /// Writes a zigzag-encoded 32-bit varint, as in record batches.
    @inlinable
    public mutating func writeVarint(_ value: Int32) {
        self.writeUnsignedVarint(UInt32(bitPattern: (value << 1) ^ (value >> 31)))
    }

    /// Writes a zigzag-encoded 64-bit varint, as in record batches.
    @inlinable
    public mutating func writeVarlong(_ value: Int64) {
        self.writeUnsignedVarlong(UInt64(bitPattern: (value << 1) ^ (value >> 63)))
    }

    /// The size of `value` with `writeUnsignedVarlong`: 1 to 10 bytes.
    @inlinable
    public static func unsignedVarlongSize(_ value: UInt64) -> Int {
        max(1, (64 - value.leadingZeroBitCount + 6) / 7)
    }
}

// MARK: Strings, bytes and counts

extension ByteWriter {
    @inlinable
    public mutating func writeBytes(_ bytes: UnsafeRawBufferPointer) {
        guard let source = bytes.baseAddress else { return }
        self.reserve(bytes.count)
        (self.storage.base + self.count).copyMemory(from: source, byteCount: bytes.count)
        self.count += bytes.count
    }

    /// Writes the bytes without a length.
    @inlinable
    public mutating func writeRaw(_ slice: ByteSlice) {
        slice.withUnsafeBytes { self.writeBytes($0) }
    }

    /// Writes the length of a string: 16 bits, or the length plus one as a varint if `compact`. -1 is null.
    @inlinable
    public mutating func writeStringLength(_ length: Int, compact: Bool) {
        if compact {
            self.writeUnsignedVarint(UInt32(truncatingIfNeeded: length + 1))
        } else {
            self.writeInt16(Int16(truncatingIfNeeded: length))
        }
    }

    /// Writes the length of a byte field or an array. -1 is null.
    @inlinable
    public mutating func writeCount(_ count: Int, compact: Bool) {
        if count > Int(Int32.max) { self.hasOverflowed = true }
        if compact {
            self.writeUnsignedVarint(UInt32(truncatingIfNeeded: count + 1))
        } else {
            self.writeInt32(Int32(truncatingIfNeeded: count))
        }
    }

    /// Writes a string of at most `stringBytesMax` bytes. A longer one is omitted and sets `failure`.
    @inlinable
    public mutating func writeString(_ value: String, compact: Bool) {
        var value = value
        value.withUTF8 { utf8 in
            let fits = utf8.count <= Self.stringBytesMax
            if !fits { self.hasOverflowed = true }
            self.writeStringLength(fits ? utf8.count : 0, compact: compact)
            if fits { self.writeBytes(UnsafeRawBufferPointer(utf8)) }
        }
    }

    /// Writes text with a compact length that is not limited to that of Kafka's strings.
    public mutating func writeLongString(_ value: String) {
        var text = value
        self.writeCount(text.utf8.count, compact: true)
        text.withUTF8 { self.writeBytes(UnsafeRawBufferPointer($0)) }
    }

    /// Writes an error message. It may contain data of clients, so it is truncated if it is too long.
    public mutating func writeText(_ value: String, compact: Bool) {
        guard value.utf8.count > Self.stringBytesMax else { return self.writeString(value, compact: compact) }
        var end = value.utf8.index(value.startIndex, offsetBy: Self.stringBytesMax)
        while end.samePosition(in: value.unicodeScalars) == nil { end = value.utf8.index(before: end) }
        self.writeString(String(value[..<end]), compact: compact)
    }

    public mutating func writeNullableText(_ value: String?, compact: Bool) {
        guard let value else { return self.writeStringLength(-1, compact: compact) }
        self.writeText(value, compact: compact)
    }

    @inlinable
    public mutating func writeNullableString(_ value: String?, compact: Bool) {
        if let value {
            self.writeString(value, compact: compact)
        } else {
            self.writeStringLength(-1, compact: compact)
        }
    }

    @inlinable
    public mutating func writeBytes(_ value: ByteSlice, compact: Bool) {
        self.writeCount(value.count, compact: compact)
        self.writeRaw(value)
    }

    @inlinable
    public mutating func writeNullableBytes(_ value: ByteSlice?, compact: Bool) {
        if let value {
            self.writeBytes(value, compact: compact)
        } else {
            self.writeCount(-1, compact: compact)
        }
    }

    /// Writes records. Null is written as empty if null is not allowed.
    public mutating func writeRecords(_ value: RecordsPayload, compact: Bool, nullable: Bool = true) {
        switch value {
        case .null:
            self.writeCount(nullable ? -1 : 0, compact: compact)
        case .bytes(let slice):
            self.writeBytes(slice, compact: compact)
        case .file(let region):
            self.writeCount(region.count, compact: compact)
            if region.count > 0 { self.splices.append(Splice(position: self.count, region: region)) }
        }
    }
}
