import Core
import Testing

@testable import Raft

@Suite("A static voter that began with an empty disk")
struct EmptyVoterTests {
    private static let filled = OffsetAndEpoch(offset: 20, epoch: 5)

    private static func started() -> Scene {
        var scene = Scene(election: ElectionState(epoch: 0, isCatchingUp: true))
        _ = scene.start()
        return scene
    }

    /// Follows 2 in epoch 5, and has appended 10 records of `epoch` without flushing them.
    private static func following(epoch: LeaderEpoch, highWatermark: Offset) -> Scene {
        var scene = Self.started()
        _ = scene.receive(.beginQuorumEpoch(.init(epoch: 5, leaderID: 2, voter: nil)))
        _ = scene.receive(.fetched(2, 5, highWatermark: highWatermark, .records(0..<10)), to: 1)
        _ = scene.append(epoch, 0..<10)
        return scene
    }

    private static func vote(epoch: LeaderEpoch, logEnd: OffsetAndEpoch, isPreVote: Bool = false) -> RaftRequest {
        .vote(.init(epoch: epoch, candidate: Scene.key(3), voter: nil, logEnd: logEnd, isPreVote: isPreVote))
    }

    @Test("it rejects a candidate that has records", arguments: [true, false])
    func rejects(isPreVote: Bool) {
        var scene = Self.started()
        let expected: [RaftEffect] = [
            .persist(ElectionState(epoch: 6, isCatchingUp: true)),
            .respond(1, .vote(.init(leaderID: nil, epoch: 6), isGranted: false)),
        ]
        #expect(scene.receive(Self.vote(epoch: 6, logEnd: Self.filled, isPreVote: isPreVote)) == expected)
    }

    @Test("its vote in a new cluster makes it an ordinary voter")
    func founds() {
        var scene = Self.started()
        let expected: [RaftEffect] = [
            .persist(ElectionState(epoch: 1, voted: Scene.key(3))),
            .respond(1, .vote(.init(leaderID: nil, epoch: 1), isGranted: true)),
        ]
        #expect(scene.receive(Self.vote(epoch: 1, logEnd: .zero)) == expected)
    }

    @Test("it helps no empty candidate after it has rejected one with records", arguments: [true, false])
    func joinsNoNewCluster(isPreVote: Bool) {
        var scene = Self.started()
        _ = scene.receive(Self.vote(epoch: 6, logEnd: Self.filled, isPreVote: true))
        let expected: [RaftEffect] = [.respond(1, .vote(.init(leaderID: nil, epoch: 6), isGranted: false))]
        #expect(scene.receive(Self.vote(epoch: 6, logEnd: .zero, isPreVote: isPreVote)) == expected)
    }

    @Test("it does not become a candidate after it has rejected one with records")
    func beginsNoNewCluster() {
        var scene = Self.started()
        _ = scene.receive(Self.vote(epoch: 6, logEnd: Self.filled, isPreVote: true))
        _ = scene.pass(.milliseconds(100))
        _ = scene.receive(.vote(.init(leaderID: nil, epoch: 6), isGranted: true), to: 1)
        #expect(scene.node.role.name == .prospective)
    }

    @Test("it can lead a new cluster")
    func leads() {
        var scene = Self.started()
        _ = scene.pass(.milliseconds(100))
        _ = scene.receive(.vote(.init(leaderID: nil, epoch: 0), isGranted: true), to: 1)
        _ = scene.receive(.vote(.init(leaderID: nil, epoch: 1), isGranted: true), to: 3)
        #expect(scene.node.election == ElectionState(epoch: 1, leaderID: 1, voted: Scene.key(1)))
    }

    @Test("it votes once it has flushed the committed records")
    func catchesUp() {
        var scene = Self.following(epoch: 5, highWatermark: 10)
        #expect(scene.node.status == RaftStatus(leaderID: 2, membership: .catchingUp))
        #expect(scene.flush().first == RaftEffect.persist(ElectionState(epoch: 5, leaderID: 2)))
        #expect(scene.node.status == RaftStatus(leaderID: 2, membership: .voter))
        _ = scene.receive(Self.vote(epoch: 6, logEnd: Self.filled))
        #expect(scene.node.election == ElectionState(epoch: 6, voted: Scene.key(3)))
    }

    @Test("a part of the committed records, or the high watermark of an earlier leader, is not enough")
    func staysBehind() {
        for (epoch, highWatermark) in [(5, 11), (4, 10)] as [(LeaderEpoch, Offset)] {
            var scene = Self.following(epoch: epoch, highWatermark: highWatermark)
            _ = scene.flush()
            _ = scene.receive(Self.vote(epoch: 6, logEnd: Self.filled))
            #expect(scene.node.election == ElectionState(epoch: 6, isCatchingUp: true))
        }
    }

    @Test("it does not become a candidate with a part of the records")
    func doesNotStand() {
        var log = EpochHistory()
        log.append(epoch: 4, from: 0, to: 10)
        var scene = Scene(election: ElectionState(epoch: 4, isCatchingUp: true), log: log)
        _ = scene.start()
        _ = scene.pass(.milliseconds(100))
        #expect(scene.receive(.vote(.init(leaderID: nil, epoch: 4), isGranted: true), to: 1) == [])
        #expect(scene.node.role.name == .prospective)
    }
}
