import Core
import Messages
import Metadata
import Replicas
import SimulatedStorage
import System
import Testing
import Wire

@testable import Assembly
@testable import Broker
@testable import Serving

/// A broker that reads the log of its groups.
@Suite struct CoordinatorLoadingTests {
    /// Looks like nothing else in the log.
    private static let offset = Offset(0x11_2233_4455)
    private static let log = "/data/__consumer_offsets-0/00000000000000000000.log"

    private func start() throws -> TestNode {
        let test = try TestNode(
            seed: 1, properties: ["offsets.topic.num.partitions": "1", "offsets.topic.replication.factor": "1"])
        try test.start()
        #expect(test.runUntilServing())
        #expect(try test.createTopic("events") == .noError)
        return test
    }

    private func commit(_ test: TestNode) throws -> ErrorCode? {
        var question = FindCoordinatorRequest()
        question.coordinatorKeys = ["reports"]
        guard try test.ask(question).coordinators.first?.errorCode == .noError else { return .coordinatorNotAvailable }
        let topic = try #require(test.node?.metadata.image.topic(named: "events"))
        var request = AccessCase.offsetCommit(topic.id)
        request.topics[0].partitions[0].committedOffset = Self.offset
        return try test.ask(request).topics.first?.partitions.first?.errorCode
    }

    private enum Committed: Equatable {
        case refused(ErrorCode)
        case offset(Offset?)
    }

    private func committed(_ test: TestNode) throws -> Committed {
        var group = OffsetFetchRequest.OffsetFetchRequestGroup()
        group.groupId = "reports"
        group.topics = nil
        var request = OffsetFetchRequest()
        request.groups = [group]
        let answer = try #require(try test.ask(request).groups.first)
        guard answer.errorCode == .noError else { return .refused(answer.errorCode) }
        return .offset(answer.topics.first?.partitions.first?.committedOffset)
    }

    /// Asks every 100 ms, for 20 s at most.
    private func poll(_ test: TestNode, until isDone: () throws -> Bool) throws -> Bool {
        for _ in 0..<200 {
            if try isDone() { return true }
            _ = test.machine.run(for: .milliseconds(100)) { false }
        }
        return false
    }

    @Test("Offsets are served only after they were read without corruption")
    func misreadOffsets() throws {
        let test = try self.start()
        #expect(try self.poll(test) { try self.commit(test) == .noError })
        #expect(test.shutDown() == true)
        let content = try #require(test.disk.content(of: Self.log))
        let place = try #require(
            content.indices.dropLast(4).first { content[$0..<$0 + 5] == [0x11, 0x22, 0x33, 0x44, 0x55] })
        // The record is well formed with another offset too: only the checksum tells.
        test.disk.corrupt(Self.log, at: place, flipping: 1)
        try test.start()
        #expect(test.runUntilServing())
        _ = test.machine.run(for: .seconds(20)) { false }
        #expect(try self.committed(test) == .refused(.coordinatorLoadInProgress))
        // Members that keep sending heartbeats are not disturbed.
        var heartbeat = HeartbeatRequest()
        heartbeat.groupId = "reports"
        #expect(try test.ask(heartbeat).errorCode == .noError)
        var sync = SyncGroupRequest()
        sync.groupId = "reports"
        sync.protocolType = "consumer"
        sync.protocolName = "range"
        #expect(try test.ask(sync).errorCode == .rebalanceInProgress)
        test.disk.corrupt(Self.log, at: place, flipping: 1)
        #expect(try self.poll(test) { try self.committed(test) == .offset(Self.offset) })
    }

    @Test("A coordinator gives up its state in an epoch that does not continue its leadership")
    func interruptedLeadership() throws {
        let test = try self.start()
        #expect(try self.poll(test) { try self.commit(test) == .noError })
        let groups = try #require(test.node?.parts.broker?.coordinators.groups)
        let partition = try #require(groups[0]?.partition)
        groups.leadershipChanged(of: partition, isLeader: true, epoch: partition.figures.leaderEpoch + 2)
        #expect(try self.poll(test) { try self.committed(test) != .offset(Self.offset) })
    }

    @Test("An epoch that is over does not end the coordinator of the next one")
    func staleEpoch() throws {
        let test = try self.start()
        #expect(try self.poll(test) { try self.commit(test) == .noError })
        let groups = try #require(test.node?.parts.broker?.coordinators.groups)
        let partition = try #require(groups[0]?.partition)
        let epoch = partition.figures.leaderEpoch
        // The log is read for an epoch in which the partition is not led.
        let jobs = test.machine.jobCount
        groups.leadershipChanged(of: partition, isLeader: true, epoch: epoch + 1)
        #expect(test.machine.run { test.machine.jobCount > jobs })
        var steps = 0
        #expect(
            test.machine.run {
                steps += 1
                return steps > 1
            })
        // It was read, but the loop has not heard of it yet.
        groups.leadershipChanged(of: partition, isLeader: true, epoch: epoch)
        #expect(try self.poll(test) { try self.committed(test) == .offset(Self.offset) })
    }

    @Test("Offsets in an old message format are loaded")
    func oldFormat() throws {
        let test = try self.start()
        #expect(try self.poll(test) { try self.commit(test) == .noError })
        #expect(test.shutDown() == true)
        var writer = LegacyRecordsWriter(for: .init(magic: 1, firstOffset: 0, bytesMax: .max, largeMessage: .whole))
        try writer.add(ByteSlice(try #require(test.disk.content(of: Self.log))), scratch: CompressionScratch())
        try test.disk.removeIfPresent(Self.log)
        try test.disk.open(Self.log, .createNew).write(writer.finish().array, at: 0)
        try test.start()
        #expect(test.runUntilServing())
        #expect(try self.poll(test) { try self.committed(test) == .offset(Self.offset) })
    }
}
