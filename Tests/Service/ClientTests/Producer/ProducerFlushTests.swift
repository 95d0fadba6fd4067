import Client
import Core
import Dispatch
import Messages
import Synchronization
import System
import TestSupport
import Testing
import Wire

@Suite("A flush")
struct ProducerFlushTests {
    @Test("with acks=0 ends when the broker can receive everything")
    func unacknowledged() async throws {
        let received = Mutex(0)
        let isReading = DispatchSemaphore(value: 0)
        let broker = try FakeBroker { request in
            guard request.key == .produce else { return .usual }
            // The broker does not read until the producer has sent everything that it can.
            isReading.wait()
            isReading.signal()
            received.withLock { $0 += 1 }
            return .none
        }
        defer { broker.stop() }
        let runtime = try ClientRuntime()
        defer { runtime.stop() }
        let cluster = ClusterClient(broker.configuration, runtime: runtime)
        let writer = UnacknowledgedWriter(batchCount: 64) { isReading.signal() }
        try await writer.write(cluster)
        let hasAll = eventually { received.withLock { $0 } == 64 }
        #expect(hasAll)
    }
}

/// Writes batches of 64 KiB, and closes the client after the flush.
private final class UnacknowledgedWriter: ProducerHandler, @unchecked Sendable {
    // Unchecked: used on the loop only.
    private let batchCount: Int
    private let whenDelivered: () -> Void
    private var delivered = 0
    private var producer: Producer?

    init(batchCount: Int, whenDelivered: @escaping () -> Void) {
        self.batchCount = batchCount
        self.whenDelivered = whenDelivered
    }

    func write(_ cluster: ClusterClient) async throws {
        var configuration = ProducerConfiguration()
        configuration.acknowledgement = .none
        configuration.isIdempotent = false
        configuration.requestBytesMax = configuration.batchBytesMax
        let value = [UInt8](repeating: 65, count: configuration.batchBytesMax)
        let producer = try Producer(configuration, cluster: cluster, handler: self)
        await withCheckedContinuation { continuation in
            cluster.loop.execute {
                self.producer = producer
                producer.start()
                let partition = producer.partition("t", 0)
                for _ in 0..<self.batchCount {
                    value.withUnsafeBytes {
                        _ = producer.append(to: partition, timestamp: 0, key: nil, value: $0)
                    }
                }
                producer.flush {
                    producer.close()
                    cluster.close()
                    continuation.resume()
                }
            }
        }
    }

    func delivered(_ delivery: Delivery) {
        self.delivered += delivery.recordCount
        if self.delivered == self.batchCount { self.whenDelivered() }
    }

    func producerHasRoom() {}
}
