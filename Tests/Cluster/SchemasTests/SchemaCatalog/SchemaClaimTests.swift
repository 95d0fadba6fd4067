import Core
import Schemas
import Testing

@Suite("The parsed schemas that requests keep")
struct SchemaClaimTests {
    @Test("the requests of an account share half of the room, and give it back when they end")
    func shares() throws {
        // The schema weighs about 300 bytes.
        let catalog = SchemaCatalog(claimedBytesMax: 1400)
        var registry = Registry()
        let stored = StoredSchema(format: .avro, text: #""string""#)
        var registration = Registration(stored, under: Subject("s"), checkedAgainst: registry)
        registration.reservedID = 1
        let change = try registry.register(registration)
        for record in change.records { registry.apply(record, at: registry.endOffset) }
        let key = SchemaKey(1, in: Subject.defaultContext)
        _ = try catalog.schema(key, in: registry)

        func concurrentRequests(of users: [String]) -> [Bool] {
            let claims = users.map { SchemaClaim(on: catalog, for: Account(of: $0)) }
            return withExtendedLifetime(claims) { claims.map { $0.covers(key, in: registry) } }
        }
        #expect(concurrentRequests(of: ["acme", "acme", "acme.reports", "bob"]) == [true, true, false, true])
        #expect(concurrentRequests(of: ["acme", "acme", "acme"]) == [true, true, false])
    }
}
