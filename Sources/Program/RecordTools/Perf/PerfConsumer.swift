package import Client
package import Core
import Synchronization
package import System
import Wire

/// Reads a topic on the consumer's loop and counts the records.
package final class PerfConsumer: ConsumerHandler, @unchecked Sendable {
    // Unchecked: the state is accessed on the loop, except for the counts, which have a lock.
    package let ended = OneShot<Result<Void, ClientError>>()
    private let starts: [TopicPartition: StartPosition]
    private let limit: Int?
    private let loop: EventLoop
    private var consumer: Consumer?
    private var left: Set<PartitionIndex>
    private let measured = Mutex(PerfMeasurement())

    package init(
        topic: String, partitionCount: Int, limit: Int?, _ configuration: ConsumerConfiguration, cluster: ClusterClient
    ) {
        let indexes = (0..<partitionCount).map { PartitionIndex(Int32($0)) }
        self.starts = Dictionary(
            uniqueKeysWithValues: indexes.map { (TopicPartition(topic: topic, partition: $0), .earliest) })
        self.left = Set(indexes)
        self.limit = limit
        self.loop = cluster.loop
        self.consumer = Consumer(configuration, cluster: cluster, handler: self)
    }

    package func start() {
        self.loop.execute {
            let now = self.loop.now
            self.measured.withLock { $0.began = now }
            self.consumer?.assign(self.starts)
        }
    }

    /// The results so far. May be called on any thread.
    package func report() -> PerfReport { self.measured.withLock { $0.timedReport } }

    package func received(_ batch: FetchedBatch) {
        let now = self.loop.now
        let count = Int(batch.batch.header.recordCount)
        let total = self.measured.withLock { measured in
            measured.report.records += count
            measured.report.bytes += batch.batch.sizeInBytes
            measured.last = now
            return measured.report.records
        }
        if let limit = self.limit, total >= limit { self.end(.success(())) }
    }

    package func noticed(_ event: ConsumerEvent, topic: String, partition: PartitionIndex) {
        switch event {
        case .reachedEnd:
            self.left.remove(partition)
            if self.limit == nil, self.left.isEmpty { self.end(.success(())) }
        case .failed(let error):
            self.end(.failure(error))
        case .began: break
        case .reset, .truncated, .outOfRange:
            // The measurement continues with the existing records.
            break
        }
    }

    private func end(_ result: Result<Void, ClientError>) {
        self.consumer?.close()
        self.consumer = nil
        self.ended.give(result)
    }
}
