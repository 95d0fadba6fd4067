/// Reads the fields of one message in borrowed bytes, so it counts no references. Do not use it after it has thrown an error.
///
/// Source: protobuf.dev, "Encoding".
package struct ProtobufScanner {
    private let bytes: UnsafeRawBufferPointer
    private var position = 0

    private static var fieldNumberMax: UInt64 { 1 << 29 - 1 }
    /// The limit of Google's parsers.
    private static let groupDepthMax = 100

    package init(_ message: UnsafeRawBufferPointer) { self.bytes = message }

    package var isAtEnd: Bool { self.position == self.bytes.count }

    /// The next field; nil at the end of the message.
    package mutating func next() throws(ProtobufError) -> ProtobufFieldView? {
        guard !self.isAtEnd else { return nil }
        let tag = try self.tag()
        guard let wireType = tag.wireType else { throw ProtobufError(.unbalancedGroup, at: self.position) }
        return try self.untagged(tag.number, wireType)
    }

    /// Reads what follows a tag, or an element of a packed field.
    @inline(__always)
    package mutating func untagged(_ number: Int, _ wireType: ProtobufFieldView.WireType) throws(ProtobufError)
        -> ProtobufFieldView
    {
        var field = ProtobufFieldView(number, wireType)
        switch wireType {
        case .varint: field.bits = try self.varint()
        case .fixed64: field.bits = UInt64(littleEndian: try self.take(8).loadUnaligned(as: UInt64.self))
        case .fixed32: field.bits = UInt64(UInt32(littleEndian: try self.take(4).loadUnaligned(as: UInt32.self)))
        case .bytes: field.content = try self.take(Int(clamping: try self.varint()))
        case .group: field.content = try self.group(number)
        }
        return field
    }

    /// Reads up to the end of a group, and returns what is between its two tags.
    @inline(never)
    private mutating func group(_ number: Int) throws(ProtobufError) -> UnsafeRawBufferPointer {
        let start = self.position
        var end = start
        var open = [number]
        while !open.isEmpty {
            end = self.position
            let tag = try self.tag()
            switch tag.wireType {
            case .group?:
                guard open.count < Self.groupDepthMax else { throw ProtobufError(.tooDeep, at: self.position) }
                open.append(tag.number)
            case let wireType?: _ = try self.untagged(tag.number, wireType)
            case nil:
                guard open.popLast() == tag.number else { throw ProtobufError(.unbalancedGroup, at: self.position) }
            }
        }
        return UnsafeRawBufferPointer(rebasing: self.bytes[start..<end])
    }

    /// The end of a group has no wire type.
    @inline(__always)
    private mutating func tag() throws(ProtobufError) -> (number: Int, wireType: ProtobufFieldView.WireType?) {
        let start = self.position
        let tag = try self.varint()
        guard tag >> 3 >= 1, tag >> 3 <= Self.fieldNumberMax, tag & 7 <= 5 else {
            throw ProtobufError(.invalidTag, at: start)
        }
        return (Int(tag >> 3), ProtobufFieldView.WireType(rawValue: UInt8(tag & 7)))
    }

    @inline(__always)
    private mutating func varint() throws(ProtobufError) -> UInt64 {
        var value: UInt64 = 0
        var shift: UInt64 = 0
        while true {
            let byte = try self.take(1)[0]
            // The tenth byte has only one bit of the value.
            if shift == 63, byte > 1 { throw ProtobufError(.invalidVarint, at: self.position) }
            value |= UInt64(byte & 0x7F) &<< shift
            if byte < 0x80 { return value }
            shift += 7
        }
    }

    @inline(__always)
    private mutating func take(_ count: Int) throws(ProtobufError) -> UnsafeRawBufferPointer {
        guard count <= self.bytes.count - self.position else { throw ProtobufError(.truncated, at: self.position) }
        defer { self.position += count }
        return UnsafeRawBufferPointer(start: self.bytes.baseAddress?.advanced(by: self.position), count: count)
    }
}

/// A `ProtobufField` that is valid only as long as the bytes of its message.
package struct ProtobufFieldView {
    package let number: Int
    package let wireType: WireType
    /// Zero for a value that has a length. Zigzag encoding is not undone.
    package var bits: UInt64 = 0
    /// Empty for a number.
    package var content = UnsafeRawBufferPointer(start: nil, count: 0)

    /// The raw values are those of a tag.
    package enum WireType: UInt8, Sendable {
        case varint, fixed64, bytes, group
        case fixed32 = 5
    }

    /// A zero, or empty content.
    package init(_ number: Int = 0, _ wireType: WireType = .bytes) {
        self.number = number
        self.wireType = wireType
    }
}

extension ProtobufField.Value {
    /// The view is valid only as long as this value.
    package var view: ProtobufFieldView {
        var view = ProtobufFieldView(0, self.wireType)
        switch self {
        case .varint(let bits), .fixed64(let bits): view.bits = bits
        case .fixed32(let bits): view.bits = UInt64(bits)
        case .bytes(let content), .group(let content):
            view.content = UnsafeRawBufferPointer(start: content.pointer, count: content.count)
        }
        return view
    }

    var wireType: ProtobufFieldView.WireType {
        switch self {
        case .varint: .varint
        case .fixed64: .fixed64
        case .bytes: .bytes
        case .group: .group
        case .fixed32: .fixed32
        }
    }
}
