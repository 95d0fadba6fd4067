import Core
import Schemas
import Tables
import Testing

@testable import TableService

@Suite struct TopicSchemasTests {
    /// What the ids 1 and 2, and a value without an id, mean for `orders`. The subject has the id 1.
    private func verdicts(
        _ subject: String, owner: String = "", isCurrent: Bool = true, awaitsCopies: Bool = false,
        rival: String? = nil, hasGroupWriter: Bool = false
    ) throws -> String {
        var registry = Registry()
        var texts: [(String, String)] = [(subject, #""string""#)]
        if let rival { texts.append((rival, #""int""#)) }
        for (name, text) in texts {
            var stored = StoredSchema(format: .avro, text: text)
            stored.fingerprint = KafkaUUID(high: 0, low: name == rival ? 2 : 1)
            var registration = Registration(stored, under: Subject(name), checkedAgainst: registry)
            registration.owner = owner
            registration.reservedID = 1
            let change = try registry.register(registration)
            for record in change.records { registry.apply(record, at: registry.endOffset) }
        }
        let schemas = TopicSchemas(topic: "orders", usesLatest: false, registry: registry, catalog: SchemaCatalog()) {
            $0 == Account(of: "writer")
        }
        let rivalResource = rival.map { Subject($0).resource }
        schemas.isOpenToWriters = { $0 != "staff.Salary" && $0 != rivalResource }
        schemas.hasGroupWriter = { _ in hasGroupWriter }
        schemas.seesTopic = { $0 == Account(of: "former") }
        schemas.isCurrent = isCurrent
        schemas.awaitsCopies = awaitsCopies
        let names: [SchemaFrame.Name?] = [.id(1), .id(2), nil]
        return names.map { name -> String in
            switch schemas.find(name) {
            case .schema: "schema"
            case .bytes: "bytes"
            case .refused: "refused"
            case .pending: "pending"
            }
        }.joined(separator: " ")
    }

    @Test("a schema is missing only when the registry has confirmed it, and no mirror may copy it") func waits() throws
    {
        #expect(try self.verdicts("orders-value", isCurrent: false) == "schema pending pending")
        #expect(try self.verdicts("orders-value") == "schema refused refused")
        #expect(try self.verdicts("orders-value", awaitsCopies: true) == "schema pending refused")
    }

    @Test("a value that needs the latest schema waits until there is one") func latest() {
        let schemas = TopicSchemas(
            topic: "orders", usesLatest: true, registry: Registry(), catalog: SchemaCatalog(), isWriter: { _ in true })
        schemas.isCurrent = true
        let isPending: Bool = if case .pending = schemas.find(nil) { true } else { false }
        #expect(isPending && schemas.awaitsLatest)
    }

    @Test(
        "a key has only the schemas of the keys' subject",
        arguments: ["orders-key", "orders-value", "orders-shop.Order"])
    func keys(subject: String) throws {
        var registry = Registry()
        let stored = StoredSchema(format: .avro, text: #""int""#)
        var registration = Registration(stored, under: Subject(subject), checkedAgainst: registry)
        registration.reservedID = 1
        let change = try registry.register(registration)
        for record in change.records { registry.apply(record, at: registry.endOffset) }
        let schemas = TopicSchemas(
            topic: "orders", usesLatest: false, registry: registry, catalog: SchemaCatalog(), isWriter: { _ in true })
        schemas.isOpenToWriters = { _ in true }
        schemas.isCurrent = true
        let isFound: Bool = if case .schema = schemas.findKey(.id(1)) { true } else { false }
        #expect(isFound == (subject == "orders-key"))
        #expect(schemas.keyIDs == (isFound ? [1] : []))
    }

    @Test("the subject of a record's name counts if all writers may read it") func recordNames() throws {
        #expect(try self.verdicts("shop.Order") == "schema bytes bytes")
        #expect(try self.verdicts("staff.Salary", owner: "writer") == "refused bytes bytes")
    }

    @Test("an id is refused if one writer may mean another schema") func rivals() throws {
        let ofWriter = try self.verdicts("shop.Order", owner: "writer", rival: ":.a:own.Item")
        let ofRecordName = try self.verdicts("shop.Order", owner: "former", rival: ":.a:own.Item")
        let ofMember = try self.verdicts(":.a:orders-value", owner: "member", hasGroupWriter: true)
        #expect(ofWriter == "refused bytes bytes")
        #expect(ofRecordName == "refused bytes bytes")
        let ofFormerWriter = try self.verdicts("shop.Order", owner: "former", rival: ":.a:orders-value")
        #expect(ofFormerWriter == "refused bytes bytes")
        #expect(ofMember == "refused bytes bytes")
    }

    @Test("a writer's subject of a record's name makes an id ambiguous beside the topic's own") func mixedStrategies()
        throws
    {
        for (owner, expected) in [("writer", "refused"), ("stranger", "schema"), ("", "schema")] {
            let found = try self.verdicts("orders-value", owner: owner, rival: ":.a:own.Item")
            #expect(found == "\(expected) refused refused")
        }
    }

    @Test("a stranger's subject counts only if it names the topic") func strangers() throws {
        let unrelated = try self.verdicts("shop.Order", owner: "stranger", rival: ":.a:own.Item")
        let named = try self.verdicts("shop.Order", owner: "stranger", rival: ":.a:orders-value")
        #expect(unrelated == "schema bytes bytes")
        #expect(named == "refused bytes bytes")
    }

    @Test("an id is refused if the topic has it in two contexts, unless one is a stranger's") func contexts() throws {
        let ofTwo = try self.verdicts(":.a:orders-value", owner: "writer", rival: ":.b:orders-value")
        let ofOwn = try self.verdicts("orders-value", owner: "writer", rival: ":.b:orders-value")
        #expect(ofTwo == "refused refused refused")
        #expect(ofOwn == "refused refused refused")
        let ofStranger = try self.verdicts("orders-value", owner: "stranger", rival: ":.b:orders-value")
        #expect(ofStranger == "schema refused refused")
        let ofFormer = try self.verdicts("orders-value", owner: "former", rival: ":.b:orders-value")
        #expect(ofFormer == "refused refused refused")
    }

    @Test("only the topic's subjects count, and in other contexts only those of its writers") func subjects() throws {
        #expect(try self.verdicts("salaries-value") == "bytes bytes bytes")
        #expect(try self.verdicts(":.a:orders-value", owner: "writer") == "schema refused refused")
        #expect(try self.verdicts(":.a:orders-value", owner: "stranger") == "bytes bytes bytes")
    }
}
