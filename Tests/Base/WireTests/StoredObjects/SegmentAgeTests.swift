import Core
import Testing
import Wire

struct SegmentAgeTests {
    private static let day: Int64 = 86_400_000

    @Test(
        "A segment expires by its timestamps, but not until a day or its retention has passed since its last write",
        arguments: [
            // The age of the records at their write, the retention, and how long the segment stays.
            (0, 7 * Self.day, 7 * Self.day), (3 * Self.day, 7 * Self.day, 4 * Self.day),
            (8 * Self.day, 7 * Self.day, Self.day), (8 * Self.day, 1000, 1000),
        ] as [(Int64, Int64, Int64)])
    func expiry(age: Int64, retention: Int64, stay: Int64) {
        let write = 100 * Self.day
        var segment = RemoteSegment(id: ObjectID(epoch: 0, number: 0), baseOffset: 0, endOffset: 1)
        segment.maxTimestamp = Timestamp(write - age)
        segment.newestTime = Timestamp(write)
        let verdicts = [stay, stay + 1].map { segment.age.isPast(retention: retention, at: Timestamp(write + $0)) }
        #expect(verdicts == [false, true])
        #expect(!segment.age.isPast(retention: -1, at: Timestamp(write * 2)))
    }
}
