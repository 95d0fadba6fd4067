import Core
import Messages
import TestSupport
import Testing
import Wire

/// A node with coordinators, and one connection to it.
private struct OrderedNode {
    let node: TestNode
    let peer: RawPeer

    init(seed: UInt64, port: UInt16 = 9092) throws {
        self.node = try TestNode(
            seed: seed,
            properties: [
                "offsets.topic.num.partitions": "2", "offsets.topic.replication.factor": "1",
                "transaction.state.log.num.partitions": "1", "transaction.state.log.replication.factor": "1",
                "transaction.state.log.min.isr": "1", "group.initial.rebalance.delay.ms": "0",
                "group.consumer.assignment.interval.ms": "0", "metadata.max.idle.interval.ms": "0",
                "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                "super.users": "User:ANONYMOUS",
            ])
        try self.node.start()
        try #require(self.node.runUntilServing())
        self.peer = RawPeer(self.node, port: port)
    }

    /// Sends all requests before it reads the first response.
    func pipelined(_ requests: [OrderedRequest]) throws -> [Any] {
        for request in requests { self.peer.send(request.key, request.version, body: request.encode) }
        defer { self.settle() }
        return try requests.map { try $0.decode(try #require(self.peer.answer(), "\($0.key) is answered")) }
    }

    /// Sends each request when the node has nothing left to do for the one before it.
    func oneByOne(_ requests: [OrderedRequest]) throws -> [Any] { try requests.flatMap { try self.pipelined([$0]) } }

    private func settle() { _ = self.node.machine.run(for: .milliseconds(20)) { false } }
}

/// All fields of a response except times and the free space of the disk, which depend on the pauses between requests.
private func text(_ value: Any) -> String {
    if let bytes = value as? ByteSlice { return "\(bytes.array)" }
    if let records = value as? RecordsPayload { return "\(records.count) bytes" }
    let fields = Mirror(reflecting: value).children
    guard !fields.isEmpty else { return "\(value)" }
    let timeless = fields.filter { $0.label?.lowercased().contains("time") != true && $0.label != "usableBytes" }
    return "(" + timeless.map { "\($0.label ?? "") \(text($0.value))" }.joined(separator: ",") + ")"
}

@Suite("The order of requests")
struct RequestOrderTests {
    @Test("the random requests cover every API of a broker")
    func coverage() throws {
        let test = try OrderedNode(seed: 1)
        defer { test.node.kill() }
        let versions = try test.oneByOne([OrderedRequest(ApiVersionsRequest.self, 0)])[0] as? ApiVersionsResponse
        // An envelope only contains one of the others.
        let served = try #require(versions).apiKeys.map(\.apiKey).filter { $0 != APIKey.envelope.rawValue }
        #expect(served.sorted() == Set(OrderCases().subjects.joined().map(\.key.rawValue)).sorted())
    }

    @Test(
        "pipelined pairs and triples have the same responses and effects as single requests",
        arguments: 1...scaled(1, thorough: 6))
    func pairsAndTriples(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        let (pipelining, waiting) = (try OrderedNode(seed: seed), try OrderedNode(seed: seed))
        defer { for test in [pipelining, waiting] { test.node.kill() } }
        func both(_ requests: [OrderedRequest], _ context: String) throws -> [Any] {
            let expected = try waiting.oneByOne(requests)
            let found = try pipelining.oneByOne(requests).map(text)
            try #require(found == expected.map(text), "\(context)")
            return expected
        }
        var cases = OrderCases()
        _ = try both([cases.findCoordinator(type: 0), cases.findCoordinator(type: 1)], "seed \(seed)")
        for round in 0..<scaled(20, thorough: 40) {
            // Ends the open transaction first.
            let start = try both([cases.createTopic, cases.initProducer, cases.initProducer, cases.join], "\(round)")
            let producer = try #require(start[2] as? InitProducerIdResponse)
            let member = try #require(start[3] as? JoinGroupResponse)
            try #require([producer.errorCode, member.errorCode] == [.noError, .noError])
            (cases.producerID, cases.producerEpoch) = (producer.producerId, producer.producerEpoch)
            (cases.memberID, cases.generation) = (member.memberId, member.generationId)

            let requests = try Self.draw(cases, using: &random)
            let context = "seed \(seed), round \(round): \(requests.map(\.key))"
            let expected = try waiting.oneByOne(requests).map(text)
            let found = try pipelining.pipelined(requests).map(text)
            try #require(found == expected, "\(context)")
            _ = try both(cases.reads, "after \(context)")
        }
    }

    private static func draw(_ cases: OrderCases, using random: inout SeededRandom) throws -> [OrderedRequest] {
        let count = Int.random(in: 2...3, using: &random)
        // The last choice mixes all subjects.
        let subject = Int.random(in: 0...cases.subjects.count, using: &random)
        return try (1...count).map { position in
            var cases = cases
            cases.number = Int.random(in: 1...6, using: &random)
            let subjects = cases.subjects
            let choices = subject < subjects.count ? subjects[subject] : Array(subjects.joined())
            let request = choices.filter { position == count || !$0.hasAfterEffects }.randomElement(using: &random)
            return try #require(request)
        }
    }

    @Test("a topic that Metadata creates stays deleted after the DeleteTopics behind it")
    func creationThenDeletion() throws {
        let (test, cases) = (try OrderedNode(seed: 1), OrderCases())
        defer { test.node.kill() }
        _ = test.node.machine.run(for: .seconds(1)) { false }
        let responses = try test.pipelined([cases.metadata(creates: true), cases.deleteTopic])
        #expect((responses[1] as? DeleteTopicsResponse)?.responses.map(\.errorCode) == [.noError])
        let after = try test.oneByOne([cases.metadata(creates: false)])[0] as? MetadataResponse
        #expect(after?.topics.map(\.errorCode) == [.unknownTopicOrPartition])
    }

    @Test("Metadata is answered at once, however old the connection is")
    func metadataAtOnce() throws {
        let (test, request) = (try OrderedNode(seed: 1), OrderCases().metadata(creates: false))
        defer { test.node.kill() }
        _ = test.node.machine.run(for: .seconds(1)) { false }
        test.peer.send(request.key, request.version, body: request.encode)
        #expect(test.peer.answer(within: .microseconds(200)) != nil)
    }

    @Test("a controller that is asked directly describes the topic that it has just created")
    func controllerListener() throws {
        let (test, cases) = (try OrderedNode(seed: 1, port: 9093), OrderCases())
        defer { test.node.kill() }
        let description = try #require(cases.reads.first { $0.key == .describeConfigs })
        let responses = try test.pipelined([cases.createTopic, description])
        #expect((responses[1] as? DescribeConfigsResponse)?.results.map(\.errorCode) == [.noError])
    }
}
