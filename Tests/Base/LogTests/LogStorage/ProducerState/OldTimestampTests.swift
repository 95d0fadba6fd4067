import Core
import Log
import SimulatedStorage
import Testing
import Wire

@Suite("Producers whose timestamps are older than producer.id.expiration.ms")
struct OldTimestampTests {
    private static let hourMs: Int64 = 3_600_000
    private let fixture: LogFixture

    init() throws {
        self.fixture = try LogFixture(SimulatedFileSystem())
    }

    /// Sends the first batch of a producer, which is two days old. Returns whether the log took it for a retry.
    @discardableResult
    private func send(_ producer: ProducerID, to log: PartitionLog) throws -> Bool {
        let created: Timestamp = self.fixture.now - 48 * Self.hourMs
        let batch = BatchMaker.batch(timestamp: created, producerID: producer, producerEpoch: 0, baseSequence: 0)
        let result = try log.appendAsLeader(batch, leaderEpoch: 0, origin: .client, now: self.fixture.now)
        guard case .duplicate = result.outcome else { return false }
        return true
    }

    /// Returns the producers that remain.
    private func sweep(_ log: PartitionLog, afterMs: Int64) -> [ProducerID] {
        log.removeExpiredProducers(now: self.fixture.now + afterMs)
        return log.producerStates.entries.map(\.id)
    }

    @Test("stay for an hour after their last append, or for a shorter expiration", arguments: [false, true])
    func idle(isShort: Bool) throws {
        var fixture = self.fixture
        if isShort { fixture.configuration.producerIDExpirationMilliseconds = 1000 }
        let stayMs: Int64 = isShort ? 1000 : Self.hourMs
        let log = try fixture.open()
        try self.send(7, to: log)
        #expect(self.sweep(log, afterMs: 0) == [7])
        try self.send(8, to: log)
        #expect(self.sweep(log, afterMs: stayMs - 1) == [7, 8])
        #expect(log.trackedProducerCount == 2)
        #expect(self.sweep(log, afterMs: stayMs) == [8])
        #expect(self.sweep(log, afterMs: 2 * stayMs) == [])
    }

    @Test("are known for an hour after a restart, and do not count for the limits", arguments: [false, true])
    func restart(isClean: Bool) throws {
        let first = try self.fixture.open()
        try self.send(7, to: first)
        if isClean { try first.close() } else { try first.flush() }
        let log = try self.fixture.open(recoveryPoint: 1, isClean: isClean)
        #expect(self.sweep(log, afterMs: Self.hourMs - 1) == [7])
        #expect(try self.send(7, to: log))
        #expect(log.trackedProducerCount == 0)
        #expect(self.sweep(log, afterMs: Self.hourMs) == [])
    }

    @Test("are limited to the latest 10,000 after a restart")
    func many() throws {
        let first = try self.fixture.open()
        for id: Int64 in 0..<10_002 { try self.send(ProducerID(id), to: first) }
        #expect(self.sweep(first, afterMs: 0).count == 10_002)
        try first.close()
        let log = try self.fixture.open(recoveryPoint: 10_002, isClean: true)
        #expect(log.producerStates.producerCount == 10_000)
        #expect(log.producerStates.entries.first?.id == ProducerID(2))
        #expect(log.trackedProducerCount == 0)
    }

    @Test("are in doubt once they have left, also after a restart")
    func doubts() throws {
        func isDoubted(in log: PartitionLog, producer: ProducerID = 7, ageHours: Int64 = 48) -> Bool {
            let created: Timestamp = self.fixture.now - ageHours * Self.hourMs
            let batch = BatchMaker.batch(timestamp: created, producerID: producer, producerEpoch: 0, baseSequence: 0)
            return log.mayHaveExpired(producerOf: batch.header, now: self.fixture.now)
        }
        let first = try self.fixture.open()
        #expect(!isDoubted(in: first))
        try self.send(7, to: first)
        for afterMs in [0, Self.hourMs] { _ = self.sweep(first, afterMs: afterMs) }
        #expect(isDoubted(in: first))
        try first.close()
        let log = try self.fixture.open(recoveryPoint: 1, isClean: true)
        #expect(isDoubted(in: log))
        #expect(!isDoubted(in: log, ageHours: 23))
        #expect(!isDoubted(in: log, producer: ProducerID.none))
        try self.send(7, to: log)
        #expect(!isDoubted(in: log))
    }

    @Test("get their hour at offsets that a truncation has freed")
    func truncation() throws {
        let log = try self.fixture.open()
        try log.append(5)
        for afterMs in [0, Self.hourMs] { _ = self.sweep(log, afterMs: afterMs) }
        _ = try log.truncate(to: 0)
        try self.send(7, to: log)
        #expect(self.sweep(log, afterMs: 2 * Self.hourMs) == [7])
    }

    @Test("are not expected to retry after an hour, even if they have not expired")
    func expectedRetries() throws {
        var fixture = self.fixture
        fixture.configuration.producerIDExpirationMilliseconds = 100 * Self.hourMs
        let log = try fixture.open()
        try self.send(7, to: log)
        #expect(self.sweep(log, afterMs: 0) == [7])
        #expect(!log.expectsRetry(before: 0))
        #expect(log.expectsRetry(before: 1))
        #expect(self.sweep(log, afterMs: Self.hourMs) == [7])
        #expect(!log.expectsRetry(before: 1))
    }

    @Test("expire although the clock was set back")
    func clockSetBack() throws {
        let log = try self.fixture.open()
        try self.send(7, to: log)
        #expect(self.sweep(log, afterMs: 1000 * Self.hourMs) == [7])
        #expect(self.sweep(log, afterMs: 0) == [7])
        #expect(self.sweep(log, afterMs: Self.hourMs) == [])
    }
}
