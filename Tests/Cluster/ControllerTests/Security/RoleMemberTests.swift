import Controller
import Core
import Messages
import Metadata
import Testing

@Suite struct RoleMemberTests {
    @Test("Members are stored exactly, once, and all or none") func changes() throws {
        var test = try TestController()
        let members = ["Group:\u{301} a:%2E+", "User:cafe\u{301}", "User:caf\u{E9}"]
        for member in members { #expect(try test.changeMembers([member]) == .noError) }
        let count = test.log.count
        #expect(try test.changeMembers([members[0]]) == .noError)
        for invalid in ["bob", "Role:other", "User:*", "User:"] {
            #expect(try test.changeMembers(["User:new", invalid]) == .invalidRequest)
        }
        #expect(try test.changeMembers(["User:new"], of: "a:b") == .invalidRequest)
        #expect(try test.changeMembers((2..<RoleMember.countMax).map { "User:\($0)" }) == .policyViolation)
        #expect(test.log.count == count)
        let stored = try test.replay().accessControl.members(ofRole: "ops")
        #expect(stored == members.compactMap { Principal($0) })
    }

    @Test("With a broker of Kafka, a Connect cluster can only be kept or deleted") func connectClusters() throws {
        var test = try TestController()
        let key = "apus.connect.cluster.a.password"
        try test.setDefault(key, "1")
        #expect(try test.enroll(1, with: []) == .noError)
        try test.setDefault(key, "2", expecting: .policyViolation)
        try test.setDefault(key, "1")
        try test.setDefault(key, nil)
        try test.setDefault(key, "1", expecting: .policyViolation)
    }

    @Test("Roles and brokers of Kafka exclude each other") func earlierBrokers() throws {
        var test = try TestController()
        #expect(try test.changeMembers(["User:ann"]) == .noError)
        #expect(try test.enroll(1, with: []) == .unsupportedVersion)
        #expect(try test.enroll(2, with: [ReleaseFeature.previousName]) == .noError)
        #expect(try test.changeMembers(["User:ann"], adds: false) == .noError)
        #expect(try test.enroll(1, with: []) == .noError)
        #expect(try test.changeMembers(["User:ann"]) == .policyViolation)
    }

    @Test("With sign-on, a broker of Kafka can restart during a migration, but not return after it") func signOn()
        throws
    {
        var test = try TestController()
        #expect(try test.enroll(1, with: []) == .noError)
        #expect(try test.enroll(2, with: [ReleaseFeature.previousName, RoleFeature.signOnName]) == .noError)
        #expect(try test.enroll(1, with: []) == .noError)
        #expect(test.image.kafkaRefusal != nil)
        #expect(try test.enroll(1, with: [ReleaseFeature.previousName]) == .noError)
        #expect(test.image.kafkaRefusal == nil)
        #expect(try test.enroll(1, with: []) == .unsupportedVersion)
    }
}

extension TestController {
    fileprivate mutating func changeMembers(_ members: [String], of role: String = "ops", adds: Bool = true) throws
        -> ErrorCode?
    {
        var target = IncrementalAlterConfigsRequest.AlterConfigsResource()
        target.resourceType = ConfigResource.Kind.role.rawValue
        target.resourceName = role
        for member in members {
            var config = IncrementalAlterConfigsRequest.AlterableConfig()
            config.name = member
            config.value = ""
            config.configOperation = adds ? 0 : 1
            target.configs.append(config)
        }
        var request = IncrementalAlterConfigsRequest()
        request.resources = [target]
        return try self.run { $0.alterConfigs(request, context: $1) }.response.responses.first?.errorCode
    }
}
