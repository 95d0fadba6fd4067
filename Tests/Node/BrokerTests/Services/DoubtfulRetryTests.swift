import ApusCore
import Testing

@testable import Broker

struct DoubtfulRetryTests {
    @Test("With log append times, a retry is doubtful if it is newer than the stored batch or very late")
    func logAppendTime() {
        #expect(!ProduceCall.isUnlikeRetry(created: 5000, stored: 0, now: 900_000))
        #expect(ProduceCall.isUnlikeRetry(created: 5001, stored: 0, now: 6000))
        #expect(ProduceCall.isUnlikeRetry(created: 0, stored: 0, now: 900_001))
        #expect(!ProduceCall.isUnlikeRetry(created: 60_000, stored: 0, now: 30_000))
    }
}
