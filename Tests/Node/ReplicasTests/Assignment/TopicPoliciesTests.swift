import Configuration
import Core
import Log
import Messages
import Metadata
import Synchronization
import Testing

@testable import Replicas

struct TopicPoliciesTests {
    @Test("Mirror topics in one state share a policy, and a topic in another state gets its own")
    func mirrors() throws {
        let text = """
            node.id=1
            process.roles=broker
            listeners=PLAINTEXT://127.0.0.1:9092
            controller.listener.names=CONTROLLER
            controller.quorum.voters=2@127.0.0.1:9093
            """
        let configuration = try BrokerConfiguration(properties: try PropertyFile.parse(text, file: "f"))
        let policies = TopicPolicies(configuration: configuration, producerTally: ProducerTally())
        var image = MetadataImage()
        func policy(of topic: String, _ state: MirrorTopic.State, since time: Timestamp) throws -> TopicPolicy {
            var mirror = MirrorTopic(link: "old", sourceID: .zero, followsConfigs: true, at: time)
            mirror.state = state
            try image.apply(.config(mirror.record(topic: topic)), at: image.lastOffset + 1, epoch: 0)
            return policies.policy(of: topic, image)
        }

        _ = try policy(of: "a", .mirroring, since: 1)
        let first = policies.last.withLock { $0?.inputs }
        let copied = try policy(of: "b", .mirroring, since: 2)
        let second = policies.last.withLock { $0?.inputs }
        #expect(first != nil && first == second)
        #expect(copied.writers == .mirror && !copied.isTurning && copied.log.retentionMilliseconds == -1)

        let stopped = try policy(of: "b", .stopped, since: 2)
        #expect(stopped.writers == .mirror && stopped.isTurning)
        #expect(try policy(of: "b", .promoting, since: 2).writers == .mirrorUntilPromoted)
        let promoted = try policy(of: "b", .promoted, since: 2)
        #expect(promoted.writers == .clients && promoted.log.retentionMilliseconds > 0)
    }
}
