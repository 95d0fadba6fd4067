/// The id of a broker or a controller: `node.id`.
///
/// Kafka uses -1 for "no node".
public struct NodeID: IntegerValue {
    public var rawValue: Int32

    @inlinable
    public init(rawValue: Int32) {
        self.rawValue = rawValue
    }

    /// No node.
    @inlinable
    public static var none: NodeID { -1 }

    /// Assigns one of `count` places to every id, including negative ones, for example one of several event loops.
    ///
    /// - Returns: a number from 0 to `count - 1`. Consecutive ids have consecutive places.
    public func place(among count: Int) -> Int { Int(UInt32(bitPattern: self.rawValue)) % count }
}
