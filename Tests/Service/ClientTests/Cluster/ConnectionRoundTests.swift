import Client
import Core
import Testing

@Suite("A round of connection attempts")
struct ConnectionRoundTests {
    @Test("is a refusal only if all brokers refused")
    func refusals() {
        var round = ConnectionRound()
        round.failed(isRefusal: true)
        round.failed(isRefusal: false)
        let isFirstRefused = round.end()
        round.failed(isRefusal: true)
        round.failed(isRefusal: true)
        let isSecondRefused = round.end()
        #expect(!isFirstRefused && isSecondRefused)
    }

    @Test("gives the next one more time if an attempt was too slow")
    func patience() {
        var round = ConnectionRound()
        var patience: [Int64] = []
        for _ in 0..<7 {
            patience.append(round.patience.milliseconds / 1000)
            for _ in 0..<3 {
                round.wasTooSlow()
                round.failed(isRefusal: false)
            }
            _ = round.end()
        }
        #expect(patience == [1, 2, 4, 8, 16, 32, 32])
        round.failed(isRefusal: false)
        _ = round.end()
        #expect(round.patience == .seconds(32))
    }
}
