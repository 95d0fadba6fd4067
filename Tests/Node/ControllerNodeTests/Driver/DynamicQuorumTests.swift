import Core
import Log
import Messages
import Raft
import SimulatedStorage
import System
import Testing

@testable import ControllerNode

@Suite("A quorum whose voters change, with real logs")
struct DynamicQuorumTests {
    private static let translator = QuorumTranslator(clusterID: "cluster", listenerName: "CONTROLLER")

    /// Three static voters and two more controllers, after the upgrade of `kraft.version`.
    private static func upgraded(_ configure: (inout QuorumConfiguration) -> Void = { _ in }) throws -> QuorumWorld {
        let world = QuorumWorld(voters: 3, observers: 2, configure)
        for node in world.nodes { node.configure = { [unowned node] in $0.endpoints = [node.endpoint] } }
        try world.startAll()
        #expect(
            try world.run(for: .seconds(5)) { world.leader.map { $0.driver?.state.upgradeObstacle == nil } == true })
        #expect(try Self.answer(to: nil, in: world) == .upgrade(.noError, message: nil))
        #expect(try world.run(for: .seconds(1)) { world.hasConverged })
        return world
    }

    private static func answer(to request: QuorumRequest?, in world: QuorumWorld) throws -> QuorumResponse? {
        let leader = try #require(world.leader)
        let id = leader.ask(request)
        try world.run(for: .seconds(5)) { leader.answers[id] != nil }
        return leader.answers[id]
    }

    private static func error(of request: VoterRequest, in world: QuorumWorld) throws -> ErrorCode? {
        try Self.answer(to: Self.translator.wire(.changeVoters(request)), in: world)
            .flatMap { Self.translator.raft($0) }?.response.header.error
    }

    private static func key(_ node: QuorumNode) -> ReplicaKey {
        node.driver?.state.configuration.local ?? ReplicaKey(id: node.id)
    }

    private static func adding(_ node: QuorumNode) -> VoterRequest {
        .add(Self.key(node), endpoints: [node.endpoint], timeout: .seconds(5), waitsForCommit: true)
    }

    private static func voters(_ world: QuorumWorld) -> [[NodeID]] {
        world.nodes.compactMap { $0.driver?.state.voters.voters.map(\.id) }
    }

    @Test("the upgrade records the directories of all voters, and the quorum state gets version 1")
    func upgrade() throws {
        let world = try Self.upgraded()
        let expected = VoterSet(
            members: world.nodes.prefix(3).map { Voter(key: Self.key($0), endpoints: [$0.endpoint]) })
        #expect(world.nodes.map { $0.driver?.state.voters } == Array(repeating: expected, count: 5))
        world.leader?.kill()
        #expect(try world.run(for: .seconds(5)) { world.hasConverged })
        let leader = try #require(world.leader)
        #expect(
            try leader.log?.quorumState()
                == QuorumState(
                    leaderID: leader.id, leaderEpoch: leader.driver?.leaderEpoch ?? 0, votedID: leader.id,
                    votedDirectoryID: Self.key(leader).directoryID, voters: nil))
    }

    @Test("all voters are exchanged, and a node that was down finds the new ones through its bootstrap server")
    func exchange() throws {
        let world = try Self.upgraded()
        world[3].kill()
        #expect(try Self.error(of: .remove(.init(id: 3, directoryID: KafkaUUID(high: 8, low: 3))), in: world) != nil)
        for change in [
            Self.adding(world[4]), Self.adding(world[5]), .remove(Self.key(world[1])), .remove(Self.key(world[2])),
        ] {
            #expect(try world.run(for: .seconds(5)) { world.hasConverged })
            #expect(try Self.error(of: change, in: world) == .noError)
        }
        world[1].kill()
        world[2].kill()
        world[3].configure = { $0.bootstrapServers = [QuorumWorld.endpoint(of: 5)] }
        try world[3].start()
        #expect(try world.run(for: .seconds(20)) { world.hasConverged })
        #expect(Self.voters(world) == Array(repeating: [4, 5], count: 3))
    }

    @Test("snapshots carry the voters: a node that restarts or downloads one ignores its configured voters")
    func snapshots() throws {
        let world = try Self.upgraded {
            $0.snapshotBytes = 500
            $0.retentionBytes = 0
        }
        world[5].kill()
        #expect(try Self.error(of: Self.adding(world[4]), in: world) == .noError)
        let changedAt = try #require(world.leader?.driver?.endOffset)
        for _ in 0..<40 {
            world.append(10)
            try world.run(for: .milliseconds(10))
        }
        #expect(world.nodes.prefix(4).allSatisfy { $0.driver?.state.log.start.offset ?? 0 > changedAt })
        for node in world.nodes { node.losePower() }
        try world.startAll()
        #expect(Self.voters(world) == Array(repeating: [1, 2, 3, 4], count: 4) + [[1, 2, 3]])
        #expect(try world.run(for: .seconds(10)) { world.hasConverged })
        #expect(Self.voters(world) == Array(repeating: [1, 2, 3, 4], count: 5))
    }

    @Test("a node that has downloaded a snapshot still deletes old snapshots and records")
    func cleaningAfterDownload() throws {
        let world = try Self.upgraded {
            $0.snapshotBytes = 500
            $0.retentionBytes = 0
        }
        func work() throws {
            for _ in 0..<20 {
                world.append(10)
                try world.run(for: .milliseconds(10))
            }
            #expect(try world.run(for: .seconds(5)) { world.hasConverged })
        }
        try work()
        world[5].kill()
        try work()
        try world[5].start()
        try work()
        let downloaded = try #require(world[5].loaded.last)
        try work()
        #expect(world[5].driver?.state.log.start.offset ?? 0 > downloaded.offset)
    }

    @Test("a controller with a new disk removes its old directory and adds itself")
    func autoJoin() throws {
        let world = try Self.upgraded()
        let node = try #require(world.nodes.prefix(3).first { $0 !== world.leader })
        node.kill()
        try node.fileSystem.removeTree("/data/\(node.id)")
        let key = ReplicaKey(id: node.id, directoryID: KafkaUUID(high: 9, low: 9))
        let (endpoint, servers) = (node.endpoint, world.nodes.map(\.endpoint))
        node.configure = {
            ($0.local, $0.voters, $0.joinsVoters) = (key, VoterSet(members: []), true)
            ($0.endpoints, $0.bootstrapServers) = ([endpoint], servers)
        }
        try node.start()
        #expect(try world.run(for: .seconds(10)) { node.driver?.state.isVoter == true && world.hasConverged })
        #expect(world.leader?.driver?.state.voters.voters == world.nodes.prefix(3).map(Self.key))
    }

    @Test("voters that come back at other addresses are updated in the set, the leader too")
    func moved() throws {
        let world = try Self.upgraded()
        for node in world.nodes.prefix(3) {
            node.kill()
            node.endpoint.port += 1
            try node.start()
            #expect(
                try world.run(for: .seconds(20)) {
                    world.hasConverged && world.leader?.driver?.state.voters[node.id]?.endpoints == [node.endpoint]
                })
        }
    }

    @Test("a removal is refused if a voter that is needed afterwards has just died")
    func noLiveMajority() throws {
        let world = try Self.upgraded()
        let followers = world.nodes.prefix(3).filter { $0 !== world.leader }
        let dead = Self.key(followers[0])
        followers[0].kill()
        try world.run(for: .milliseconds(5))
        #expect(try Self.error(of: .remove(Self.key(followers[1])), in: world) == .invalidRequest)
        #expect(try Self.error(of: .remove(dead), in: world) == .noError)
    }

    @Test("a leader that alone has the record of its removal is elected again to commit it")
    func removalOnOneDisk() throws {
        let world = try Self.upgraded()
        let leader = try #require(world.leader)
        let followers = world.nodes.prefix(3).filter { $0 !== leader }
        #expect(try Self.error(of: .remove(Self.key(followers[1])), in: world) == .noError)
        _ = leader.ask(Self.translator.wire(.changeVoters(.remove(Self.key(leader)))))
        try world.run(for: .seconds(1)) { leader.driver?.state.isVoter == false }
        world.cuts = [[leader.id, followers[0].id]]
        try world.run(for: .milliseconds(10))
        leader.kill()
        world.cuts = []
        #expect(followers[0].driver?.state.voters.voters.count == 2)
        try leader.start()
        #expect(try world.run(for: .seconds(20)) { world.leader === followers[0] && world.hasConverged })
        #expect(Self.voters(world) == Array(repeating: [followers[0].id], count: 5))
    }

    @Test("a request for another cluster is refused, and one without a cluster id is not")
    func clusterID() throws {
        let world = try Self.upgraded()
        guard case .addVoter(var request) = Self.translator.wire(.changeVoters(Self.adding(world[4]))) else { return }
        var errors: [ErrorCode] = []
        for id in ["another", nil] {
            request.clusterId = id
            if case .addVoter(let answer)? = try Self.answer(to: .addVoter(request), in: world) {
                errors.append(answer.errorCode)
            }
        }
        #expect(errors == [.inconsistentClusterID, .noError])
    }
}
