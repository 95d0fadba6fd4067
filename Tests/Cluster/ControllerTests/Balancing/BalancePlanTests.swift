import Core
import Messages
import Metadata
import TestSupport
import Testing

@testable import Controller

struct BalancePlanTests {
    @Test(
        "Three new brokers get half of each zone, and their share of the leaders",
        arguments: ["abcabc", "aaaaaa", "abcdef"])
    func growth(zones: String) {
        var load = ClusterLoad(zones: zones)
        load.add(rotating(12), megabytes: [100])
        let plan = load.plan()
        let after = load.applying(plan)
        #expect(plan.bytes == 1800 * megabyte)
        #expect(after.replicaCounts == [6, 6, 6, 6, 6, 6])
        #expect(after.leaderCounts == [2, 2, 2, 2, 2, 2])
        #expect(after.plan().isEmpty && after.plan().isComplete)
    }

    @Test("A new zone gets a replica of each partition that has two in one zone")
    func newZone() {
        var load = ClusterLoad(zones: "aabc")
        load.add([[0, 1, 2], [2, 0, 1]])
        #expect(load.plan().moves.map(\.text) == ["t0-0 0>3 zone-spread", "t0-1 1>3 zone-spread"])
    }

    @Test("A small new zone gets no more for each broker than the others have")
    func smallZone() {
        var load = ClusterLoad(zones: "abcabcd")
        load.add(rotating(7) + rotating(7).map { $0.map { $0 + 3 } })
        #expect(load.applying(load.plan()).replicaCounts == [6, 6, 6, 6, 6, 6, 6])
    }

    @Test("Topics with one partition are spread, too", arguments: ["aaaa", "abcd"], [Int64(0), 100])
    func smallTopics(zones: String, megabytes: Int64) {
        var load = ClusterLoad(zones: zones)
        for replicas in rotating(8) { load.add([replicas], megabytes: [megabytes]) }
        let after = load.applying(load.plan())
        #expect(after.replicaCounts == [6, 6, 6, 6])
        #expect(after.leaderCounts == [2, 2, 2, 2])
    }

    @Test("The smallest replicas move if the disks end up even enough")
    func fewestBytes() {
        var load = ClusterLoad(zones: "aa")
        load.add([[0], [0]], megabytes: [10, 5])
        load.add([[0], [1]], megabytes: [1000])
        #expect(load.plan().moves.map(\.text) == ["t0-1 0>1 topic-replicas"])
    }

    @Test("A new broker gets its share of the bytes, not only the small partitions, and little more")
    func unevenSizes() {
        var load = ClusterLoad(zones: "aa")
        load.add(Array(repeating: [0], count: 40), megabytes: Array(stride(from: 10, through: 400, by: 10)))
        let plan = load.plan()
        #expect(load.applying(plan).replicaCounts == [20, 20])
        #expect((3895 * megabyte...4100 * megabyte).contains(plan.bytes))
    }

    @Test("Disks are evened out from 10% off the mean, by exchange if the topic is even")
    func disks() {
        var load = ClusterLoad(zones: "aa")
        load.add([[0], [0], [1], [1]], megabytes: [100, 100, 20, 20])
        #expect(load.applying(load.plan()).megabytes == [120, 120])
        var near = ClusterLoad(zones: "aa")
        for (broker, size) in [(NodeID(0), Int64(100)), (0, 9), (1, 82), (1, 9)] {
            near.add([[broker]], megabytes: [size])
        }
        #expect(near.plan().isEmpty)
    }

    @Test("A decommissioned broker hands over its leaderships, and its replicas stay in their zone")
    func decommission() {
        var load = ClusterLoad(zones: "abcab")
        load.add(rotating(2))
        load.decommission([0])
        let plan = load.plan(.decommissions)
        #expect(plan.moves.map(\.text) == ["t0-0 0>3 decommission", "t0-1 0>3 decommission"])
        #expect(plan.leaderChanges.map(\.text) == ["t0-0 0>2 decommission"])
        #expect(plan.narrowed == [] && plan.obstacles == [])
    }

    @Test("Replicas stay if there is no place for them, and the plan says why")
    func stranded() {
        func obstacles(_ zones: String, _ change: (inout ClusterLoad) -> Void) -> [Obstacle] {
            var load = ClusterLoad(zones: zones)
            load.add(rotating(2), megabytes: [100])
            load.decommission([0])
            change(&load)
            return load.plan(.decommissions).obstacles
        }
        func stranded(_ cause: Obstacle.Cause, _ count: Int = 2, first: PartitionIndex = 0) -> [Obstacle] {
            [.stranded(on: 0, cause, count: count, example: TopicPartition(topic: "t0", partition: first))]
        }
        #expect(obstacles("abc") { _ in } == stranded(.tooFewBrokers))
        // Broker 4 is up, but it would put two replicas into zone b.
        #expect(obstacles("abcab") { $0.stop(3) } == stranded(.destinationsDown))
        #expect(obstacles("abca") { for broker in rotating(1)[0] { $0.stop(broker) } } == stranded(.noLeader))
        let disk = DiskSpace(totalBytes: 1000 * megabyte, usedBytes: 650 * megabyte)
        #expect(obstacles("abca") { $0.brokers[3].disk = disk } == stranded(.destinationsFull, 1, first: 1))
    }

