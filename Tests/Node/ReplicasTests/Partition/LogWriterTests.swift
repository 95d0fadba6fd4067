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

extension Partition {
    fileprivate var keptByteCount: Int { self.withState { $0.log.keptByteCount } }
}

@Suite("The writer of a disk")
struct LogWriterTests {
    /// Keeps the work of a pool until `run`.
    private final class Host: VirtualHost {
        private struct Job { let work: @Sendable () -> Void }

        let now = Instant(nanoseconds: 0)
        let wallClock: Timestamp = 1_700_000_000_000
        private let jobs = Mutex<[Job]>([])

        func wake(_ loop: EventLoop) {}
        func nextSeed() -> UInt64 { 1 }

        func submit(_ work: @escaping @Sendable () -> Void) -> Bool {
            self.jobs.withLock { $0.append(Job(work: work)) }
            return true
        }

        func run() {
            while let job = self.jobs.withLock({ $0.isEmpty ? nil : $0.removeFirst() }) { job.work() }
        }
    }

    private let host = Host()
    private let writer: LogWriter

    init() {
        let pool = BlockingPool(host: self.host)
        self.writer = LogWriter(pools: (pool, pool, pool), clock: NodeClock(self.host))
    }

    private func leader(on fileSystem: SimulatedFileSystem = SimulatedFileSystem()) throws -> Partition {
        try Partition.leader(on: fileSystem, time: self.host.wallClock, writer: self.writer)
    }

    private func append(
        _ byteCount: Int, to partition: Partition, acks: Int16 = 1, urgency: AppendUrgency = .immediate
    ) throws -> AppendReply {
        var builder = RecordBatchBuilder(RecordBatchBuilder.Options())
        let value = ByteSlice([UInt8](repeating: 1, count: byteCount))
        builder.append(timestamp: self.host.wallClock, key: nil, value: value)
        let bytes = try #require(try builder.finish(scratch: CompressionScratch()))
        let view = try RecordBatchView(at: bytes)
        return partition.append(
            LeaderBatch(header: view.header, records: view.records), requiredAcks: acks, waiter: nil, urgency: urgency,
            now: self.host.now, time: self.host.wallClock)
    }

    @Test("a producer waits when its log has more than 2 MiB to write")
    func logLimit() throws {
        let partition = try self.leader()
        let waits = try (1...2).map { _ in try self.append(1 << 20, to: partition).writes.isWriterBehind }
        #expect(waits == [false, true])
        self.host.run()
        #expect(try self.append(1, to: partition).writes.isWriterBehind == false)
        self.host.run()
    }

    @Test("large appends wait above 16 MiB on the disk, and all appends are refused above 256 MiB")
    func diskLimits() throws {
        let partition = try self.leader()
        self.writer.add(partition, byteCount: 16 << 20, lane: .shared)
        #expect(self.writer.hasRoom(for: 100_000))
        #expect(try self.append(1, to: partition).writes.isWriterBehind == false)
        #expect(self.writer.hasRoom(for: 100) && !self.writer.hasRoom(for: 100_000))
        #expect(try self.append(100_000, to: partition).writes.isWriterBehind)
        self.writer.add(partition, byteCount: 240 << 20, lane: .shared)
        #expect(try self.append(1, to: partition).error == .notEnoughReplicas)
        self.host.run()
        #expect(self.writer.hasRoom(for: 100_000))
    }

    @Test("followers resume in their order with a share of each write, even while the disk stays behind")
    func followers() throws {
        let events = Mutex<[String]>([])
        for name in ["first write", "last write"] {
            self.writer.add(try self.leader(), byteCount: 20 << 20, lane: .shared) { _ in
                events.withLock { $0.append(name) }
            }
        }
        for name in ["a", "b", "c", "d"] {
            self.writer.awaitRoom(for: 20 << 20) { events.withLock { $0.append(name) } }
        }
        self.host.run()
        #expect(events.withLock(\.self) == ["first write", "a", "last write", "b"])
        self.writer.tick()
        #expect(events.withLock(\.last) == "c")
    }

    @Test("while the disk stays behind, followers get half as many bytes as it writes")
    func followersShare() throws {
        let resumedCount = Mutex(0)
        let countAtLastWrite = Mutex(0)
        for _ in 1...8 { self.writer.add(try self.leader(), byteCount: 1 << 20, lane: .shared) }
        self.writer.add(try self.leader(), byteCount: 20 << 20, lane: .shared) { _ in
            let count = resumedCount.withLock(\.self)
            countAtLastWrite.withLock { $0 = count }
        }
        for _ in 1...8 { self.writer.awaitRoom(for: 2 << 20) { resumedCount.withLock { $0 += 1 } } }
        self.host.run()
        #expect(countAtLastWrite.withLock(\.self) == 2)
    }

