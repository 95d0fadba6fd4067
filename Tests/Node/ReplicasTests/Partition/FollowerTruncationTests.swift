import Core
import Replication
import SimulatedStorage
import Synchronization
import System
import Testing
import Wire

@testable import Log
@testable import Replicas

@Suite("A follower's truncation")
struct FollowerTruncationTests {
    /// Uses the partition's lock whenever the disk is waited for, as a data loop would. That traps if the lock is held.
    private final class Bystander: DiskObserver {
        let partition = Mutex<Partition?>(nil)
        let waits = Atomic(0)

        func diskWorks(_ operation: FileSystemError.Operation, bytes: Int) -> Int64 {
            if let partition = self.partition.withLock({ $0 }), partition.logStartOffset == 0 {
                self.waits.add(1, ordering: .relaxed)
            }
            return 0
        }

        func diskReturns(_ bytes: UnsafeMutableRawBufferPointer, at offset: Int, of path: String) {}
    }

    /// A former leader with three records.
    private static func follower(on disk: SimulatedFileSystem, in epoch: LeaderEpoch) throws -> Partition {
        let partition = try Partition.leader(on: disk, time: 0, replicas: [1, 2])
        let now = Instant(nanoseconds: 0)
        for _ in 0..<3 {
            var builder = RecordBatchBuilder(RecordBatchBuilder.Options())
            builder.append(timestamp: 0, key: nil, value: ByteSlice([1]))
            let view = try RecordBatchView(at: try #require(try builder.finish(scratch: CompressionScratch())))
            _ = partition.append(
                LeaderBatch(header: view.header, records: view.records), requiredAcks: 1, waiter: nil, now: now, time: 0
            )
        }
        try partition.flush()
        let assignment = PartitionAssignment(
            leader: 2, leaderEpoch: epoch, partitionEpoch: 2, replicas: [1, 2], isr: [2])
        _ = partition.apply(assignment, brokers: [], now: now)
        return partition
    }

    @Test(
        "does not hold the partition's lock while it uses the disk",
        arguments: [(.truncate(to: 1), 1), (.restart(at: 9), 9)] as [(FollowerTruncation, Offset)])
    func withoutLock(truncation: FollowerTruncation, end: Offset) throws {
        let bystander = Bystander()
        let partition = try Self.follower(on: SimulatedFileSystem(observer: bystander), in: 2)
        bystander.partition.withLock { $0 = partition }
        let progress = partition.truncate(truncation, endOffset: 3, leaderEpoch: 2)
        bystander.partition.withLock { $0 = nil }
        #expect(progress.error == .noError)
        #expect(progress.log.endOffset == end)
        let waits = bystander.waits.load(ordering: .relaxed)
        #expect(waits > 0)
    }

    @Test("sets a log from before a recovery aside when it restarts", arguments: [2, 100_002] as [LeaderEpoch])
    func restartAfterLeap(epoch: LeaderEpoch) throws {
        let disk = SimulatedFileSystem()
        let partition = try Self.follower(on: disk, in: epoch)
        #expect(partition.truncate(.restart(at: 9), endOffset: 3, leaderEpoch: epoch).error == .noError)
        let isKept = disk.files(under: "/").contains { $0.hasSuffix("_-1.set-aside") }
        #expect(isKept == (epoch > 2))
    }

    /// A follower in epoch 3 that knows that its three records are committed.
    private static func committedFollower() throws -> Partition {
        let partition = try Self.follower(on: SimulatedFileSystem(), in: 3)
        let fetched = FetchedRecords(
            leaderEpoch: 3, fetchOffset: 3, records: ByteSlice.empty, highWatermark: 3, logStartOffset: 0)
        let progress = partition.append(fetched, time: 0)
        #expect(progress.highWatermark == 3)
        return partition
    }

    @Test(
        "reports a loss in a log that is or was compacted only if the leader's log ended below the high watermark",
        arguments: [2, 3] as [Offset], [true, false])
    func compacted(leaderLogEnd: Offset, isStillCompacted: Bool) throws {
        let partition = try Self.committedFollower()
        partition.withState { state -> Void in
            if isStillCompacted {
                state.log.configuration.cleanupPolicy = .compact
            } else {
                // A crash keeps this, but not `compactedEnd`.
                state.log.compactedGapsEnd = 2
            }
        }
        let leaderEnd = EpochEndOffset(leaderEpoch: 1, endOffset: 1)
        #expect(partition.needsLeaderLogEnd(divergingAt: leaderEnd, leaderEpoch: 3))
        let progress = partition.truncate(
            divergingAt: leaderEnd, endOffset: 3, leaderEpoch: 3, election: .unknown, leaderLogEnd: leaderLogEnd,
            time: 0)
        let loss: Offset? = leaderLogEnd < 3 ? 1 : nil
        #expect(progress.log.endOffset == 1)
        #expect(progress.unreportedLoss == loss)
    }

    @Test("sets aside and reports committed records of a compacted log beyond the leader's log end")
    func beyondLeader() throws {
        let partition = try Self.committedFollower()
        partition.withState { $0.log.configuration.cleanupPolicy = .compact }
        let progress = partition.truncate(.truncate(to: 1), endOffset: 3, leaderEpoch: 3, election: LeaderEpoch.unknown)
        #expect(progress.tail != nil)
        #expect(progress.unreportedLoss == 1)
    }

    @Test(
        "makes it report possible retries of the skipped records as leader, unless later records are old",
        arguments: [0, 9] as [Offset], [true, false])
    func skippedProducers(start: Offset, isLogOld: Bool) throws {
        let partition = try Self.follower(on: SimulatedFileSystem(), in: 2)
        let progress = partition.truncate(.restart(at: start), endOffset: 3, leaderEpoch: 2, time: Timestamp(1_000_000))
        #expect(progress.error == .noError)
        let now = Instant(nanoseconds: 0)
        let assignment = PartitionAssignment(leader: 1, leaderEpoch: 3, partitionEpoch: 3, replicas: [1, 2], isr: [1])
        _ = partition.apply(assignment, brokers: [], now: now)
        func isReported(_ producer: ProducerID, sequence: SequenceNumber, created: Timestamp) throws -> Bool {
            var options = RecordBatchBuilder.Options()
            options.producerID = producer
            options.producerEpoch = 0
            options.baseSequence = sequence
            var builder = RecordBatchBuilder(options)
            builder.append(timestamp: created, key: nil, value: ByteSlice([1]))
            let view = try RecordBatchView(at: try #require(try builder.finish(scratch: CompressionScratch())))
            let batch = LeaderBatch(header: view.header, records: view.records)
            // As after the refusal that an unknown producer gets first.
            partition.expect(batch.header, time: 1_001_000)
            let reply = partition.append(batch, requiredAcks: 1, waiter: nil, now: now, time: 1_001_000)
            #expect(reply.error == .noError)
            return reply.mayBeRepeated
        }
        let firstTime: Timestamp = isLogOld ? 100_999 : 101_000
        _ = try isReported(ProducerID.none, sequence: SequenceNumber.none, created: firstTime)
        let retry = try isReported(1, sequence: 5, created: 999_000)
        let known = try isReported(1, sequence: 6, created: 999_000)
        let later = try isReported(2, sequence: 5, created: 1_000_001)
        let backfill = try isReported(3, sequence: 0, created: 100_999)
        let plain = try isReported(ProducerID.none, sequence: SequenceNumber.none, created: 999_000)
        let isPossible: Bool = start > 0 && !isLogOld
        #expect(retry == isPossible)
        #expect([known, later, backfill, plain] == [false, false, false, false])
    }
}
