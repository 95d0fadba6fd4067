// From the readable form of a logical value to what a record stores. Nothing is rounded.

extension LogicalValue.Unit {
    /// The units since 1970, or since midnight for a time without a date. Nil unless the text is ISO 8601 with exactly
    /// the given parts, and 64 bits of this unit hold the time without loss.
    package func count(in text: String, hasDate: Bool, hasZone: Bool) -> Int64? {
        guard let point = TimePoint(text.utf8), point.hasDate == hasDate else { return nil }
        let time: ArraySlice<UInt8> = Array(text.utf8).dropFirst(hasDate ? "2026-11-21T".count : 0)
        let clock = time.prefix { "0123456789:.".utf8.contains($0) }
        // A `TimePoint` drops what is finer than a nanosecond, and takes a leap second as the next second.
        let isLeapSecond = clock.dropFirst("10:00:".count).starts(with: "60".utf8)
        guard clock.count <= "10:00:00.123456789".count, !isLeapSecond, (clock.count < time.count) == hasZone,
            point.nanoseconds.isMultiple(of: self.inNanoseconds)
        else { return nil }
        return Int64(exactly: point.nanoseconds / self.inNanoseconds)
    }
}

extension ExactNumber {
    /// So many digits fit into `LogicalValue.decimalBytesMax`.
    package static let unscaledDigitsMax = 300

    /// The number times ten to the power of `scale`, as the shortest big-endian integer in two's complement. Nil if the
    /// product has a fraction, or more digits than `precision` or `unscaledDigitsMax`.
    package func unscaledBytes(scale: Int32, precision: Int) -> [UInt8]? {
        guard self.sign != 0 else { return [0] }
        let zeros = self.exponent + Int(scale)
        guard zeros >= 0, self.digits.count + zeros <= min(precision, Self.unscaledDigitsMax) else { return nil }
        let digits: [UInt8] = self.digits + repeatElement(0, count: zeros)
        // The least significant byte comes first, and `top` is the signed byte above all others.
        var bytes: [UInt8] = []
        var top = 0
        for digit in digits {
            var carry = self.sign * Int(digit)
            for index in bytes.indices {
                carry += 10 * Int(bytes[index])
                bytes[index] = UInt8(truncatingIfNeeded: carry)
                carry >>= 8
            }
            top = 10 * top + carry
            if Int8(exactly: top) == nil {
                bytes.append(UInt8(truncatingIfNeeded: top))
                top >>= 8
            }
        }
        bytes.append(UInt8(truncatingIfNeeded: top))
        return Array(bytes.reversed())
    }
}
