import Simulation
import Testing

struct SightTableTests {
    private func table(sighted: Int, blind: Int) -> SightTable {
        (0..<sighted + blind).reduce(SightTable()) {
            $0.adding(SightTable(checked: [.sameCopy, .history], blind: $1 < sighted ? [] : [.sameCopy, .oneOwner]))
        }
    }

    @Test("An invariant is blind if it could fail in less than three quarters of enough seeds")
    func lowShare() {
        #expect(self.table(sighted: 30, blind: 10).blind == [])
        #expect(self.table(sighted: 29, blind: 11).blind == [.sameCopy])
        #expect(self.table(sighted: 0, blind: 39).blind == [])
    }

    @Test("Each invariant has a line, which counts only the seeds that check it")
    func lines() {
        let lines = self.table(sighted: 3, blind: 1).lines
        #expect(lines.count == Invariant.allCases.count + 1)
        #expect(
            lines.dropFirst().filter { !$0.hasSuffix("-") } == [
                "same-copy                 4       75 %", "history                   4       100 %",
            ])
    }
}
