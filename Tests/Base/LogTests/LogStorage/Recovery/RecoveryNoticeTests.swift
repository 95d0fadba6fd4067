import Core
import Log
import SimulatedStorage
import System
import Testing

@Suite("What recovery reports")
struct RecoveryNoticeTests {
    private let fileSystem = SimulatedFileSystem()
    private let notices = Notices()

    /// Nine batches of 88 bytes in segments at 0, 3 and 6.
    private func filled() throws -> LogFixture {
        var fixture = try LogFixture(self.fileSystem)
        fixture.configuration.segmentBytes = 300
        let log = try fixture.open()
        for _ in 0..<9 { try log.append(1) }
        try log.flush()
        return fixture
    }

    private func names(_ bases: Offset...) -> [String] { bases.map { SegmentFileName.name($0, .log) } }

    @Test("nothing for an intact log")
    func intact() throws {
        _ = try self.filled().open(reportingTo: self.notices)
        #expect(self.notices.all == [])
    }

    @Test("the offsets, bytes and cause of a damaged batch, and the later segments, which stay on the disk")
    func damagedByte() throws {
        let fixture = try self.filled()
        let later = self.fileSystem.content(of: fixture.path(6))
        self.fileSystem.corrupt(fixture.path(0), at: 88 + 70)
        #expect(try fixture.open(reportingTo: self.notices).logEndOffset == 1)
        #expect(
            self.notices.warnings == [
                RecoveryNotice(
                    .removesRecords, self.names(0),
                    cause: "invalid batch at position 88: its checksum is wrong, so it is corrupt", firstOffset: 1,
                    lastOffset: 2, byteCount: 176),
                RecoveryNotice(
                    .setsRecordsAside, self.names(3, 6), cause: "they follow the damage in 00000000000000000000.log",
                    firstOffset: 3, lastOffset: 8, byteCount: 528),
            ])
        #expect(self.fileSystem.content(of: fixture.path(6) + ".set-aside") == later)
    }

    @Test("every byte that any damaged byte takes from the log")
    func everyByte() throws {
        for position in 0..<264 {
            let test = Self()
            let fixture = try test.filled()
            test.fileSystem.corrupt(fixture.path(3), at: position)
            let log = try fixture.open(reportingTo: test.notices)
            let reported = test.notices.all.compactMap(\.byteCount).reduce(0, +)
            #expect(reported == 792 - Int(log.size), "byte \(position)")
            #expect(reported == 0 || test.notices.warnings.first?.firstOffset == log.logEndOffset, "byte \(position)")
        }
    }

    @Test("segments after one whose end is lost")
    func lostEnd() throws {
        let fixture = try self.filled()
        try self.fileSystem.open(fixture.path(3), .readWrite).truncate(to: 176)
        #expect(try fixture.open(reportingTo: self.notices, recoveryPoint: 3).logEndOffset == 5)
        #expect(
            self.notices.warnings == [
                RecoveryNotice(
                    .setsRecordsAside, self.names(6), cause: "the segment before them ends at offset 5, not at 6",
                    firstOffset: 6, lastOffset: 8, byteCount: 264)
            ])
    }

    @Test("segments below the log start offset")
    func belowStart() throws {
        _ = try self.filled().open(reportingTo: self.notices, logStartOffset: 12)
        #expect(
            self.notices.warnings == [
                RecoveryNotice(
                    .removesRecords, self.names(0, 3, 6), cause: "they are below the log start offset 12",
                    firstOffset: 0, lastOffset: 8, byteCount: 792)
            ])
    }

    @Test("flushed records that are gone")
    func belowRecoveryPoint() throws {
        _ = try self.filled().open(reportingTo: self.notices, recoveryPoint: 12)
        #expect(
            self.notices.warnings == [
                RecoveryNotice(
                    .missesRecords, [], cause: "the log ends before the offset up to which it was flushed",
                    firstOffset: 9, lastOffset: 11)
            ])
    }

    @Test("the records of the metadata log that a snapshot replaces")
    func metadata() throws {
        let directory = try LogDirectory(path: "/data", cache: OpenFileCache(fileSystem: self.fileSystem, capacity: 4))
        let notices = self.notices
        func open() throws -> MetadataLog {
            try MetadataLog.open(
                in: directory, configuration: LogConfiguration(), now: 0, seed: 0, report: { notices.add($0) })
        }
        let log = try open()
        try log.log.append(1)
        let id = SnapshotID(offset: 5, epoch: 1)
        let marker = BatchMaker.marker(commit: true, producerID: 0, producerEpoch: 0)
        try self.fileSystem.replaceContents(
            of: "\(log.folder)/\(id.fileName)",
            with: BatchMaker.bytes(marker, at: 0, epoch: 1) + BatchMaker.bytes(marker, at: 1, epoch: 1))
        #expect(try open().log.logStartOffset == 5)
        #expect(
            notices.warnings == [
                RecoveryNotice(
                    .removesRecords, self.names(0), cause: "the snapshot \(id.fileName) replaces them", firstOffset: 0,
                    lastOffset: 0, byteCount: 88)
            ])
    }
}
