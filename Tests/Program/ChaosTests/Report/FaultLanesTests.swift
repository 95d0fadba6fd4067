import Testing

@testable import Chaos

@Suite("Rows of faults")
struct FaultLanesTests {
    private func fault(_ from: Double, _ to: Double?, servedAgain: Double? = nil) -> FaultSpan {
        FaultSpan(kind: "kill", target: "node 0", nodes: [0], from: from, to: to, servedAgain: servedAgain)
    }

    @Test("contain consecutive faults if there is enough space for their names")
    func names() {
        let lanes = FaultLanes([fault(0, 2), fault(3, 4), fault(20, 22)], end: 100, nameWidth: 10)
        #expect(lanes.rows == [0, 1, 0])
        #expect(lanes.rowCount == 2)
        #expect(lanes.isNameBefore == [false, false, false])
    }

    @Test("include the restart of a node in its fault")
    func recovery() {
        let lanes = FaultLanes([fault(0, 2, servedAgain: 30), fault(25, 26)], end: 100, nameWidth: 10)
        #expect(lanes.rows == [0, 1])
        #expect(lanes.ends == [30, 26])
    }

    @Test("place the name before a fault at the right edge and before one that never ends")
    func late() {
        let lanes = FaultLanes([fault(5, 6), fault(60, nil), fault(95, 97)], end: 100, nameWidth: 20)
        #expect(lanes.isNameBefore == [false, true, true])
        #expect(lanes.rows == [0, 0, 1])
        #expect(lanes.ends == [6, 100, 97])
    }
}
