import ApusCore
import ClusterMetadata
import Configuration
import EventLoop
import KafkaProtocol
import Serving
import StateMachine
import Telemetry
import Transactions

/// Sends transaction markers to the partition leaders and reports the results to the coordinator.
///
/// It makes no decisions. The coordinator sends markers again that were not written.
struct MarkerSender: Sendable {
    typealias Shard = CoordinatorShard<TransactionCoordinator>

    let services: CoordinatorServices
    let writer: MarkerWriter
    let queues: PeerQueues<MarkerBatch>
    let producerIDs: ProducerIDBlocks

    /// Executes an effect of a coordinator on the loop of its shard.
    func perform(_ effect: TransactionEffect, of shard: Shard) {
        switch effect {
        case .answer: break
        case .writeMarkers(let markers): self.send(markers, of: shard)
        case .abortWithNewProducerID(let id): self.abort(id, in: shard)
        case .reportStuck(let id, let partition, let error):
            self.services.log.warn(
                "a partition rejects a transaction marker; the transactional id is blocked until its coordinator moves",
                [
                    "transactionalId": LogValue(id), "partition": LogValue(partition), "error": LogValue(error),
                ])
        }
    }

    private func abort(_ id: String, in shard: Shard) {
        self.producerIDs.next { result in
            guard case .success(let producerID) = result else { return }
            shard.home.loop.execute {
                shard.run(
                    { machine, call, context in
                        machine.abortTimedOut(call, transactionalID: id, newProducerID: producerID, context)
                    }, reply: { _ in })
            }
        }
    }

    private func send(_ markers: TransactionMarkers, of shard: Shard) {
        let image = self.services.metadata.current.image
        var results: [MarkerResult] = []
        var byLeader: [NodeID: [TopicPartition]] = [:]
        for partition in markers.partitions {
            if let state = image.partition(partition) {
                byLeader[state.leader, default: []].append(partition)
            } else {
                results.append(markers.result(of: partition, .partitionDeleted))
            }
        }
        for (leader, partitions) in byLeader.sorted(by: { $0.key < $1.key }) {
            let order = MarkerOrder(
                marker: TransactionMarker(markers), partitions: partitions, time: markers.committedAt)
            let item = MarkerBatch.Item(order: order) { codes in
                let results = zip(partitions, codes ?? partitions.map { _ in .networkException }).map {
                    partition, code in
                    markers.result(of: partition, codes == nil ? .unreachable : .answered(code))
                }
                Self.report(results, to: shard)
            }
            if leader == self.services.configuration.nodeID {
                self.writer.write([order], on: shard.home) { item.completion($0[0]) }
            } else if leader == .none || !self.queues.add(item, to: leader, image) {
                item.completion(nil)
            }
        }
        if !results.isEmpty { Self.report(results, to: shard) }
    }

    private static func report(_ results: [MarkerResult], to shard: Shard) {
        // The coordinator must not be called again within the command that has this effect.
        shard.home.loop.execute {
            shard.run({ machine, call, context in machine.markersAnswered(call, results, context) }, reply: { _ in })
        }
    }
}

/// WriteTxnMarkers, key 27, to another broker.
enum MarkerBatch: PeerBatch {
    struct Item: Sendable {
        var order: MarkerOrder
        /// Called with an error code for each partition, or with nil if the broker does not respond.
        var completion: @Sendable ([ErrorCode]?) -> Void
    }

    /// The maximum number of transactions in a request.
    static let itemsMax = 1000
    /// The number of partitions after which a request gets no further transactions.
    private static let partitionsMax = 10_000

    static func next(from waiting: inout [Item]) -> [Item] {
        var (itemCount, partitionCount) = (0, 0)
        for item in waiting.prefix(Self.itemsMax) where partitionCount < Self.partitionsMax {
            itemCount += 1
            partitionCount += item.order.partitions.count
        }
        let items = Array(waiting.prefix(itemCount))
        waiting.removeFirst(items.count)
        return items
    }

    static func request(for items: [Item]) -> WriteTxnMarkersRequest {
        var request = WriteTxnMarkersRequest()
        request.markers = items.map { item in
            var marker = WriteTxnMarkersRequest.WritableTxnMarker()
            marker.producerId = item.order.marker.producer.id
            marker.producerEpoch = item.order.marker.producer.epoch
            marker.transactionResult = item.order.marker.isCommit
            marker.coordinatorEpoch = item.order.marker.coordinatorEpoch
            marker.transactionVersion = Int8(clamping: item.order.marker.transactionVersion)
            marker.commitTimeMs = item.order.time?.rawValue ?? -1
            for partition in item.order.partitions {
                if marker.topics.last?.name != partition.topic {
                    var topic = WriteTxnMarkersRequest.WritableTxnMarkerTopic()
                    topic.name = partition.topic
                    marker.topics.append(topic)
                }
                marker.topics[marker.topics.count - 1].partitionIndexes.append(partition.partition)
            }
            return marker
        }
        return request
    }

    private struct Place: Hashable {
        var producer: ProducerID
        var partition: TopicPartition
    }

    static func answer(_ items: [Item], with response: WriteTxnMarkersResponse?) {
        guard let response else {
            for item in items { item.completion(nil) }
            return
        }
        // Kafka returns the results in another order.
        var codes: [Place: ErrorCode] = [:]
        for marker in response.markers {
            for topic in marker.topics {
                for partition in topic.partitions {
                    let name = TopicPartition(topic: topic.name, partition: partition.partitionIndex)
                    codes[Place(producer: marker.producerId, partition: name)] = partition.errorCode
                }
            }
        }
        for item in items {
            item.completion(
                item.order.partitions.map {
                    codes[Place(producer: item.order.marker.producer.id, partition: $0)] ?? .unknownServerError
                })
        }
    }
}

extension TransactionMarkers {
    fileprivate func result(of partition: TopicPartition, _ outcome: MarkerResult.Outcome) -> MarkerResult {
        MarkerResult(
            transactionalID: self.transactionalID, producer: self.producer, coordinatorEpoch: self.coordinatorEpoch,
            partition: partition, outcome: outcome)
    }
}

extension TransactionMarker {
    fileprivate init(_ markers: TransactionMarkers) {
        self.init(
            producer: markers.producer, isCommit: markers.isCommit, coordinatorEpoch: markers.coordinatorEpoch.rawValue,
            transactionVersion: markers.transactionVersion)
    }
}
