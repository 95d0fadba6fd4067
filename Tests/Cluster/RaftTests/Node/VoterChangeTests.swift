import Core
import Testing

@testable import Raft

@Suite("Changes of the voters")
struct VoterChangeTests {
    private static func voter(_ id: NodeID) -> Voter {
        Voter(
            key: Scene.key(id), endpoints: [QuorumEndpoint(listenerName: "CONTROLLER", host: "node-\(id)", port: 9093)])
    }

    private static func set(_ ids: NodeID...) -> VoterSet { VoterSet(members: ids.map(Self.voter)) }

    private static let wiped = ReplicaKey(id: 2, directoryID: KafkaUUID(high: 9, low: 9))

    private static func add(_ key: ReplicaKey, waits: Bool = true) -> RaftRequest {
        .changeVoters(.add(key, endpoints: Self.voter(key.id).endpoints, timeout: .seconds(30), waitsForCommit: waits))
    }

    /// A replica that was formatted with voters 1, 2 and 3, and has other voters in its configuration.
    private static func formatted(_ id: NodeID = 1, at address: NodeID? = nil, isBrokerOnly: Bool = false) -> Scene {
        var scene = Scene()
        var configuration = RaftConfiguration(local: Scene.key(id), voters: VoterSet(staticVoters: [7, 8]))
        configuration.endpoints = Self.voter(address ?? id).endpoints
        configuration.isBrokerOnly = isBrokerOnly
        scene.node = RaftNode(
            configuration: configuration, election: .initial, log: EpochHistory(), snapshotID: .zero,
            voterHistory: VoterHistory(snapshotID: .zero, voters: Self.set(1, 2, 3)), seed: 1)
        _ = scene.start()
        return scene
    }

    /// Leads epoch 1 with three flushed records, of which the last has the voters. If `isEstablished`, nodes 2 to 4
    /// have fetched them.
    private static func leader(isEstablished: Bool = true, at address: NodeID? = nil) -> Scene {
        var scene = Self.formatted(at: address)
        _ = scene.pass(.milliseconds(100))
        _ = scene.receive(.vote(.init(leaderID: nil, epoch: 0), isGranted: true), to: 1)
        let effects = scene.receive(.vote(.init(leaderID: nil, epoch: 1), isGranted: true), to: 3)
        var change = LeaderChange(
            epoch: 1, leaderID: 1, voters: Self.set(1, 2, 3).voters, grantingVoters: Self.set(1, 2).voters)
        change.initialVoters = Self.set(1, 2, 3)
        #expect(effects.contains(.appendLeaderChange(change)))
        _ = scene.append(0..<3, Self.set(1, 2, 3))
        _ = scene.flush()
        if isEstablished { for id in [2, 3, 4] as [NodeID] { _ = scene.fetch(Scene.key(id), from: 3) } }
        scene.now = scene.now + .milliseconds(1)
        return scene
    }

    /// The leader has appended node 4 as a voter at offset 3, and flushed it.
    private static func adding(waits: Bool = true) -> (Scene, answers: [ErrorCode]) {
        var scene = Self.leader()
        #expect(scene.receive(Self.add(Scene.key(4), waits: waits), id: 50) == [.send(7, to: 4, .supportedVersions)])
        #expect(scene.receive(.versions(.supported), to: 7) == [.appendVoters(Self.set(1, 2, 3, 4), isUpgrade: false)])
        let answers = (scene.append(3..<4, Self.set(1, 2, 3, 4)) + scene.flush()).answers
        return (scene, answers)
    }

    @Test("an added voter counts from the append on, and the response waits for a majority of the new set")
    func addition() {
        var (scene, answers) = Self.adding()
        #expect(answers + scene.fetch(Scene.key(2), from: 4).answers == [])
        #expect(scene.node.highWatermark == 3)
        answers = scene.fetch(Scene.key(4), from: 4).answers
        #expect(answers == [.noError])
        #expect(scene.node.highWatermark == 4)
    }

