import Client
import Core
import Messages
import Synchronization
import System
import TestSupport
import Testing

@Suite("A batch that times out")
struct ProducerTimeoutTests {
    private final class Messages: ProducerHandler {
        let all = Mutex<[String?]>([])

        func delivered(_ delivery: Delivery) { self.all.withLock { $0.append(delivery.message) } }

        func producerHasRoom() {}
    }

    @Test("has the broker's reason for its retries")
    func reason() throws {
        let broker = try FakeBroker { request in
            guard request.key == .produce else { return .usual }
            var response = ProduceResponse()
            response.responses = [.init()]
            response.responses[0].name = "t"
            response.responses[0].partitionResponses = [.init()]
            response.responses[0].partitionResponses[0].errorCode = .kafkaStorageError
            response.responses[0].partitionResponses[0].errorMessage = "the disk is nearly full"
            return .message(response)
        }
        defer { broker.stop() }
        let runtime = try ClientRuntime()
        defer { runtime.stop() }
        let (cluster, messages) = (ClusterClient(broker.configuration, runtime: runtime), Messages())
        var configuration = ProducerConfiguration()
        configuration.isIdempotent = false
        configuration.deliveryTimeout = .seconds(3)
        let producer = try Producer(configuration, cluster: cluster, handler: messages)
        cluster.loop.execute {
            producer.start()
            _ = producer.append(to: producer.partition("t", 0), timestamp: 0, key: nil, value: nil)
        }
        let hasEnded = eventually { messages.all.withLock { !$0.isEmpty } }
        #expect(hasEnded && messages.all.withLock { $0 } == ["the disk is nearly full"])
    }
}
