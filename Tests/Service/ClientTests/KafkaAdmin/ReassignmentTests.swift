import Core
import Testing

@testable import Administration
@testable import Client

@Suite("A reassignment")
struct ReassignmentTests {
    private static func name(_ index: Int, _ topic: String = "t") -> TopicPartition {
        TopicPartition(topic: topic, partition: PartitionIndex(Int32(index)))
    }

    private static func states(_ replicas: [[NodeID]]) -> [TopicPartition: DescribedPartition] {
        Dictionary(
            uniqueKeysWithValues: replicas.enumerated().map {
                (self.name($0), DescribedPartition(leader: $1[0], leaderEpoch: 0, replicas: $1, isr: $1))
            })
    }

    private static func plan(
        _ replicas: [[NodeID]], onto brokers: Set<NodeID>, zones: [NodeID: String] = [:], factor: Int? = nil,
        rebalances: Bool = true
    ) throws -> [[NodeID]] {
        try ReassignmentPlanner(brokers: brokers, zones: zones, replicationFactor: factor, rebalances: rebalances)
            .plan(self.states(replicas)).entries.map(\.replicas)
    }

    /// How often each of the brokers 0 to 3 occurs.
    private static func counts(_ brokers: some Collection<NodeID>) -> [Int] {
        [0, 1, 2, 3].map { (broker: NodeID) in brokers.count { $0 == broker } }
    }

    private static let twelve: [[NodeID]] = (0..<12).map { index in (0..<3).map { NodeID(Int32((index + $0) % 3)) } }

    @Test("fills a new broker with the fewest copies, and evens out the leaders")
    func newBroker() throws {
        let planned = try Self.plan(Self.twelve, onto: [0, 1, 2, 3])
        let added: [NodeID] = zip(planned, Self.twelve).flatMap { new, old in new.filter { !old.contains($0) } }
        #expect(Self.counts(planned.joined()) == [9, 9, 9, 9])
        #expect(Self.counts(planned.compactMap(\.first)) == [3, 3, 3, 3])
        #expect(Self.counts(added) == [0, 0, 0, 9])
    }

    @Test("takes replicas for a new broker from its own zone only")
    func zones() throws {
        let planned = try Self.plan(Self.twelve, onto: [0, 1, 2, 3], zones: [0: "a", 1: "b", 2: "c", 3: "a"])
        #expect(Self.counts(planned.joined()) == [6, 12, 12, 6])
    }

