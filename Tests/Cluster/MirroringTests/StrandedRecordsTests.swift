import Core
import Metadata
import Mirroring
import Testing
import Wire

struct StrandedRecordsTests {
    /// The source has aborted the transaction that producer 3 began at offset 1.
    private func tail(divergence: Offset) -> StrandedRecords {
        let link = MirrorLink(name: "old", id: 7, file: "old")
        return StrandedRecords(link: link, divergence: divergence, end: 7, aborted: [link.producerID(of: 3): 1])
    }

    private func log() throws -> [UInt8] {
        var bytes = try transactional(0, producer: 3)
        bytes += try transactional(1, producer: 3)
        bytes += try transactional(2, producer: 4)
        bytes += try batch(3, "a")
        bytes += try transactional(4, producer: 9)
        bytes += try batch(5, "bcd")
        return bytes
    }

    /// The origins of the kept records. The transaction of producer 9 is aborted here.
    private func origins(in bytes: [UInt8], from position: Offset) throws -> [String] {
        let piece = try self.tail(divergence: 4).piece(of: ByteSlice(bytes), from: position) { header, _ in
            header.producerID != 9
        }
        guard let built = piece.batch else { return [] }
        let scratch = CompressionScratch()
        var records = try RecordIterator(try RecordBatchView(at: built), scratch: scratch)
        var texts: [String] = []
        while let record = try records.next() {
            let value: [UInt8] = Array(record.headers).last?.value?.array ?? []
            texts.append(String(decoding: value, as: UTF8.self))
        }
        return texts
    }

    @Test("the committed tail is kept, and below it only the transactions that the source has aborted")
    func choice() throws {
        let log = try self.log()
        #expect(try self.origins(in: log, from: 0) == ["4:1", "4:5", "4:6"])
        #expect(try self.origins(in: log, from: 6) == ["4:6"])
    }

    @Test("a damaged batch is not saved under a new checksum")
    func damage() throws {
        var log = try self.log()
        log[log.count - 2] ^= 1
        #expect(throws: RecordError.self) { _ = try self.origins(in: log, from: 0) }
    }

    @Test("an interrupted attempt is continued only with the same divergence")
    func continuation() {
        let last = AsideTopic.Origin(from: 4, offset: 5)
        #expect(self.tail(divergence: 4).savedEnd(last: last) == 6)
        #expect(self.tail(divergence: 3).savedEnd(last: last) == 0)
    }
}
