import Coordination
import Core
import Messages
import Metadata
import Testing
import Wire

@testable import Assembly
@testable import Broker
@testable import Serving

@Suite struct OffsetFetchTests {
    /// The offset that OffsetFetch, version 1, returns for partition 0 of `events`.
    private func committed(_ test: TestNode) throws -> Offset? {
        let peer = RawPeer(test)
        peer.send(.offsetFetch, 1) { writer in
            writer.writeString("reports", compact: false)
            writer.writeInt32(1)
            writer.writeString("events", compact: false)
            writer.writeInt32(1)
            writer.writeInt32(0)
        }
        var reader = ByteReader(try #require(peer.answer()))
        _ = try reader.readInt32()
        return try OffsetFetchResponse(from: &reader, version: 1).topics.first?.partitions.first?.committedOffset
    }

    @Test("Also without topic ids in the request, an offset of a deleted topic does not apply to a new one")
    func otherTopic() throws {
        let test = try TestNode(
            seed: 1, properties: ["offsets.topic.num.partitions": "1", "offsets.topic.replication.factor": "1"])
        try test.start()
        #expect(test.runUntilServing())
        #expect(try test.createTopic("events") == .noError)
        let groups = try #require(test.node?.parts.broker?.coordinators.groups)
        var question = FindCoordinatorRequest()
        question.coordinatorKeys = ["reports"]
        for _ in 0..<100 where groups[0]?.isActive != true {
            _ = try test.ask(question)
            _ = test.machine.run(for: .milliseconds(100)) { false }
        }
        let topicID = try #require(test.node?.metadata.image.topic(named: "events")?.id)
        for (id, offset) in [(topicID, 5), (TopicID(KafkaUUID(high: 1, low: 1)), -1)] as [(TopicID, Offset)] {
            var request = AccessCase.offsetCommit(id)
            request.topics[0].partitions[0].committedOffset = 5
            let done = TestNode.Flag()
            groups.run(0) { [request] machine, call, context in
                let caller = GroupCaller(apiVersion: 10, clientID: "", clientHost: "")
                return machine.handle(.commitOffsets(request), from: caller, call: call, context)
            } reply: { _ in
                done.isSet = true
            }
            #expect(test.machine.run { done.isSet })
            #expect(try self.committed(test) == offset)
        }
        test.kill()
    }
}
