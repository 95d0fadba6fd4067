import Commands
import Configuration
import Metadata
import Testing

@Suite("ACLs that apus acls remove removes")
struct AclOptionsTests {
    private static func filters(_ arguments: String...) throws -> [AccessControlFilter] {
        let parsing = try CommandParser(ApusProgram.declaration).parse(["acls", "remove"] + arguments)
        guard case .run(let parsed) = parsing else { return [] }
        return try AclOptions(parsed).removalFilters()
    }

    private static func orders(_ operation: AccessOperation) -> AccessControlFilter {
        AccessControlFilter(resourceType: .topic, resourceName: "orders", patternType: .literal, operation: operation)
    }

    @Test("Without a principal, operations still narrow the choice")
    func operations() throws {
        #expect(try Self.filters("--topic", "orders", "--operation", "write") == [Self.orders(.write)])
        #expect(try Self.filters("--topic", "orders", "--consumer") == [Self.orders(.read), Self.orders(.describe)])
    }

    @Test("A resource alone means all its ACLs")
    func resource() throws {
        #expect(try Self.filters("--topic", "orders") == [Self.orders(.any)])
    }

    @Test("A host without its principal is an error", arguments: ["--allow-host", "--deny-host"])
    func hosts(option: String) {
        #expect(throws: CommandFailure.self) { try Self.filters("--topic", "orders", option, "10.0.0.1") }
    }
}
