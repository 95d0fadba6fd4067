/// The sequence number of a record in a producer epoch and partition. It wraps to 0 after the largest value.
public struct SequenceNumber: IntegerValue {
    public var rawValue: Int32

    @inlinable
    public init(rawValue: Int32) {
        self.rawValue = rawValue
    }

    /// The producer is not idempotent.
    @inlinable
    public static var none: SequenceNumber { -1 }
}

extension SequenceNumber {
    /// The sequence number `count` records later, which wraps to 0 after the largest value.
    @inlinable
    public func advanced(by count: Int32) -> SequenceNumber {
        SequenceNumber((self.rawValue &+ count) & Int32.max)
    }
}
