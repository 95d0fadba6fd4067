import Core

/// The content of a record: the decimal digits of a number that is unique in the run, followed by dots.
package enum UniqueValue {
    /// The number of digits of the largest number.
    package static let sizeMin = 20

    /// Fills `buffer`, which must have at least `sizeMin` bytes.
    package static func fill(_ buffer: UnsafeMutableRawBufferPointer, _ value: WrittenValue) {
        var position = 0
        for digit in String(value.rawValue).utf8 {
            buffer[position] = digit
            position += 1
        }
        for rest in position..<buffer.count { buffer[rest] = UInt8(ascii: ".") }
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
