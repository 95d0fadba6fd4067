import Coordination
import Core
import Testing

struct SimpleAssignmentTests {
    private static func partitions(_ counts: [Int]) -> PartitionsByTopic {
        PartitionsByTopic(
            counts.enumerated().flatMap { topic, count in
                (0..<Int32(count)).map { GroupHarness.partition($0, topic: topic) }
            })
    }

    private static func assign(
        _ partitions: PartitionsByTopic, topics: [[Int]], previous: [PartitionsByTopic] = []
    ) -> [PartitionsByTopic] {
        let members = topics.enumerated().map { index, topics in
            Assignor.Member(
                id: "\(index)", topics: topics.map(GroupHarness.topicID),
                previous: index < previous.count ? previous[index] : PartitionsByTopic())
        }
        return SimpleAssignment.assign(partitions, to: members)
    }

    @Test("Three members on two partitions get 2, 1 and 1")
    func threeOnTwo() {
        #expect(Self.assign(Self.partitions([2]), topics: [[0], [0], [0]]).map(\.count) == [2, 1, 1])
    }

    @Test("After any change, partitions have equal numbers of members, loads are even, and the result is stable")
    func rules() {
        var random = SeededRandom(seed: 1)
        var previous: [PartitionsByTopic] = []
        for _ in 0..<2000 {
            let partitions = Self.partitions([.random(in: 1...9, using: &random), .random(in: 0...5, using: &random)])
            let topics = Array(repeating: [0, 1], count: .random(in: 1...20, using: &random))
            let assigned = Self.assign(partitions, topics: topics, previous: previous.shuffled(using: &random))
            let memberCount = (topics.count + partitions.count - 1) / partitions.count
            #expect(
                assigned.flatMap(\.all).sorted() == partitions.all.flatMap { repeatElement($0, count: memberCount) })
            let least = memberCount * partitions.count / topics.count
            #expect(assigned.allSatisfy { $0.count == least || $0.count == least + 1 })
            #expect(Self.assign(partitions, topics: topics, previous: assigned) == assigned)
            previous = assigned
        }
    }

    @Test("A new member takes only its share from the others")
    func sticky() {
        let partitions = Self.partitions([100])
        var before = Self.assign(partitions, topics: [[0]])
        for count in 2...100 {
            let after = Self.assign(partitions, topics: Array(repeating: [0], count: count), previous: before)
            #expect(zip(before, after).allSatisfy { Set($0.all).isSuperset(of: $1.all) })
            before = after
        }
    }

    @Test("With different subscriptions each topic is divided among its subscribers, and remainders are spread")
    func mixed() {
        let partitions = Self.partitions([3, 3, 1, 4])
        let topics = [[0, 1], [0, 1], [2], [2], []]
        let assigned = Self.assign(partitions, topics: topics)
        #expect(assigned.map(\.count) == [3, 3, 1, 1, 0])
        #expect(assigned[2] == assigned[3])
        #expect(Self.assign(partitions, topics: topics, previous: assigned) == assigned)
    }

    @Test("Large groups are assigned", arguments: [(1000, 100_000), (1000, 999), (1000, 1)])
    func large(memberCount: Int, partitionCount: Int) {
        let assigned = Self.assign(Self.partitions([partitionCount]), topics: Array(repeating: [0], count: memberCount))
        #expect(Set(assigned.flatMap(\.all)).count == partitionCount && !assigned.contains(where: \.isEmpty))
    }
}