    @Test("no change begins before the previous one and a record of the leader's epoch are committed")
    func oneAtATime() {
        var early = Self.leader(isEstablished: false)
        #expect(early.receive(.changeVoters(.remove(Scene.key(3)))).answers == [.requestTimedOut])
        var probing = Self.leader()
        _ = probing.receive(Self.add(Scene.key(4)))
        #expect(probing.receive(.changeVoters(.remove(Scene.key(3)))).answers == [.requestTimedOut])
        var (uncommitted, answers) = Self.adding(waits: false)
        answers += uncommitted.receive(.changeVoters(.remove(Scene.key(3)))).answers
        #expect(answers == [.noError, .requestTimedOut])
    }

    @Test("a leader changes nothing before it has committed a record of its own epoch, even if its set is committed")
    func beforeEstablished() {
        var scene = Scene.leader()
        #expect(scene.node.upgradeKRaftVersion(id: 50, now: scene.now).answers == [.requestTimedOut])
    }

    @Test("invalid requests get Kafka's errors")
    func refusals() {
        func error(_ request: VoterRequest, _ scene: Scene = Self.leader()) -> [ErrorCode] {
            var scene = scene
            return scene.receive(.changeVoters(request)).answers
        }
        func add(_ key: ReplicaKey, _ endpoints: [QuorumEndpoint] = Self.voter(4).endpoints) -> VoterRequest {
            .add(key, endpoints: endpoints, timeout: .seconds(1), waitsForCommit: true)
        }
        var fixed = Scene.leader()
        _ = fixed.fetch(Scene.key(2), from: 1)
        #expect(error(add(Scene.key(4)), Self.formatted()) == [.notLeaderOrFollower])
        #expect(error(add(Scene.key(4)), fixed) == [.unsupportedVersion])
        #expect(error(add(ReplicaKey(id: 4))) == [.invalidRequest])
        #expect(error(add(Scene.key(4), [.init(listenerName: "OTHER", host: "a", port: 1)])) == [.invalidRequest])
        #expect(error(add(Scene.key(4), Self.voter(4).endpoints + Self.voter(5).endpoints)) == [.invalidRequest])
        #expect(error(add(Self.wiped)) == [.duplicateVoter])
        #expect(error(.remove(Self.wiped)) == [.voterNotFound])
        #expect(error(.remove(Scene.key(2)), fixed) == [.unsupportedVersion])
        #expect(error(.update(Self.voter(2), epoch: 0)) == [.fencedLeaderEpoch])
        #expect(error(.update(Self.voter(2), epoch: 2)) == [.unknownLeaderEpoch])
        #expect(error(.update(Self.voter(4), epoch: 1)) == [.voterNotFound])
        #expect(error(.update(Self.voter(2), epoch: 1)) == [.noError])
        var old = Self.voter(2)
        old.kraftVersions.max = 0
        #expect(error(.update(old, epoch: 1)) == [.invalidRequest])
    }

    @Test("a new voter must answer, support the version, and have caught up")
    func probe() {
        func probed(_ id: NodeID, _ step: (inout Scene) -> [RaftEffect]) -> [ErrorCode] {
            var scene = Self.leader()
            _ = scene.receive(Self.add(Scene.key(id)))
            return step(&scene).answers
        }
        #expect(probed(4) { $0.fail(7, .unreachable) } == [.requestTimedOut])
        #expect(probed(4) { $0.receive(.versions(.init(min: 0, max: 0)), to: 7) } == [.invalidRequest])
        #expect(probed(5) { $0.receive(.versions(.supported), to: 7) + $0.pass(.seconds(2)) } == [.requestTimedOut])
    }

    @Test(
        "an endpoint for clients, or of another node, is refused",
        arguments: [ErrorCode.mismatchedEndpointType, .rebootstrapRequired])
    func wrongEndpoint(error: ErrorCode) {
        var scene = Self.leader()
        _ = scene.receive(Self.add(Scene.key(4)))
        let response = RaftResponse.supportedVersions(.init(error: error, leaderID: nil, epoch: .unknown), .supported)
        #expect(scene.receive(response, to: 7).answers == [.invalidRequest])
    }

