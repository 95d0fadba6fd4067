import Core
import Serving
import Testing

struct ProducerWindowTests {
    private func at(_ milliseconds: Int64) -> Instant { Instant(nanoseconds: 0) + .milliseconds(milliseconds) }

    @Test("A producer is blocked for a while with five requests in flight, or if it sends as soon as it has a response")
    func blocked() {
        var window = ProducerWindow()
        #expect((0..<5).map { window.began(now: self.at($0)) } == [false, false, false, false, true])
        for _ in 0..<5 { window.answered(now: self.at(1000)) }
        #expect([1010, 1510, 1511].map { window.began(now: self.at($0)) } == [true, true, false])
        window.answered(now: self.at(2000))
        let isBlocked = window.began(now: self.at(2011))
        #expect(!isBlocked)
    }
}