    @Test("a ping waits only for the next write that ends")
    func ping() throws {
        let events = Mutex<[String]>([])
        self.writer.ping { events.withLock { $0.append("idle") } }
        self.writer.add(try self.leader(), byteCount: 1 << 20, lane: .shared) { _ in
            events.withLock { $0.append("large") }
        }
        self.writer.add(try self.leader(), byteCount: 1, lane: .shared) { _ in events.withLock { $0.append("small") } }
        self.writer.ping { events.withLock { $0.append("busy") } }
        self.host.run()
        #expect(events.withLock(\.self) == ["idle", "large", "busy", "small"])
    }

    @Test("waiters learn the result of a write, also if they come after it", arguments: [true, false])
    func waiters(isWritten: Bool) throws {
        let fileSystem = SimulatedFileSystem()
        let partition = try self.leader(on: fileSystem)
        let results = Mutex<[Bool]>([])
        if !isWritten { fileSystem.fail(.write, errno: EIO) }
        #expect(try self.append(1, to: partition).error == .noError)
        for _ in 1...2 {
            partition.afterWrite { result in results.withLock { $0.append(result) } }
            self.host.run()
        }
        #expect(results.withLock(\.self) == [isWritten, isWritten])
    }

    @Test("retention throws the error of a failed write only once")
    func retentionOnFullDisk() throws {
        let fileSystem = SimulatedFileSystem()
        let partition = try self.leader(on: fileSystem)
        fileSystem.fail(.write, errno: ENOSPC)
        #expect(try self.append(1, to: partition).error == .noError)
        for code in [LogError.Code.storage, .unavailable] {
            #expect(throws: LogError(code, "")) { try partition.retain(now: Instant(nanoseconds: 0), time: 0) }
        }
        self.host.run()
    }

    /// A writer whose logs may keep 512 KiB.
    private func smallWriter() -> LogWriter {
        let pool = BlockingPool(host: self.host)
        return LogWriter(pools: (pool, pool, pool), memoryBytes: 1 << 20, clock: NodeClock(self.host))
    }

    /// A leader that has written one batch. With a second replica, the batch stays uncommitted.
    private func written(_ byteCount: Int, replicas: [NodeID], by writer: LogWriter) throws -> Partition {
        let partition = try Partition.leader(
            on: SimulatedFileSystem(), time: self.host.wallClock, replicas: replicas, writer: writer)
        #expect(try self.append(byteCount, to: partition).error == .noError)
        self.host.run()
        return partition
    }

    @Test("the batches that wait for followers stay within a limit for the disk")
    func keptLimit() throws {
        let writer = self.smallWriter()
        var partitions: [Partition] = []
        var sums: [Int] = []
        for _ in 0..<12 {
            partitions.append(try self.written(100_000, replicas: [1, 2], by: writer))
            sums.append(partitions.map(\.keptByteCount).reduce(0, +))
        }
        #expect(sums.max() == 512 << 10)
    }

    @Test("committed batches do not displace those that wait for followers")
    func recount() throws {
        let writer = self.smallWriter()
        let waiting = try self.written(100_000, replicas: [1, 2], by: writer)
        for _ in 0..<12 { _ = try self.written(100_000, replicas: [1], by: writer) }
        #expect(waiting.keptByteCount == 128 << 10)
    }

    @Test("settling a leader keeps the batches that wait for followers")
    func settling() throws {
        let partition = try self.written(100_000, replicas: [1, 2], by: self.writer)
        try partition.settle()
        #expect(partition.keptByteCount == 128 << 10)
    }

    enum PostponementEnd: CaseIterable {
        case secondRead, acknowledgement, urgentAppend, tick
    }

    @Test("the write of lingering records outlasts a follower's first read", arguments: PostponementEnd.allCases)
    func postponement(end: PostponementEnd) throws {
        func fetch(from offset: Offset) -> FollowerFetch {
            FollowerFetch(
                replicaID: 2, brokerEpoch: 10, fetchOffset: offset, logStartOffset: 0, currentLeaderEpoch: 1,
                lastFetchedEpoch: nil)
        }
        let budget = FetchBudget(bytesMax: 1 << 20, minOneBatch: true)
        let partition = try self.written(100, replicas: [1, 2], by: self.writer)
        #expect(try self.append(100, to: partition, acks: -1, urgency: .mayLinger).error == .noError)
        let first = partition.fetch(fetch(from: 1), budget: budget, now: self.host.now)
        #expect(first.mayLinger && first.byteCount > 100)
        self.host.run()
        #expect(!partition.isWritten)
        switch end {
        case .secondRead: _ = partition.fetchAgain(fetch(from: 1), budget: budget)
        case .acknowledgement: _ = partition.fetch(fetch(from: 2), budget: budget, now: self.host.now)
        case .urgentAppend: _ = try self.append(100, to: partition, acks: -1)
        case .tick: partition.tick(now: self.host.now)
        }
        self.host.run()
        #expect(partition.isWritten)
    }

    @Test("a log that was not written between two ticks keeps nothing")
    func idle() throws {
        let partitions = try (0..<2).map { _ in try self.written(100, replicas: [1, 2], by: self.writer) }
        self.writer.tick()
        _ = try self.append(100, to: partitions[1])
        self.host.run()
        self.writer.tick()
        #expect(partitions.map { $0.keptByteCount > 0 } == [false, true])
    }
}
