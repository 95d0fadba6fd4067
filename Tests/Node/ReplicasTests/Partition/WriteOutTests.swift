import Core
import Glibc
import Log
import Replication
import SimulatedStorage
import Synchronization
import System
import Testing
import Wire

@testable import Replicas

@Suite("Records on their way to the disk")
struct WriteOutTests {
    private static let time: Timestamp = 1_700_000_000_000
    private static let mebibyte = 1 << 20
    private let fileSystem = SimulatedFileSystem()

    private func leader() throws -> Partition { try Partition.leader(on: self.fileSystem, time: Self.time) }

    /// Appends a batch of about 1 MiB; what is asked of the disk, and the MiB that are in the page cache only.
    private func append(to partition: Partition) throws -> [Int] {
        var builder = RecordBatchBuilder(RecordBatchBuilder.Options())
        builder.append(timestamp: Self.time, key: nil, value: ByteSlice([UInt8](repeating: 1, count: Self.mebibyte)))
        let bytes = try #require(try builder.finish(scratch: CompressionScratch()))
        let view = try RecordBatchView(at: bytes)
        let reply = partition.append(
            LeaderBatch(header: view.header, records: view.records), requiredAcks: 1, waiter: nil,
            now: Instant(nanoseconds: 0), time: Self.time)
        #expect(reply.error == .noError)
        return [reply.writes.mustWriteOut ? 1 : 0, reply.writes.cachedByteCount / Self.mebibyte]
    }

    @Test("a write-out is asked for once for each piece, and covers what came before it began")
    func pieces() throws {
        let partition = try self.leader()
        let replies = try (1...10).map { _ in try self.append(to: partition) }
        #expect(replies == (1...10).map { [$0 == 8 ? 1 : 0, $0] })
        #expect(try partition.writeOut() == false)
        #expect(try self.append(to: partition) == [0, 1])
    }

    @Test("what waits for a piece goes on when it is written, and when it cannot be", arguments: [nil, EIO])
    func waiting(failure: Int32?) throws {
        let partition = try self.leader()
        let released = Mutex<[Int]>([])
        partition.afterWriteOut { released.withLock { $0.append(0) } }
        #expect(released.withLock(\.self) == [0], "nothing is under way")
        for _ in 1...8 { _ = try self.append(to: partition) }
        for number in 1...2 { partition.afterWriteOut { released.withLock { $0.append(number) } } }
        #expect(released.withLock(\.self) == [0])
        if let failure {
            self.fileSystem.fail(.writeOut, errno: failure)
            #expect(throws: LogError.self) { try partition.writeOut() }
        } else {
            #expect(try partition.writeOut() == false)
        }
        #expect(released.withLock(\.self) == [0, 1, 2])
    }

    @Test("a write-out leaves the block that takes the next append")
    func lastBlock() throws {
        let partition = try self.leader()
        for _ in 1...8 { _ = try self.append(to: partition) }
        let rest = partition.withState { $0.log.cachedByteCount } % self.fileSystem.cacheBlockBytes
        _ = try partition.writeOut()
        let left = partition.withState { $0.log.cachedByteCount }
        #expect(rest > 0 && left == rest)
    }

    @Test("only a follower without readers evicts what it has written out", arguments: [false, true], [false, true])
    func eviction(isLeader: Bool, hasReader: Bool) throws {
        let partition = try self.leader()
        if hasReader { _ = partition.read(at: Self.time) }
        for _ in 1...2 { _ = try self.append(to: partition) }
        if !isLeader {
            let assignment = PartitionAssignment(
                leader: 2, leaderEpoch: 2, partitionEpoch: 2, replicas: [1, 2], isr: [1, 2])
            _ = partition.apply(
                assignment, brokers: [1, 2].map { BrokerStatus(id: $0, epoch: 10) }, now: Instant(nanoseconds: 0))
        }
        _ = try partition.writeOut()
        let isCached = self.fileSystem.cachedByteCount(of: "t-0") > Self.mebibyte
        #expect(isCached == (isLeader || hasReader))
    }
}
