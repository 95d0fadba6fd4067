package import Core

/// The traffic of one broker by topic, added up from readings of its replicas.
///
/// A plain sum would fall when a replica leaves the broker. Prometheus would take that for a restart, and count the
/// traffic of the remaining replicas again.
package struct TopicTraffic: Sendable {
    package typealias Reading = (id: TopicIDPartition, topic: String, traffic: Traffic)

    /// The topics of the last update. No total decreases.
    package private(set) var totals: [String: Traffic] = [:]
    private var previous: [TopicIDPartition: Traffic] = [:]

    package init() {}

    /// - Parameter readings: one for each replica of the broker.
    package mutating func update(_ readings: [Reading]) {
        let zero = Traffic(bytesIn: 0, recordsIn: 0, bytesOut: 0)
        var totals: [String: Traffic] = [:]
        var current: [TopicIDPartition: Traffic] = [:]
        for (id, topic, traffic) in readings {
            var before = self.previous[id] ?? zero
            // The replica has left and returned.
            if traffic.bytesIn < before.bytesIn || traffic.recordsIn < before.recordsIn
                || traffic.bytesOut < before.bytesOut
            {
                before = zero
            }
            var total = totals[topic] ?? self.totals[topic] ?? zero
            total.bytesIn &+= traffic.bytesIn &- before.bytesIn
            total.recordsIn &+= traffic.recordsIn &- before.recordsIn
            total.bytesOut &+= traffic.bytesOut &- before.bytesOut
            totals[topic] = total
            current[id] = traffic
        }
        self.totals = totals
        self.previous = current
    }
}
