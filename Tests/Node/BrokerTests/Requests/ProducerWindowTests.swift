import ApusCore
import Serving
import Testing

struct ProducerWindowTests {
    private func at(_ milliseconds: Int64) -> Instant { Instant(nanoseconds: 0) + .milliseconds(milliseconds) }

    @Test("A producer is blocked with five requests in flight, or if it sends as soon as it has a response")
    func blocked() {
        var window = ProducerWindow()
        #expect((0..<5).map { window.began(now: self.at($0)) } == [false, false, false, false, true])
        for _ in 0..<3 { window.answered(now: self.at(100)) }
        #expect([110, 111, 112].map { window.began(now: self.at($0)) } == [true, false, true])
    }
}
