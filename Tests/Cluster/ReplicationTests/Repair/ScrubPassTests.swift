import Core
import Replication
import Testing

struct ScrubPassTests {
    private let parts: [ScrubPass<String>.Part] = [
        .init("small", range: 0..<10, byteCount: 1 << 20), .init("empty", range: 5..<5, byteCount: 0),
        .init("large", range: 100..<130, byteCount: 3 << 20),
    ]

    @Test("The pauses of a pass add up to its interval")
    func pauses() {
        var pass = ScrubPass(self.parts, interval: .seconds(8))
        var steps: [String] = []
        while let part = pass.next {
            let pause = pass.advance(to: part.range.lowerBound + 10, byteCount: 1 << 20)
            steps.append("\(part.key) \(part.range.lowerBound) \(pause.milliseconds)")
        }
        #expect(steps == ["small 0 2000", "large 100 2000", "large 110 2000", "large 120 2000"])
    }

    @Test("After a restart, the pass goes on where the clock says")
    func resumes() {
        let pass = ScrubPass(self.parts, interval: .seconds(8), resumingAt: 85_000)
        #expect(pass.next?.key == "large" && pass.next?.range == 115..<130)
    }
}
