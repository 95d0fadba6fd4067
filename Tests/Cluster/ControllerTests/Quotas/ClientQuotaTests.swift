import Controller
import Core
import Messages
import Metadata
import Testing

@Suite struct ClientQuotaTests {
    private typealias Change = (key: String, value: Double?)

    private static func entry(
        _ entity: [(String, String?)], _ changes: [Change]
    ) -> AlterClientQuotasRequest.EntryData {
        var entry = AlterClientQuotasRequest.EntryData()
        entry.entity = entity.map { type, name in
            var part = AlterClientQuotasRequest.EntityData()
            part.entityType = type
            part.entityName = name
            return part
        }
        entry.ops = changes.map { key, value in
            var change = AlterClientQuotasRequest.OpData()
            change.key = key
            change.value = value ?? 0
            change.remove = value == nil
            return change
        }
        return entry
    }

    private static func alter(
        _ entries: [AlterClientQuotasRequest.EntryData], validateOnly: Bool = false, in test: inout TestController
    ) throws -> [ErrorCode] {
        var request = AlterClientQuotasRequest()
        request.entries = entries
        request.validateOnly = validateOnly
        return try test.run { $0.alterClientQuotas(request, context: $1) }.response.entries.map(\.errorCode)
    }

    private static let bob = ClientQuotaEntity([.init(type: "user", name: "bob")])

    @Test("Quotas are set and removed")
    func quotasAreSetAndRemoved() throws {
        var test = try TestController()
        let both = Self.entry([("user", "bob")], [("producer_byte_rate", 1000), ("request_percentage", 12.5)])
        #expect(try Self.alter([both], validateOnly: true, in: &test) == [.noError])
        #expect(test.image.clientQuotas.isEmpty)
        #expect(try Self.alter([both], in: &test) == [.noError])
        #expect(test.image.clientQuotas == [Self.bob: ["producer_byte_rate": 1000, "request_percentage": 12.5]])
        let count = test.log.count
        #expect(try Self.alter([both], in: &test) == [.noError])
        #expect(test.log.count == count, "what is set already needs no record")
        let removal = Self.entry([("user", "bob")], [("producer_byte_rate", nil), ("consumer_byte_rate", nil)])
        #expect(try Self.alter([removal], in: &test) == [.noError])
        #expect(test.image.clientQuotas == [Self.bob: ["request_percentage": 12.5]])
        #expect(try test.replay().clientQuotas == test.image.clientQuotas)
    }

    @Test("What Kafka refuses is refused and the rest applies")
    func whatKafkaRefusesIsRefusedAndTheRestApplies() throws {
        var test = try TestController()
        let good: Change = ("producer_byte_rate", 1000)
        let refused = [
            Self.entry([], [good]), Self.entry([("group", "g")], [good]), Self.entry([("user", "")], [good]),
            Self.entry([("ip", "10.0.0.1"), ("user", "bob")], [good]), Self.entry([("ip", "10.0.0.1")], [good]),
            Self.entry([("ip", "localhost")], [("connection_creation_rate", 5)]),
            Self.entry([("ip", nil)], [("connection_creation_rate", 0.5)]),
            Self.entry([("ip", nil)], [("connection_creation_rate", 0x1p31)]),
            Self.entry([("user", "h")], [("connection_creation_rate", 5)]),
            Self.entry([("user", "a")], [("speed", 5)]), Self.entry([("user", "b")], [("producer_byte_rate", 0)]),
            Self.entry([("user", "c")], [("producer_byte_rate", -1)]),
            Self.entry([("user", "d")], [("producer_byte_rate", 1.5)]),
            Self.entry([("user", "e")], [("producer_byte_rate", 1e300)]),
            Self.entry([("user", "i")], [("request_percentage", .infinity)]),
            Self.entry([("user", "f")], [("producer_byte_rate", .nan)]), Self.entry([("user", "g")], [good, good]),
        ]
        for entry in refused {
            #expect(
                try Self.alter([entry, Self.entry([("user", "bob")], [good])], in: &test) == [
                    .invalidRequest, .noError,
                ])
        }
        #expect(test.image.clientQuotas == [Self.bob: ["producer_byte_rate": 1000]])
    }

    @Test("An address can have a connection creation rate")
    func anAddressCanHaveAConnectionCreationRate() throws {
        var test = try TestController()
        let entries = ["10.0.0.1", nil].map { Self.entry([("ip", $0)], [("connection_creation_rate", 5)]) }
        #expect(try Self.alter(entries, in: &test) == [.noError, .noError])
        let (one, others) = (
            ClientQuotaEntity([.init(type: "ip", name: "10.0.0.1")]), ClientQuotaEntity([.init(type: "ip", name: nil)])
        )
        #expect(
            test.image.clientQuotas == [
                one: ["connection_creation_rate": 5], others: ["connection_creation_rate": 5],
            ])
    }

    @Test("The first change of an entity that is named twice is made")
    func theFirstChangeOfAnEntityThatIsNamedTwiceIsMade() throws {
        var test = try TestController()
        let errors = try Self.alter(
            [
                Self.entry([("user", "bob")], [("producer_byte_rate", 1)]),
                Self.entry([("user", "bob")], [("producer_byte_rate", 2)]),
            ], in: &test)
        #expect(errors == [.invalidRequest])
        #expect(test.image.clientQuotas == [Self.bob: ["producer_byte_rate": 1]])
    }

    private struct Outcome: Equatable {
        var error: ErrorCode?
        var throttle: Int32

        init(_ error: ErrorCode?, _ throttle: Int32) {
            self.error = error
            self.throttle = throttle
        }
    }

    private static func createTopic(
        _ name: String, version: Int16, in test: inout TestController
    ) throws -> Outcome {
        var topic = CreateTopicsRequest.CreatableTopic()
        topic.name = name
        topic.numPartitions = 16
        topic.replicationFactor = 1
        var request = CreateTopicsRequest()
        request.topics = [topic]
        let response = try test.run(version: version) { controller, given in
            var context = given
            context.client = QuotaClient(user: "bob", id: "admin")
            return controller.createTopics(request, context: context)
        }.response
        return Outcome(response.topics.first?.errorCode, response.throttleTimeMs)
    }

    @Test("Changes above the quota are refused or throttled")
    func changesAboveTheQuotaAreRefusedOrThrottled() throws {
        var test = try TestController()
        try test.start([1])
        // A bucket of 11 partitions.
        let quota = Self.entry([("user", "bob")], [("controller_mutation_rate", 1)])
        #expect(try Self.alter([quota], in: &test) == [.noError])
        #expect(try Self.createTopic("a", version: 7, in: &test) == Outcome(.noError, 0))
        #expect(try Self.createTopic("b", version: 7, in: &test) == Outcome(.throttlingQuotaExceeded, 5000))
        #expect(try Self.createTopic("c", version: 5, in: &test) == Outcome(.noError, 21_000))
        #expect(test.image.topic(named: "b") == nil && test.image.topic(named: "c") != nil)
        let removal = Self.entry([("user", "bob")], [("controller_mutation_rate", nil)])
        #expect(try Self.alter([removal], in: &test) == [.noError])
        #expect(try Self.createTopic("b", version: 7, in: &test) == Outcome(.noError, 0))
    }
}