    @Test("No goal moves a tiered replica to a broker without an object store", arguments: ["aaaa", "aabc", "abcd"])
    func objectStores(zones: String) {
        for isFull in [false, true] {
            var load = ClusterLoad(zones: zones)
            load.add(rotating(8), megabytes: [100, 10])
            load.add(rotating(8), megabytes: [10])
            (load.topics[0].needsObjectStore, load.brokers[3].hasObjectStore) = (true, false)
            if isFull { load.brokers[0].disk = DiskSpace(totalBytes: 1000 * megabyte, usedBytes: 950 * megabyte) }
            let plan = load.plan()
            #expect(Set(plan.moves.filter { $0.to == 3 }.map(\.topic)) == ["t1"])
            #expect(load.applying(plan).plan().moves.allSatisfy { $0.to != 3 || $0.topic == "t1" })
        }
    }

    @Test("A tiered replica leaves for another zone with an object store, or stays with the reason")
    func decommissionWithObjectStores() {
        var load = ClusterLoad(zones: "abcab")
        load.add(rotating(1))
        load.decommission([0])
        (load.topics[0].needsObjectStore, load.brokers[3].hasObjectStore) = (true, false)
        #expect(load.plan(.decommissions).moves.map(\.text) == ["t0-0 0>4 decommission"])
        // The controller also refuses an assignment that keeps a broker without a store.
        for broker in [4, 1] {
            var lacking = load
            lacking.brokers[broker].hasObjectStore = false
            let plan = lacking.plan(.decommissions)
            #expect(plan.moves == [])
            #expect(
                plan.obstacles == [
                    .stranded(on: 0, .noObjectStore, count: 1, example: .init(topic: "t0", partition: 0))
                ])
        }
    }

    @Test("Giving up a zone is reported")
    func narrowing() {
        var load = ClusterLoad(zones: "abcb")
        load.add(rotating(1))
        load.decommission([0])
        #expect(load.plan(.decommissions).narrowed == [TopicPartition(topic: "t0", partition: 0)])
    }

    @Test("A dead broker is rebuilt in its zone, and evening out waits for one that is only down")
    func dead() {
        var load = ClusterLoad(zones: "abcabc")
        load.add(rotating(2))
        load.stop(1)
        #expect(load.plan().isEmpty && load.plan().obstacles == [.brokersDown([1])])
        load.stop(1, isDead: true)
        #expect(load.plan(.departures).moves.map(\.text) == ["t0-0 1>4 dead-broker", "t0-1 1>4 dead-broker"])
        #expect(load.plan(.decommissions).isEmpty)
    }

    @Test(
        "Nothing is rebuilt while a zone or more than a third of the brokers is down",
        arguments: [("abcabc", [0, 3], Outage.zone("a")), ("aaaaa", [0, 3], .brokers(down: 2, of: 5))]
            as [(String, [NodeID], Outage)])
    func outage(zones: String, down: [NodeID], outage: Outage) {
        var load = ClusterLoad(zones: zones)
        load.add(rotating(6))
        for broker in down { load.stop(broker, isDead: true) }
        #expect(load.plan().isEmpty && load.plan().obstacles == [.outage(outage)])
    }

    @Test("A full disk is relieved, and the moves under way count for the receiver")
    func fullDisk() {
        var load = ClusterLoad(zones: "aa")
        load.add([[0], [0], [1], [1]], megabytes: [100, 30, 65, 65])
        load.brokers[0].disk = DiskSpace(totalBytes: 1000 * megabyte, usedBytes: 805 * megabyte)
        load.brokers[1].disk = DiskSpace(totalBytes: 1000 * megabyte, usedBytes: 700 * megabyte)
        #expect(load.plan().moves.map(\.text) == ["t0-1 0>1 full-disk"])
        load.add([[1, 0]], megabytes: [70])
        load.topics[1].partitions[0].adding = [1]
        load.topics[1].partitions[0].missingBytes = 70 * megabyte
        #expect(load.plan().moves == [] && load.plan().obstacles == [.fullDisk(0, percent: 81)])
    }

    @Test("A running reassignment counts as done and is not changed")
    func running() {
        var load = ClusterLoad(zones: "aa")
        load.add([[1, 0], [0]])
        load.topics[0].partitions[0].adding = [1]
        load.topics[0].partitions[0].removing = [0]
        #expect(load.plan().isEmpty && !load.plan().isComplete)
    }

    @Test("Cordoned brokers get nothing")
    func cordoned() {
        var load = ClusterLoad(zones: "aaaa")
        load.add(rotating(12))
        load.brokers[3].isCordoned = true
        #expect(load.plan().isEmpty)
    }

    @Test("Leaders are evened out within the preferred zones of their topic")
    func leaderZones() {
        var load = ClusterLoad(zones: "abc")
        load.add(Array(repeating: [0, 1, 2], count: 6))
        #expect(load.applying(load.plan()).leaderCounts == [2, 2, 2])
        load.topics[0].preference.drainedZones = ["c"]
        #expect(load.applying(load.plan()).leaderCounts == [3, 3, 0])
        load.topics[0].preference.zones = ["b"]
        #expect(load.plan().leaderChanges == [] && load.plan().elections.count == 6)
    }

    @Test("Leaderships shift along a chain of brokers")
    func leaderChain() {
        var load = ClusterLoad(zones: "aaa")
        load.add([[0, 1], [0, 1], [1, 2]])
        // Otherwise a replica would move.
        load.brokers[2].isCordoned = true
        load.brokers[1].isCordoned = true
        #expect(load.applying(load.plan()).leaderCounts == [1, 1, 1])
    }

    @Test("Any reported size is safe, and log directories on one volume count once")
    func reports() {
        var replica = DescribeLogDirsResponse.DescribeLogDirsPartition()
        replica.partitionSize = .max
        var topic = DescribeLogDirsResponse.DescribeLogDirsTopic()
        topic.name = "t0"
        topic.partitions = [replica]
        (replica.partitionIndex, replica.partitionSize) = (1, .min)
        topic.partitions.append(replica)
        var directory = DescribeLogDirsResponse.DescribeLogDirsResult()
        (directory.totalBytes, directory.usableBytes, directory.topics) = (100, 60, [topic])
        var response = DescribeLogDirsResponse()
        response.results = [directory, directory]
        let report = DiskReport(response)
        #expect(report.space == DiskSpace(totalBytes: 100, usedBytes: 40))
        var load = ClusterLoad(zones: "aaaa")
        load.add(rotating(2))
        load.measure([0: report, 1: report, 2: report, 3: DiskReport()])
        load.decommission([0])
        #expect(load.topics[0].partitions.map(\.bytes) == [.max, 0])
        #expect(load.plan().bytes == .max)
    }

    @Test(
        "In any cluster, one plan reaches the goals and the next is empty",
        arguments: UInt64(1)...scaled(15, thorough: 150))
    func randomClusters(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        let letters = "abcd".prefix(Int.random(in: 1...4, using: &random))
        let zones = (0..<Int.random(in: 4...10, using: &random)).compactMap { _ in letters.randomElement(using: &random)
        }
        var load = ClusterLoad(zones: String(zones))
        let old = load.brokers.map(\.id).prefix(Int.random(in: 3...zones.count, using: &random))
        for _ in 0..<Int.random(in: 1...6, using: &random) {
            let (count, factor) = (Int.random(in: 1...16, using: &random), Int.random(in: 1...3, using: &random))
            load.add(
                (0..<count).map { _ in Array(old.shuffled(using: &random).prefix(factor)) },
                megabytes: (0..<count).map { _ in
                    Int64.random(in: 0...3, using: &random) << Int.random(in: 0...8, using: &random)
                })
        }
        if Bool.random(using: &random) { load.decommission([1]) }
        let plan = load.plan()
        let after = load.applying(plan)
        #expect(plan == load.plan())
        #expect(after.plan().moves.map(\.text) == [] && after.plan().leaderChanges.map(\.text) == [])
        let staying = load.brokers.filter { !$0.isDecommissioned }
        let byZone = Dictionary(grouping: staying, by: \.zone).mapValues { $0.map(\.id) }
        for (topic, before) in zip(after.topics, load.topics) {
            for (partition, was) in zip(topic.partitions, before.partitions) {
                #expect(Set(partition.replicas).intersection(staying.map(\.id)).count == was.replicas.count)
                let counts = byZone.values.map { (held: $0.count(where: partition.replicas.contains), size: $0.count) }
                let most = counts.map(\.held).max() ?? 0
                #expect(counts.allSatisfy { $0.held + 1 >= most || $0.held == $0.size })
            }
            for brokers in byZone.values {
                let counts = brokers.map { broker in topic.partitions.count { $0.replicas.contains(broker) } }
                #expect((counts.max() ?? 0) - (counts.min() ?? 0) <= 1)
            }
        }
        // No broker both loses and gains a partition.
        for moves in Dictionary(grouping: plan.moves, by: \.id).values {
            #expect(Set(moves.flatMap { [$0.from, $0.to] }).count == 2 * moves.count)
        }
    }
}
