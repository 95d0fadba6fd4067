import Generator
import Messages
import Testing
import Wire

@Suite("Generated stored messages")
struct GeneratedStoredMessagesTests {
    private static let seed: UInt64 = 20_261_122

    private static func layouts() throws -> [String: MessageLayout] {
        try SchemaLayouts.layouts(of: "KafkaStoredMessages")
    }

    @Test("there is exactly one type for every schema")
    func complete() throws {
        #expect(StoredMessages.types.map { "\($0)" } == (try Self.layouts().keys.sorted()))
    }

    @Test("all versions of all messages can be encoded and decoded as the schema specifies")
    func roundTrips() throws {
        let layouts = try Self.layouts()
        for type in StoredMessages.types {
            let checks = MessageChecks(try #require(layouts["\(type)"]))
            let failures = checks.roundTrips(type, count: 20, seed: Self.seed)
            #expect(failures == [])
        }
    }

    @Test("a new message has the defaults of the schema")
    func defaults() throws {
        let layouts = try Self.layouts()
        for type in StoredMessages.types {
            let checks = MessageChecks(try #require(layouts["\(type)"]))
            let failures = checks.defaults(type)
            #expect(failures == [])
        }
    }

    @Test("truncated and corrupt messages and unknown versions never cause a crash")
    func refusals() throws {
        let layouts = try Self.layouts()
        for type in StoredMessages.types {
            let checks = MessageChecks(try #require(layouts["\(type)"]))
            let failures = checks.refusals(type, seed: Self.seed)
            #expect(failures == [])
        }
    }
}
