import Core
import Messages
import Metadata
import Testing
import Wire

@testable import Assembly
@testable import Serving

@Suite struct OffsetCommitSizeTests {
    @Test("An offset that does not fit into a batch of the offsets topic gets INVALID_COMMIT_OFFSET_SIZE")
    func largerThanBatch() throws {
        let test = try TestNode(
            seed: 1,
            properties: [
                "offsets.topic.num.partitions": "1", "offsets.topic.replication.factor": "1",
                "message.max.bytes": "2000",
            ])
        try test.start()
        #expect(test.runUntilServing())
        #expect(try test.createTopic("events") == .noError)
        var request = AccessCase.offsetCommit(try #require(test.node?.metadata.image.topic(named: "events")).id)
        var question = FindCoordinatorRequest()
        question.coordinatorKeys = [request.groupId]
        func commit() throws -> ErrorCode? { try test.ask(request).topics.first?.partitions.first?.errorCode }
        for _ in 0..<100 where try commit() != .noError {
            _ = try test.ask(question)
            _ = test.machine.run(for: .milliseconds(100)) { false }
        }
        request.topics[0].partitions[0].committedMetadata = String(repeating: "m", count: 4000)
        #expect(try commit() == .invalidCommitOffsetSize)
        test.kill()
    }
}
