import Core

/// A decimal number: `digits` times ten to the power of `exponent`. No operation writes out the power.
package struct ExactNumber: Comparable, Sendable {
    /// -1, 0 or 1.
    package let sign: Int
    /// From 0 to 9, without zeros at either end, so that equal numbers have equal fields.
    package let digits: [UInt8]
    package let exponent: Int

    /// So many digits fit into 64 bits, with room for one more step of arithmetic.
    private static let wordDigitsMax = 18

    /// - Parameter text: a JSON number.
    package init(_ text: String) throws(SchemaError) {
        var digits: [UInt8] = []
        var exponent = 0
        var isFraction = false
        var rest = Array(text.utf8)[...]
        while let byte = rest.popFirst(), byte | 0x20 != UInt8(ascii: "e") {
            if byte == UInt8(ascii: ".") { isFraction = true }
            guard byte &- 0x30 < 10 else { continue }
            if byte != 0x30 || !digits.isEmpty { digits.append(byte - 0x30) }
            if isFraction { exponent -= 1 }
        }
        while digits.last == 0 {
            digits.removeLast()
            exponent += 1
        }
        let power = rest.drop { $0 <= 0x30 }
        guard power.count <= Self.wordDigitsMax else {
            throw SchemaError(.tooLarge, "the exponent of \(text.excerpt) has more than \(Self.wordDigitsMax) digits")
        }
        let magnitude: Int = power.reduce(0) { $0 * 10 + Int($1 & 0x0F) }
        exponent += rest.first == UInt8(ascii: "-") ? -magnitude : magnitude
        self.sign = digits.isEmpty ? 0 : text.utf8.first == UInt8(ascii: "-") ? -1 : 1
        self.digits = digits
        self.exponent = digits.isEmpty ? 0 : exponent
    }

    package var isInteger: Bool { self.exponent >= 0 }

    /// The value as a limit on a size, at most `Int.max`; nil unless it is an integer from 0.
    package var count: Int? {
        guard self.isInteger, self.sign >= 0 else { return nil }
        guard self.digits.count + self.exponent <= Self.wordDigitsMax else { return Int.max }
        let digits: [UInt8] = self.digits + repeatElement(0, count: self.exponent)
        return digits.reduce(0) { $0 * 10 + Int($1) }
    }

    /// The same text for all equal numbers.
    package var canonical: [UInt8] {
        let sign = self.sign < 0 ? [UInt8(ascii: "-")] : []
        let digits = self.digits.map { $0 + 0x30 }
        return sign + digits + "e\(self.exponent)".utf8
    }

    package static func < (lhs: ExactNumber, rhs: ExactNumber) -> Bool {
        guard lhs.sign == rhs.sign else { return lhs.sign < rhs.sign }
        return lhs.sign < 0 ? rhs.hasSmallerMagnitude(than: lhs) : lhs.hasSmallerMagnitude(than: rhs)
    }

    /// - Parameter divisor: positive.
    package func isMultiple(of divisor: ExactNumber, _ budget: inout Budget) throws(SchemaError) -> Bool {
        precondition(divisor.sign > 0)
        guard self.sign != 0, self != divisor else { return true }
        guard self.exponent >= divisor.exponent else { return false }
        // Zeros only add the factors 2 and 5, and the divisor has fewer than four of either for each digit.
        let zeros = min(self.exponent - divisor.exponent, 4 * divisor.digits.count)
        let length = self.digits.count + zeros
        let isShort = divisor.digits.count <= Self.wordDigitsMax
        try budget.spend(isShort ? length / 32 : length * divisor.digits.count / 8)
        let dividend = self.digits + repeatElement(0, count: zeros)
        guard isShort else { return Self.divides(divisor.digits, dividend) }
        let modulus: UInt64 = divisor.digits.reduce(0) { $0 * 10 + UInt64($1) }
        let remainder: UInt64 = dividend.reduce(0) { ($0 * 10 + UInt64($1)) % modulus }
        return remainder == 0
    }

    private func hasSmallerMagnitude(than other: ExactNumber) -> Bool {
        let difference = (self.digits.count + self.exponent) - (other.digits.count + other.exponent)
        return difference == 0 ? self.digits.lexicographicallyPrecedes(other.digits) : difference < 0
    }

    /// Long division that keeps only the remainder.
    private static func divides(_ divisor: [UInt8], _ dividend: [UInt8]) -> Bool {
        let divisor = [0] + divisor
        var remainder = [UInt8](repeating: 0, count: divisor.count)
        for digit in dividend {
            remainder.removeFirst()
            remainder.append(digit)
            while !remainder.lexicographicallyPrecedes(divisor) {
                var borrow: UInt8 = 0
                for index in remainder.indices.reversed() {
                    let difference = remainder[index] + 10 - divisor[index] - borrow
                    remainder[index] = difference % 10
                    borrow = difference < 10 ? 1 : 0
                }
            }
        }
        return remainder.allSatisfy { $0 == 0 }
    }
}
