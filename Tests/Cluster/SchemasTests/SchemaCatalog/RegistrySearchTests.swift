import Core
import Schemas
import Testing

@Suite("The schema of a record in any context")
struct RegistrySearchTests {
    @Test("a copy does not trust the default context's id until the subject has the id")
    func laggingCopy() throws {
        var registry = Registry()
        func register(_ subject: String) throws {
            let stored = StoredSchema(format: .avro, text: #""string""#)
            var registration = Registration(stored, under: Subject(subject), checkedAgainst: registry)
            registration.reservedID = 1
            let change = try registry.register(registration)
            for record in change.records { registry.apply(record, at: registry.endOffset) }
        }
        func trustedContexts() -> [String?] {
            [Subject("paid"), Subject("refunds"), Subject("")].map { hint -> String? in
                guard let key = registry.key(of: .id(1), near: hint) else { return nil }
                return registry.isCertain(key, for: .id(1), near: hint) ? key.context.text : nil
            }
        }
        try register("paid")
        #expect(trustedContexts() == [".", nil, "."])
        try register(":.eu:refunds")
        #expect(trustedContexts() == [".", ".eu", "."])
    }
}
