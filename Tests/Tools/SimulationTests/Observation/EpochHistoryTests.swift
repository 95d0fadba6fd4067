import Core
import Log
import Simulation
import Testing

struct EpochHistoryTests {
    private func epochs(_ starts: KeyValuePairs<LeaderEpoch, Offset>) -> [LeaderEpochCache.Entry] {
        starts.map { .init(epoch: $0.key, startOffset: $0.value) }
    }

    @Test("a log that compaction has left with one epoch gets those of its own branch back")
    func compacted() {
        var history = EpochHistory()
        _ = history.correct(self.epochs([0: 0, 2: 40]))
        _ = history.correct(self.epochs([0: 0, 4: 50]))
        #expect(history.correct(self.epochs([4: 0, 6: 70])) == self.epochs([0: 0, 4: 50, 6: 70]))
        #expect(history.correct(self.epochs([2: 0, 8: 30])) == self.epochs([0: 0, 8: 30]))
    }
}
