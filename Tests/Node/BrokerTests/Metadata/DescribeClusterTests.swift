import Core
import Messages
import Testing

/// An example for the test of an API: it starts a node in virtual time, sends a request, and checks the response.
struct DescribeClusterTests {
    @Test("DescribeCluster returns the cluster and its brokers")
    func brokers() throws {
        let test = try TestNode(seed: 1)
        try test.start()
        #expect(test.runUntilServing())

        let response = try test.ask(DescribeClusterRequest())
        #expect(response.errorCode == .noError)
        #expect(response.clusterId == "test-cluster")
        #expect(response.brokers.map(\.brokerId) == [1])
        #expect(response.brokers.map { "\($0.host):\($0.port)" } == ["127.0.0.1:9092"])
    }
}
