import Core
import Testing

@testable import Broker

struct CoordinatorKeyTests {
    @Test(
        "ids belong to the same partition as in Kafka",
        arguments: [("orders", 31), ("Zürich", 12), ("👍", 14), ("polygenelubricants", 0), ("", 0)])
    func partitions(id: String, partition: Int32) {
        #expect(CoordinatorKey.partition(of: id, count: 50) == PartitionIndex(partition))
    }
}
