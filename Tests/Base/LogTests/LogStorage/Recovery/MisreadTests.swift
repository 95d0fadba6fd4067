import Core
import Log
import SimulatedStorage
import System
import Testing
import Wire

/// The file is correct, but one read returns wrong bytes.
@Suite("A log with read errors")
struct MisreadTests {
    /// Flips a bit in the first read that includes a byte.
    private final class Misreading: DiskObserver, @unchecked Sendable {
        // Unchecked: a test is one thread.
        var position = -1
        /// So many reads of the byte are right before the first that is not.
        var delay = 0
        var times = 0

        func diskWorks(_ operation: FileSystemError.Operation, bytes: Int) -> Int64 { 0 }

        func diskReturns(_ bytes: UnsafeMutableRawBufferPointer, at offset: Int, of path: String) {
            let place = self.position - offset
            guard self.times > 0, path.hasSuffix(".log"), bytes.indices.contains(place) else { return }
            guard self.delay == 0 else {
                self.delay -= 1
                return
            }
            // In the type of a marker this makes a commit of an abort, and the other way round.
            bytes[place] ^= 0x01
            self.times -= 1
        }
    }

    private static let batchSizes: [(count: Int, valueSize: Int)] = [(3, 40), (1, 0), (2, 100)]

    /// Opens a log after a kill while a byte is read incorrectly a number of times. Returns it with the appended
    /// records.
    private func reopened(
        misreading position: Int, times: Int
    ) throws -> (log: PartitionLog, appended: [BatchSummary], misreads: Int) {
        let misreading = Misreading()
        let fileSystem = SimulatedFileSystem(observer: misreading)
        let fixture = try LogFixture(fileSystem)
        let log = try fixture.open()
        for size in Self.batchSizes { try log.append(size.count, valueSize: size.valueSize) }
        let appended = try log.everything()
        fileSystem.restartAfterKill()
        (misreading.position, misreading.times) = (position, times)
        let reopened = try LogFixture(fileSystem).open()
        return (reopened, appended, times - misreading.times)
    }

    /// The parts of the first two batches that their checksums cover, and the checksums.
    private var covered: [Int] {
        get throws {
            let fixture = try LogFixture(SimulatedFileSystem())
            let log = try fixture.open()
            for size in Self.batchSizes { try log.append(size.count, valueSize: size.valueSize) }
            var found: [Int] = []
            var start = 0
            for header in try log.headers(from: 0).prefix(2) {
                found += start + 17..<start + header.sizeInBytes
                start += header.sizeInBytes
            }
            return found
        }
    }

    @Test("A recovery that misreads a batch once cuts nothing off")
    func misreadBatch() throws {
        for position in try self.covered {
            let (log, appended, misreads) = try self.reopened(misreading: position, times: 1)
            #expect(misreads == 1, "byte \(position)")
            #expect(try log.everything() == appended, "byte \(position)")
        }
    }

    @Test("A recovery that misreads a marker once neither cuts it off nor turns it")
    func misreadMarker() throws {
        let producer = (id: ProducerID(7), epoch: ProducerEpoch(0))
        let batch = BatchMaker.batch(
            producerID: producer.id, producerEpoch: producer.epoch, baseSequence: 0, isTransactional: true)
        let marker = BatchMaker.marker(commit: false, producerID: producer.id, producerEpoch: producer.epoch)
        let start = batch.header.sizeInBytes
        var misreads = 0
        for position in start + RecordBatchHeader.size..<start + marker.header.sizeInBytes {
            // The marker is read several times: as a batch, for its checksum, and for what it says.
            for delay in 0..<3 {
                let misreading = Misreading()
                let fileSystem = SimulatedFileSystem(observer: misreading)
                let log = try LogFixture(fileSystem).open()
                _ = try log.appendAsLeader(batch, leaderEpoch: 0, now: 0)
                _ = try log.appendAsLeader(marker, leaderEpoch: 0, origin: .coordinator, now: 0)
                let aborted = log.abortedTransactions(from: 0, to: 2)
                #expect(aborted.count == 1)
                fileSystem.restartAfterKill()
                (misreading.position, misreading.delay, misreading.times) = (position, delay, 1)
                let reopened = try LogFixture(fileSystem).open()
                misreads += 1 - misreading.times
                #expect(reopened.logEndOffset == 2, "byte \(position), read \(delay)")
                #expect(reopened.abortedTransactions(from: 0, to: 2) == aborted, "byte \(position), read \(delay)")
            }
        }
        #expect(misreads > 2 * (marker.header.sizeInBytes - RecordBatchHeader.size))
    }

    @Test("A batch that is damaged whenever it is read is cut off")
    func damagedBatch() throws {
        for position in try self.covered {
            let (log, appended, _) = try self.reopened(misreading: position, times: .max)
            #expect(log.logEndOffset < appended[appended.count - 1].last, "byte \(position)")
        }
    }
}
