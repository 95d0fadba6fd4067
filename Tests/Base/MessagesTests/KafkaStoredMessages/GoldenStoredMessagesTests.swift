import Foundation
import Messages
import Testing
import Wire

@Suite("Stored messages as Kafka encodes them")
struct GoldenStoredMessagesTests {
    /// Fields that the server that created the samples does not know.
    private static let withoutSample: Set<String> = ["UnregisterControllerRecord"]

    @Test("all versions of all stored messages are decoded and encoded as in Kafka")
    func messages() throws {
        let folder = try #require(Bundle.module.resourceURL).appending(path: "StoredGolden")
        for type in StoredMessages.types where !Self.withoutSample.contains("\(type)") {
            let file = try GoldenFile(contentsOf: folder.appending(path: "\(type).golden"))
            #expect(file.failures(of: type) == [])
        }
    }
}
