import Core
import Testing

@testable import RecordsAPI

struct PolledRecordsTests {
    private enum Outcome { case waits, responds, refuses }

    /// What a poll does after each record of these sizes.
    private func outcomes(_ sizes: [Int], bytesMin: Int, bytesMax: Int) -> [Outcome] {
        var polled = PolledRecords(bytesMin: bytesMin, bytesMax: bytesMax)
        return sizes.map { size in
            let record = PolledRecords.Record(
                topic: "t", partition: PartitionIndex(0), offset: Offset(0), key: [],
                value: Array(repeating: 0, count: size))
            guard polled.append(record, storedSize: size) else { return .refuses }
            return polled.isEnough ? .responds : .waits
        }
    }

    @Test("a poll waits until it has its minimum") func minimum() {
        #expect(self.outcomes([4, 5, 1], bytesMin: 10, bytesMax: 100) == [.waits, .waits, .responds])
    }

    @Test("without a minimum, an empty record is enough", arguments: [-1, 0, 1]) func noMinimum(bytesMin: Int) {
        #expect(!PolledRecords(bytesMin: bytesMin, bytesMax: 100).isEnough)
        #expect(self.outcomes([0], bytesMin: bytesMin, bytesMax: 100) == [.responds])
    }

    @Test("the maximum overrides the minimum, and only the first record may exceed it") func maximum() {
        #expect(self.outcomes([4, 6], bytesMin: 100, bytesMax: 10) == [.waits, .responds])
        #expect(self.outcomes([4, 7], bytesMin: 100, bytesMax: 10) == [.waits, .refuses])
        #expect(self.outcomes([11], bytesMin: 100, bytesMax: 10) == [.responds])
    }
}
