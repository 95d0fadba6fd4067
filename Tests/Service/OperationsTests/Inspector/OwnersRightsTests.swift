import Configuration
import Core
import Testing

@testable import Metadata
@testable import Operations

@Suite struct OwnersRightsTests {
    /// The account that gets the findings of the Connect cluster `acme`.
    private func tenant(allowing allowed: [String], denying denied: [String]) throws -> String? {
        var image = MetadataImage()
        for (index, principal) in (allowed + denied).enumerated() {
            let entry = AccessControlEntry(
                resourceType: .group, resourceName: "acme", patternType: .literal, principal: principal, host: "*",
                operation: .all, permission: index < allowed.count ? .allow : .deny)
            image.accessControl.insert(entry, id: KafkaUUID(high: 1, low: UInt64(index)))
        }
        let text = """
            process.roles=controller
            node.id=1
            controller.quorum.voters=1@localhost:9094
            controller.listener.names=CONTROLLER
            listeners=CONTROLLER://localhost:9094
            log.dirs=/tmp
            """
        let rights = OwnersRights(
            image, authorizer: Authorizer(superUsers: [], allowsWithoutEntries: false),
            configuration: try BrokerConfiguration(properties: try PropertyFile.parse(text, file: "f")))
        return rights.tenant(of: ConnectCluster(name: "acme", urls: []))
    }

    @Test("The findings of connectors go to no account that is denied their group")
    func denials() throws {
        #expect(try self.tenant(allowing: ["User:acme", "User:a"], denying: ["User:other"]) == "User:acme")
        #expect(try self.tenant(allowing: ["User:acme", "User:b"], denying: ["User:acme"]) == "User:b")
        #expect(try self.tenant(allowing: ["Role:developer"], denying: []) == "User:acme")
        #expect(try self.tenant(allowing: ["Role:developer"], denying: ["User:acme.intern"]) == nil)
    }
}
