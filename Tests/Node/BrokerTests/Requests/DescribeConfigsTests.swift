import Core
import Messages
import Testing

struct DescribeConfigsTests {
    @Test("A topic inherits what the broker has now, and nothing of the topic that was described before it")
    func inheritance() throws {
        let node = try TestNode(seed: 33)
        try node.start()
        try #require(node.runUntilServing())
        #expect(try node.createTopic("own", ["retention.ms": "5"]) == .noError)
        #expect(try node.createTopic("plain") == .noError)
        var request = DescribeConfigsRequest()
        request.includeSynonyms = true
        request.resources = ["own", "plain"].map { name in
            var resource = DescribeConfigsRequest.DescribeConfigsResource()
            resource.resourceType = 2
            resource.resourceName = name
            resource.configurationKeys = nil
            return resource
        }
        for value in ["70000", "80000"] {
            #expect(try node.alterBroker("log.retention.ms", to: value) == .noError)
            _ = node.machine.run(for: .milliseconds(200)) { false }
            let configs = try node.ask(request).results.flatMap(\.configs)
            let retentions = configs.filter { $0.name == "retention.ms" }
            #expect(retentions.map(\.value) == ["5", value])
            #expect(retentions.map(\.configSource) == [1, 3])
            #expect(retentions.map { $0.synonyms.map(\.source) } == [[1, 3, 5], [3, 5]])
            #expect(!configs.contains { $0.name == "internal.segment.bytes" })
        }
        node.kill()
    }

    @Test("A request describes at most 5000 groups, because every name has configurations")
    func groupLimit() throws {
        let node = try TestNode(seed: 33)
        try node.start()
        try #require(node.runUntilServing())
        var request = DescribeConfigsRequest()
        request.resources = (0...5000).map { index in
            var resource = DescribeConfigsRequest.DescribeConfigsResource()
            resource.resourceType = 32
            resource.resourceName = "g\(index)"
            resource.configurationKeys = ["consumer.session.timeout.ms"]
            return resource
        }
        let results = try node.ask(request).results
        #expect(results.map(\.errorCode) == Array(repeating: .noError, count: 5000) + [.policyViolation])
        #expect(results.map(\.configs.count) == Array(repeating: 1, count: 5000) + [0])
        node.kill()
    }
}
