import Controller
import Core
import Metadata
import Testing

struct BalancerMachineTests {
    private static let decommissioned = BrokerListConfig.decommissioned.rawValue
    /// Twelve partitions that are even on six brokers in the zones a, b, c, a, b, c.
    private static let even = rotating(6) + rotating(6).map { $0.map { $0 + 3 } }

    @Test("By default it does nothing, not even measure")
    func off() throws {
        var test = try TestCluster(zones: "aaa", replicas: rotating(12))
        try test.join(3, zone: "a")
        try test.fence(2)
        try test.pass(seconds: 7200)
        #expect(test.effects == [] && test.measurements == 0)
    }

    @Test("While it is off, it gets only the updates of brokers, cluster configs and reassignments")
    func updatesWhileOff() throws {
        var test = try TestCluster(zones: "aaa", replicas: [[0, 1], [1, 2]])
        let steps: [(inout TestCluster) throws -> Void] = [
            { try $0.setISR(0, to: [1]) }, { try $0.reassign(1, to: [1, 0]) }, { try $0.finishMoves() },
            { try $0.setISR(1, to: [1]) }, { try $0.fence(2) }, { try $0.set("apus.balancer.mode", "membership") },
            { try $0.setISR(0, to: [1, 0]) },
        ]
        let reached = try steps.map { step in
            let before = test.updateCount
            try step(&test)
            return test.updateCount > before
        }
        #expect(reached == [false, true, true, false, true, true, true])
    }

    @Test("New brokers are filled a minute after the last has joined, by four moves at a time from one plan")
    func join() throws {
        var test = try TestCluster(zones: "abc", replicas: rotating(24), mode: "membership")
        try test.join(3, zone: "a")
        try test.pass(seconds: 59)
        try test.join(4, zone: "b")
        try test.join(5, zone: "c")
        try test.pass(seconds: 59)
        #expect(test.effects == [.setPending([3]), .setPending([3, 4]), .setPending([3, 4, 5])])
        try test.pass(seconds: 1)
        #expect(test.partitions.flatMap(\.addingReplicas).sorted() == [3, 3, 3, 3, 4, 4, 4, 4, 5, 5, 5, 5])
        #expect(test.machine.figures.runningMoves == 12 && test.machine.figures.waitingMoves == 24)
        let measurements = test.measurements
        try test.finishAllMoves()
        #expect(test.measurements == measurements + 1 && test.moveCount == 36)
        #expect(test.load.replicaCounts == [12, 12, 12, 12, 12, 12])
        try test.pass(seconds: 30)
        #expect(test.notices.last == .finished && test.image.brokers(in: .pending) == [])
    }

    @Test("Leaders follow the replicas")
    func leaders() throws {
        var test = try TestCluster(zones: "abcabc", replicas: rotating(12), mode: "membership")
        try test.pass(seconds: 60)
        try test.finishAllMoves()
        #expect(test.load.leaderCounts == [2, 2, 2, 2, 2, 2])
        #expect(test.partitions.allSatisfy { $0.leader == $0.replicas[0] })
    }

    @Test("A broker that takes over in the middle finishes the filling")
    func takeOver() throws {
        var test = try TestCluster(zones: "aaaa", replicas: rotating(24), mode: "membership")
        try test.pass(seconds: 60)
        try test.restartBalancer()
        try test.finishAllMoves()
        try test.pass(seconds: 60)
        try test.finishAllMoves()
        #expect(test.load.replicaCounts == [18, 18, 18, 18] && test.moveCount == 18)
    }

    @Test(
        "Only the continuous mode corrects an imbalance", arguments: [("membership", [3, 1]), ("continuous", [2, 2])])
    func imbalance(mode: String, counts: [Int]) throws {
        var test = try TestCluster(zones: "aa", replicas: [[0], [0], [0], [1]], mode: mode)
        try test.pass(seconds: 600)
        try test.finishAllMoves()
        #expect(test.load.replicaCounts == counts)
    }

