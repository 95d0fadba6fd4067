package import Core

/// What a broker, or a node that is only a controller, tells the inspector.
package struct BrokerHealth: Hashable, Sendable {
    /// The broker's wall clock when it answered.
    package var time: Timestamp
    package var observations: [Observation] = []
    /// Checks of the broker that have no data.
    package var unknownChecks: [String] = []
    package var disks: [DiskForecast] = []
    package var advice: [Advice] = []
    /// The size of its replicas.
    package var logBytes: Int64 = 0
    package var firstGoodRound: Timestamp?
    /// The last committed inspection that it knows of, and since when it expects one.
    package var inspectedAt: Timestamp?
    package var waitingSince: Timestamp?

    package init(time: Timestamp) { self.time = time }
}

/// The volume of a log directory.
package struct DiskForecast: Hashable, Sendable {
    package var broker: NodeID
    package var path: String
    package var totalBytes: Int64
    package var usableBytes: Int64
    /// Until the volume is full; nil if it does not grow.
    package var millisecondsLeft: Int64?

    /// From 0 to 1.
    package var usedShare: Double {
        self.totalBytes > 0 ? min(1, max(0, 1 - Double(self.usableBytes) / Double(self.totalBytes))) : 0
    }
}

/// A hint in the daily report. It never alerts.
package struct Advice: Hashable, Sendable {
    package var kind: String
    package var text: String
    /// The topics that the text names.
    package var topics: [String] = []
}
