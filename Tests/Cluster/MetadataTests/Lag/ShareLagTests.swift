import Core
import Metadata
import Testing

struct ShareLagTests {
    @Test("The lag leaves out finished and deleted records, and is never negative")
    func records() {
        #expect(ShareLag.records(from: 10, finishedCount: 3, logStart: 0, end: 20) == 7)
        #expect(ShareLag.records(from: 10, finishedCount: 3, logStart: 16, end: 20) == 4)
        #expect(ShareLag.records(from: Offset(.max), finishedCount: .max, logStart: 0, end: 0) == 0)
        #expect(ShareLag.records(from: -1, finishedCount: 0, logStart: 0, end: 20) == nil)
        #expect(ShareLag.records(from: 10, finishedCount: -1, logStart: 0, end: 20) == nil)
    }

    @Test("The bytes are those of the unfinished share of the records, and the age is that of the first one")
    func otherMeasures() {
        let whole = PartitionLag(records: 10, bytes: 500, milliseconds: 9)
        #expect(whole.ofQueue(unfinished: 2) == PartitionLag(records: 2, bytes: 100, milliseconds: 9))
        #expect(whole.ofQueue(unfinished: 0) == .zero)
        #expect(whole.ofQueue(unfinished: nil) == .unknown)
        #expect(PartitionLag(records: .max, bytes: .max, milliseconds: 0).ofQueue(unfinished: .max - 1).bytes == nil)
    }
}
