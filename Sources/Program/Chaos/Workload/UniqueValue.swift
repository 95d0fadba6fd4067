import Core

/// A format for the content of records, in place of `UniqueValue`.
package protocol ValueEncoding: Sendable {
    func bytes(of value: WrittenValue) -> [UInt8]

    /// Nil if the bytes are not the encoding of a value.
    func value(in bytes: UnsafeRawBufferPointer) -> WrittenValue?
}

/// The content of a record: the decimal digits of a number that is unique in the run, followed by dots.
package enum UniqueValue {
    /// The number of digits of the largest number.
    package static let sizeMin = 20

    /// Fills `buffer`, which must have at least `sizeMin` bytes.
    package static func fill(_ buffer: UnsafeMutableRawBufferPointer, _ value: WrittenValue) {
        buffer.initializeMemory(as: UInt8.self, repeating: UInt8(ascii: "."))
        var digits = String(value.rawValue)
        digits.withUTF8 { buffer.copyMemory(from: UnsafeRawBufferPointer($0)) }
    }

    /// Parses the number at the start of `bytes`; nil if they have another format.
    package static func read(_ bytes: UnsafeRawBufferPointer) -> WrittenValue? {
        var value: Int64 = 0
        var digits = 0
        for byte in bytes {
            guard byte != UInt8(ascii: ".") else { break }
            guard byte >= UInt8(ascii: "0"), byte <= UInt8(ascii: "9"), digits < 18 else { return nil }
            value = value * 10 + Int64(byte - UInt8(ascii: "0"))
            digits += 1
        }
        return digits > 0 ? WrittenValue(value) : nil
    }
}
