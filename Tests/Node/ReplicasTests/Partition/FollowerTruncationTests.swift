import ApusCore
import FileSystem
import KafkaPrimitives
import KafkaRecords
import LogStorage
import Replicas
import Replication
import SimulatedStorage
import Synchronization
import Testing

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
}
