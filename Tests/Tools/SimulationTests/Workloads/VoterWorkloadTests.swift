import Core
import Simulation
import TestSupport
import Testing

@Suite("Changes of the voters in simulations")
struct VoterWorkloadTests {
    @Test("brokers follow the leadership to a controller that is not among the bootstrap servers")
    func unknownController() throws {
        var shape = ClusterShape.combined(5)
        // The bootstrap servers are 3 and 1.
        shape.voterPlan = VoterPlan(initialVoters: [3, 4, 5], pause: .seconds(3600))
        try Scenario.run(shape) { s in
            _ = try s.topic("before", on: [4])
            try s.inflict(.kill(3))
            _ = try s.topic("after", on: [4])
        }
    }

    @Test("a static quorum is upgraded, voters are removed and added, and disks are replaced, without a violation")
    func changes() {
        let plan = Self.plan(.combined(4), VoterPlan(initialVoters: nil, pause: .milliseconds(50)))
        let steps = ["upgrading kraft.version", "removing voter", "adding voter", "empty disk for its metadata log"]
        var seen: Set<String> = []
        let run = SimulationRun(plan) { line in
            for step in steps where line.contains(step) {
                if line.hasSuffix("\(ErrorCode.noError)") || step == steps.last { seen.insert(step) }
            }
        }
        #expect(run.run().violation == nil)
        #expect(seen == Set(steps))
    }

    @Test(
        "stopping the next node as soon as all are ready keeps the quorum, also when disks are replaced",
        .enabled(if: isThorough))
    func rolling() {
        var shape = ClusterShape.combined(3)
        shape.nodes.append(NodeShape(id: 4, isController: false, zone: "zone-1"))
        var plan = Self.plan(shape, VoterPlan(initialVoters: [1, 2, 3], pause: .milliseconds(100)))
        plan.rolls = true
        plan.events = 20_000
        let steps = ["the operator stops node", "empty disk for its metadata log", "wrongly adding 4"]
        var counts = [0, 0, 0]
        let run = SimulationRun(plan) { line in
            for index in steps.indices where line.contains(steps[index]) { counts[index] += 1 }
        }
        #expect(run.run().violation == nil)
        #expect(counts.allSatisfy { $0 >= 2 }, "\(counts)")
    }

    /// One producer and no faults.
    private static func plan(_ shape: ClusterShape, _ voters: VoterPlan) -> SeedPlan {
        var plan = SeedPlan(seed: 1, events: 10_000)
        plan.shape = shape
        plan.shape.voterPlan = voters
        plan.rolls = false
        plan.appliesFiles = false
        plan.plan.steps = []
        plan.topics = [WorkloadTopic(name: "topic", partitionCount: 1, replicationFactor: 3, discipline: .idempotent)]
        (plan.writers, plan.writerPause, plan.readers, plan.nearbyReaders) = (1, .milliseconds(100), 0, 0)
        (plan.groupMembers, plan.transactionalClients, plan.compactedTopics, plan.dead) = ([], 0, [], [])
        (plan.adminPause, plan.zonePause, plan.reassignmentPause, plan.accessPause) = (nil, nil, nil, nil)
        return plan
    }
}
