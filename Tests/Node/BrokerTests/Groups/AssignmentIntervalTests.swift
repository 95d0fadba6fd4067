import Core
import Testing

@Suite struct AssignmentIntervalTests {
    @Test("a dynamic assignment interval must be within the limits of the broker")
    func limits() throws {
        let node = try TestNode(seed: 1, properties: ["group.consumer.min.assignment.interval.ms": "500"])
        try node.start()
        try #require(node.runUntilServing())
        defer { node.kill() }
        let errors = try ["499", "500", "15000", "15001"].map {
            try node.alterBroker("group.consumer.assignment.interval.ms", to: $0)
        }
        #expect(errors == [.invalidRequest, .noError, .noError, .invalidRequest])
    }
}
