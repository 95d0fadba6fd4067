package import Core

/// The totals of a broker. They cost next to nothing, so they also show quickly whether it responds.
package struct BrokerTotals: Hashable, Sendable {
    /// By the broker's clock.
    package var time: Timestamp
    package var traffic: Traffic
    /// Completed requests since the start, including those of other brokers.
    package var requests: Int64
    package var connections: Int

    package init(time: Timestamp, traffic: Traffic, requests: Int64, connections: Int) {
        self.time = time
        self.traffic = traffic
        self.requests = requests
        self.connections = connections
    }
}

/// What clients have produced and consumed since a broker started or opened a replica.
package struct Traffic: Hashable, Sendable {
    package var bytesIn: Int64
    package var recordsIn: Int64
    package var bytesOut: Int64

    package init(bytesIn: Int64, recordsIn: Int64, bytesOut: Int64) {
        self.bytesIn = bytesIn
        self.recordsIn = recordsIn
        self.bytesOut = bytesOut
    }
}

/// Traffic per second.
package struct Rates: Hashable, Sendable {
    package var bytesIn = 0.0
    package var recordsIn = 0.0
    package var bytesOut = 0.0

    package init() {}

    /// Nil if no time has passed, or if the counters have begun anew.
    package init?(from old: Traffic, to new: Traffic, milliseconds: Int64) {
        guard let bytesIn = Self.rate(from: old.bytesIn, to: new.bytesIn, milliseconds),
            let recordsIn = Self.rate(from: old.recordsIn, to: new.recordsIn, milliseconds),
            let bytesOut = Self.rate(from: old.bytesOut, to: new.bytesOut, milliseconds)
        else { return nil }
        (self.bytesIn, self.recordsIn, self.bytesOut) = (bytesIn, recordsIn, bytesOut)
    }

    package static func + (lhs: Rates, rhs: Rates) -> Rates {
        var sum = lhs
        sum.bytesIn += rhs.bytesIn
        sum.recordsIn += rhs.recordsIn
        sum.bytesOut += rhs.bytesOut
        return sum
    }

    static func rate(from old: Int64, to new: Int64, _ milliseconds: Int64) -> Double? {
        milliseconds > 0 && new >= old ? (Double(new) - Double(old)) * 1000 / Double(milliseconds) : nil
    }
}
