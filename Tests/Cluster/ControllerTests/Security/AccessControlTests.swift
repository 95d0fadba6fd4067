import Controller
import Core
import Messages
import Metadata
import Testing

@Suite struct AccessControlTests {
    private static func creation(
        _ name: String, type: Int8 = 2, pattern: Int8 = 3, principal: String = "User:bob", operation: Int8 = 3,
        permission: Int8 = 3
    ) -> CreateAclsRequest.AclCreation {
        var creation = CreateAclsRequest.AclCreation()
        creation.resourceType = type
        creation.resourceName = name
        creation.resourcePatternType = pattern
        creation.principal = principal
        creation.host = "*"
        creation.operation = operation
        creation.permissionType = permission
        return creation
    }

    private static func create(
        _ creations: [CreateAclsRequest.AclCreation], in test: inout TestController
    ) throws -> [ErrorCode] {
        var request = CreateAclsRequest()
        request.creations = creations
        return try test.run { $0.createAcls(request, context: $1) }.response.results.map(\.errorCode)
    }

    private static func filter(name: String?, pattern: Int8 = 1) -> DeleteAclsRequest.DeleteAclsFilter {
        var filter = DeleteAclsRequest.DeleteAclsFilter()
        filter.resourceTypeFilter = 1
        filter.resourceNameFilter = name
        filter.patternTypeFilter = pattern
        filter.principalFilter = nil
        filter.hostFilter = nil
        filter.operation = 1
        filter.permissionType = 1
        return filter
    }

    @Test("An entry is added once")
    func anEntryIsAddedOnce() throws {
        var test = try TestController()
        let entry = Self.creation("orders")
        #expect(try Self.create([entry, entry], in: &test) == [.noError, .noError])
        #expect(try Self.create([entry], in: &test) == [.noError])
        #expect(test.image.accessControl.entries.count == 1)
        #expect(try test.replay().accessControl == test.image.accessControl)
    }

    @Test("Each entry is judged on its own")
    func eachEntryIsJudgedOnItsOwn() throws {
        var test = try TestController()
        let errors = try Self.create(
            [
                Self.creation("orders"), Self.creation(""), Self.creation("my cluster", type: 4),
                Self.creation("kafka-cluster", type: 4), Self.creation("orders", principal: "bob"),
            ], in: &test)
        #expect(errors == [.noError, .invalidRequest, .invalidRequest, .noError, .invalidRequest])
        #expect(test.image.accessControl.entries.count == 2)
    }

    @Test("An invalid network is refused")
    func anInvalidNetworkIsRefused() throws {
        var test = try TestController()
        let creations = ["10.0.0.0/32", "10.0.0.0/33", "10.0.0/8", "::/0"].map { host in
            var creation = Self.creation("orders", permission: 2)
            creation.host = host
            return creation
        }
        #expect(try Self.create(creations, in: &test) == [.noError, .invalidRequest, .invalidRequest, .noError])
        #expect(test.image.accessControl.entries.count == 2)
    }

    @Test("A denial is refused if its host is not an address", arguments: ["db.example", ""])
    func aDenialNeedsAnAddress(host: String) throws {
        var test = try TestController()
        var (denial, grant) = (Self.creation("orders", permission: 2), Self.creation("orders", permission: 3))
        denial.host = host
        grant.host = host
        #expect(try Self.create([denial, grant], in: &test) == [.invalidRequest, .noError])
    }

    @Test("A code that is valid only in filters fails the request")
    func aCodeThatIsValidOnlyInFiltersFailsTheRequest() throws {
        for bad in [
            Self.creation("x", type: 1), Self.creation("x", pattern: 1), Self.creation("x", pattern: 2),
            Self.creation("x", operation: 1), Self.creation("x", permission: 1),
        ] {
            var test = try TestController()
            #expect(
                try Self.create([Self.creation("orders"), bad], in: &test) == [
                    .unknownServerError, .unknownServerError,
                ])
            #expect(test.image.accessControl.entries.isEmpty)
        }
    }

    @Test("Filters remove and return the matching entries")
    func filtersRemoveAndReturnTheMatchingEntries() throws {
        var test = try TestController()
        let names = ["orders", "orders-eu", "payments"]
        _ = try Self.create(names.map { Self.creation($0) } + [Self.creation("ord", pattern: 4)], in: &test)
        var request = DeleteAclsRequest()
        request.filters = [
            Self.filter(name: "orders", pattern: 2), Self.filter(name: "orders"), Self.filter(name: "x"),
        ]
        let results = try test.run { $0.deleteAcls(request, context: $1) }.response.filterResults
        #expect(results.map(\.errorCode) == [.noError, .noError, .noError])
        #expect(results.map { $0.matchingAcls.map(\.resourceName) } == [["ord", "orders"], ["orders"], []])
        #expect(Set(test.image.accessControl.entries.values.map(\.resourceName)) == ["orders-eu", "payments"])
        #expect(try test.replay().accessControl == test.image.accessControl)
    }

    @Test("A request removes no more than the limit")
    func aRequestRemovesNoMoreThanTheLimit() throws {
        var test = try TestController()
        for batch in 0..<2 {
            _ = try Self.create((0..<6000).map { Self.creation("t\(batch)-\($0)") }, in: &test)
        }
        var request = DeleteAclsRequest()
        request.filters = [Self.filter(name: nil)]
        let result = try test.run { $0.deleteAcls(request, context: $1) }.response.filterResults
        #expect(result.map(\.errorCode) == [.invalidRequest])
        #expect(test.image.accessControl.entries.count == 12_000)
    }

    @Test("Equal filters return the same up to a limit")
    func equalFiltersReturnTheSameUpToALimit() throws {
        var test = try TestController()
        _ = try Self.create((0..<6000).map { Self.creation("t\($0)") }, in: &test)
        for (count, code, left) in [(9, ErrorCode.invalidRequest, 6000), (8, .noError, 0)] {
            var request = DeleteAclsRequest()
            request.filters = Array(repeating: Self.filter(name: nil), count: count)
            let results = try test.run { $0.deleteAcls(request, context: $1) }.response.filterResults
            #expect(results.map(\.errorCode) == Array(repeating: code, count: count))
            #expect(results.allSatisfy { $0.matchingAcls.count == 6000 - left })
            #expect(test.image.accessControl.entries.count == left)
        }
    }

    /// Authorization compares bytes, so an ACL for one of these names does not apply to the other.
    @Test("Names with different bytes are different")
    func namesWithDifferentBytesAreDifferent() throws {
        let names = ["caf\u{e9}", "cafe\u{301}"]
        var test = try TestController()
        #expect(try Self.create(names.map { Self.creation($0) }, in: &test) == [.noError, .noError])
        #expect(test.image.accessControl.entries.count == 2)
        var request = DeleteAclsRequest()
        request.filters = names.map { Self.filter(name: $0) }
        let results = try test.run { $0.deleteAcls(request, context: $1) }.response.filterResults
        #expect(results.map { $0.matchingAcls.map { Array($0.resourceName.utf8) } } == names.map { [Array($0.utf8)] })
        #expect(test.image.accessControl.entries.isEmpty)
    }
}
