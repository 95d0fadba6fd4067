import Configuration
import Controller
import Core
import Metadata
import Testing

@testable import Administration
@testable import Client

struct ScalingTests {
    /// Brokers from 0 with one letter for each zone, and one partition of 100 MB on the first three. They copy 1 MB/s.
    private static func sample(zones: String, topic: String = "t") -> ScalingSample {
        var partition = ClusterLoad.Partition(replicas: [0, 1, 2], isr: [0, 1, 2], leader: 0)
        partition.bytes = 100_000_000
        let load = ClusterLoad(
            brokers: zones.enumerated().map { .init(id: NodeID(Int32($0)), zone: "\($1)", isUp: true) },
            topics: [.init(name: topic, id: .zero, preference: LeaderPreference(), partitions: [partition])],
            decommissioned: [])
        var sample = ScalingSample(
            load: load,
            configuration: BalancerConfiguration { $0 == "apus.balancer.bytes.per.second" ? "1000000" : nil })
        for broker in load.brokers { sample.endpoints[broker.id] = BrokerEndpoint(node: broker.id, host: "h", port: 1) }
        return sample
    }

    /// The partition moves from broker 2 to broker 3.
    private static func moving(bytes: Int64 = 100_000_000, missing: Int64) -> ScalingSample {
        var sample = Self.sample(zones: "abcc")
        sample.decommissioned = [2]
        sample.load.decommission([2])
        sample.load.topics[0].partitions[0].replicas = [0, 1, 3, 2]
        sample.load.topics[0].partitions[0].adding = [3]
        sample.load.topics[0].partitions[0].removing = [2]
        sample.load.topics[0].partitions[0].bytes = bytes
        sample.load.topics[0].partitions[0].missingBytes = missing
        return sample
    }

    @Test(
        "A decommission is refused if a partition would lose a replica or a zone",
        arguments: [("abcc", nil), ("abc", "too few brokers"), ("abcb", "fewer zones")] as [(String, String?)])
    func decommission(zones: String, reason: String?) {
        let refusal = BrokerRetirement.refusal(toDecommission: [2], Self.sample(zones: zones))
        #expect(reason.map { refusal?.contains($0) == true } ?? (refusal == nil))
    }

    @Test("Only a stopped broker without replicas is unregistered")
    func unregister() {
        var sample = Self.sample(zones: "abcc", topic: "__consumer_offsets")
        #expect(BrokerRetirement.refusal(toUnregister: 3, sample) == "broker 3 is still running; stop it first")
        sample.fenced = [2, 3]
        #expect(BrokerRetirement.refusal(toUnregister: 3, sample) == nil)
        #expect(
            BrokerRetirement.refusal(toUnregister: 2, sample)
                == "broker 2 still has 1 replica(s), of __consumer_offsets; 'apus brokers decommission 2' moves them and waits"
        )
    }

    @Test("The time left comes from the limit, or from the pace if that is slower")
    func timeLeft() {
        var progress = DrainProgress(brokers: [2])
        progress.update(Self.sample(zones: "abcc"), elapsed: .zero)
        #expect(progress.timeLeft == .seconds(100) && progress.share == 0)
        progress.update(Self.moving(missing: 50_000_000), elapsed: .seconds(200))
        #expect(progress.timeLeft.map { $0.milliseconds / 1000 } == 200)
        progress.update(Self.moving(missing: 60_000_000), elapsed: .seconds(500))
        #expect(progress.timeLeft == nil && progress.problems.count == 1)
    }

    @Test(
        "A move that cannot end has an obstacle in place of an estimate",
        arguments: [
            MoveObstacle.noLeader, .brokerDown(3), .offlineDirectory(3), .missingReplica(3), .brokerDemoted(3),
        ])
    func obstacles(obstacle: MoveObstacle) {
        var sample = Self.moving(missing: 1000)
        if obstacle == .noLeader { sample.load.topics[0].partitions[0].leader = .none }
        sample.load.brokers[3].isUp = obstacle != .brokerDown(3)
        sample.load.brokers[3].hasOfflineDirectory = obstacle == .offlineDirectory(3)
        sample.load.topics[0].partitions[0].unreported = obstacle == .brokerDemoted(3) ? [] : [3]
        sample.demoted = [3]
        let sentence = "1 move(s), such as that of t-0, wait: \(obstacle)"
        let status = BalancerStatus(sample, earlier: sample)
        #expect(status.isHeldUp && status.obstacles == [sentence])
        #expect(BalancerStatus(sample).obstacles == (obstacle.mayBeBrief ? [] : [sentence]))
        var progress = DrainProgress(brokers: [2])
        progress.update(sample, elapsed: .zero)
        #expect(progress.timeLeft == nil && progress.problems == [sentence])
    }

    @Test("A demoted broker holds up a move only if the ISR can do without it")
    func demotedTarget() {
        let move = RunningMove(
            TopicPartition(topic: "t", partition: 0), replicas: [0, 2, 1], adding: [2], removing: [1])
        func obstacle(isr: [NodeID], demoted: NodeID) -> MoveObstacle? {
            MoveObstacle(of: move, leader: 0, isr: isr, demoted: [demoted]) { _ in
                .init(hasReplica: true, hasOfflineDirectory: false)
            }
        }
        #expect(obstacle(isr: [0, 1], demoted: 2) == .brokerDemoted(2))
        #expect(obstacle(isr: [0], demoted: 2) == nil)
        #expect(obstacle(isr: [0, 1], demoted: 1) == nil)
    }

    @Test("A lower replication factor waits for the replicas that stay")
    func fewerReplicas() {
        let move = RunningMove(
            TopicPartition(topic: "t", partition: 0), replicas: [0, 1, 2], adding: [], removing: [2])
        let working = MoveObstacle.Report(hasReplica: true, hasOfflineDirectory: true)
        #expect(
            MoveObstacle(of: move, leader: 0, isr: [0, 2], demoted: []) { $0 == 1 ? nil : working } == .brokerDown(1))
        #expect(MoveObstacle(of: move, leader: 0, isr: [0], demoted: []) { $0 == 2 ? nil : working } == nil)
    }

    @Test("A move is stalled if its partition grows faster than the limit", arguments: [(Int64(1), false), (3, true)])
    func stalled(megabytes: Int64, isStalled: Bool) {
        let status = BalancerStatus(
            Self.moving(bytes: (100 + megabytes) * 1_000_000, missing: 1000), earlier: Self.moving(missing: 1000),
            elapsed: .seconds(2))
        #expect(status.running.map { $0.stall != nil } == [isStalled])
    }
}
