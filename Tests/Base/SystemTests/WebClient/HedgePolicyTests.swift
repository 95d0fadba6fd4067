import Core
import System
import Testing

struct HedgePolicyTests {
    @Test("a small request gets a second try after 2 seconds and a third after 4 more, and a large one waits longer")
    func patience() {
        let policy = HedgePolicy()
        let small = (1...3).map { policy.patience(tryCount: $0, byteCount: 100) }
        #expect(small == [.seconds(2), .seconds(4), nil])
        #expect(policy.patience(tryCount: 1, byteCount: 8_000_000) == .seconds(6))
    }

    @Test("a store that is slow for all gets only a few further tries, and is trusted again when it is fast")
    func slowStore() {
        var policy = HedgePolicy()
        var tried: [Int] = []
        for number in 0..<100 {
            if let patience = policy.patience(tryCount: 1, byteCount: 0), patience < .seconds(5) {
                policy.furtherTryBegan()
                tried.append(number)
            }
            policy.responseArrived(silence: .seconds(5), byteCount: 0, isFurtherTry: false)
        }
        #expect(tried == Array(0..<6))
        for _ in 0..<15 { policy.responseArrived(silence: .milliseconds(30), byteCount: 0, isFurtherTry: false) }
        #expect(policy.patience(tryCount: 1, byteCount: 0) == .seconds(2))
    }

    @Test("tries that help are not limited, and the others use up a reserve that ten responses refill by one")
    func reserve() {
        var policy = HedgePolicy()
        func takeReserve() -> Int {
            var count = 0
            while policy.patience(tryCount: 1, byteCount: 0) != nil {
                policy.furtherTryBegan()
                count += 1
            }
            return count
        }
        for _ in 0..<100 {
            policy.furtherTryBegan()
            policy.responseArrived(silence: .milliseconds(30), byteCount: 0, isFurtherTry: true)
        }
        let first = takeReserve()
        for _ in 0..<25 { policy.responseArrived(silence: .zero, byteCount: 0, isFurtherTry: false) }
        #expect([first, takeReserve()] == [16, 2])
    }

    @Test("neither large transfers nor one late response delay the second try of a small request")
    func outliers() {
        var policy = HedgePolicy()
        for _ in 0..<50 { policy.responseArrived(silence: .seconds(10), byteCount: 64 << 20, isFurtherTry: false) }
        policy.responseArrived(silence: .seconds(14), byteCount: 0, isFurtherTry: false)
        #expect(policy.patience(tryCount: 1, byteCount: 0) == .seconds(2))
    }
}
