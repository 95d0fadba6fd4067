import ControllerNode
import Core
import Log
import Messages
import Raft
import SimulatedStorage
import System
import TestSupport
import Testing

@Suite("The quorum with real logs")
struct QuorumDriverTests {
    private static func led(_ world: QuorumWorld) throws -> QuorumNode {
        try world.startAll()
        guard try world.run(for: .seconds(2), until: { world.hasConverged }) else { throw NoLeader() }
        guard let leader = world.leader else { throw NoLeader() }
        return leader
    }

    private struct NoLeader: Error {}

    @Test("three new nodes elect a leader, whose records reach all nodes and observers in order")
    func commit() throws {
        let world = QuorumWorld(voters: 3, observers: 1)
        let leader = try Self.led(world)
        #expect(leader.established == [leader.driver?.leaderEpoch])
        for _ in 0..<10 { world.append(3) }
        #expect(try world.run(for: .seconds(1)) { world.hasConverged })
        #expect(world.nodes.map(\.names) == Array(repeating: (1...30).map { "topic-\($0)" }, count: 4))
        #expect(world.nodes.map(\.leader) == Array(repeating: leader.id, count: 4))
    }

    @Test("non-atomic records are split into batches and keep their order")
    func split() throws {
        let world = QuorumWorld(voters: 1)
        let leader = try Self.led(world)
        world.append(2500, isAtomic: false)
        try world.run(for: .seconds(1))
        #expect(leader.names == (1...2500).map { "topic-\($0)" })
    }

    @Test("records that do not fit into a batch are rejected, and the leader continues")
    func unwritable() throws {
        let world = QuorumWorld()
        let leader = try Self.led(world)
        let end = leader.driver?.endOffset
        let long = QuorumNode.record(String(repeating: "a", count: 32_768))
        #expect(throws: QuorumError.self) { try leader.driver?.append([long], isAtomic: true) }
        let large = [MetadataRecord](repeating: QuorumNode.record(String(repeating: "a", count: 30_000)), count: 300)
        #expect(throws: QuorumError.self) { try leader.driver?.append(large, isAtomic: true) }
        #expect(leader.driver?.endOffset == end)
        #expect(try leader.driver?.append([QuorumNode.record("yes")], isAtomic: true) == end)
    }

    @Test("a node that cannot apply a committed record fails, and applies no later ones")
    func inconsistentRecord() throws {
        let world = QuorumWorld(voters: 1)
        let leader = try Self.led(world)
        leader.refusesRecords = true
        world.append()
        try world.run(for: .seconds(1))
        guard case .inconsistent = leader.error else {
            Issue.record("the driver has not failed")
            return
        }
        leader.refusesRecords = false
        leader.driver?.timerFired()
        try world.run(for: .seconds(1))
        #expect(leader.names.isEmpty)
    }

    @Test("a follower rejects appends")
    func followerAppends() throws {
        let world = QuorumWorld()
        let leader = try Self.led(world)
        let follower = try #require(world.nodes.first { $0.id != leader.id })
        #expect(try follower.driver?.append([QuorumNode.record("no")], isAtomic: true) == nil)
    }

    @Test("a killed leader is replaced, and catches up after its restart")
    func failover() throws {
        let world = QuorumWorld()
        let first = try Self.led(world)
        world.append(5)
        try world.run(for: .milliseconds(100))
        first.kill()
        let start = world.now
        #expect(try world.run(for: .milliseconds(300)) { world.leader?.established.isEmpty == false })
        #expect(world.now - start < .milliseconds(300))
        world.append(5)
        try first.start()
        #expect(try world.run(for: .seconds(1)) { world.hasConverged })
        #expect(world.nodes.map(\.names.count) == [10, 10, 10])
    }

    @Test("a static voter with an empty disk completes no majority until it has caught up, also after a restart")
    func emptyVoter() throws {
        let world = QuorumWorld()
        for node in world.nodes.prefix(2) { try node.start() }
        #expect(try world.run(for: .seconds(5)) { world.hasConverged })
        for node in world.nodes.prefix(2) { node.kill() }
        try world[1].start()
        for _ in 0..<2 {
            try world[3].start()
            try world.run(for: .seconds(5))
            #expect(world.nodes.allSatisfy { $0.driver?.state.isLeader != true })
            #expect(try world[3].log?.quorumState()?.isCatchingUp == true)
            world[3].kill()
        }
        for node in world.nodes.suffix(2) { try node.start() }
        #expect(try world.run(for: .seconds(5)) { world.hasConverged })
        try world.run(for: .milliseconds(100))
        let first = try #require(world.leader)
        first.kill()
        #expect(try world.run(for: .seconds(5)) { world.hasConverged })
    }

