import Core
import Log
import SimulatedStorage
import System
import TestSupport
import Testing
import Wire

/// Compares random histories of a compacted log with the appended records.
@Suite("Random histories of a compacted log")
struct CompactionHistoryTests {
    private struct Appended {
        var record: KeyedRecord
        var transaction: ProducerID?
        var isAborted = false
    }

    /// A log and all records that were ever appended to it.
    private final class History {
        let fileSystem = SimulatedFileSystem()
        var random: SeededRandom
        var log: PartitionLog
        var appended: [Appended] = []
        var open: Set<ProducerID> = []
        var now: Timestamp = 1_700_000_000_000
        /// The recovery point in the checkpoint file.
        var recoveryPoint: Offset = 0

        init(seed: UInt64) throws {
            self.random = SeededRandom(seed: seed)
            self.log = try Self.fixture(self.fileSystem).open()
        }

        static func fixture(_ fileSystem: SimulatedFileSystem) throws -> LogFixture {
            var fixture = try LogFixture(fileSystem)
            fixture.configuration.cleanupPolicy = .compact
            fixture.configuration.segmentBytes = 1200
            fixture.configuration.deleteRetentionMilliseconds = 5000
            return fixture
        }

        func draw(_ limit: Int) -> Int { Int.random(in: 0..<limit, using: &self.random) }

        func append() throws {
            let id = ProducerID(Int64(self.draw(5)))
            var writer = BatchWriter(codec: CompressionCodec.allCases[self.draw(5)], timestamp: self.now)
            // Producers 0 and 1 are transactional, 2 is idempotent, the others are neither.
            if id <= 2 { writer.id = id }
            writer.isTransactional = id <= 1
            let records = (0...self.draw(4)).map { _ in
                (key: String?.some("k\(self.draw(12))"), value: self.draw(5) == 0 ? nil : "v\(self.draw(1000))")
            }
            if writer.id != .none {
                let known = self.log.producerStates[id]?.lastSequence ?? .none
                writer.sequence = known == .none ? 0 : known.advanced(by: 1)
            }
            var offset = self.log.logEndOffset
            _ = try self.log.appendAsLeader(writer.batch(records), leaderEpoch: 0, now: self.now)
            for record in records {
                self.appended.append(
                    Appended(
                        record: KeyedRecord(offset, record.key, record.value),
                        transaction: writer.isTransactional ? id : nil))
                offset = offset + 1
            }
            if writer.isTransactional { self.open.insert(id) }
        }

        func endTransaction(_ id: ProducerID) throws {
            guard self.open.remove(id) != nil else { return }
            let commits = self.draw(2) == 0
            try self.log.end(BatchWriter(id: id, isTransactional: true, timestamp: self.now), commit: commits)
            for index in self.appended.indices where self.appended[index].transaction == id {
                self.appended[index].transaction = nil
                self.appended[index].isAborted = !commits
            }
        }

        /// Ends the process in some way and opens the log again, sometimes without its producer snapshots.
        func restart() throws {
            let before = self.log.producerStates
            switch self.draw(3) {
            case 0:
                try self.log.close()
                self.recoveryPoint = self.log.recoveryPoint
                self.fileSystem.restartAfterKill()
            case 1:
                self.fileSystem.restartAfterKill()
            default:
                try self.log.flush()
                self.fileSystem.restartAfterPowerLoss(seed: self.random.next())
            }
            let fixture = try Self.fixture(self.fileSystem)
            if self.draw(2) == 0 {
                for name in try fixture.fileNames where name.hasSuffix(".snapshot") {
                    try fixture.fileSystem.remove("\(fixture.folder)/\(name)")
                }
            }
            self.log = try fixture.open(recoveryPoint: self.recoveryPoint)
            self.log.highWatermarkAdvanced(to: self.log.logEndOffset)
            for id in [0, 1, 2] as [ProducerID] {
                #expect(self.log.producerStates[id]?.lastSequence == before[id]?.lastSequence)
            }
            #expect(self.log.producerStates.firstUndecidedOffset == before.firstUndecidedOffset)
        }

        func expectNewest(_ comment: Comment) throws {
            var newest: [String: String] = [:]
            for one in self.appended where !one.isAborted {
                if let key = one.record.key { newest[key] = one.record.value }
            }
            #expect(try self.log.newestValues() == newest, comment)
        }
    }

    @Test(
        "preserve the latest value of each key and the producer state",
        arguments: 0..<scaled(2, thorough: 12) as Range<UInt64>)
    func newestValues(seed: UInt64) throws {
        let history = try History(seed: seed)
        var compactions = 0
        for step in 0..<160 {
            history.now += 500
            switch history.draw(20) {
            case 0..<12: try history.append()
            case 12..<15: try history.endTransaction(ProducerID(Int64(history.draw(2))))
            case 15..<18:
                try history.expectNewest("seed \(seed), before the compaction of step \(step)")
                let memory = CompactionMemory(keyBytes: 24 * (2 + history.draw(20)), loadFactor: 0.9)
                if try history.log.compact(now: history.now, memory: memory) { compactions += 1 }
                try history.expectNewest("seed \(seed), after the compaction of step \(step)")
                history.recoveryPoint = history.log.recoveryPoint
            default: try history.restart()
            }
            if step % 8 == 0 { try history.expectNewest("seed \(seed), step \(step)") }
        }
        #expect(compactions > 2)
    }
}
