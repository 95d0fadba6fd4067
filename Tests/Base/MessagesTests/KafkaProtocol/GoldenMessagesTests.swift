import Foundation
import Messages
import Testing
import Wire

@Suite("Requests, responses and headers as Kafka encodes them")
struct GoldenMessagesTests {
    private static func response<Request: KafkaRequest>(of request: Request.Type) -> any KafkaMessage.Type {
        Request.Response.self
    }

    private static func failures(of type: any KafkaMessage.Type) throws -> [String] {
        let folder = try #require(Bundle.module.resourceURL).appending(path: "Golden")
        return try GoldenFile(contentsOf: folder.appending(path: "\(type).golden")).failures(of: type)
    }

    @Test("all versions of all requests are decoded and encoded as in Kafka")
    func requests() throws {
        let failures = try APITable.requestTypes.flatMap { try Self.failures(of: $0) }
        #expect(failures == [])
    }

    @Test("all versions of all responses are decoded and encoded as in Kafka")
    func responses() throws {
        let failures = try APITable.requestTypes.flatMap { try Self.failures(of: Self.response(of: $0)) }
        #expect(failures == [])
    }

    @Test("headers are decoded and encoded as in Kafka")
    func headers() throws {
        let failures = try Self.failures(of: RequestHeader.self) + Self.failures(of: ResponseHeader.self)
        #expect(failures == [])
    }
}
