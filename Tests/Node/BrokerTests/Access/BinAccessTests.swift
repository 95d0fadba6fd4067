import Core
import Messages
import Metadata
import Testing

struct BinAccessTests {
    @Test("The bin shows a topic with Describe, purges it with Delete, and gives it back only with Create too")
    func rights() throws {
        let guarded = try GuardedNode(seed: 3)
        defer { guarded.close() }
        let node = guarded.node
        let id = try AccessCase.topicID(node)
        #expect(try node.deleteTopic("events") == .noError)
        func listed() throws -> [String] {
            let resource = made(DescribeConfigsRequest.DescribeConfigsResource()) {
                $0.resourceType = ConfigResource.Kind.bin.rawValue
            }
            let request = made(DescribeConfigsRequest()) { $0.resources = [resource] }
            return try node.ask(request, through: guarded.client).results.flatMap(\.configs).map(\.name)
        }
        func ask(_ action: BinEntry.Action, name: String = "events") throws -> ErrorCode? {
            var resource = IncrementalAlterConfigsRequest.AlterConfigsResource()
            resource.resourceType = ConfigResource.Kind.bin.rawValue
            resource.resourceName = name
            resource.configs = [made(.init()) { ($0.name, $0.value) = (id.description, action.rawValue) }]
            let request = made(IncrementalAlterConfigsRequest()) { $0.resources = [resource] }
            return try node.ask(request, through: guarded.client).responses.first?.errorCode
        }
        try node.permit(.all, on: .topic, "own", from: GuardedNode.stranger)
        #expect(try listed() == [])
        #expect(try [ask(.purge), ask(.restore)] == [.topicAuthorizationFailed, .topicAuthorizationFailed])
        #expect(try [ask(.purge, name: "own"), ask(.restore, name: "own")] == [.noError, .unknownTopicID])
        try node.permit(.delete, on: .topic, "events", from: GuardedNode.stranger)
        #expect(try guarded.settles { try listed() == [id.description] })
        #expect(try ask(.restore) == .topicAuthorizationFailed)
        try node.permit(.create, on: .topic, "events", from: GuardedNode.stranger)
        #expect(try ask(.restore) == .noError)
        #expect(try guarded.settles { try AccessCase.topicID(node) == id })
    }
}
