package import Coordination
package import Core
package import Wire

/// Records of one partition that a share consumer has acquired.
package struct ShareDelivery: Sendable {
    package let partition: TopicPartition
    /// Stored batches, which may also have records that are not acquired.
    package let batches: [RecordBatchView]
    /// In ascending order.
    package let acquired: [AcquiredRange]
    /// The broker that holds the locks.
    package let node: NodeID
    /// When the fetch was sent. The locks began later.
    package let requestedAt: Instant
    /// How long the locks last unless they are renewed.
    package let lockDuration: Interval
    let id: TopicIDPartition
    /// The locks end with this session.
    let session: Int

    /// The range with `offset`; nil if it was not acquired.
    package func range(of offset: Offset) -> AcquiredRange? {
        self.acquired[self.acquired.partitioningIndex { $0.lastOffset >= offset }...].first.flatMap {
            $0.firstOffset <= offset ? $0 : nil
        }
    }
}

/// Receives the records and events of a share consumer on its loop.
package protocol ShareConsumerHandler: AnyObject, Sendable {
    /// The records of one response. The broker gets no further request until `ShareConsumer.proceed` is called.
    func received(_ deliveries: [ShareDelivery], from node: NodeID)

    /// - Parameter error: the result for the partition; nil if the request has failed or its session had ended.
    func answered(_ acknowledgements: [ShareAcknowledgement], of partition: TopicPartition, error: ErrorCode?)

    /// The member has left the group, or failed with an error. This is the last call.
    func ended(_ error: ClientError?)
}

/// The configuration of a share consumer.
package struct ShareConsumerConfiguration: Sendable {
    /// `group.id`.
    package var group: String
    package var topics: [String]
    /// `max.poll.records`, for each broker.
    package var recordCountMax: Int32 = 500
    /// Whether that is a limit, or is rounded up to whole batches: `share.acquire.mode`.
    package var isExact = false
    /// `fetch.max.wait.ms`.
    package var waitMax = Interval.milliseconds(500)
    /// `fetch.max.bytes`.
    package var bytesMax: Int32 = 50 << 20

    package init(group: String, topics: [String]) {
        self.group = group
        self.topics = topics
    }
}
