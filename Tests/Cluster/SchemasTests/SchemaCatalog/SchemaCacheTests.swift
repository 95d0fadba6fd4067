import Core
import Schemas
import Testing

@Suite("The shares of the cache of parsed schemas")
struct SchemaCacheTests {
    private final class Harness {
        var cache = SchemaCache<Int, Int>(limit: 80)

        /// Adds each number under itself, and returns the dropped numbers.
        func add(_ numbers: ClosedRange<Int>, of owner: String, weight: Int = 10) -> [Int] {
            numbers.flatMap { self.cache.add($0, for: $0, weight: weight, owner: ExactText(owner)) }
        }
    }

    @Test("an account holds half of the cache, and operators hold all of it")
    func half() {
        #expect(Harness().add(1...10, of: "acme") == [1, 2, 3, 4, 5, 6])
        #expect(Harness().add(1...10, of: "") == [1])
    }

    @Test("a full cache drops values of the owner that holds the most")
    func largest() {
        let harness = Harness()
        #expect(harness.add(1...2, of: "bob") == [])
        #expect(harness.add(11...17, of: "") == [])
        #expect(harness.add(21...26, of: "acme") == [11, 12, 13, 14, 21, 22])
    }

    @Test("a value that was used outlasts newer values, and a second copy takes no room")
    func used() {
        let harness = Harness()
        #expect(harness.add(1...4, of: "acme") == [])
        #expect(harness.add(1...4, of: "acme") == [])
        let values = [harness.cache.use(1), harness.cache.use(5)]
        #expect(values == [1, nil])
        #expect(harness.add(5...8, of: "acme") == [2, 3, 4, 1])
    }

    @Test("an account keeps two large values, and a value beyond the limit displaces no small owner")
    func largeValues() {
        let harness = Harness()
        #expect(harness.add(1...1, of: "bob") == [])
        #expect(harness.add(11...13, of: "acme", weight: 30) == [11])
        #expect(harness.add(14...14, of: "acme", weight: 100) == [12])
        #expect(harness.add(2...2, of: "bob") == [13, 14])
    }

    @Test("a parsed schema counts for the account that has registered it")
    func owners() throws {
        // Each schema weighs about 300 bytes.
        let catalog = SchemaCatalog(cachedBytesMax: 1400)
        var registry = Registry()
        var keys: [SchemaKey] = []
        for type in ["int", "long", "float", "double", "bytes"] {
            let stored = StoredSchema(format: .avro, text: "\"\(type)\"")
            let candidate = try Candidate(stored, for: Subject(type), normalizes: false, registry, catalog)
            var registration = Registration(candidate.stored, under: Subject(type), checkedAgainst: registry)
            registration.reservedID = Int32(keys.count + 1)
            registration.owner = keys.isEmpty ? "bob" : "acme"
            for record in try registry.register(registration).records { registry.apply(record, at: registry.endOffset) }
            let key = SchemaKey(Int32(keys.count + 1))
            _ = try catalog.schema(key, in: registry)
            keys.append(key)
        }
        let areParsed = keys.map { catalog.hasParsed($0, in: registry) }
        #expect(areParsed == [true, false, false, true, true])
    }
}
