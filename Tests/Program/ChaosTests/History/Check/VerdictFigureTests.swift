import Chaos
import Core
import Testing

@Suite("The figures of a verdict")
struct VerdictFigureTests {
    /// Values 0, 1, 2 and 5 are acknowledged, and 3 and 4 are given up. No response has an offset.
    ///
    /// - Returns: the lost, duplicated and reordered values if the log has `values`.
    private func figures(reading values: [Int64]) -> [Int] {
        let verdict = self.verdict(reading: values)
        return [verdict.lostCount, verdict.duplicatedCount, verdict.reorderedCount]
    }

    private func verdict(reading values: [Int64]) -> HistoryVerdict {
        let key = TopicPartition(topic: "t", partition: PartitionIndex(0))
        var history = ClientHistory()
        func append(_ step: ClientStep, by process: Int32, at time: Int64, _ outcome: OperationOutcome) {
            let now = Instant(nanoseconds: time)
            history.append(
                ClientOperation(
                    process: ProcessID(process), began: now, ended: now, outcome: outcome, action: .steps([step])))
        }
        for value in Int64(0)...5 {
            let outcome: OperationOutcome = value == 3 || value == 4 ? .info : .ok
            append(.send(SentValue(key: key, value: WrittenValue(value))), by: 0, at: value, outcome)
        }
        let reads = values.enumerated().map { PolledReads.Read(offset: Offset(Int64($0)), value: WrittenValue($1)) }
        append(.poll(PolledReads(key: key, reads: reads)), by: 1, at: 9, .ok)
        return history.check()
    }

    @Test("What was acknowledged must be there and the rest may")
    func complete() {
        #expect(self.verdict(reading: [0, 1, 2, 5]).isValid)
        #expect(self.verdict(reading: [0, 1, 2, 3, 4, 5]).isValid)
    }

    @Test("A missing acknowledged record is lost")
    func lost() {
        #expect(self.figures(reading: [0, 2, 3]) == [2, 0, 0])
        #expect(self.figures(reading: []) == [4, 0, 0])
    }

    @Test("A record that is stored twice is a duplicate")
    func duplicated() {
        #expect(self.figures(reading: [0, 1, 1, 2, 0, 5]) == [0, 2, 0])
    }

    @Test("A record out of its place is noticed, and one that was never written")
    func misplaced() {
        #expect(self.figures(reading: [0, 2, 1, 5]) == [0, 0, 1])
        #expect(!self.verdict(reading: [0, 1, 2, 5, 6, -1]).isValid)
    }
}
