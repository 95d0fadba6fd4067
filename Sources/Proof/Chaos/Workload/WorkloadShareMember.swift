import ApusCore
import EventLoop
import KafkaClient
import KafkaRecords
import Shares

/// A member of the share group, which accepts every record that it receives.
final class WorkloadShareMember: ShareConsumerHandler, @unchecked Sendable {
    // Unchecked: only `consumer` changes. After `init`, only blocks on `loop` and the consumer's callbacks use it, and those
    // run on `loop` too. `record` has its own lock.
    private let record: RunRecord
    private let clusters: [ClusterClient]
    private let loop: EventLoop
    private var consumer: ShareConsumer?

    static let group = "chaos-workers"

    init(coordination: ClusterClient, fetching: ClusterClient, record: RunRecord) {
        self.record = record
        self.clusters = [coordination, fetching]
        self.loop = fetching.loop
        var random = SystemRandomNumberGenerator()
        self.consumer = ShareConsumer(
            ShareConsumerConfiguration(group: Self.group, topics: Set(record.written.map(\.topic)).sorted()),
            memberID: .random(using: &random), coordination: coordination, fetching: fetching, handler: self)
    }

    func start() { self.loop.execute { self.consumer?.start() } }

    /// Stops without leaving the group.
    func close() {
        self.loop.execute {
            self.consumer = nil
            for cluster in self.clusters { cluster.close() }
        }
    }

    func received(_ deliveries: [ShareDelivery], from node: NodeID) {
        for delivery in deliveries {
            guard let place = self.record.places[delivery.partition] else { continue }
            let stored = RangeSet(
                delivery.batches.map { $0.header.baseOffset.rawValue..<$0.header.nextOffset.rawValue })
            let acquired = RangeSet(delivery.acquired.map { $0.firstOffset.rawValue..<$0.lastOffset.rawValue + 1 })
            self.record.change { $0.shared[place]?.formUnion(acquired.intersection(stored)) }
            self.consumer?.acknowledge(
                delivery.acquired.map { ShareAcknowledgement($0.firstOffset, $0.lastOffset, .accept) }, of: delivery)
        }
        self.consumer?.proceed(at: node)
    }

    func answered(_ acknowledgements: [ShareAcknowledgement], of partition: TopicPartition, error: ErrorCode?) {
        // Records whose acknowledgement has failed are delivered again.
    }

    func ended(_ error: ClientError?) {
        if let error { self.record.fail("a member of the share group ended: \(error)") }
    }
}
