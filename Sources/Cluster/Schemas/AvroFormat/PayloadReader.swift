import Core

/// Why a payload cannot be read. It has no text, so that a search does not allocate for a damaged record.
@usableFromInline
package enum PayloadFault: Error {
    case truncated
    case invalidInteger
    case invalidBoolean
    case invalidLength
    case invalidIndex
    case invalidText
    case trailingBytes
    case tooDeep
    case tooManyValues
    case tooMuchOutput

    var code: SchemaError.Code {
        [.tooDeep, .tooManyValues, .tooMuchOutput].contains(self) ? .tooLarge : .invalidData
    }

    package var cause: String {
        switch self {
        case .truncated: "the payload ends within a value"
        case .invalidInteger: "an integer is too large for its type"
        case .invalidBoolean: "a boolean is neither 0 nor 1"
        case .invalidLength: "a length is invalid"
        case .invalidIndex: "the schema has no branch or symbol with this index"
        case .invalidText: "a string is not valid UTF-8"
        case .trailingBytes: "the payload continues after the value"
        case .tooDeep: "the values are nested more than \(SchemaLimits.depthMax) levels deep"
        case .tooManyValues: "the record has more than \(SchemaLimits.valuesMax) values"
        case .tooMuchOutput: "the output has more than \(SchemaLimits.outputBytesMax) bytes"
        }
    }
}

/// Reads the primitives of Avro's binary encoding, and counts values. A search has only borrowed bytes, which
/// `ByteReader` cannot read.
///
/// Source: Avro 1.12 specification, "Binary Encoding".
@usableFromInline
package struct PayloadReader {
    @usableFromInline let bytes: UnsafeRawBufferPointer
    @usableFromInline var position = 0
    /// The outermost value is counted already.
    private var valuesLeft = SchemaLimits.valuesMax - 1
    private let depthMax = SchemaLimits.depthMax

    /// A part of an array or a map.
    package struct Block {
        package let count: Int
        /// The position after the last element, if the writer has stated the size.
        let end: Int?
    }

    package init(_ bytes: UnsafeRawBufferPointer) { self.bytes = bytes }

    @inlinable
    package var remaining: Int { self.bytes.count &- self.position }

    @inlinable
    @inline(__always)
    package mutating func long() throws(PayloadFault) -> Int64 {
        var value: UInt64 = 0
        var shift: UInt64 = 0
        while true {
            guard self.remaining > 0 else { throw .truncated }
            let byte = self.bytes[self.position]
            self.position &+= 1
            // The tenth byte has only one bit of the value.
            if shift == 63, byte > 1 { throw .invalidInteger }
            value |= UInt64(byte & 0x7F) &<< shift
            if byte < 0x80 { return Int64(bitPattern: (value >> 1) ^ (0 &- (value & 1))) }
            shift &+= 7
        }
    }

    package mutating func int() throws(PayloadFault) -> Int64 {
        let value = try self.long()
        guard Int32(exactly: value) != nil else { throw .invalidInteger }
        return value
    }

    package mutating func boolean() throws(PayloadFault) -> Bool {
        let byte = try self.take(1)[0]
        guard byte <= 1 else { throw .invalidBoolean }
        return byte == 1
    }

    package mutating func float() throws(PayloadFault) -> Float {
        Float(bitPattern: UInt32(littleEndian: try self.take(4).loadUnaligned(as: UInt32.self)))
    }

    package mutating func double() throws(PayloadFault) -> Double {
        Double(bitPattern: UInt64(littleEndian: try self.take(8).loadUnaligned(as: UInt64.self)))
    }

    /// Reads the position of a branch or a symbol.
    @inlinable
    @inline(__always)
    package mutating func index(below count: Int) throws(PayloadFault) -> Int {
        let index = try self.long()
        guard index >= 0, index < count else { throw .invalidIndex }
        return Int(index)
    }

    /// - Parameter count: not negative.
    @inlinable
    @inline(__always)
    package mutating func take(_ count: Int) throws(PayloadFault) -> UnsafeRawBufferPointer {
        guard count <= self.remaining else { throw .truncated }
        defer { self.position &+= count }
        return UnsafeRawBufferPointer(start: self.bytes.baseAddress?.advanced(by: self.position), count: count)
    }

    /// Reads a length and that many bytes.
    @inlinable
    @inline(__always)
    package mutating func sizedBytes() throws(PayloadFault) -> UnsafeRawBufferPointer { try self.take(self.length()) }

    mutating func text() throws(PayloadFault) -> UnsafeRawBufferPointer {
        let bytes = try self.sizedBytes()
        guard bytes.isUTF8 else { throw .invalidText }
        return bytes
    }

    /// Counts the values of a record or a block before they are read, because they may take no bytes.
    ///
    /// - Parameter depth: how many records, arrays and maps enclose it.
    @inline(__always)
    mutating func enter(valueCount: Int, depth: Int) throws(PayloadFault) {
        guard depth < self.depthMax else { throw .tooDeep }
        guard valueCount <= self.valuesLeft else { throw .tooManyValues }
        self.valuesLeft &-= valueCount
    }

    /// Reads the start of the next block; nil at the end of the array or map.
    package mutating func block(depth: Int) throws(PayloadFault) -> Block? {
        let signedCount = try self.long()
        let count = Int(clamping: signedCount.magnitude)
        try self.enter(valueCount: count, depth: depth)
        guard signedCount < 0 else { return count == 0 ? nil : Block(count: count, end: nil) }
        let size = try self.length()
        return Block(count: count, end: self.position + size)
    }

    /// Checks the size of a block after its elements, because a reader that skips the block relies on it.
    package func leave(_ block: Block) throws(PayloadFault) {
        if let end = block.end, end != self.position { throw .invalidLength }
    }

    @inlinable
    @inline(__always)
    mutating func length() throws(PayloadFault) -> Int {
        let length = try self.long()
        guard length >= 0 else { throw .invalidLength }
        guard length <= self.remaining else { throw .truncated }
        return Int(length)
    }
}

extension UnsafeRawBufferPointer {
    /// Calls `body` with the UTF-8 of the text that has one code point for each byte, which is how JSON shows bytes.
    func withCodePoints<Result>(_ body: (UnsafeRawBufferPointer) -> Result) -> Result {
        if self.isASCII { return body(self) }
        return withUnsafeTemporaryAllocation(byteCount: 2 * self.count, alignment: 1) { utf8 in
            var count = 0
            for byte in self {
                if byte >= 0x80 {
                    utf8[count] = 0xC0 | byte >> 6
                    count += 1
                }
                utf8[count] = byte >= 0x80 ? byte & 0xBF : byte
                count += 1
            }
            return body(UnsafeRawBufferPointer(rebasing: utf8[..<count]))
        }
    }
}
