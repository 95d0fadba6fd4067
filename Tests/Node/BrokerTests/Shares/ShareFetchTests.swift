import Coordination
import Core
import Messages
import Metadata
import Networking
import Serving
import Testing
import Wire

@testable import Assembly
@testable import Broker

@Suite struct ShareFetchTests {
    @Test("A response has only the batches from the first acquired offset to the last, and both APIs count one epoch")
    func acquiring() throws {
        let test = try TestNode.sharing(seed: 1)
        #expect(try test.alter(resourceType: 32, "queue", "apus.share.retry.backoff.ms", to: "0") == .noError)
        let member = ShareTestMember("a", test, reading: try test.queue("jobs", records: 6))
        #expect(try member.fetch { $0.maxRecords = 4 } == "0-3x1 [0, 1, 2, 3]")
        #expect(try member.acknowledge(.init(0, 1, .accept), .init(3, 3, .renew)) == .noError)
        #expect(try member.fetch([.init(2, 2, .release)]) { $0.maxRecords = 2 } == "2-2x2 4-4x1 [2, 3, 4]")
        #expect(try member.fetch([.init(5, 5, .accept)]) { $0.maxBytes = 1 } == "ack 42 5-5x1 [5]")
        member.epoch += 1
        #expect(try member.fetch() == "refused 123")
    }

    @Test("What was acknowledged stays so after kill -9, and locked records come again with the same count")
    func restart() throws {
        let test = try TestNode.sharing(seed: 2)
        let id = try test.queue("jobs", records: 4)
        let member = ShareTestMember("a", test, reading: id)
        #expect(try member.fetch() == "0-3x1 [0, 1, 2, 3]")
        #expect(try member.acknowledge(.init(0, 0, .accept), .init(2, 2, .reject), .init(3, 3, .release)) == .noError)
        test.kill()
        try test.start()
        #expect(test.runUntilServing())
        #expect(try ShareTestMember("a", test, reading: id).fetch { $0.maxWaitMs = 5000 } == "1-1x1 3-3x2 [1, 2, 3]")
    }

    @Test("A release, an expiry, a closed connection and an append each wake a waiting fetch")
    func waking() throws {
        let test = try TestNode.sharing(seed: 3)
        let id = try test.queue("jobs", records: 1)
        let members = ["a", "b", "c", "d"].map { ShareTestMember($0, test, reading: id) }
        #expect(try members[0].fetch() == "0-0x1 [0]")
        for member in members[1...] {
            member.send { $0.maxWaitMs = 100_000 }
            #expect(try member.received(within: .seconds(1)) == nil)
        }
        #expect(try members[0].acknowledge(.init(0, 0, .release)) == .noError)
        #expect(try members[1].received() == "0-0x2 [0]")
        members[1].peer = nil
        #expect(try members[2].received() == "0-0x3 [0]")
        #expect(try members[3].received(within: .seconds(40)) == "0-0x4 [0]")
        members[0].send { $0.maxWaitMs = 100_000 }
        try test.put([("k", "new")], to: "jobs")
        #expect(try members[0].received() == "1-1x1 [1]")
    }

    @Test("A fetch waits for its minimum of bytes, and holds no record meanwhile")
    func minBytes() throws {
        let test = try TestNode.sharing(seed: 4)
        let id = try test.queue("jobs", records: 1)
        let (patient, other) = (ShareTestMember("a", test, reading: id), ShareTestMember("b", test, reading: id))
        patient.send { ($0.maxWaitMs, $0.minBytes) = (100_000, 100) }
        #expect(try patient.received(within: .seconds(1)) == nil)
        #expect(try other.fetch() == "0-0x1 [0]")
        try test.put([("k", "1"), ("k", "2")], to: "jobs")
        #expect(try patient.received() == "1-2x1 [1, 2]")
    }

    @Test("A consumer that reconnects before its first acknowledgement misses no record")
    func latest() throws {
        let test = try TestNode.sharing(seed: 5)
        let id = try test.queue("jobs", records: 2, start: .unknown)
        #expect(try ShareTestMember("a", test, reading: id).fetch() == "")
        try test.put([("k", "new")], to: "jobs")
        #expect(try ShareTestMember("a", test, reading: id).fetch() == "2-2x1 [2]")
    }

