import Core
import Log
import SimulatedStorage
import System
import Testing
import Wire

@Suite("The empty batches of a compacted log")
struct EmptyBatchTests {
    private func fixture() throws -> LogFixture {
        var fixture = try LogFixture(SimulatedFileSystem())
        fixture.configuration.cleanupPolicy = .compact
        fixture.configuration.segmentBytes = 250
        return fixture
    }

    private func emptyOffsets(_ log: PartitionLog) throws -> [Offset] {
        try log.batches().filter { $0.header.recordCount == 0 }.map(\.header.baseOffset)
    }

    private func isPlain(_ log: PartitionLog) throws -> Bool {
        let plan = try log.planRead(from: 0, maxBytes: .max, minOneBatch: true, endOffset: log.logEndOffset)
        guard case .deferred(let read) = plan else { return true }
        return !read.readsAllHeaders
    }

    /// A batch with one record at `offset`, or its header alone.
    private func batch(_ offset: Int64, isEmpty: Bool, producer: ProducerID = .none) throws -> [UInt8] {
        let writer = BatchWriter(id: producer, sequence: SequenceNumber(Int32(offset)))
        var batch = try writer.batch([("\(offset)", "value")])
        guard isEmpty else { return BatchMaker.bytes(batch, at: Offset(offset), epoch: 0) }
        batch.header.baseOffset = Offset(offset)
        batch.header.leaderEpoch = 0
        return batch.header.withoutRecords.array
    }

    /// Every compacted segment ends with a header. That at 39 is the latest batch of its producer.
    private func withHeadersAtSegmentEnds() throws -> (LogFixture, PartitionLog) {
        let fixture = try self.fixture()
        let segments: [(Offset, [UInt8])] = [
            (0, try self.batch(9, isEmpty: true)),
            (10, try self.batch(12, isEmpty: false) + self.batch(19, isEmpty: true)),
            (20, try self.batch(29, isEmpty: true, producer: 7)), (30, try self.batch(39, isEmpty: true, producer: 7)),
            (40, try self.batch(49, isEmpty: true)), (50, try self.batch(59, isEmpty: true)),
            (60, try self.batch(69, isEmpty: false)), (70, try self.batch(70, isEmpty: false)),
        ]
        for (base, bytes) in segments { try fixture.fileSystem.replaceContents(of: fixture.path(base), with: bytes) }
        try fixture.fileSystem.replaceContents(of: "\(fixture.folder)/compacted-gaps", with: Array("0\n1\n70\n".utf8))
        let log = try fixture.open()
        log.compacted(to: 70)
        return (fixture, log)
    }

    @Test("are not left at the ends of segments, and the log survives the loss of its checkpoint")
    func hotKeys() throws {
        let fixture = try self.fixture()
        let log = try fixture.open()
        for round in 0..<60 { try log.put(["\(round % 2)": "\(round)"]) }
        try log.endSegment()
        try log.compact()
        #expect(try log.batches().map(\.header.baseOffset) == [58, 59])
        #expect(log.size < 200)
        #expect(try self.isPlain(log))
        let again = try fixture.open()
        #expect(try again.records() == log.records())
        #expect(again.logEndOffset == 60)
        #expect(log.compactedGapsEnd == 60)
        #expect(again.compactedGapsEnd == 60)
        #expect(try self.isPlain(again))
    }

    @Test("that a log already has are not read, from any offset and with any limit", arguments: [1, 100, 1 << 20])
    func stored(maxBytes: Int) throws {
        let (fixture, log) = try self.withHeadersAtSegmentEnds()
        for log in [log, try fixture.open()] {
            for offset: Int64 in 0...70 {
                let expected = ([12, 39, 69, 70] as [Offset]).first { $0 >= Offset(offset) }
                let found = try log.headers(from: Offset(offset), maxBytes: maxBytes).map(\.baseOffset)
                #expect(found == [expected].compactMap(\.self), "from \(offset)")
            }
        }
    }

    @Test("are read if nothing else leads to the end of the visible records")
    func lastVisible() throws {
        let (_, log) = try self.withHeadersAtSegmentEnds()
        #expect(try log.headers(from: 40, endOffset: 60).map(\.baseOffset) == [59])
    }

    @Test("cost nothing any more after the next compaction")
    func removed() throws {
        let (fixture, log) = try self.withHeadersAtSegmentEnds()
        #expect(try !self.isPlain(log))
        for _ in 0..<2 {
            try log.put(["a": "1"])
            try log.endSegment()
            try log.compact()
            #expect(try self.emptyOffsets(log) == [39])
            #expect(try self.isPlain(log))
        }
        #expect(try self.isPlain(fixture.open()))
    }

    @Test("that a follower has copied are not read from it either")
    func copied() throws {
        let fixture = try self.fixture()
        let log = try fixture.open()
        var bytes: [UInt8] = []
        for offset: Int64 in 0..<5 { bytes += try self.batch(offset, isEmpty: offset % 2 == 1) }
        _ = try log.appendAsFollower(ByteSlice(bytes), now: 0)
        for log in [log, try fixture.open()] { #expect(try log.batches().map(\.header.baseOffset) == [0, 2, 4]) }
    }

    @Test("are not needed by a follower to reach the end of the log, with the same producers")
    func replication() throws {
        let (_, leader) = try self.withHeadersAtSegmentEnds()
        let follower = try self.fixture().open()
        while follower.logEndOffset < leader.logEndOffset {
            let read = try leader.read(from: follower.logEndOffset, maxBytes: 100, minOneBatch: true, endOffset: 71)
            _ = try follower.appendAsFollower(try #require(try read.bytes), now: 0)
        }
        #expect(try follower.records() == leader.records())
        #expect(follower.producerStates[7]?.lastSequence == 39)
    }
}
