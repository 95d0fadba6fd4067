import ApusCore
import EventLoop
import FileSystem
import KafkaPrimitives
import Networking
import Replicas
import Replication
import SimulatedStorage
import Testing

@testable import Broker

@Suite("The work of a fetch on one disk")
struct DiskReadTests {
    /// The replies for regions of these sizes at the start of a file.
    private func replies(
        _ sizes: [Int], fileSize: Int = 600_000, usesTLS: Bool = false, isLate: Bool = false, isStopped: Bool = false,
        memory: LateMemory.Reservation? = nil
    ) throws -> [FetchReply] {
        let disk = SimulatedFileSystem()
        try disk.createDirectory("/data")
        let file = try disk.open("/data/log", .createNew)
        try file.write([UInt8](repeating: 7, count: fileSize), at: 0)
        let key = DiskRead.Key(
            partition: TopicIDPartition(topicID: TopicID(KafkaUUID(high: 1, low: 1)), partition: 0), leaderEpoch: nil,
            truncations: 0, offset: 0, bytesMax: .max, isolation: .highWatermark, version: 12)
        let parts = sizes.indices.map { index -> DiskRead.Part in
            var reply = FetchReply()
            reply.records = .file(FileRegion(owner: file, descriptor: -1, offset: 0, count: sizes[index]))
            return DiskRead.Part(index: index, key: key, reply: reply)
        }
        let pool = try BlockingPool(threadCount: 1)
        let read = DiskRead(parts, queue: ReadQueue(pool: pool, threadCountMax: 1), usesTLS: usesTLS, loadsPages: true)
        if isLate { read.markLate(with: memory) }
        if isStopped { pool.stop() }
        read.begin()
        pool.stop()
        return try #require(read.results).map(\.reply)
    }

    @Test("copies small records, more for TLS, and all if it is late")
    func copies() throws {
        let sizes = [100, 600_000, 600_000]
        #expect(try self.replies(sizes).map(\.records.needsDisk) == [false, true, true])
        #expect(try self.replies(sizes, usesTLS: true).map(\.records.needsDisk) == [false, false, true])
        let late = try self.replies(sizes, isLate: true)
        #expect(late.map(\.records.needsDisk) == [false, false, false])
        #expect(late.map(\.byteCount) == sizes)
    }

    @Test("counts late copies until their response releases them")
    func lateMemory() throws {
        let memory = LateMemory(capacity: 1_200_000)
        func reserve() -> LateMemory.Reservation? { memory.reserve(600_000, for: Account(of: "a")) }
        func hasRoomBesideCopies() throws -> Bool {
            let replies = try self.replies([600_000], isLate: true, memory: reserve())
            return withExtendedLifetime(replies) { reserve() != nil }
        }
        #expect(try !hasRoomBesideCopies())
        #expect(reserve() != nil)
    }

    @Test("fails only the partition whose file is too short, and all partitions without a thread")
    func failures() throws {
        #expect(try self.replies([100, 10], fileSize: 50).map(\.error) == [.kafkaStorageError, .noError])
        #expect(try self.replies([10], isStopped: true).map(\.error) == [.kafkaStorageError])
    }
}
