package import Core
package import Wire

/// A part of the ceiling, and a rate in bytes per second. A request has the broker's demand and its own traffic, and an
/// answer has the broker's lease and the traffic of the cluster.
///
/// Shares do not depend on the ceiling, so brokers need not agree on the moment at which it changes.
package struct LeaseFigures: Equatable, Sendable {
    /// From 0 to 1.
    package var share: Double
    /// From 0 to `rateMax`.
    package var rate: Int64
    /// Whether clients had to wait.
    package var wasThrottled: Bool

    static let rateMax: Int64 = 1 << 50

    package init(share: Double, rate: Int64, wasThrottled: Bool = false) {
        precondition(share >= 0, "a share is negative or not a number")
        precondition(rate <= Self.rateMax, "a sum of rates could overflow")
        self.share = share
        self.rate = rate
        self.wasThrottled = wasThrottled
    }
}

/// The request for leases, and also its answer.
///
/// Bytes: version 0, the broker that holds the leases, and for produce and then fetch a share in millionths and a rate.
/// Then `wasThrottled` of both. Later versions may append fields.
package struct LeaseMessage: Equatable, Sendable {
    package var broker: NodeID
    package var figures: ByDirection<LeaseFigures>

    private static let parts = 1_000_000.0

    package init(broker: NodeID, _ figures: ByDirection<LeaseFigures>) {
        (self.broker, self.figures) = (broker, figures)
    }

    /// Values out of range are clamped.
    package init(_ bytes: ByteSlice) throws(DecodeError) {
        var reader = ByteReader(bytes)
        _ = try reader.readInt8()
        self.broker = NodeID(try reader.readInt32())
        self.figures = try ByDirection { _ throws(DecodeError) in
            LeaseFigures(
                share: min(max(Double(try reader.readInt32()) / Self.parts, 0), 1),
                rate: min(max(try reader.readInt64(), 0), LeaseFigures.rateMax))
        }
        self.figures = try ByDirection { [figures = self.figures] direction throws(DecodeError) in
            var extended = figures[direction]
            extended.wasThrottled = try reader.readInt8() != 0
            return extended
        }
    }

    package var bytes: ByteSlice {
        var writer = ByteWriter(capacity: 32)
        writer.writeInt8(0)
        writer.writeInt32(self.broker.rawValue)
        for direction in Direction.allCases {
            writer.writeInt32(Int32(self.figures[direction].share * Self.parts))
            writer.writeInt64(self.figures[direction].rate)
        }
        for direction in Direction.allCases { writer.writeInt8(self.figures[direction].wasThrottled ? 1 : 0) }
        return writer.finish()
    }
}
