import Core
import Log
import SimulatedStorage
import System
import Testing
import Wire

@Suite("The metadata log")
struct MetadataLogTests {
    private let fileSystem = SimulatedFileSystem()

    private func open(mayVote: Bool = false) throws -> MetadataLog {
        let directory = try LogDirectory(
            path: "/data", cache: OpenFileCache(fileSystem: self.fileSystem, capacity: 4))
        var configuration = LogConfiguration()
        configuration.segmentBytes = 1000
        return try MetadataLog.open(in: directory, configuration: configuration, now: 0, seed: 0, mayVote: mayVote)
    }

    /// A snapshot of a header and a footer.
    private let snapshotBytes = ByteSlice(
        BatchMaker.bytes(BatchMaker.marker(commit: true, producerID: 0, producerEpoch: 0), at: 0, epoch: 1)
            + BatchMaker.bytes(BatchMaker.marker(commit: true, producerID: 0, producerEpoch: 0), at: 1, epoch: 1))

    private func write(_ id: SnapshotID, _ log: MetadataLog) throws {
        var writer = try log.beginSnapshot(id)
        try writer.append(self.snapshotBytes[0..<10])
        try writer.append(self.snapshotBytes[10..<self.snapshotBytes.count])
        try writer.finish()
        log.finished(id)
    }

    @Test("a snapshot can be read in parts and survives a power loss")
    func snapshot() throws {
        let log = try self.open()
        for _ in 0..<3 { try log.log.append(5, epoch: 1) }
        try log.log.flush()
        let id = SnapshotID(offset: 10, epoch: 1)
        try self.write(id, log)
        #expect(id.fileName == "00000000000000000010-0000000001.checkpoint")
        self.fileSystem.restartAfterPowerLoss(seed: 9)
        let again = try self.open()
        #expect(again.snapshots == [id])
        #expect(try again.size(of: id) == Int64(self.snapshotBytes.count))
        let piece = try #require(try again.region(of: id, position: 7, maxBytes: 20))
        let file = try #require(piece.owner as? OpenFile)
        #expect(try file.readSlice(at: piece.offset, count: piece.count) == self.snapshotBytes[7..<27])
        #expect(try again.region(of: SnapshotID(offset: 9, epoch: 1), position: 0, maxBytes: 5)?.count == nil)
    }

    private func flushedLog() throws -> MetadataLog {
        let log = try self.open(mayVote: true)
        for _ in 0..<20 { try log.log.append(5, epoch: 1) }
        try log.log.flush()
        try log.noteFlushed()
        return log
    }

    @Test("a voter refuses damage in flushed records, and a broker cuts it")
    func flushedDamage() throws {
        let folder = try self.flushedLog().folder
        self.fileSystem.restartAfterKill()
        self.fileSystem.corrupt("\(folder)/00000000000000000000.log", at: 65)
        #expect(throws: LogError(.corruptFile, "")) { _ = try self.open(mayVote: true) }
        self.fileSystem.restartAfterKill()
        #expect(try self.open().log.logEndOffset == 0)
    }

    @Test("a voter refuses an older copy of its log, unless an empty log has joined since", arguments: [false, true])
    func olderCopy(hasJoined: Bool) throws {
        let log = try self.flushedLog()
        let copy = self.fileSystem.files(under: log.folder).map { ($0, self.fileSystem.content(of: $0) ?? []) }
        try log.log.append(5, epoch: 2)
        try log.log.flush()
        try log.noteFlushed()
        self.fileSystem.restartAfterKill()
        try self.fileSystem.removeTree(log.folder)
        let empty = try self.open(mayVote: true)
        if hasJoined { try empty.write(QuorumState(leaderID: 0, leaderEpoch: 3, votedID: -1, voters: [0, 2])) }
        self.fileSystem.restartAfterKill()
        for (path, bytes) in copy { try self.fileSystem.replaceContents(of: path, with: bytes) }
        if hasJoined {
            #expect(try self.open(mayVote: true).log.logEndOffset == 100)
        } else {
            #expect(throws: LogError(.corruptFile, "")) { _ = try self.open(mayVote: true) }
        }
    }

    @Test("a voter starts after a truncation and a power loss", arguments: 0..<30)
    func tornTail(seed: Int) throws {
        let log = try self.flushedLog()
        try log.truncate(to: 50)
        for _ in 0..<5 { try log.log.append(5, epoch: 1) }
        self.fileSystem.restartAfterPowerLoss(seed: UInt64(seed), misdirecting: true)
        #expect(try self.open(mayVote: true).log.logEndOffset >= 50)
    }

