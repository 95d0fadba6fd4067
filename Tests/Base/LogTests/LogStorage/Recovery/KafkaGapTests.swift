import Core
import Log
import SimulatedStorage
import System
import Testing

@Suite("A compacted log of a killed Kafka")
struct KafkaGapTests {
    /// Gaps at the start, in the middle and at the end of segments, an empty segment, and gaps in the active one.
    private static let segments: [(base: Offset, batches: [Offset])] = [
        (0, [2, 5]), (10, []), (20, [20, 27]), (31, [31, 34, 40]),
    ]
    private static var offsets: [Offset] { self.segments.flatMap(\.batches) }

    private func write(to fixture: LogFixture) throws {
        for (base, batches) in Self.segments {
            try fixture.fileSystem.replaceContents(
                of: fixture.path(base), with: batches.flatMap { BatchMaker.bytes(BatchMaker.batch(), at: $0, epoch: 0) }
            )
        }
    }

    @Test(
        "opens whole, whatever its policy is now, and again after a crash at any point",
        arguments: [.compact, .delete] as [LogConfiguration.CleanupPolicy], [false, true])
    func whole(policy: LogConfiguration.CleanupPolicy, wasOursBefore: Bool) throws {
        for operations in 0... {
            let fileSystem = SimulatedFileSystem()
            func fixture() throws -> LogFixture {
                var fixture = try LogFixture(fileSystem)
                fixture.configuration.cleanupPolicy = policy
                fixture.configuration.segmentIndexBytes = 4096
                return fixture
            }
            let first = try fixture()
            if wasOursBefore {
                _ = try first.open()
                // Kafka preallocates the indexes of its active segment.
                try fileSystem.replaceContents(of: first.path(31, .offsetIndex), with: Array(repeating: 0, count: 4096))
            }
            try self.write(to: first)
            try fileSystem.synchronizeDirectory("/data")
            fileSystem.crash(afterOperations: operations)
            do {
                _ = try fixture().open()
            } catch {
                #expect(fileSystem.isCrashed)
            }
            let isCrashed = fileSystem.isCrashed
            fileSystem.restartAfterPowerLoss(seed: UInt64(operations))
            for _ in 0..<2 {
                #expect(try fixture().open().everything().map(\.base) == Self.offsets, "operation \(operations)")
            }
            guard isCrashed else { break }
        }
    }

    @Test("is protected against lost writes from then on")
    func protectedAfterwards() throws {
        var fixture = try LogFixture(SimulatedFileSystem())
        fixture.configuration.cleanupPolicy = .compact
        try self.write(to: fixture)
        let log = try fixture.open()
        for _ in 0..<2 { try log.append(1) }
        try log.endSegment()
        try log.append(1)
        try fixture.fileSystem.open(fixture.path(31), .readWrite).truncate(to: 4 * 88)
        #expect(try fixture.open().everything().map(\.base) == Self.offsets + [41])
    }

    @Test("as Kafka wrote it has the same records without a checkpoint", arguments: ["compacted", "compacted-again"])
    func real(name: String) throws {
        let folder = try TemporaryFolder()
        func open(_ copy: String, isClean: Bool) throws -> PartitionLog {
            let path = try folder.copy(fixture: "kafka-4.3.1-compaction/\(name)", as: copy)
            return try LogFixture(PosixFileSystem(), folder: path).open(isClean: isClean)
        }
        let (clean, killed) = (try open("a-0", isClean: true), try open("b-0", isClean: false))
        #expect(try killed.records() == clean.records())
        #expect(killed.logEndOffset == clean.logEndOffset)
        withExtendedLifetime(folder) {}
    }
}
