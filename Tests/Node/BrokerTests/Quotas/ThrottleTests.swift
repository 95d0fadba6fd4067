import Core
import Messages
import Testing
import Wire

/// Quotas of a simulated node.
@Suite struct ThrottleTests {
    private let node: TestNode

    init() throws {
        try self.init(properties: [:])
    }

    private init(properties: [String: String]) throws {
        self.node = try TestNode(seed: 11, properties: properties)
        try self.node.start()
        try #require(self.node.runUntilServing())
        try #require(try self.node.createTopic("events") == .noError)
    }

    private func set(_ key: String, _ value: Double) throws {
        var part = AlterClientQuotasRequest.EntityData()
        part.entityType = "user"
        part.entityName = nil
        var change = AlterClientQuotasRequest.OpData()
        change.key = key
        change.value = value
        var entry = AlterClientQuotasRequest.EntryData()
        entry.entity = [part]
        entry.ops = [change]
        var request = AlterClientQuotasRequest()
        request.entries = [entry]
        try #require(try self.node.ask(request).entries.map(\.errorCode) == [.noError])
        // The broker applies the metadata slightly later.
        var described: [DescribeClientQuotasResponse.EntryData] = []
        for _ in 0..<100 where described.isEmpty {
            described = try self.node.ask(DescribeClientQuotasRequest()).entries ?? []
        }
        #expect(described.count == 1 && described.first?.values.map(\.value) == [value])
    }

    /// Produces about this number of bytes. The broker counts them and then rejects them as corrupt.
    private func produce(_ size: Int) throws -> Int32 {
        var request = AccessCase.produce(try AccessCase.topicID(self.node), attributes: 0)
        request.topicData[0].partitionData[0].records = .bytes(ByteSlice([UInt8](repeating: 0, count: size)))
        return try self.node.ask(request).throttleTimeMs
    }

    @Test("A producer above its quota is told and then not read")
    func aProducerAboveItsQuotaIsToldAndThenNotRead() throws {
        #expect(try self.produce(15_000) == 0)
        try self.set("producer_byte_rate", 1000)
        #expect(try self.produce(5_000) == 0)
        let throttle = try self.produce(8_000)
        #expect((2_900...3_300).contains(throttle))
        let answeredAt = self.node.machine.now
        _ = try self.node.ask(DescribeClientQuotasRequest())
        let waited = self.node.machine.now - answeredAt
        #expect(waited >= .milliseconds(Int64(throttle) - 100) && waited < .milliseconds(Int64(throttle) + 500))
    }

    @Test("A consumer above its quota gets nothing until it has waited")
    func aConsumerAboveItsQuotaGetsNothingUntilItHasWaited() throws {
        try self.node.produce(String(repeating: "x", count: 6_000), to: "events")
        try self.set("consumer_byte_rate", 1000)
        var request = AccessCase.fetch(try AccessCase.topicID(self.node))
        request.topics[0].partitions[0].partitionMaxBytes = 1_000_000
        request.maxBytes = 1_000_000
        let first = try self.node.ask(request)
        #expect(first.throttleTimeMs == 0)
        #expect((first.responses.first?.partitions.first?.records.count ?? 0) > 6_000)
        let second = try self.node.ask(request)
        #expect((1_500...2_500).contains(second.throttleTimeMs) && second.responses.isEmpty)
        let askedAt = self.node.machine.now
        let third = try self.node.ask(request)
        // After a second without a response the client uses another connection, to which the quota also applies.
        #expect(self.node.machine.now - askedAt >= .seconds(1))
        #expect((1_500...2_500).contains(third.throttleTimeMs) && third.responses.isEmpty)
    }

    @Test("The controller's throttle reaches the client")
    func theControllersThrottleReachesTheClient() throws {
        try self.set("controller_mutation_rate", 0.1)
        #expect(try self.node.createTopic("a") == .noError)
        #expect(try self.node.createTopic("b") == .noError)
        // The bucket has 1.1 tokens, so it takes nine seconds until it is not negative any more.
        let askedAt = self.node.machine.now
        #expect(try self.node.createTopic("c") == .throttlingQuotaExceeded)
        #expect(self.node.machine.now - askedAt < .seconds(1))
        _ = try self.node.ask(DescribeClientQuotasRequest())
        #expect(self.node.machine.now - askedAt > .seconds(8))
    }

    @Test("Filters that make no sense are refused")
    func filtersThatMakeNoSenseAreRefused() throws {
        func error(_ components: [(type: String, match: Int8, name: String?)]) throws -> ErrorCode {
            var request = DescribeClientQuotasRequest()
            request.components = components.map { type, match, name in
                var component = DescribeClientQuotasRequest.ComponentData()
                component.entityType = type
                component.matchType = match
                component.match = name
                return component
            }
            return try self.node.ask(request).errorCode
        }
        #expect(try error([("user", 0, "bob"), ("client-id", 2, nil)]) == .noError)
        #expect(try error([("", 2, nil)]) == .invalidRequest)
        #expect(try error([("user", 2, nil), ("user", 1, nil)]) == .invalidRequest)
        #expect(try error([("user", 0, nil)]) == .invalidRequest)
        #expect(try error([("user", 1, "bob")]) == .invalidRequest)
        #expect(try error([("user", 3, nil)]) == .invalidRequest)
        #expect(try error([("user", 2, nil), ("ip", 2, nil)]) == .invalidRequest)
        #expect(try error([("group", 2, nil)]) == .unsupportedVersion)
    }

    @Test(
        "More or longer quota windows allow a larger burst",
        arguments: [("window.num", "11", true), ("window.num", "41", false), ("window.size.seconds", "4", false)])
    func windows(name: String, value: String, isThrottled: Bool) throws {
        let producing = try Self(properties: ["quota.\(name)": value])
        try producing.set("producer_byte_rate", 1000)
        #expect((try producing.produce(15_000) > 0) == isThrottled)

        let creating = try Self(properties: ["controller.quota.\(name)": value])
        try creating.set("controller_mutation_rate", 0.1)
        let errors = try ["a", "b", "c"].map { try creating.node.createTopic($0) }
        #expect(errors == [.noError, .noError, isThrottled ? .throttlingQuotaExceeded : .noError])
    }
}
