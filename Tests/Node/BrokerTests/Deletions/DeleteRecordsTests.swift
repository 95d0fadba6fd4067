import Core
import Messages
import Testing

@Suite struct DeleteRecordsTests {
    private struct Answer: Equatable {
        var error: ErrorCode
        var lowWatermark: Offset
    }

    private func delete(_ topic: String, before offset: Offset, _ test: TestNode) throws -> Answer? {
        var partition = DeleteRecordsRequest.DeleteRecordsPartition()
        partition.offset = offset
        var wanted = DeleteRecordsRequest.DeleteRecordsTopic()
        wanted.name = topic
        wanted.partitions = [partition]
        var request = DeleteRecordsRequest()
        request.topics = [wanted]
        request.timeoutMs = 1000
        return try test.ask(request).topics.first?.partitions.first.map {
            Answer(error: $0.errorCode, lowWatermark: $0.lowWatermark)
        }
    }

    private func start(_ seed: UInt64) throws -> TestNode {
        let test = try TestNode(seed: seed)
        try test.start()
        #expect(test.runUntilServing())
        return test
    }

    @Test("Records below an offset are gone, also after restarts")
    func deletionSurvivesRestarts() throws {
        let test = try self.start(1)
        #expect(try test.createTopic("events", [:]) == .noError)
        try test.put((0..<5).map { ("k", "\($0)") }, to: "events")
        #expect(try self.delete("events", before: 2, test) == Answer(error: .noError, lowWatermark: 2))
        #expect(try test.storedRecords(of: "events") == ["2 k=2", "3 k=3", "4 k=4"])
        // Deleting records that are already deleted is not an error.
        #expect(try self.delete("events", before: 1, test) == Answer(error: .noError, lowWatermark: 2))
        #expect(test.shutDown() == true)
        try test.start()
        #expect(test.runUntilServing())
        #expect(try test.storedRecords(of: "events").count == 3)
        #expect(try self.delete("events", before: -1, test) == Answer(error: .noError, lowWatermark: 5))
        #expect(try test.storedRecords(of: "events").isEmpty)
        // The checkpoint file is written some seconds later.
        _ = test.machine.run(for: .seconds(10)) { false }
        test.kill()
        try test.start()
        #expect(test.runUntilServing())
        #expect(try test.storedRecords(of: "events").isEmpty)
    }

    @Test("A partition that a request repeats has one result")
    func repeatedPartition() throws {
        let test = try self.start(3)
        #expect(try test.createTopic("events", [:]) == .noError)
        try test.put((0..<5).map { ("k", "\($0)") }, to: "events")
        var wanted = DeleteRecordsRequest.DeleteRecordsTopic()
        wanted.name = "events"
        wanted.partitions = ([4, 1, 2] as [Offset]).map { offset in
            var partition = DeleteRecordsRequest.DeleteRecordsPartition()
            partition.offset = offset
            return partition
        }
        var request = DeleteRecordsRequest()
        request.topics = [wanted]
        request.timeoutMs = 1000
        #expect(try test.ask(request).topics.flatMap { $0.partitions.map(\.lowWatermark) } == [2])
    }

    @Test("Invalid deletions are refused with Kafka's codes")
    func refusals() throws {
        let test = try self.start(2)
        #expect(try test.createTopic("events", [:]) == .noError)
        #expect(try test.createTopic("table", ["cleanup.policy": "compact"]) == .noError)
        #expect(try test.createTopic("both", ["cleanup.policy": "compact,delete"]) == .noError)
        for topic in ["events", "table", "both"] { try test.put([("k", "1"), ("k", "2")], to: topic) }
        #expect(try self.delete("events", before: 3, test) == Answer(error: .offsetOutOfRange, lowWatermark: -1))
        #expect(try self.delete("events", before: -2, test) == Answer(error: .offsetOutOfRange, lowWatermark: -1))
        #expect(try self.delete("table", before: 1, test) == Answer(error: .policyViolation, lowWatermark: -1))
        #expect(try self.delete("both", before: 1, test) == Answer(error: .noError, lowWatermark: 1))
        #expect(
            try self.delete("absent", before: 1, test) == Answer(error: .unknownTopicOrPartition, lowWatermark: -1))
        #expect(
            try self.delete("__consumer_offsets", before: 1, test)
                == Answer(error: .invalidTopicException, lowWatermark: -1))
    }
}
