import Core
import Replication
import Testing

struct UsageCountsTests {
    @Test("the topics of a neighbour stay apart when one account has used up the keys")
    func greedyAccount() {
        var counts = UsageCounts()
        let apart = [("a", 10_001), ("a.sub", 1), ("b", 101)].map { user, count in
            (1...count).count { number in
                let key = UsageKey(user: user, topicID: TopicID(KafkaUUID(high: 1, low: UInt64(number))))
                return counts.add(Usage(bytesIn: 1), to: key, topic: "t") == key
            }
        }
        #expect(apart == [10_000, 0, 100])
        #expect(counts.entries.values.reduce(0) { $0 + $1.usage.bytesIn } == 10_103)
    }
}