    @Test("a corrupt snapshot is rejected, and an incomplete one is deleted")
    func damaged() throws {
        let log = try self.open()
        var writer = try log.beginSnapshot(SnapshotID(offset: 1, epoch: 1))
        var bytes = self.snapshotBytes.array
        bytes[bytes.count - 2] ^= 1
        try writer.append(ByteSlice(bytes))
        do {
            try writer.finish()
            Issue.record("a damaged snapshot was accepted")
        } catch {
            #expect(error == LogError(.corruptFile, ""))
        }
        var unfinished = try log.beginSnapshot(SnapshotID(offset: 2, epoch: 1))
        try unfinished.append(self.snapshotBytes)
        self.fileSystem.restartAfterKill()
        #expect(try self.open().snapshots == [])
        #expect(try self.fileSystem.list("/data/__cluster_metadata-0").allSatisfy { !$0.name.hasSuffix(".part") })
    }

    @Test("records in a snapshot are deleted, and the log starts after it, also after a restart")
    func deleteBefore() throws {
        let log = try self.open()
        for _ in 0..<20 { try log.log.append(5, epoch: 1) }
        try self.write(SnapshotID(offset: 10, epoch: 1), log)
        try self.write(SnapshotID(offset: 55, epoch: 1), log)
        #expect(log.log.segmentCount > 2)
        #expect(try log.deleteBefore(SnapshotID(offset: 55, epoch: 1), now: 0))
        #expect(log.snapshots == [SnapshotID(offset: 55, epoch: 1)])
        #expect(log.log.logStartOffset == 55)
        #expect(log.startSnapshot == SnapshotID(offset: 55, epoch: 1))
        try log.log.flush()
        self.fileSystem.restartAfterPowerLoss(seed: 4)
        let again = try self.open()
        #expect(again.log.logStartOffset == 55)
        #expect(again.log.logEndOffset == 100)
        #expect(try again.log.headers(from: 55).first?.baseOffset == 55)
    }

    @Test("a snapshot beyond the log end offset replaces the log, even after a crash in between")
    func install() throws {
        let log = try self.open()
        try log.log.append(5, epoch: 1)
        try log.log.flush()
        let id = SnapshotID(offset: 500, epoch: 3)
        try self.write(id, log)
        self.fileSystem.restartAfterPowerLoss(seed: 1)
        let again = try self.open()
        #expect(again.log.logStartOffset == 500)
        #expect(again.log.logEndOffset == 500)
        try again.log.append(1, epoch: 3)
        #expect(try again.log.everything() == [BatchSummary(base: 500, last: 500, epoch: 3)])
    }

    @Test("records after a snapshot keep their epoch, although the replaced log had a later one")
    func installOverLaterEpoch() throws {
        let log = try self.open()
        try log.log.append(5, epoch: 5)
        let id = SnapshotID(offset: 20, epoch: 3)
        try self.write(id, log)
        try log.install(id, now: 0)
        let batch = BatchMaker.bytes(BatchMaker.batch(count: 1, valueSize: 1, timestamp: 0), at: 20, epoch: 3)
        _ = try log.log.appendAsFollower(ByteSlice(batch), now: 0)
        try log.log.flush()
        #expect(log.log.epochs.latest == 3)
        self.fileSystem.restartAfterKill()
        #expect(try self.open().log.epochs.latest == 3)
    }

    @Test("the quorum state file has Kafka's JSON format in both versions")
    func quorumState() throws {
        let log = try self.open()
        #expect(try log.quorumState() == nil)
        let state = QuorumState(leaderID: 0, leaderEpoch: 1, votedID: -1, voters: [0, 2])
        try log.write(state)
        #expect(
            try self.text("quorum-state")
                == "{\"clusterId\":\"\",\"leaderId\":0,\"leaderEpoch\":1,\"votedId\":-1,\"appliedOffset\":0,"
                + "\"currentVoters\":[{\"voterId\":0},{\"voterId\":2}],\"data_version\":0}")
        #expect(try log.quorumState() == state)
        let dynamic = QuorumState(
            leaderID: -1, leaderEpoch: 4, votedID: 2, votedDirectoryID: KafkaUUID(high: 1, low: 2), voters: nil)
        try log.write(dynamic)
        self.fileSystem.restartAfterPowerLoss(seed: 8)
        #expect(try self.open().quorumState() == dynamic)
    }

    private func text(_ name: String) throws -> String? {
        try self.fileSystem.contents(of: "/data/__cluster_metadata-0/\(name)", maxBytes: 10_000).map {
            String(decoding: $0.array, as: UTF8.self)
        }
    }
}