    @Test("A dead broker is rebuilt after 30 minutes, by the next broker if it ran the balancer")
    func death() throws {
        var test = try TestCluster(zones: "abcabc", replicas: Self.even, localID: 1, mode: "membership")
        try test.pass(seconds: 100)
        #expect(test.measurements == 0)
        try test.fence(0)
        try test.pass(seconds: 1799)
        #expect(test.moveCount == 0)
        try test.pass(seconds: 1)
        try test.finishAllMoves()
        #expect(test.load.replicaCounts == [0, 6, 6, 12, 6, 6] && test.image.brokers[0] != nil)
    }

    @Test("A rolling restart does not look like death")
    func rollingRestart() throws {
        var test = try TestCluster(zones: "abcabc", replicas: Self.even, mode: "continuous")
        for _ in 0..<2 {
            for (broker, zone) in [(NodeID(1), "b"), (2, "c"), (3, "a")] {
                try test.fence(broker)
                try test.pass(seconds: 1200)
                try test.join(broker, zone: zone)
            }
        }
        try test.pass(seconds: 120)
        #expect(test.moveCount == 0)
    }

    @Test("A lost zone is only reported, and its brokers have 30 minutes from when the first returns")
    func lostZone() throws {
        var test = try TestCluster(zones: "abcabc", replicas: Self.even, mode: "continuous")
        try test.fence(2, 5)
        try test.pass(seconds: 7200)
        #expect(test.effects == [.report(.blocked(.outage(.zone("c"))))])
        try test.join(2, zone: "c")
        try test.pass(seconds: 1799)
        #expect(test.moveCount == 0)
        try test.pass(seconds: 1)
        #expect(test.moveCount == 4)
    }

    @Test("A move that does not gain on its leader is reported as stalled, once")
    func stalled() throws {
        var test = try TestCluster(zones: "aa", replicas: [[1]])
        try test.set(Self.decommissioned, "1")
        for _ in 0..<12 {
            test.megabytes[0] += 2
            test.copied += 1
            #expect(test.machine.figures.stalledMoves == 0 || test.now > Instant(nanoseconds: 0) + .seconds(300))
            try test.pass(seconds: 30)
        }
        #expect(test.notices.dropFirst() == [.stalled(partition(0))] && test.machine.figures.stalledMoves == 1)
        test.copied = test.megabytes[0] - 1
        try test.pass(seconds: 30)
        #expect(test.machine.figures.stalledMoves == 0)
    }

    @Test("Moved replicas rest for an hour, although retention changes the sizes")
    func rest() throws {
        var test = try TestCluster(zones: "aa", replicas: [[0], [0], [1], [1]], mode: "continuous")
        test.megabytes = [100, 100, 20, 20]
        try test.pass(seconds: 60)
        try test.finishAllMoves()
        let moved = test.notices.compactMap { if case .moving(let move) = $0 { move.id.partition } else { nil } }
        #expect(moved.sorted() == [0, 2])
        // Only an exchange with a moved replica would help now.
        test.megabytes = [100, 30, 10, 30]
        try test.pass(seconds: 3590)
        #expect(test.moveCount == 2)
        try test.pass(seconds: 40)
        #expect(test.moveCount == 4)
    }