    @Test("new voters find a leader after power losses and lost messages in their first elections", arguments: [3, 5])
    func firstElections(voters: Int) throws {
        for seed in 1...scaled(5, thorough: 100) as ClosedRange<UInt64> {
            let world = QuorumWorld(voters: voters, seed: seed)
            for _ in 0..<30 {
                let node = world.nodes[Int.random(in: 0..<voters, using: &world.random)]
                let other = world.nodes[Int.random(in: 0..<voters, using: &world.random)]
                world.cuts = [[node.id, other.id]]
                if node.driver == nil { try node.start() } else { node.losePower() }
                try world.run(for: .seconds(1)) { world.nodes.contains { $0.driver?.state.isLeader == true } }
            }
            world.cuts = []
            for node in world.nodes where node.driver == nil { try node.start() }
            let hasConverged = try world.run(for: .seconds(20)) { world.hasConverged }
            #expect(hasConverged, "seed \(seed)")
        }
    }

    @Test("a leader whose disk hangs is replaced, and later drops the records that it has accepted meanwhile")
    func hungLeader() throws {
        let world = QuorumWorld()
        let first = try Self.led(world)
        first.isDiskHung = true
        world.append()
        world.append()
        let others = world.nodes.filter { $0 !== first }
        #expect(try world.run(for: .seconds(20)) { others.contains { !$0.established.isEmpty } })
        first.resumeDisk()
        #expect(try world.run(for: .seconds(20)) { first.driver?.state.isLeader == false && world.hasConverged })
        world.append()
        #expect(try world.run(for: .seconds(1)) { world.hasConverged })
        #expect(world.nodes.map(\.names) == Array(repeating: ["topic-3"], count: 3))
    }

    @Test("a leader whose timer waits for the disk resigns in an append of several batches")
    func resignsInAppend() throws {
        let world = QuorumWorld()
        let leader = try Self.led(world)
        leader.isDiskHung = true
        world.append()
        try world.run(for: .seconds(10))
        _ = try leader.driver?.append(Array(repeating: QuorumNode.record("late"), count: 1001), isAtomic: false)
        #expect(leader.driver?.state.isLeader == false)
    }

    @Test("records that are appended during a job are committed in their order")
    func appendsDuringJob() throws {
        let world = QuorumWorld()
        _ = try Self.led(world)
        world.jobDuration = .milliseconds(3)
        for _ in 0..<20 {
            world.append()
            try world.run(for: .milliseconds(1))
        }
        #expect(try world.run(for: .seconds(1)) { world.hasConverged })
        #expect(world.nodes.map(\.names) == Array(repeating: (1...20).map { "topic-\($0)" }, count: 3))
    }

    @Test("a vote is told only when it is on the disk, also to a candidate that asks again")
    func voteWaitsForDisk() throws {
        let world = QuorumWorld()
        let voter = world[1]
        try voter.start()
        try world.run(for: .milliseconds(1))
        voter.isDiskHung = true
        var request = VoteRequest()
        request.voterId = voter.id
        request.topics = [.init()]
        request.topics[0].topicName = QuorumTranslator.topicName
        request.topics[0].partitions = [.init()]
        request.topics[0].partitions[0].replicaId = 2
        request.topics[0].partitions[0].replicaEpoch = 5
        for _ in 0..<2 { _ = voter.ask(.vote(request)) }
        try world.run(for: .milliseconds(10))
        #expect(voter.answers.isEmpty)
        voter.resumeDisk()
        #expect(try world.run(for: .seconds(1)) { voter.answers.count == 2 })
        #expect(try voter.log?.quorumState()?.votedID == 2)
    }

    @Test("a cluster keeps all committed records after a complete power loss")
    func powerLoss() throws {
        let world = QuorumWorld()
        _ = try Self.led(world)
        for _ in 0..<20 { world.append(2) }
        try world.run(for: .milliseconds(200))
        let names = world.nodes.map(\.names).max { $0.count < $1.count } ?? []
        #expect(names.count == 40)
        for node in world.nodes { node.losePower() }
        try world.startAll()
        #expect(try world.run(for: .seconds(1)) { world.hasConverged })
        #expect(world.nodes[0].names == names)
    }

