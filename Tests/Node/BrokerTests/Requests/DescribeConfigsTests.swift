import Core
import Messages
import Testing

struct DescribeConfigsTests {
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
