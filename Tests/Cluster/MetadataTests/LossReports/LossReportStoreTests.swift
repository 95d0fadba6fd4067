import Core
import Messages
import Metadata
import Testing

struct LossReportStoreTests {
    private let logs = [log([0: 0], end: 5), nil]

    private func add(_ reports: [LossReport], to image: inout MetadataImage) throws -> Int {
        let records = image.lossReports.records(adding: reports)
        for record in records { try image.apply(.config(record), at: image.lastOffset + 1, epoch: 1) }
        return records.count
    }

    @Test("Reports are read back, the newest first, and those of a later release are skipped")
    func reading() throws {
        var image = MetadataImage()
        var second = report(self.logs, time: 2000)
        second.leaderEpoch = 11
        _ = try self.add([report(self.logs), second], to: &image)
        var later = try #require(LossReportStore.record(report(self.logs, partition: 1)))
        later.value = later.value.map { "01" + $0.dropFirst(2) }
        try image.apply(.config(later), at: image.lastOffset + 1, epoch: 1)
        #expect(image.lossReports.all == [second, report(self.logs)])
        #expect(image.lossReports.report(of: id(0), leaderEpoch: 11) == second)
        #expect([id(0), id(1), id(2)].map(image.lossReports.lastElection) == [11, 9, .unknown])
    }

    @Test("The number of reports is bounded, and harmless ones never displace recent alarming ones")
    func bounded() throws {
        var image = MetadataImage()
        let many = (0..<1001).map { report(self.logs, partition: $0) }
        #expect(try self.add(many, to: &image) == 1000)
        #expect(try self.add([report(self.logs, partition: 2000, time: 2000)], to: &image) == 0)
        #expect(try self.add([report(self.logs, partition: 2001, trigger: .lastLeader, time: 99_000)], to: &image) == 0)
        #expect(try self.add([report(self.logs, partition: 2002, time: 99_000)], to: &image) == 2)
        let late = report(self.logs, partition: 2003, trigger: .lastLeader, time: Timestamp(31 * 86_400_000))
        #expect(try self.add([late], to: &image) == 2)
        let kept = image.lossReports.all
        #expect(kept.count == LossReportStore.countMax)
        #expect(kept.prefix(2).map(\.partition) == [id(2003), id(2002)])
    }

    @Test("The schema registry's mark takes the room of a report, and stays")
    func fullWithMark() throws {
        var image = MetadataImage()
        let mark = RegistryMark(floorID: 0, endOffset: 3, highestID: 2)
        try image.apply(.config(mark.record), at: image.lastOffset + 1, epoch: 1)
        #expect(try self.add((0..<1000).map { report(self.logs, partition: $0) }, to: &image) == 999)
        #expect(image.lossReports.isFull && !image.lossReports.provesNoElection(of: id(2000)))
        #expect(image.registryMark == mark)
    }
}