    @Test("With a duration, the group begins at the first recent record, or at the end")
    func byDuration() throws {
        let test = try TestNode.sharing(seed: 6)
        #expect(
            try test.alter(resourceType: 32, "queue", "share.auto.offset.reset", to: "by_duration:PT10S") == .noError)
        let (recent, old) = (
            try test.queue("recent", records: 1, start: .unknown), try test.queue("old", records: 1, start: .unknown)
        )
        _ = test.machine.run(for: .seconds(20)) { false }
        try test.put([("k", "new")], to: "recent")
        let members = [recent, old].map { ShareTestMember("\($0.topicID)", test, reading: $0) }
        #expect(try members.map { try $0.fetch() } == ["1-1x1 [1]", ""])
        try test.put([("k", "new")], to: "old")
        #expect(try members[1].fetch() == "1-1x1 [1]")
    }

    @Test("An unknown or uninitialized partition fails alone, and partitions take turns")
    func severalPartitions() throws {
        let test = try TestNode.sharing(seed: 7)
        let ids = [try test.queue("one", records: 3), try test.queue("two", records: 3)].sorted()
        #expect(try test.createTopic("bare", [:]) == .noError)
        let bare = TopicIDPartition(
            topicID: try #require(test.node?.metadata.image.topic(named: "bare")?.id), partition: 0)
        #expect(try ShareTestMember("b", test, reading: bare).fetch() == "error 3")
        let member = ShareTestMember("a", test, reading: ids[0], ids[1], TopicIDPartition(topicID: .zero, partition: 0))
        #expect(try member.fetch { ($0.maxRecords, $0.minBytes) = (1, 0) } == "error 100; ; ")
        _ = test.machine.run(for: .seconds(1)) { false }
        #expect(try member.fetch { $0.maxRecords = 1 } == "error 100; ; 0-0x1 [0]")
        #expect(try member.fetch { ($0.maxRecords, $0.topics) = (1, []) } == "error 100; 0-0x1 [0]")
    }

    @Test("Partitions take turns also if each fetch is followed by a ShareAcknowledge")
    func turns() throws {
        let test = try TestNode.sharing(seed: 12)
        let ids = [try test.queue("one", records: 9), try test.queue("two", records: 9)].sorted()
        let member = ShareTestMember("a", test, reading: ids[0], ids[1])
        _ = try member.fetch { ($0.maxRecords, $0.minBytes) = (1, 0) }
        _ = test.machine.run(for: .seconds(1)) { false }
        var seen: [String?] = []
        for _ in 0..<2 {
            seen.append(try member.fetch { $0.maxRecords = 1 })
            #expect(try member.acknowledge() == .noError)
        }
        #expect(seen == ["; 0-0x1 [0]", "0-0x1 [0]; "])
    }

    @Test("Closing a session releases the records of a partition that it had forgotten")
    func forgotten() throws {
        let test = try TestNode.sharing(seed: 8)
        let id = try test.queue("jobs", records: 2)
        let member = ShareTestMember("a", test, reading: id)
        #expect(try member.fetch() == "0-1x1 [0, 1]")
        var forgotten = ShareFetchRequest.ForgottenTopic()
        (forgotten.topicId, forgotten.partitions) = (id.topicID, [0])
        #expect(try member.fetch { ($0.topics, $0.forgottenTopicsData) = ([], [forgotten]) } == "")
        #expect(try member.acknowledge(.init(0, 0, .accept), closes: true) == .noError)
        #expect(try ShareTestMember("b", test, reading: id).fetch() == "1-1x2 [1]")
        #expect(try member.fetch() == "refused 122")
    }

    @Test("A new member reads from altered offsets, although an old session still holds the partition")
    func altered() throws {
        let test = try TestNode.sharing(seed: 9)
        let id = try test.queue("jobs", records: 3)
        let old = ShareTestMember("a", test, reading: id)
        #expect(try old.fetch() == "0-2x1 [0, 1, 2]")
        #expect(try old.acknowledge(.init(0, 2, .accept)) == .noError)
        try test.initializeShare(id, ShareState(stateEpoch: 2, startOffset: 1))
        #expect(try ShareTestMember("b", test, reading: id).fetch() == "1-2x1 [1, 2]")
        #expect(try old.acknowledge(.init(1, 1, .accept)) == .invalidRecordState)
    }

    @Test("A fetch above its quota locks no record")
    func quota() throws {
        let test = try TestNode.sharing(seed: 10)
        let id = try test.queue("jobs", records: 40)
        var entry = AlterClientQuotasRequest.EntryData()
        entry.entity = [.init()]
        (entry.entity[0].entityType, entry.entity[0].entityName) = ("user", nil)
        entry.ops = [.init()]
        (entry.ops[0].key, entry.ops[0].value) = ("consumer_byte_rate", 100)
        var request = AlterClientQuotasRequest()
        request.entries = [entry]
        #expect(try test.ask(request).entries.map(\.errorCode) == [.noError])
        let member = ShareTestMember("a", test, reading: id)
        var (acquired, throttledCount) = ([ShareFetchResponse.AcquiredRecords](), 0)
        for _ in 0..<100 where acquired.last?.lastOffset != 39 {
            member.send(acquired.suffix(1).map { .init($0.firstOffset, $0.lastOffset, .accept) })
            let response = try #require(try member.response(ShareFetchResponse.self, within: .seconds(60)))
            acquired += response.responses.flatMap(\.partitions).flatMap(\.acquiredRecords)
            if response.throttleTimeMs > 0 { throttledCount += 1 }
        }
        #expect(throttledCount > 0)
        #expect(acquired.flatMap { $0.firstOffset.rawValue...$0.lastOffset.rawValue } == Array(0..<40))
        #expect(acquired.allSatisfy { $0.deliveryCount == 1 })
    }

    @Test("Held batches without room in the send memory stay unlocked for the next fetch", arguments: [false, true])
    func heldBatches(isFull: Bool) throws {
        let test = try TestNode.sharing(seed: 13)
        let topics = ["one", "two", "three"]
        let ids = try topics.map { try test.queue($0, records: 0) }
        let member = ShareTestMember("a", test, reading: ids[0], ids[1], ids[2])
        #expect(try member.fetch() == "; ; ")
        let memory = try #require(test.node?.parts.broker?.shares.source.disks.unsentMemory)
        var taken: [SendMemory.Reservation] = []
        defer { withExtendedLifetime(taken) {} }
        if isFull { taken = (0..<30).reversed().compactMap { memory.reserve(1 << $0, for: Account(of: "\($0)")) } }
        // Each of these batches takes a block, and two blocks need no reservation.
        for topic in topics { try test.put([("k", String(repeating: "v", count: 50_000))], to: topic) }
        let counts: [Int] = isFull ? [2, 1] : [3, 0]
        for count in counts {
            let response = try #require(try member.fetch())
            let words: [Substring] = response.split(whereSeparator: { $0 == ";" || $0 == " " })
            #expect(words.joined() == String(repeating: "0-0x1[0]", count: count))
        }
    }

    @Test("Invalid requests and a full broker are refused as a whole")
    func refusals() throws {
        let test = try TestNode.sharing(seed: 11, ["group.share.max.share.sessions": "1"])
        let id = try test.queue("jobs", records: 1)
        let changes: [(inout ShareFetchRequest) -> Void] = [
            { $0.groupId = nil }, { $0.memberId = nil }, { $0.memberId = String(repeating: "m", count: 37) },
            { $0.isRenewAck = true }, { $0.shareAcquireMode = 2 }, { $0.maxRecords = -1 },
        ]
        for change in changes { #expect(try ShareTestMember("a", test, reading: id).fetch([], change) == "refused 42") }
        #expect(try ShareTestMember("a", test, reading: id).fetch([.init(0, 0, .accept)]) == "refused 42")
        #expect(try ShareTestMember("a", test, reading: id).acknowledge() == .invalidShareSessionEpoch)
        let member = ShareTestMember("a", test, reading: id)
        #expect(try member.fetch { $0.maxRecords = 0 } == "")
        #expect(try ShareTestMember("b", test, reading: id).fetch() == "refused 133")
        #expect(try member.acknowledge(.init(0, 0, .accept)) == .invalidRecordState)
    }
}
