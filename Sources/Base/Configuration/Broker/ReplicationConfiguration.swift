package import Core

/// The configs of replication: `replica.*`.
package struct ReplicationConfiguration: Hashable, Sendable {
    package var lagTimeMax: Interval
    /// The maximum bytes per partition in a fetch.
    package var fetchPartitionBytesMax: Int
    /// The maximum bytes of a fetch.
    package var fetchResponseBytesMax: Int
    package var fetchBytesMin: Int
    package var fetchWaitMax: Interval
    package var fetchBackoff: Interval
    /// How long records of occasional producers may wait for others before they are replicated.
    package var linger: Interval
    package var socketTimeout: Interval
    package var highWatermarkCheckpointInterval: Interval
    /// The receive buffer of fetcher connections; nil lets the system adapt it.
    package var receiveBufferBytes: Int?
    /// Whether consumers read from a replica in their zone (KIP-392).
    package var selectsReplicaByRack: Bool

    /// The replica selector class that prefers the consumer's zone.
    static let rackAwareSelector = "org.apache.kafka.common.replica.RackAwareReplicaSelector"

    init(_ settings: ConfigSettings) {
        self.lagTimeMax = settings.interval("replica.lag.time.max.ms")
        self.fetchPartitionBytesMax = settings.int("replica.fetch.max.bytes")
        self.fetchResponseBytesMax = settings.int("replica.fetch.response.max.bytes")
        self.fetchBytesMin = settings.int("replica.fetch.min.bytes")
        self.fetchWaitMax = settings.interval("replica.fetch.wait.max.ms")
        self.fetchBackoff = settings.interval("replica.fetch.backoff.ms")
        self.linger = settings.interval("apus.replica.linger.ms")
        self.socketTimeout = settings.interval("replica.socket.timeout.ms")
        self.highWatermarkCheckpointInterval = settings.interval("replica.high.watermark.checkpoint.interval.ms")
        self.receiveBufferBytes = settings.receiveBuffer("replica.socket.receive.buffer.bytes")
        self.selectsReplicaByRack = settings.string("replica.selector.class") == Self.rackAwareSelector
    }
}