    @Test("an observer is not added with a directory that a newer one has replaced")
    func replacedObserver() {
        var scene = Self.leader()
        _ = scene.fetch(ReplicaKey(id: 4, directoryID: Self.wiped.directoryID), from: 3)
        _ = scene.receive(Self.add(Scene.key(4)))
        #expect(scene.receive(.versions(.supported), to: 7) == [])
        #expect(scene.pass(.seconds(2)).answers == [.requestTimedOut])
    }

    @Test("the status of a replica tells whether the quorum can count on it")
    func status() {
        #expect(Self.leader().node.status == RaftStatus(leaderID: 1, membership: .voter))
        #expect(
            Self.leader(isEstablished: false).node.status == RaftStatus(leaderID: nil, membership: .uncommitted))
        #expect(Self.leader(at: 8).node.status.membership == .moved)
        #expect(Self.formatted(4).node.status.membership == .observer)
        #expect(Self.formatted(4, isBrokerOnly: true).node.status.membership == .broker)
        #expect(Self.formatted(3, isBrokerOnly: true).node.status.membership == .withoutRole)
    }

    @Test("a follower is in contact with its leader only while that one answers")
    func contact() {
        var scene = Self.formatted(2)
        _ = scene.receive(.beginQuorumEpoch(.init(epoch: 1, leaderID: 1, voter: nil)))
        _ = scene.receive(.fetched(1, 1, .nothing), to: 1)
        #expect(scene.node.status.leaderID == 1)
        _ = scene.fail(2, .unreachable)
        for _ in 0..<100 {
            #expect(scene.node.status.leaderID == nil)
            _ = scene.pass(.milliseconds(100))
        }
    }

    @Test("the new address of a voter is recorded only if the voter answers there")
    func moved() {
        let moved = Voter(key: Scene.key(2), endpoints: Self.voter(8).endpoints)
        var scene = Self.leader()
        _ = scene.fail(5, .unreachable)
        #expect(scene.receive(.changeVoters(.update(moved, epoch: 1))) == [.send(7, to: 2, .supportedVersions)])
        #expect(scene.node.endpoint(of: 2) == moved.endpoints.first)
        var wrong = scene
        #expect(wrong.fail(7, .unreachable).answers == [.requestTimedOut])
        #expect(wrong.node.endpoint(of: 2) == Self.voter(2).endpoints.first)
        let voters = VoterSet(members: [Self.voter(1), moved, Self.voter(3)])
        #expect(scene.receive(.versions(.supported), to: 7) == [.appendVoters(voters, isUpgrade: false)])
    }

    @Test("a leader records its own new address only if it answers there, and otherwise announces the listed one")
    func movedLeader() {
        var scene = Self.leader(at: 8)
        let (listed, moved) = (Self.voter(1).endpoints, Self.voter(8).endpoints)
        #expect(scene.node.voters == Self.set(1, 2, 3) && scene.node.endpoint(of: 1) == moved.first)
        var wrong = scene
        #expect(wrong.fail(8, .unreachable).contains(.report(.silentOwnAddress(moved[0]))))
        #expect(wrong.node.endpoint(of: 1) == listed.first)
        #expect(
            wrong.pass(.seconds(2)).contains {
                if case .send(_, .none, .supportedVersions) = $0 { true } else { false }
            })
        let voters = VoterSet(members: [Voter(key: Scene.key(1), endpoints: moved), Self.voter(2), Self.voter(3)])
        #expect(scene.receive(.versions(.supported), to: 8) == [.appendVoters(voters, isUpgrade: false)])
    }

    @Test("a voter is not replaced by another directory with its node id while it still fetches")
    func twin() {
        var scene = Self.leader()
        func remove() -> [RaftEffect] {
            _ = scene.pass(.milliseconds(900))
            _ = scene.fetch(Scene.key(3), from: 3) + scene.fetch(Self.wiped, from: 3)
            return scene.receive(.changeVoters(.remove(Scene.key(2))))
        }
        #expect(remove().answers == [.requestTimedOut])
        _ = scene.pass(.milliseconds(1)) + scene.fetch(Scene.key(2), from: 3)
        #expect(remove().answers + remove().answers == [.invalidRequest, .invalidRequest])
        #expect(remove().answers == [])
        _ = scene.pass(.milliseconds(1))
        #expect(scene.fetch(Scene.key(3), from: 3).contains(.appendVoters(Self.set(1, 3), isUpgrade: false)))
    }

    @Test("a fetch that was on its way when its voter died does not let a removal pass")
    func lateFetch() {
        var scene = Self.leader()
        var effects = scene.receive(.changeVoters(.remove(Scene.key(2))))
        effects += scene.pass(.milliseconds(1)) + scene.fetch(Scene.key(3), from: 3)
        for _ in 0..<3 { effects += scene.pass(.milliseconds(900)) + scene.fetch(Scene.key(2), from: 3) }
        #expect(effects.answers == [.invalidRequest])
        #expect(!effects.contains(.appendVoters(Self.set(1, 3), isUpgrade: false)))
    }

    @Test("a voter that restarts without the controller role does not count as live")
    func withoutRole() throws {
        var broker = Self.formatted(3, isBrokerOnly: true)
        let sent = broker.pass(.seconds(5)) + broker.pass(.seconds(5))
        let keys = sent.compactMap { effect -> ReplicaKey? in
            if case .send(_, _, .fetch(let fetch)) = effect { fetch.replica } else { nil }
        }
        let key = try #require(keys.first)
        var scene = Self.leader()
        var effects = scene.receive(.changeVoters(.remove(Scene.key(2))))
        for _ in 0..<3 {
            effects += scene.pass(.milliseconds(900)) + scene.fetch(key, from: 3) + scene.fetch(Scene.key(2), from: 3)
        }
        #expect(key.id == 3 && effects.answers == [.invalidRequest])
    }

    @Test("a new disk with the id of a voter neither acknowledges records nor votes")
    func wipedDisk() {
        var leader = Self.leader(isEstablished: false)
        _ = leader.fetch(Self.wiped, from: 3)
        #expect(leader.node.highWatermark == 0)
        var voter = Self.formatted(2)
        let vote = RaftRequest.Vote(
            epoch: 1, candidate: Scene.key(1), voter: Self.wiped, logEnd: .zero, isPreVote: false)
        #expect(
            voter.receive(.vote(vote)).last
                == .respond(1, .vote(.init(error: .invalidVoterKey, leaderID: nil, epoch: 1), isGranted: false)))
    }

    @Test("a replica whose set is behind votes for an unknown candidate, and follows an unknown leader")
    func behind() {
        var scene = Self.formatted(4)
        let vote = RaftRequest.Vote(
            epoch: 1, candidate: Scene.key(5), voter: Scene.key(4), logEnd: .zero, isPreVote: false)
        #expect(
            scene.receive(.vote(vote)).contains(.respond(1, .vote(.init(leaderID: nil, epoch: 1), isGranted: true))))
        let endpoints = Self.voter(5).endpoints
        _ = scene.receive(
            .beginQuorumEpoch(.init(epoch: 1, leaderID: 5, voter: Scene.key(4), leaderEndpoints: endpoints)))
        #expect(scene.node.leaderID == 5)
        #expect(scene.node.endpoint(of: 5) == endpoints.first)
    }

    @Test("a follower uses an uncommitted set, and a truncation takes it back")
    func truncation() {
        var scene = Self.formatted(2)
        _ = scene.receive(.beginQuorumEpoch(.init(epoch: 1, leaderID: 1, voter: nil)))
        _ = scene.receive(.fetched(1, 1, .records(0..<3)), to: 1)
        _ = scene.append(0..<3, Self.set(1, 2, 3)) + scene.flush()
        _ = scene.receive(.fetched(1, 1, .records(3..<4)), to: 2)
        _ = scene.append(3..<4, Self.set(1, 3)) + scene.flush()
        #expect(scene.node.voters == Self.set(1, 3))
        _ = scene.receive(.beginQuorumEpoch(.init(epoch: 2, leaderID: 3, voter: nil)))
        _ = scene.receive(.fetched(3, 2, .divergingEpoch(OffsetAndEpoch(offset: 3, epoch: 1))), to: 4)
        #expect(scene.node.voters == Self.set(1, 2, 3))
    }

    @Test("a voter set that another one follows is committed, and is never truncated")
    func provenVoters() {
        var scene = Self.formatted(2)
        _ = scene.receive(.beginQuorumEpoch(.init(epoch: 1, leaderID: 1, voter: nil)))
        _ = scene.receive(.fetched(1, 1, .records(0..<3)), to: 1)
        _ = scene.append(0..<3, Self.set(1, 2, 3)) + scene.flush()
        _ = scene.receive(.fetched(1, 1, .records(3..<4)), to: 2)
        _ = scene.append(3..<4, Self.set(1, 3)) + scene.flush()
        _ = scene.receive(.beginQuorumEpoch(.init(epoch: 2, leaderID: 3, voter: nil)))
        _ = scene.receive(.fetched(3, 2, .divergingEpoch(OffsetAndEpoch(offset: 0, epoch: 0))), to: 4)
        #expect(scene.node.voters == Self.set(1, 3))
    }

    @Test("a leader that removes itself leads without counting itself, resigns at the commit, and stays an observer")
    func removedLeader() {
        var scene = Self.leader()
        _ = scene.receive(.changeVoters(.remove(Scene.key(1))), id: 50)
        _ = scene.fetch(Scene.key(2), from: 3) + scene.fetch(Scene.key(3), from: 3)
        _ = scene.pass(.milliseconds(1)) + scene.fetch(Scene.key(2), from: 3)
        #expect(scene.fetch(Scene.key(3), from: 3).contains(.appendVoters(Self.set(2, 3), isUpgrade: false)))
        _ = scene.append(3..<4, Self.set(2, 3)) + scene.flush() + scene.fetch(Scene.key(2), from: 4)
        #expect(scene.node.isLeader && scene.node.highWatermark == 3)
        #expect(scene.fetch(Scene.key(3), from: 4).answers == [.noError])
        #expect(scene.node.role.name == .resigned)
        for _ in 0..<20 {
            _ = scene.pass(.milliseconds(500))
            #expect(scene.node.role.name == .unattached && scene.node.epoch == 1)
        }
    }

    @Test("a voter enters the epoch of an observer that is ahead, so that the observer can follow the next leader")
    func observerAhead() {
        var scene = Self.leader()
        _ = scene.receive(
            .fetch(.init(epoch: 2, replica: Scene.key(4), position: .zero, maxWait: .zero, highWatermark: .unknown)))
        #expect(scene.node.role.name == .unattached && scene.node.epoch == 2)
    }

    @Test("a static quorum is upgraded only when all voters have reported their directories")
    func upgrade() {
        var scene = Scene.leader()
        _ = scene.fetch(Scene.key(2), from: 1)
        #expect(scene.receive(.changeVoters(.update(Self.voter(2), epoch: 1))).answers == [.noError])
        #expect(scene.node.upgradeKRaftVersion(id: 50, now: scene.now).answers == [.invalidUpdateVersion])
    }
}

extension Scene {
    /// Appends records of epoch 1, of which the last has `voters`.
    fileprivate mutating func append(_ range: Range<Offset>, _ voters: VoterSet) -> [RaftEffect] {
        self.node.appended(
            [.init(epoch: 1, baseOffset: range.lowerBound, endOffset: range.upperBound)],
            voterSets: [.init(offset: range.upperBound - 1, voters: voters)], now: self.now
        ).timeless
    }

    fileprivate mutating func fetch(_ replica: ReplicaKey, from offset: Offset) -> [RaftEffect] {
        let position = OffsetAndEpoch(offset: offset, epoch: 1)
        return self.receive(
            .fetch(.init(epoch: 1, replica: replica, position: position, maxWait: .zero, highWatermark: .unknown)))
    }
}

extension RaftResponse {
    fileprivate static func versions(_ range: KRaftVersionRange) -> RaftResponse {
        .supportedVersions(.init(leaderID: nil, epoch: .unknown), range)
    }
}

extension [RaftEffect] {
    /// The error codes of the responses to changes of the voters.
    fileprivate var answers: [ErrorCode] {
        self.compactMap { effect in
            if case .respond(_, .changeVoters(let header, _)) = effect { header.error } else { nil }
        }
    }
}
