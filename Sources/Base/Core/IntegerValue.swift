/// An integer with its own meaning: an id, an offset, an epoch.
///
/// Each conforming type wraps one fixed-width integer, so that an offset cannot be passed where an epoch is expected.
/// Only encoders and decoders use raw integers.
///
/// Sums and differences that overflow become the largest or smallest value: the operands may come from requests and
/// must not crash the process.
public protocol IntegerValue: RawRepresentable, Hashable, Comparable, Sendable, ExpressibleByIntegerLiteral,
    CustomStringConvertible
where RawValue: FixedWidthInteger & SignedInteger & Sendable, IntegerLiteralType == RawValue {
    init(rawValue: RawValue)
}

extension IntegerValue {
    @inlinable
    public init(_ rawValue: RawValue) {
        self.init(rawValue: rawValue)
    }

    @inlinable
    public init(integerLiteral value: RawValue) {
        self.init(rawValue: value)
    }

    @inlinable
    public static func < (lhs: Self, rhs: Self) -> Bool {
        lhs.rawValue < rhs.rawValue
    }

    @inlinable
    public static func == (lhs: Self, rhs: Self) -> Bool {
        lhs.rawValue == rhs.rawValue
    }

    @inlinable
    public static func + (lhs: Self, rhs: RawValue) -> Self {
        Self(rawValue: lhs.rawValue.addingClamped(rhs))
    }

    @inlinable
    public static func - (lhs: Self, rhs: RawValue) -> Self {
        Self(rawValue: lhs.rawValue.subtractingClamped(rhs))
    }

    @inlinable
    public static func - (lhs: Self, rhs: Self) -> RawValue {
        lhs.rawValue.subtractingClamped(rhs.rawValue)
    }

    @inlinable
    public static func += (lhs: inout Self, rhs: RawValue) {
        lhs = lhs + rhs
    }

    public var description: String { String(self.rawValue) }
}

extension FixedWidthInteger where Self: SignedInteger {
    /// The sum, clamped to the range of the type.
    @inlinable
    public func addingClamped(_ other: Self) -> Self {
        let (sum, overflow) = self.addingReportingOverflow(other)
        return overflow ? (other < 0 ? .min : .max) : sum
    }

    /// The difference, clamped to the range of the type.
    @inlinable
    public func subtractingClamped(_ other: Self) -> Self {
        let (difference, overflow) = self.subtractingReportingOverflow(other)
        return overflow ? (other < 0 ? .max : .min) : difference
    }
}