    @Test("A decommission starts at once in mode off, and moves the leaders first")
    func decommission() throws {
        var test = try TestCluster(zones: "abcb", replicas: [[1, 0, 2]])
        try test.set(Self.decommissioned, "1")
        #expect(
            test.effects.filter { if case .report = $0 { false } else { true } } == [
                .reassign([Reassignment(partition(0), to: [0, 1, 2])]), .electPreferred([partition(0)]),
                .reassign([Reassignment(partition(0), to: [0, 3, 2])]),
            ])
    }

    @Test("After a recommission no more moves start")
    func recommission() throws {
        var test = try TestCluster(zones: "abcb", replicas: rotating(12))
        try test.set(Self.decommissioned, "1")
        try test.set(Self.decommissioned, nil)
        try test.finishAllMoves()
        #expect(test.load.replicaCounts == [12, 8, 12, 4])
    }

    @Test("The reassignment of an operator is waited for")
    func operatorFirst() throws {
        var test = try TestCluster(zones: "aaaaa", replicas: [[0, 1, 2]])
        try test.reassign(0, to: [0, 1, 3])
        try test.set(Self.decommissioned, "1")
        try test.pass(seconds: 60)
        #expect(test.moveCount == 0)
        try test.finishMoves()
        try test.pass(seconds: 30)
        try test.finishAllMoves()
        #expect(test.partitions.map(\.replicas) == [[0, 2, 3]])
    }

    @Test("A move to a broker that has died is cancelled and made again")
    func deadDestination() throws {
        var test = try TestCluster(zones: "aaaaa", replicas: [[0, 1, 2]], mode: "membership")
        try test.set(Self.decommissioned, "1")
        try test.fence(3)
        try test.pass(seconds: 1800)
        #expect(test.notices.contains(.cancelling(partition(0))))
        #expect(test.partitions.map(\.addingReplicas) == [[4]])
    }

    @Test(
        "In every mode, a decommission gets another target once its own has been down for a minute",
        arguments: ["off", "membership"])
    func redirection(mode: String) throws {
        var test = try TestCluster(zones: "aaaaa", replicas: [[0, 1, 2]], mode: mode)
        try test.set(Self.decommissioned, "1")
        try test.fence(3)
        try test.pass(seconds: 59)
        #expect(test.partitions.map(\.addingReplicas) == [[3]])
        try test.pass(seconds: 2)
        #expect(test.partitions.map(\.addingReplicas) == [[4]])
    }

    @Test(
        "A decommission keeps what its target has copied if no other broker can take the replica",
        arguments: ["abcb", "abcba"])
    func noOtherTarget(zones: String) throws {
        var test = try TestCluster(zones: zones, replicas: [[0, 1, 2]])
        try test.set(Self.decommissioned, "1")
        try test.fence(3)
        try test.pass(seconds: 7200)
        #expect(test.partitions.map(\.addingReplicas) == [[3]] && !test.notices.contains(.cancelling(partition(0))))
    }

    @Test(
        "A move is not cancelled if that would delete an in-sync replica while an earlier one is behind",
        arguments: [([4], false), ([4, 2], false), ([1, 2, 4], true)] as [(isr: [NodeID], isCancelled: Bool)],
        ["off", "membership"])
    func neededReplica(move: (isr: [NodeID], isCancelled: Bool), mode: String) throws {
        var test = try TestCluster(zones: "aaaaaa", replicas: [[1, 2]], mode: mode)
        try test.reassign(0, to: [4, 5])
        try test.setISR(0, to: move.isr)
        try test.set(Self.decommissioned, "1")
        try test.fence(5)
        try test.pass(seconds: 7200)
        #expect(test.notices.contains(.cancelling(partition(0))) == move.isCancelled)
    }

    @Test("Two unregistered brokers leave a partition together")
    func unregistered() throws {
        var test = try TestCluster(zones: "aaaaa", replicas: [[0, 1, 2]])
        try test.fence(1, 2, unregisters: true)
        try test.set(Self.decommissioned, "1,2")
        try test.finishAllMoves()
        #expect(test.partitions.map(\.replicas) == [[0, 3, 4]])
    }

    @Test("After a failure it pauses, and one refused partition does not hold up the others")
    func failures() throws {
        var test = try TestCluster(zones: "aaa", replicas: Array(repeating: [0, 1], count: 8))
        test.outcomes = [.failed, .done(refused: [partition(0)])]
        try test.set(Self.decommissioned, "1")
        #expect(test.moving == [])
        try test.pass(seconds: 2)
        #expect(test.moving == [1, 2, 3])
        try test.pass(seconds: 2)
        #expect(test.moving == [1, 2, 3, 4])
        try test.finishAllMoves()
        #expect(test.load.replicaCounts == [8, 0, 8])
    }
}
