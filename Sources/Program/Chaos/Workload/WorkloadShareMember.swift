import Client
import Coordination
import Core
import System
import Wire

/// A member of the share group, which accepts the records that it receives. In a drill, it rejects some.
final class WorkloadShareMember: ShareConsumerHandler, @unchecked Sendable {
    // Unchecked: only `consumer` changes. After `init`, only blocks on `loop` and the consumer's callbacks use it, and those
    // run on `loop` too. `record` has its own lock.
    private let record: RunRecord
    private let clusters: [ClusterClient]
    private let loop: EventLoop
    private let rejects: Bool
    private var consumer: ShareConsumer?

    static let group = "chaos-workers"
    /// The rejected offsets are the multiples of this.
    static let rejectionStride: Int64 = 100

    init(coordination: ClusterClient, fetching: ClusterClient, record: RunRecord, rejects: Bool) {
        self.rejects = rejects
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
            self.consumer?.acknowledge(self.acknowledgements(of: acquired), of: delivery)
        }
        self.consumer?.proceed(at: node)
    }

    private func acknowledgements(of offsets: RangeSet<Int64>) -> [ShareAcknowledgement] {
        var all: [ShareAcknowledgement] = []
        for range in offsets.ranges {
            var first = range.lowerBound
            while first < range.upperBound {
                let rest: Int64 = first % Self.rejectionStride
                let isRejected = self.rejects && rest == 0
                let next: Int64 = first - rest + Self.rejectionStride
                let end: Int64 = isRejected ? first + 1 : min(range.upperBound, next)
                all.append(ShareAcknowledgement(Offset(first), Offset(end - 1), isRejected ? .reject : .accept))
                first = end
            }
        }
        return all
    }

    func answered(_ acknowledgements: [ShareAcknowledgement], of partition: TopicPartition, error: ErrorCode?) {
        // Records whose acknowledgement has failed are delivered again.
    }

    func ended(_ error: ClientError?) {
        if let error { self.record.fail("a member of the share group ended: \(error)") }
    }
}
