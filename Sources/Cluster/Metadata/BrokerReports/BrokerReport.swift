package import Core

/// A broker's report on its replicas.
package struct BrokerReport: Hashable, Sendable {
    package var version: String
    /// By the broker's clock.
    package var time: Timestamp
    package var traffic: Traffic
    package var replicas: Int
    /// The size of all replicas.
    package var logBytes: Int64
    /// The partitions that the broker is leader of.
    package var partitions: [PartitionReport]
    package var figures: [Figure]

    package init(
        version: String, time: Timestamp, traffic: Traffic, replicas: Int, logBytes: Int64,
        partitions: [PartitionReport], figures: [Figure]
    ) {
        self.version = version
        self.time = time
        self.traffic = traffic
        self.replicas = replicas
        self.logBytes = logBytes
        self.partitions = partitions
        self.figures = figures
    }
}

/// The log of a partition's leader.
package struct PartitionReport: Hashable, Sendable {
    package var id: TopicIDPartition
    package var start: Offset
    /// The high watermark.
    package var end: Offset
    package var bytes: Int64
    /// Nil for a local topic.
    package var remote: RemoteFigures?
    package var traffic: Traffic
    /// Since the previous report. The receiver computes them.
    package var rates: Rates?

    package init(
        id: TopicIDPartition, start: Offset, end: Offset, bytes: Int64, remote: RemoteFigures? = nil, traffic: Traffic
    ) {
        self.id = id
        self.start = start
        self.end = end
        self.bytes = bytes
        self.remote = remote
        self.traffic = traffic
    }
}

/// A measured value that another component adds to the reports.
package struct Figure: Hashable, Sendable {
    package var name: String
    /// What was measured, such as a directory or a listener; empty for the whole broker.
    package var subject: String
    package var value: Double

    package init(name: String, subject: String, value: Double) {
        self.name = name
        self.subject = subject
        self.value = value
    }
}
