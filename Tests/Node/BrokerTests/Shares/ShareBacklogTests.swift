import Assembly
import Coordination
import Core
import Messages
import Metadata
import Serving
import Testing
import Wire

@Suite struct ShareBacklogTests {
    /// A member of a queue in which each record has a segment of its own.
    private func makeMember(_ test: TestNode, records count: Int) throws -> ShareTestMember {
        #expect(try test.createTopic("jobs", ["internal.segment.bytes": "300"]) == .noError)
        let value = String(repeating: "v", count: 130)
        try test.put((0..<count).map { _ in ("k", value) }, to: "jobs")
        let topic = try #require(test.node?.metadata.image.topic(named: "jobs"))
        let id = TopicIDPartition(topicID: topic.id, partition: 0)
        try test.initializeShare(id, ShareState(stateEpoch: 1, startOffset: 0))
        return ShareTestMember("a", test, reading: id)
    }

    @Test("A response joins small segments up to its limits of records and bytes, also to deliver them again")
    func joining() throws {
        let test = try TestNode.sharing(seed: 1)
        #expect(try test.alter(resourceType: 32, "queue", "apus.share.retry.backoff.ms", to: "0") == .noError)
        let member = try self.makeMember(test, records: 9)
        #expect(try member.fetch { $0.maxRecords = 4 } == "0-3x1 [0, 1, 2, 3]")
        #expect(try member.fetch { $0.maxBytes = 500 } == "4-5x1 [4, 5]")
        #expect(try member.fetch([.init(1, 3, .release)]) { $0.maxRecords = 3 } == "1-3x2 [1, 2, 3]")
        #expect(try member.fetch() == "6-8x1 [6, 7, 8]")
    }

    @Test("Jobs whose pause has ended come with new ones, and the jobs of the segments between them stay as they are")
    func retries() throws {
        let test = try TestNode.sharing(seed: 3)
        #expect(try test.alter(resourceType: 32, "queue", "apus.share.retry.backoff.ms", to: "5000") == .noError)
        let member = try self.makeMember(test, records: 8)
        #expect(try member.fetch { $0.maxRecords = 4 } == "0-3x1 [0, 1, 2, 3]")
        let outcomes: [ShareAcknowledgement] = [.init(0, 0, .release), .init(1, 2, .accept), .init(3, 3, .release)]
        #expect(try member.fetch(outcomes) { $0.maxRecords = 2 } == "4-5x1 [4, 5]")
        _ = test.machine.run(for: .seconds(8)) { false }
        #expect(try member.fetch() == "0-0x2 3-3x2 6-7x1 [0, 1, 2, 3, 4, 5, 6, 7]")
    }

    @Test("A fetch reads at most 64 further segments")
    func limit() throws {
        let test = try TestNode.sharing(seed: 2)
        let member = try self.makeMember(test, records: 67)
        let first = try member.fetch { $0.maxWaitMs = 9000 }
        #expect(first == "0-64x1 \([Int](0...64))")
        #expect(try member.fetch() == "65-66x1 [65, 66]")
    }
}
