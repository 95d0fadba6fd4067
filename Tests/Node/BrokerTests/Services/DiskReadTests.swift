import Core
import Networking
import Replicas
import Replication
import SimulatedStorage
import System
import Testing
import Wire

@testable import Broker

@Suite("The work of a fetch on one disk")
struct DiskReadTests {
    /// The replies for regions of these sizes at the start of a file.
    private func replies(
        _ sizes: [Int], fileSize: Int = 600_000, usesTLS: Bool = false, isLate: Bool = false, isStopped: Bool = false,
        isCold: Bool = false, memory: SendMemory.Reservation? = nil, share: SendMemory.Share? = nil
    ) throws -> [FetchReply] {
        let disk = SimulatedFileSystem()
        try disk.createDirectory("/data")
        let file = try disk.open("/data/log", .createNew)
        try file.write([UInt8](repeating: 7, count: fileSize), at: 0)
        disk.isCold = isCold
        let key = DiskRead.Key(
            partition: TopicIDPartition(topicID: TopicID(KafkaUUID(high: 1, low: 1)), partition: 0), leaderEpoch: nil,
            truncations: 0, offset: 0, bytesMax: .max, isolation: .highWatermark, version: 12)
        let parts = sizes.indices.map { index -> DiskRead.Part in
            var reply = FetchReply()
            let region = FileRegion(owner: file, descriptor: -1, offset: 0, count: sizes[index])
            reply.records = isCold ? .unchecked(region) : .file(region)
            return DiskRead.Part(index: index, key: key, reply: reply)
        }
        let pool = try BlockingPool(threadCount: 1)
        let read = DiskRead(
            parts, queue: ReadQueue(pool: pool, threadCountMax: 1), share: share, usesTLS: usesTLS, loadsPages: true)
        if isLate { read.markLate(with: memory) }
        if isStopped { pool.stop() }
        read.begin()
        pool.stop()
        return try #require(read.results).map(\.reply)
    }

    @Test("copies small records, and all for TLS or if it is late")
    func copies() throws {
        let sizes = [100, 600_000, 600_000]
        #expect(try self.replies(sizes).map(\.records.needsDisk) == [false, true, true])
        #expect(try self.replies(sizes, usesTLS: true).map(\.records.needsDisk) == [false, false, false])
        let late = try self.replies(sizes, isLate: true)
        #expect(late.map(\.records.needsDisk) == [false, false, false])
        #expect(late.map(\.byteCount) == sizes)
    }

    @Test("copies large records that are not in the page cache, up to 16 MiB")
    func coldCopies() throws {
        let replies = try self.replies([200_000, 9 << 20, 9 << 20, 300_000], fileSize: 9 << 20, isCold: true)
        #expect(replies.map(\.records.needsDisk) == [true, false, true, false])
        #expect(!replies.contains { $0.records.isUnfinished })
    }

    @Test("counts late copies until their response releases them")
    func lateMemory() throws {
        let memory = SendMemory(capacity: 1_200_000)
        func reserve() -> SendMemory.Reservation? { memory.reserve(600_000, for: Account(of: "a")) }
        func hasRoomBesideCopies() throws -> Bool {
            let replies = try self.replies([600_000], isLate: true, memory: reserve())
            return withExtendedLifetime(replies) { reserve() != nil }
        }
        #expect(try !hasRoomBesideCopies())
        #expect(reserve() != nil)
    }

    @Test("leaves records in their file before unsent copies fill the account's share", arguments: [false, true])
    func unsentCopies(usesTLS: Bool) throws {
        let memory = SendMemory(capacity: 300_000)
        func read(as user: String) throws -> [FetchReply] {
            try self.replies([60_000, 60_000], usesTLS: usesTLS, share: memory.share(of: Account(of: user)))
        }
        let unsent = try read(as: "a")
        defer { withExtendedLifetime(unsent) {} }
        #expect(unsent.map(\.records.needsDisk) == [false, true])
        #expect(try read(as: "a").map(\.records.needsDisk) == [true, true])
        #expect(memory.reserve(60_000, for: Account(of: "a")) != nil, "batches from the memory of a log still fit")
        #expect(try read(as: "b").map(\.records.needsDisk) == [false, true])
    }

    @Test("counts the whole buffer of a held batch, and leaves the batch out without room")
    func heldBatches() {
        let share = SendMemory(capacity: 2000).share(of: Account(of: "a"))
        let file = HeldFile([ByteSlice([UInt8](repeating: 7, count: 1000))[0..<10]], at: 0)
        var replies = [FetchReply](repeating: FetchReply(), count: 3)
        var allowance = 1000
        for index in replies.indices {
            replies[index].records = .file(FileRegion(owner: file, descriptor: -1, offset: 0, count: 10))
            replies[index].countHeldRecords(allowance: &allowance, share: share)
        }
        #expect(replies.map(\.byteCount) == [10, 10, 0])
    }

    @Test("fails only the partition whose file is too short, and all partitions without a thread")
    func failures() throws {
        #expect(try self.replies([100, 10], fileSize: 50).map(\.error) == [.kafkaStorageError, .noError])
        #expect(try self.replies([10], isStopped: true).map(\.error) == [.kafkaStorageError])
    }
}
