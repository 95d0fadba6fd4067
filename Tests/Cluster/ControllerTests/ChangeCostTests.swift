import Controller
import Core
import Messages
import Metadata
import Testing

/// Commands whose cost must not depend on the size of the metadata.
@Suite struct ChangeCostTests {
    @Test("A request can delete 5,000 ACLs by name, because each filter examines only its own")
    func deletionByName() throws {
        var test = try TestController()
        var creation = CreateAclsRequest()
        var deletion = DeleteAclsRequest()
        for index in 0..<5000 {
            var entry = CreateAclsRequest.AclCreation()
            (entry.resourceType, entry.resourcePatternType, entry.operation, entry.permissionType) = (2, 3, 3, 3)
            (entry.resourceName, entry.principal, entry.host) = ("t\(index)", "User:bob", "*")
            creation.creations.append(entry)
            var filter = DeleteAclsRequest.DeleteAclsFilter()
            (filter.resourceTypeFilter, filter.patternTypeFilter, filter.operation, filter.permissionType) = (
                2, 3, 1, 1
            )
            (filter.resourceNameFilter, filter.principalFilter, filter.hostFilter) = ("t\(index)", nil, nil)
            deletion.filters.append(filter)
        }
        try test.run { $0.createAcls(creation, context: $1) }
        let results = try test.run { $0.deleteAcls(deletion, context: $1) }.response.filterResults
        #expect(results.allSatisfy { $0.matchingAcls.count == 1 })
        #expect(test.image.accessControl.entries.isEmpty)
    }

    @Test(
        "A config of a topic whose leaders need no election starts no check of all partitions",
        arguments: [("unclean.leader.election.enable", "true"), ("apus.leader.zones", "a")])
    func topicConfig(key: String, value: String) throws {
        var test = try TestController()
        try test.start([1, 2], racks: ["a", "b"])
        try test.tick()
        try test.createTopic("t", replicas: [[1, 2]], configs: [(key, value)])
        #expect(test.controller.nextDeadline > test.now)
    }

    @Test("The limit of tokens counts those of an earlier controller, and not those that a sweep has removed")
    func tokenLimit() throws {
        var test = try TestController {
            $0.idleIntervalMax = .zero
            $0.delegationTokens = DelegationTokenLimits(
                lifetimeMax: 1000, renewalMax: 1000, sweepInterval: .seconds(60))
        }
        var image = test.image
        for index in 0..<9999 {
            let token = DelegationToken(
                owner: "User:bob", requester: "User:alice", renewers: [], issueTimestamp: test.time,
                maxTimestamp: test.time + 1_000_000, expirationTimestamp: test.time + (index < 2500 ? 5 : 1_000_000))
            try image.apply(.delegationToken(token.record(id: "\(index)")), at: image.lastOffset, epoch: test.epoch)
        }
        test.controller = Controller(
            configuration: test.controller.configuration, rules: test.rules, image: image,
            random: SeededRandom(seed: 1), now: test.now)
        func create(by name: String) throws -> ErrorCode {
            let requester = Principal(type: "User", name: name)
            return try test.run {
                $0.createDelegationToken(CreateDelegationTokenRequest(), by: requester, context: $1) { _ in [] }
            }.response.errorCode
        }
        #expect(
            try ["bob", "bob", "alice", "alice"].map(create) == [
                .noError, .policyViolation, .noError, .policyViolation,
            ])
        #expect(try test.tick(after: .seconds(60)).count == 2502)
        #expect(try ["bob", "alice"].map(create) == [.noError, .noError])
    }
}
