import Generator
import Messages
import Testing
import Wire

@Suite("Generated requests, responses and headers")
struct GeneratedMessagesTests {
    private static let seed: UInt64 = 20_261_121

    private static func layouts() throws -> [String: MessageLayout] {
        try SchemaLayouts.layouts(of: "KafkaProtocol")
    }

    /// The response type of `request`.
    private static func response<Request: KafkaRequest>(of request: Request.Type) -> any KafkaMessage.Type {
        Request.Response.self
    }

    private static var types: [any KafkaMessage.Type] {
        let headers: [any KafkaMessage.Type] = [RequestHeader.self, ResponseHeader.self]
        return headers + APITable.requestTypes.flatMap { [$0 as any KafkaMessage.Type, self.response(of: $0)] }
    }

    @Test("there is exactly one type for every schema")
    func complete() throws {
        #expect(Set(Self.types.map { "\($0)" }) == Set(try Self.layouts().keys))
    }

    @Test("all versions of all messages can be encoded and decoded as the schema specifies")
    func roundTrips() throws {
        let layouts = try Self.layouts()
        for type in Self.types {
            let checks = MessageChecks(try #require(layouts["\(type)"]))
            let failures = checks.roundTrips(type, count: 6, seed: Self.seed)
            #expect(failures == [])
        }
    }

    @Test("a new message has the defaults of the schema")
    func defaults() throws {
        let layouts = try Self.layouts()
        for type in Self.types {
            let checks = MessageChecks(try #require(layouts["\(type)"]))
            let failures = checks.defaults(type)
            #expect(failures == [])
        }
    }

    @Test("truncated and corrupt messages and unknown versions never cause a crash")
    func refusals() throws {
        let layouts = try Self.layouts()
        for type in Self.types {
            let checks = MessageChecks(try #require(layouts["\(type)"]))
            let failures = checks.refusals(type, seed: Self.seed)
            #expect(failures == [])
        }
    }

    @Test("an array length beyond the remaining bytes is rejected before memory is allocated")
    func arrayCounts() {
        var writer = ByteWriter()
        // DeleteTopics v6: a compact array of topics, each at least 18 bytes.
        writer.writeUnsignedVarint(1000)
        writer.writeRaw(ByteSlice([UInt8](repeating: 0, count: 1000)))
        let bytes = writer.finish()
        #expect(throws: DecodeError(.truncated)) { _ = try DeleteTopicsRequest(decoding: bytes, version: 6) }
    }

    @Test("null is rejected for a field that is not nullable")
    func nulls() {
        // In Metadata v0 the array of topics is not nullable; in v1 it is.
        let null = ByteSlice([0xff, 0xff, 0xff, 0xff])
        #expect(throws: DecodeError(.unexpectedNull)) { _ = try MetadataRequest(decoding: null, version: 0) }
        #expect(throws: DecodeError(.truncated)) { _ = try MetadataRequest(decoding: null, version: 4) }
        var request = MetadataRequest()
        request.topics = nil
        #expect(request.encoded(version: 0).array == [0, 0, 0, 0])
        #expect(request.encoded(version: 1).array == [0xff, 0xff, 0xff, 0xff])
    }
}