    @Test("a node that was down for long downloads a snapshot in parts, and the log is truncated before it")
    func snapshots() throws {
        let world = QuorumWorld { configuration in
            configuration.snapshotBytes = 200_000
            configuration.retentionBytes = 10_000
        }
        // Large enough to be sent in two parts.
        world.suffix = String(repeating: "x", count: 2000)
        let leader = try Self.led(world)
        let away = try #require(world.nodes.first { $0.id != leader.id })
        away.kill()
        for _ in 0..<80 {
            world.append(10)
            try world.run(for: .milliseconds(5))
        }
        try world.run(for: .milliseconds(50))
        let snapshot = try #require(leader.log?.latestSnapshot)
        #expect(leader.log?.snapshots == [snapshot])
        #expect(leader.log?.log.logStartOffset == snapshot.offset)
        #expect(try leader.log?.size(of: snapshot) ?? 0 > Int64(QuorumTranslator.bytesMax))
        for _ in 0..<3 {
            try world.run(for: .milliseconds(50))
            leader.driver?.housekeep()
        }
        #expect(try world.run(for: .seconds(1)) { leader.removedFiles > 0 })
        try away.start()
        #expect(try world.run(for: .seconds(5)) { world.hasConverged })
        #expect(away.loaded.count == 1)
        #expect(away.names.count == 800)

        away.losePower()
        try away.start()
        #expect(try world.run(for: .seconds(1)) { world.hasConverged })
        #expect(away.names.count == 800)
    }

