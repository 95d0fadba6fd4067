import Client
import Core
import Messages
import Synchronization
import System
import Testing

@Suite("The end of a partition")
struct PartitionEndTests {
    /// Offsets 5 to 9 belong to an open transaction.
    private static func broker(onFetch: @escaping @Sendable () -> Void = {}) throws -> FakeBroker {
        try FakeBroker { request in
            guard request.key == .fetch else { return .usual }
            onFetch()
            var partition = FetchResponse.PartitionData()
            (partition.highWatermark, partition.lastStableOffset) = (10, 5)
            var topic = FetchResponse.FetchableTopicResponse()
            (topic.topic, topic.partitions) = ("t", [partition])
            var response = FetchResponse()
            response.responses = [topic]
            return .message(response, after: .milliseconds(1))
        }
    }

    @Test("can be the last stable offset, so that open transactions do not delay it")
    func stableOffset() async throws {
        let broker = try Self.broker()
        defer { broker.stop() }
        let runtime = try ClientRuntime()
        defer { runtime.stop() }
        var configuration = ConsumerConfiguration()
        (configuration.readsCommitted, configuration.endsAtStableOffset) = (true, true)
        let cluster = ClusterClient(broker.configuration, runtime: runtime)
        defer { cluster.close() }
        #expect(await EndWatch().end(configuration, cluster) == .reachedEnd(5))
    }

    @Test("ends the fetches of a reader that stops there, because later requests would wait behind another one")
    func noFurtherFetch() async throws {
        let fetchCount = Mutex(0)
        let broker = try Self.broker { fetchCount.withLock { $0 += 1 } }
        defer { broker.stop() }
        let runtime = try ClientRuntime()
        defer { runtime.stop() }
        let cluster = ClusterClient(broker.configuration, runtime: runtime)
        defer { cluster.close() }
        let partition = TopicPartition(topic: "t", partition: 0)
        _ = try await cluster.fold(partition, from: .offset(5), into: 0, timeout: .seconds(60)) { _, _ in }
        // The broker answers this after all fetches of the connection.
        _ = try await cluster.version(of: .fetch, at: 1, timeout: .seconds(60))
        #expect(fetchCount.withLock { $0 } == 1)
    }
}

/// Reads partition 0 from offset 5, and returns the first event.
private final class EndWatch: ConsumerHandler, @unchecked Sendable {
    // Unchecked: used on the loop only.
    private var completion: ((ConsumerEvent) -> Void)?
    private var consumer: Consumer?

    func end(_ configuration: ConsumerConfiguration, _ cluster: ClusterClient) async -> ConsumerEvent {
        let consumer = Consumer(configuration, cluster: cluster, handler: self)
        return await withCheckedContinuation { continuation in
            cluster.loop.execute {
                self.consumer = consumer
                self.completion = { continuation.resume(returning: $0) }
                consumer.assign([TopicPartition(topic: "t", partition: 0): .offset(5)])
            }
        }
    }

    func received(_ batch: FetchedBatch) {}

    func noticed(_ event: ConsumerEvent, topic: String, partition: PartitionIndex) {
        self.consumer?.close()
        self.completion?(event)
        self.completion = nil
    }
}
