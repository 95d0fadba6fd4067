package import Core
package import Metadata

/// What a node measures of itself for each inspection.
package struct NodeSample: Sendable {
    package struct Directory: Sendable {
        package var path: String
        /// The size of the volume and its free bytes; nil if it does not answer.
        package var volume: (total: Int64, usable: Int64)?
        /// The same for all directories on one volume, also for those of other nodes; nil if it is unknown.
        package var volumeID: String?
        /// The size of the replicas in it.
        package var logBytes: Int64 = 0
        package var hasFailed = false
        /// False if it has only the metadata log.
        package var hasReplicas = true
        /// How long the disk has not answered a flush.
        package var silence = Interval.zero
        package var uncompactableLogs = 0
        /// The partitions of the stray directories that the metadata of a recovered quorum does not explain.
        package var unknownLogs: [TopicPartition] = []

        package init(path: String, volume: (total: Int64, usable: Int64)?) {
            self.path = path
            self.volume = volume
        }
    }

    /// The use of something that has a limit.
    package struct Use: Sendable {
        package var used: Int64
        package var limit: Int64

        package init(_ used: Int64, of limit: Int64) {
            self.used = used
            self.limit = limit
        }

        /// Whether it is worth a finding.
        package var isNearLimit: Bool { self.share >= 0.8 }

        package var share: Double { self.limit > 0 ? Double(self.used) / Double(self.limit) : 0 }
    }

    /// The oldest transaction of a partition whose last record is older than any timeout.
    package struct Transaction: Sendable {
        package var partition: TopicPartition
        package var producer: ProducerID
        package var firstOffset: Offset
        package var lastWrittenAt: Timestamp
        /// Whether no coordinator will end it.
        package var isHanging: Bool

        package init(
            partition: TopicPartition, producer: ProducerID, firstOffset: Offset, lastWrittenAt: Timestamp,
            isHanging: Bool
        ) {
            self.partition = partition
            self.producer = producer
            self.firstOffset = firstOffset
            self.lastWrittenAt = lastWrittenAt
            self.isHanging = isHanging
        }
    }

    /// Totals since the start of the process.
    package struct Totals: Sendable {
        package var bytesIn: Int64 = 0
        package var bytesOut: Int64 = 0
        package var batches: Int64 = 0
        package var commits: Int64 = 0

        package init() {}
    }

    package var directories: [Directory] = []
    /// The size of this broker's replicas, by topic.
    package var topicBytes: [String: Int64] = [:]
    package var descriptors: Use?
    package var connections: Use?
    package var memory: Use?
    /// The clients with the most connections, such as `User:a from 10.0.0.1 (120)`.
    package var topClients: [String] = []
    /// The ids of clients that use versions of requests which Kafka 4 has removed.
    package var oldClients: [String] = []
    /// The share of the time since the last measurement in which the busiest event loop ran.
    package var loopShare = 0.0
    package var transactions: [Transaction] = []
    package var incidents: [LogIncident] = []
    /// When the certificates expire, by listener.
    package var certificates: [String: Timestamp] = [:]
    package var totals = Totals()

    package init() {}
}
