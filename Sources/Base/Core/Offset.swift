/// The offset of a record in a partition.
///
/// An `endOffset` is the offset after the last record, a `lastOffset` that of the last record. Kafka uses -1 for
/// "unknown".
public struct Offset: IntegerValue {
    public var rawValue: Int64

    @inlinable
    public init(rawValue: Int64) {
        self.rawValue = rawValue
    }

    /// The offset is not known.
    @inlinable
    public static var unknown: Offset { -1 }
}
