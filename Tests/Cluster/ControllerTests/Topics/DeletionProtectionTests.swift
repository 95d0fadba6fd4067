import Controller
import Core
import Messages
import Metadata
import Testing

extension TestController {
    /// One broker with the topic `t`.
    fileprivate static func withTopic(protection: String) throws -> TestController {
        var test = try TestController()
        try test.start([1])
        _ = try test.create(
            Self.creatable("t", partitions: 1, factor: 1, configs: [(DeletionProtection.key, protection)]))
        return test
    }

    fileprivate mutating func codes(deleting names: [String], byID: Bool = false) throws -> [ErrorCode] {
        var request = DeleteTopicsRequest()
        for name in names {
            var target = DeleteTopicsRequest.DeleteTopicState()
            target.name = byID ? nil : name
            if byID { target.topicId = self.image.topic(named: name)?.id ?? TopicID.zero }
            request.topics.append(target)
        }
        return try self.run { $0.deleteTopics(request, context: $1) }.response.responses.map(\.errorCode)
    }

    /// Sends the legacy AlterConfigs for `t`.
    fileprivate mutating func codes(replacingConfigsBy key: String, _ value: String) throws -> [ErrorCode] {
        var config = AlterConfigsRequest.AlterableConfig()
        config.name = key
        config.value = value
        var resource = AlterConfigsRequest.AlterConfigsResource()
        resource.resourceType = 2
        resource.resourceName = "t"
        resource.configs = [config]
        var request = AlterConfigsRequest()
        request.resources = [resource]
        return try self.run { $0.alterConfigs(request, context: $1) }.response.responses.map(\.errorCode)
    }
}

struct DeletionProtectionTests {
    @Test("A protected topic stays, by name and by id, until its config is removed")
    func refusal() throws {
        for (value, byID) in [("true", false), (" TRUE ", true)] {
            var test = try TestController.withTopic(protection: value)
            _ = try test.create(TestController.creatable("other", partitions: 1, factor: 1))
            let refused = try test.codes(deleting: ["t", "other"], byID: byID)
            #expect(refused == [.policyViolation, .noError])
            try test.setTopic("t", DeletionProtection.key, nil)
            let deleted = try test.codes(deleting: ["t"], byID: byID)
            #expect(deleted == [.noError])
        }
    }

    @Test("AlterConfigs lifts the protection only if it names it")
    func legacyRequest() throws {
        var test = try TestController.withTopic(protection: "true")
        var codes = try test.codes(replacingConfigsBy: "retention.ms", "5")
        codes += try test.codes(deleting: ["t"])
        codes += try test.codes(replacingConfigsBy: DeletionProtection.key, "false")
        codes += try test.codes(deleting: ["t"])
        #expect(codes == [.noError, .policyViolation, .noError, .noError])
    }

    @Test("No topic gets the protection while a controller would ignore it")
    func oldController() throws {
        var test = try TestController.withTopic(protection: "false")
        var creation = CreateTopicsRequest()
        creation.topics = [
            TestController.creatable("new", partitions: 1, factor: 1, configs: [(DeletionProtection.key, "true")])
        ]
        var feature = ControllerRegistrationRequest.Feature()
        feature.name = ReleaseFeature.previousName
        var registration = ControllerRegistrationRequest()
        registration.controllerId = 101
        for expected in [ErrorCode.invalidConfig, ErrorCode.noError] {
            _ = try test.run { $0.registerController(registration, context: $1) }
            var codes = try test.codes(replacingConfigsBy: DeletionProtection.key, "true")
            codes += try test.run { $0.createTopics(creation, context: $1) }.response.topics.map(\.errorCode)
            #expect(codes == [expected, expected])
            registration.features = [feature]
        }
    }
}
