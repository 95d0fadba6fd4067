import Core
import Metadata
import Testing

@testable import Controller

/// Topics that take the default replication factor gain replicas.
struct GrowthTests {
    private static func alone(_ count: Int) -> [[NodeID]] { Array(repeating: [0], count: count) }

    @Test("A topic gains its replicas while the balancer is off, the brokers share its leaders, and the balancer rests")
    func growth() throws {
        var test = try TestCluster(zones: "a", replicas: Self.alone(12))
        try test.setGrowing(true)
        #expect(test.measurements == 0)
        try test.join(1, zone: "b")
        #expect(test.partitions.flatMap(\.addingReplicas) == [1, 1, 1, 1])
        try test.finishAllMoves()
        #expect(test.partitions.allSatisfy { $0.replicas.sorted() == [0, 1] })
        for (id, zone) in [(2, "c"), (3, "c")] as [(NodeID, String)] { try test.join(id, zone: zone) }
        try test.finishAllMoves()
        #expect(test.partitions.allSatisfy { $0.replicas.count == 3 && $0.leader == $0.replicas[0] })
        #expect(test.load.leaderCounts.allSatisfy { $0 >= 2 && $0 <= 4 })
        #expect(test.notices.last == .finished && !test.machine.figures.isActing)
        let measurements = test.measurements
        try test.pass(seconds: 7200)
        #expect(test.measurements == measurements && test.moveCount == 24)
    }

    @Test("A topic with a chosen factor does not grow, and the moves that wait end with the mark")
    func chosen() throws {
        var test = try TestCluster(zones: "ab", replicas: Self.alone(6))
        #expect(test.effects == [])
        try test.setGrowing(true)
        try test.setGrowing(false)
        try test.finishAllMoves()
        try test.pass(seconds: 60)
        #expect(test.partitions.map(\.replicas.count) == [2, 2, 2, 2, 1, 1])
    }

    @Test("Nothing grows while a node runs an earlier release")
    func upgrade() throws {
        var test = try TestCluster(zones: "a", replicas: Self.alone(1))
        try test.setGrowing(true)
        test.isUpgraded = false
        try test.join(1, zone: "b")
        #expect(test.effects == [])
        test.isUpgraded = true
        try test.join(1, zone: "b")
        #expect(test.partitions.map(\.addingReplicas) == [[1]])
    }

    @Test(
        "An internal topic grows unless the file names its factor",
        arguments: [
            (InternalTopic.offsets, "", 3), (InternalTopic.offsets, "offsets.topic.replication.factor=1", 1),
            (InternalTopic.shares, "offsets.topic.replication.factor=1", 1),
            (InternalTopic.transactions, "offsets.topic.replication.factor=1", 3),
        ])
    func internalTopics(name: String, file: String, count: Int) throws {
        var test = try TestCluster(zones: "abc", replicas: Self.alone(1), topic: name, file: file)
        try test.finishAllMoves()
        #expect(test.partitions.map(\.replicas.count) == [count])
    }

    @Test("A new replica goes to another zone, and waits for a broker there")
    func zones() {
        var load = ClusterLoad(zones: "aab")
        load.add([[0]])
        load.topics[0].isGrowing = true
        #expect(load.plan().moves.map(\.text) == ["t0-0 0>2 growth"])
        load.stop(2)
        #expect(load.plan(.decommissions).moves == [])
    }

    @Test("New replicas fill a disk only up to its limit, and the plan names the others")
    func disks() {
        var load = ClusterLoad(zones: "ab")
        load.add(Self.alone(3), megabytes: [30])
        load.topics[0].isGrowing = true
        load.brokers[1].disk = DiskSpace(totalBytes: 100 * megabyte, usedBytes: 0)
        let plan = load.plan(.decommissions)
        #expect(plan.moves.map(\.text) == ["t0-0 0>1 growth", "t0-1 0>1 growth"])
        #expect(plan.obstacles == [.noRoomToGrow(count: 1, example: TopicPartition(topic: "t0", partition: 2))])
    }
}