    @Test("of the replication factor keeps leaders and the other replicas")
    func replicationFactor() throws {
        let zones: [NodeID: String] = [0: "a", 1: "a", 2: "b"]
        #expect(
            try Self.plan([[0], [0]], onto: [0, 1, 2], zones: zones, factor: 2, rebalances: false) == [
                [0, 2], [0, 2],
            ])
        #expect(try Self.plan([[1, 0, 2]], onto: [0, 1, 2], zones: zones, factor: 2, rebalances: false) == [[1, 2]])
        #expect(throws: ClientError(.invalidArgument, "")) { try Self.plan([[0]], onto: [0, 1], factor: 3) }
    }

    @Test("of random partitions uses the listed brokers and as many zones as it can", arguments: 1...40)
    func random(seed: Int) throws {
        var random = SeededRandom(seed: UInt64(seed))
        let all = (0..<8).map { NodeID($0) }
        let zones = Dictionary(uniqueKeysWithValues: all.map { ($0, "\(Int.random(in: 0..<3, using: &random))") })
        let listed = Set(all.shuffled(using: &random).prefix(Int.random(in: 3...8, using: &random)))
        let before = (0..<30).map { _ in
            Array(all.shuffled(using: &random).prefix(Int.random(in: 1...3, using: &random)))
        }
        let planned = try Self.plan(before, onto: listed, zones: zones)
        let zoneCount = Set(listed.map { zones[$0] }).count
        #expect(planned.map { Set($0).intersection(listed).count } == before.map(\.count))
        #expect(planned.map { Set($0.map { zones[$0] }).count } == before.map { min($0.count, zoneCount) })
        #expect(try Self.plan(planned, onto: listed, zones: zones) == planned)
    }

    @Test("is read from Kafka's file, and written in the same form")
    func file() throws {
        let text = #"{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[2,1],"log_dirs":["any","/b"]}]}"#
        #expect(try ReassignmentPlan(try #require(JSONValue(Array(text.utf8)))).json.text == text)
    }

    @Test(
        "is not read from a file with a mistake",
        arguments: [
            "", #"{"topic":"t","partition":0}"#, #"{"topic":"t","partition":0,"replicas":[]}"#,
            #"{"topic":"t","partition":0,"replicas":[1,1]}"#, #"{"topic":"t","partition":0,"replicas":[-1]}"#,
            #"{"topic":"t","partition":0,"replicas":[4294967297]}"#,
            #"{"topic":"t","partition":2147483648,"replicas":[1]}"#,
            #"{"topic":"t","partition":0,"replicas":[1],"log_dirs":[]}"#,
            #"{"topic":"t","partition":0,"replicas":[1],"log_dirs":[""]}"#,
            #"{"topic":"t","partition":0,"replicas":[1]},{"topic":"t","partition":0,"replicas":[2]}"#,
        ])
    func mistakes(entries: String) throws {
        let json = try #require(JSONValue(Array(#"{"partitions":[\#(entries)]}"#.utf8)))
        #expect(throws: ClientError(.invalidArgument, "")) { try ReassignmentPlan(json) }
    }

    @Test("tells complete, moving, different and missing partitions apart")
    func progress() {
        var entries = (0..<6).map { ReassignmentPlan.Entry(Self.name($0), [1]) }
        entries[3].directories = [1: "/b"]
        entries[4].directories = [1: "/b/"]
        var (old, new) = (BrokerDisks(), BrokerDisks())
        old.replicas[Self.name(1)] = .init(directory: "/a", bytes: 100)
        new.replicas = [
            Self.name(1): .init(directory: "/a", bytes: 25), Self.name(3): .init(directory: "/a", bytes: 1),
            Self.name(4): .init(directory: "/b", bytes: 1),
        ]
        new.futureReplicas[Self.name(3)] = .init(directory: "/b", bytes: 0)
        let moves = [Self.name(1), Self.name(0, "other")].map {
            RunningMove($0, replicas: [1, 0], adding: [1], removing: [0])
        }
        let progress = ReassignmentProgress(
            ReassignmentPlan(entries), moves: moves, states: Self.states([[1], [1, 0], [0], [1], [1]]),
            disks: [0: old, 1: new], demoted: [])
        #expect(progress.rows.map(\.state) == [.complete, .moving, .different, .moving, .complete, .missing])
        #expect(progress.bytes == (25, 100))
        #expect(progress.otherMoveCount == 1)
    }

    @Test("the dead target of a replaced move is not an obstacle, but a dead replica that stays is")
    func replacedMove() {
        let move = RunningMove(
            TopicPartition(topic: "t", partition: 0), replicas: [0, 3, 1, 2], adding: [2, 3], removing: [1, 2])
        func obstacle(down: NodeID) -> MoveObstacle? {
            MoveObstacle(of: move, leader: 1, isr: [1], demoted: []) {
                $0 == down ? nil : .init(hasReplica: true, hasOfflineDirectory: false)
            }
        }
        #expect(obstacle(down: 2) == nil)
        #expect(obstacle(down: 0) == .brokerDown(0))
    }

    @Test("an added replica that leads alone is an obstacle until another one can follow it, or the move has ended")
    func loneLeader() {
        let partition = TopicPartition(topic: "t", partition: 0)
        let move = RunningMove(partition, replicas: [3, 5], adding: [3], removing: [5])
        var holding = BrokerDisks()
        holding.replicas[partition] = .init(directory: "/logs", bytes: 0)
        func obstacle(old: BrokerDisks?, replicas: [NodeID] = [3, 5]) -> MoveObstacle? {
            let state = DescribedPartition(leader: 3, leaderEpoch: 1, replicas: replicas, isr: [3])
            return move.examined(by: [3: holding, 5: old].compactMapValues { $0 }, state: state, demoted: []).obstacle
        }
        #expect(obstacle(old: nil) == .loneLeader)
        #expect(obstacle(old: BrokerDisks()) == .loneLeader)
        #expect(obstacle(old: holding) == nil)
        #expect(obstacle(old: BrokerDisks(), replicas: [3]) == nil)
    }
}
