/// The epoch of a broker registration: the metadata offset of its registration record.
public struct BrokerEpoch: IntegerValue {
    public var rawValue: Int64

    @inlinable
    public init(rawValue: Int64) {
        self.rawValue = rawValue
    }

    /// The broker is not registered.
    @inlinable
    public static var unknown: BrokerEpoch { -1 }
}
