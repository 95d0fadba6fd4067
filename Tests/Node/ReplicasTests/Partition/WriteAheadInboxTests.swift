import Core
import Glibc
import Synchronization
import Testing

@testable import Replicas

struct WriteAheadInboxTests {
    @Test(
        "The thousandth wake-up of the writer needs no more stack than the first",
        .disabled(if: getenv("APUS_SANITIZER") != nil, "The address sanitizer keeps local variables off the stack"))
    func stackDepth() {
        let places = Mutex<Set<Int>>([])
        let inbox = WriteAheadInbox()
        inbox.observe {
            var local = 0
            let place = withUnsafeMutablePointer(to: &local) { Int(bitPattern: $0) }
            places.withLock { _ = $0.insert(place) }
        }
        for _ in 0..<1000 {
            inbox.add(TopicIDPartition(topicID: .zero, partition: 0))
            #expect(inbox.take().count == 1)
        }
        #expect(places.withLock { $0.count } == 1)
    }
}
