import Administration
import Client
import Core
import Messages
import Synchronization
import Testing
import Wire

struct ListOffsetsTests {
    @Test("the leaders of a new topic are looked up without the topics that are known")
    func newTopic() async throws {
        let asked = Mutex<[[String]]>([])
        let broker = try FakeBroker { request in
            var body = request.body
            if request.key == .metadata, let message = try? MetadataRequest(from: &body, version: request.version) {
                asked.withLock { $0.append((message.topics ?? []).compactMap(\.name)) }
            }
            return .usual
        }
        defer { broker.stop() }
        let runtime = try ClientRuntime()
        defer { runtime.stop() }
        let cluster = ClusterClient(broker.configuration, runtime: runtime)
        defer { cluster.close() }
        _ = try await Admin(cluster).topics(["t"])
        // The broker has neither topic, so each call ends after one attempt.
        for topic in ["a", "b"] {
            await #expect(throws: ClientError.self) {
                try await Admin(cluster, timeout: .zero).listOffsets([
                    TopicPartition(topic: topic, partition: 0): .latest
                ])
            }
        }
        _ = try await Admin(cluster).topics(["t"])
        #expect(asked.withLock { $0.first { $0.contains("b") } } == ["b"])
    }
}
