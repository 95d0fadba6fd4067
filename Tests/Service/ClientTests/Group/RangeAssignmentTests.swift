import Core
import Testing

@testable import Client

@Suite("The range assignor of a group leader")
struct RangeAssignmentTests {
    @Test("a topic that a member names twice counts once, and a missing topic is not assigned")
    func repeatedAndMissingTopics() {
        let members = [
            GroupSubscriber(memberID: "b", topics: ["t", "missing"]),
            GroupSubscriber(memberID: "a", topics: ["t", "t"]),
        ]
        let expected = [
            GroupAssignment(memberID: "a", partitions: [TopicPartition(topic: "t", partition: 0)]),
            GroupAssignment(memberID: "b", partitions: [TopicPartition(topic: "t", partition: 1)]),
        ]
        #expect(GroupAssignment.range(members, partitionCounts: ["t": 2]) == expected)
    }
}
