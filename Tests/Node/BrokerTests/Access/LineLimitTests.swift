import Core
import Testing

@testable import Serving

@Suite struct LineLimitTests {
    @Test("twenty lines per second are logged, and the next line counts the omitted ones")
    func burst() {
        let limit = LineLimit()
        let start = Instant(nanoseconds: 0) + .seconds(5)
        let burst = (0..<22).map { _ in limit.admit(now: start) }
        let expected: [Int?] = Array(repeating: 0, count: 20) + [nil, nil]
        #expect(burst == expected)
        #expect(limit.admit(now: start + .milliseconds(999)) == nil)
        #expect(limit.admit(now: start + .seconds(1)) == 3)
        #expect(limit.admit(now: start + .seconds(1)) == 0)
    }
}