    @Test("the leader describes the quorum; other nodes return the leader")
    func description() throws {
        let world = QuorumWorld(voters: 3, observers: 1)
        let leader = try Self.led(world)
        var topic = DescribeQuorumRequest.TopicData()
        topic.topicName = QuorumTranslator.topicName
        topic.partitions = [DescribeQuorumRequest.PartitionData()]
        var request = DescribeQuorumRequest()
        request.topics = [topic]
        let end = try #require(leader.driver?.endOffset)
        let answer = try #require(leader.driver?.describe(request).topics.first?.partitions.first)
        #expect(answer.errorCode == .noError)
        #expect(answer.leaderId == leader.id)
        #expect(answer.highWatermark == end)
        #expect(answer.currentVoters.map(\.replicaId) == [1, 2, 3])
        #expect(answer.currentVoters.map(\.logEndOffset) == [end, end, end])
        #expect(answer.observers.map(\.replicaId) == [4])
        let follower = try #require(world.nodes.first { $0.id != leader.id })
        let other = try #require(follower.driver?.describe(request).topics.first?.partitions.first)
        #expect(other.errorCode == .notLeaderOrFollower)
        #expect(other.leaderId == leader.id)
        topic.topicName = "another"
        request.topics = [topic]
        #expect(
            leader.driver?.describe(request).topics.first?.partitions.first?.errorCode == .unknownTopicOrPartition)
    }

    @Test("after an I/O error the node stops and neither votes nor appends")
    func failingDisk() throws {
        let world = QuorumWorld()
        let leader = try Self.led(world)
        (leader.fileSystem as? SimulatedFileSystem)?.fail(.write, errno: 5)
        world.append()
        #expect(try world.run(for: .seconds(1)) { leader.driver?.isStopped == true })
        #expect(leader.error != nil)
        #expect(try leader.driver?.append([QuorumNode.record("no")], isAtomic: true) == nil)
    }

    @Test("a node with corrupt records on disk stops and does not apply them")
    func turnedBits() throws {
        let world = QuorumWorld(voters: 3, observers: 1)
        _ = try Self.led(world)
        let observer = try #require(world.nodes.last)
        world.append(5)
        #expect(try world.run(for: .seconds(1)) { world.hasConverged })
        world.append(5)
        #expect(try world.run(for: .seconds(1)) { world.hasConverged })
        observer.kill()
        let disk = try #require(observer.fileSystem as? SimulatedFileSystem)
        try observer.start()
        // After recovery and before records are reported as committed.
        let path = "/data/\(observer.id)/__cluster_metadata-0/00000000000000000000.log"
        let size = Int(try #require(try disk.attributes(path)).size)
        disk.corrupt(path, at: size - 3)
        try world.run(for: .seconds(1)) { observer.error != nil }
        #expect(observer.error != nil)
        #expect(observer.names.allSatisfy { world.nodes[0].names.contains($0) })
    }

    /// Flips a bit in the next read that includes a byte of the log.
    private final class Misreading: DiskObserver, @unchecked Sendable {
        // Unchecked: a test is one thread.
        var position: Int?

        func diskWorks(_ operation: FileSystemError.Operation, bytes: Int) -> Int64 { 0 }

        func diskReturns(_ bytes: UnsafeMutableRawBufferPointer, at offset: Int, of path: String) {
            guard let position = self.position, path.hasSuffix(".log"), bytes.indices.contains(position - offset)
            else { return }
            bytes[position - offset] ^= 0x10
            self.position = nil
        }
    }

    @Test("a node that reads corrupt bytes once reads again, and applies all records")
    func misreadBits() throws {
        let misreading = Misreading()
        let fileSystems = (0..<3).map { _ in SimulatedFileSystem() } + [SimulatedFileSystem(observer: misreading)]
        let world = QuorumWorld(voters: 3, observers: 1, fileSystems: fileSystems)
        _ = try Self.led(world)
        let observer = try #require(world.nodes.last)
        world.append(5)
        #expect(try world.run(for: .seconds(1)) { world.hasConverged })
        observer.kill()
        try observer.start()
        // After recovery and before records are reported as committed.
        let path = "/data/\(observer.id)/__cluster_metadata-0/00000000000000000000.log"
        let size = Int(try #require(try fileSystems[3].attributes(path)).size)
        misreading.position = size - 3
        #expect(try world.run(for: .seconds(1)) { world.hasConverged })
        #expect(misreading.position == nil)
        #expect(observer.error == nil)
        #expect(observer.names == world.nodes[0].names)
    }

    @Test("with crashes, power losses and network partitions all nodes apply the same records")
    func faults() throws {
        for seed in 1...scaled(2, thorough: 25) as ClosedRange<UInt64> {
            do {
                try Self.history(seed: seed)
            } catch {
                Issue.record("seed \(seed): \(error)")
                return
            }
        }
    }

    private static func history(seed: UInt64) throws {
        let world = QuorumWorld(voters: 3, observers: 1, seed: seed) { configuration in
            configuration.snapshotBytes = 3000
            configuration.retentionBytes = 5000
            configuration.raft.fetchTimeout = .milliseconds(400)
            configuration.raft.electionTimeout = .milliseconds(200)
            configuration.raft.requestTimeout = .milliseconds(400)
        }
        try world.startAll()
        for _ in 0..<60 {
            world.jobDuration = world.latency()
            let node = world.nodes[Int.random(in: 0..<4, using: &world.random)]
            switch Int.random(in: 0..<8, using: &world.random) {
            case 0: node.driver == nil ? try node.start() : node.kill()
            case 1: node.driver == nil ? try node.start() : node.losePower()
            case 2: world.cuts = [[node.id, 1], [1, node.id], [2, node.id]]
            case 3: world.cuts = []
            case 4: node.driver.map { $0.resign(epoch: $0.leaderEpoch) }
            default: break
            }
            for _ in 0..<5 {
                world.append(Int.random(in: 1...5, using: &world.random))
                try world.run(for: .milliseconds(Int64.random(in: 0...40, using: &world.random)))
                try world.checkPrefixes()
            }
        }
        world.cuts = []
        for node in world.nodes where node.driver == nil { try node.start() }
        guard try world.run(for: .seconds(5), until: { world.hasConverged }) else {
            throw QuorumWorld.Violation(description: "no progress after the faults")
        }
        try world.checkPrefixes()
    }

    @Test("a fetch from the middle of a batch does not commit a part of it")
    func fetchWithinBatch() throws {
        let world = QuorumWorld()
        let leader = try Self.led(world)
        let driver = try #require(leader.driver)
        let others = world.nodes.filter { $0 !== leader }
        for other in others { other.kill() }
        world.append(5)
        var request = FetchRequest()
        request.replicaState.replicaId = others[0].id
        request.topics = [.init()]
        request.topics[0].topicId = TopicID(KafkaUUID(high: 0, low: 1))
        request.topics[0].partitions = [.init()]
        request.topics[0].partitions[0].currentLeaderEpoch = driver.leaderEpoch
        request.topics[0].partitions[0].lastFetchedEpoch = driver.leaderEpoch
        for (missing, committed) in [(2, 0), (0, 5)] {
            request.topics[0].partitions[0].fetchOffset = driver.endOffset - Int64(missing)
            others[0].send(.fetch(request), id: 0, to: leader.id, at: leader.endpoint)
            try world.run(for: .milliseconds(30))
            #expect(leader.names.count == committed)
        }
    }

    @Test("a request cannot use up the epochs", arguments: [(500, true), (Int32.max - 1, false)])
    func lastEpoch(epoch: Int32, isTaken: Bool) throws {
        let world = QuorumWorld()
        let leader = try Self.led(world)
        let other = try #require(world.nodes.first { $0 !== leader })
        other.kill()
        var request = VoteRequest()
        request.voterId = leader.id
        request.topics = [.init()]
        request.topics[0].topicName = "__cluster_metadata"
        request.topics[0].partitions = [.init()]
        request.topics[0].partitions[0].replicaId = other.id
        request.topics[0].partitions[0].replicaEpoch = LeaderEpoch(epoch)
        other.send(.vote(request), id: 0, to: leader.id, at: leader.endpoint)
        try world.run(for: .seconds(10))
        #expect((try #require(world.leader?.driver).leaderEpoch > 500) == isTaken)
    }
}
