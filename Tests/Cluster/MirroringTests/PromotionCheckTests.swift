import Core
import Metadata
import Testing
import Wire

@testable import Mirroring

struct PromotionCheckTests {
    /// The reason against a partition whose source has ended at offset 5 for some seconds; empty if there is none.
    private func reason(seconds: Int64 = 10, _ change: (inout PartitionProgress) -> Void) -> String {
        var ours = PartitionProgress(id: TopicIDPartition(topicID: .zero, partition: 0), leaderEpoch: 0)
        (ours.highWatermark, ours.logEndOffset, ours.sourceEnd, ours.isVerified) = (5, 5, 5, true)
        change(&ours)
        let mirror = MirrorTopic(link: "old", sourceID: .zero, followsConfigs: true, at: 0)
        let topics = [
            MirrorStatus.Topic(name: "t", id: .zero, mirror: mirror, condition: .mirroring, partitions: [ours])
        ]
        var check = PromotionCheck()
        let start = Instant(nanoseconds: 0)
        _ = check.differences(topics, source: ["t": [5]], now: start)
        return check.differences(topics, source: ["t": [5]], now: start + .seconds(seconds)).first?.reason ?? ""
    }

    @Test("equal sides pass once the source has stood still for 10 s")
    func stillness() {
        #expect(self.reason { _ in }.isEmpty)
        #expect(self.reason(seconds: 9) { _ in }.contains("stood still"))
    }

    @Test(
        "many partitions are compared only a few times while the source stands still",
        arguments: [(1, 21), (1000, 11), (5000, 5)])
    func comparisons(partitionCount: Int, expected: Int) {
        var ours = PartitionProgress(id: TopicIDPartition(topicID: .zero, partition: 0), leaderEpoch: 0)
        ours.isVerified = true
        let topic = MirrorStatus.Topic(
            name: "t", id: .zero, mirror: MirrorTopic(link: "old", sourceID: .zero, followsConfigs: true, at: 0),
            condition: .mirroring, partitions: Array(repeating: ours, count: partitionCount))
        let ends = [Offset?](repeating: 0, count: partitionCount)
        var check = PromotionCheck()
        var now = Instant(nanoseconds: 0)
        var count = 1
        while !check.differences([topic], source: ["t": ends], now: now).isEmpty, count < 100 {
            now = now + check.pause
            count += 1
        }
        #expect(count == expected)
    }

    @Test("records that only our leader has do not pass, nor does a silent source or an open transaction")
    func falseZero() {
        #expect(self.reason { $0.highWatermark = 4 }.contains("copied, but not committed here yet"))
        #expect(self.reason { $0.silentMilliseconds = 11_000 }.contains("not compared"))
        #expect(self.reason { $0.isVerified = false }.contains("not compared"))
        #expect(self.reason { $0.openTransaction = 2 }.contains("is open at the source"))
    }
}
