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

    @Test("records that only our leader has do not pass, nor does a silent source or an open transaction")
    func falseZero() {
        #expect(self.reason { $0.highWatermark = 4 }.contains("copied, but not committed here yet"))
        #expect(self.reason { $0.silentMilliseconds = 11_000 }.contains("not compared"))
        #expect(self.reason { $0.isVerified = false }.contains("not compared"))
        #expect(self.reason { $0.openTransaction = 2 }.contains("is open at the source"))
    }
}
