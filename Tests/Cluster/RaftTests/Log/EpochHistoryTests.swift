import Core
import Raft
import Testing

@Suite("Epoch history")
struct EpochHistoryTests {
    /// Offsets 0..<10 of epoch 1, 10..<15 of epoch 3, 15..<16 of epoch 7.
    static let three = EpochHistory(
        start: .zero,
        entries: [.init(epoch: 1, startOffset: 0), .init(epoch: 3, startOffset: 10), .init(epoch: 7, startOffset: 15)],
        endOffset: 16)

    @Test("an empty log ends at offset 0 in epoch 0")
    func empty() {
        #expect(EpochHistory().end == .zero)
        #expect(EpochHistory().end(forEpoch: 5) == .zero)
    }

    @Test(
        "the end of an unknown epoch is that of the next lower one",
        arguments: [
            (0, 0, 0), (1, 10, 1), (2, 10, 1), (3, 15, 3), (6, 15, 3), (7, 16, 7), (8, 16, 7),
        ] as [(LeaderEpoch, Offset, LeaderEpoch)])
    func endOfEpoch(asked: LeaderEpoch, offset: Offset, epoch: LeaderEpoch) {
        #expect(Self.three.end(forEpoch: asked) == OffsetAndEpoch(offset: offset, epoch: epoch))
    }

    @Test("truncation removes the epochs that start at or after the offset")
    func truncation() {
        var log = Self.three
        log.truncate(to: 15)
        #expect(log.end == OffsetAndEpoch(offset: 15, epoch: 3))
        log.truncate(to: 12)
        #expect(log.end == OffsetAndEpoch(offset: 12, epoch: 3))
        log.truncate(to: 10)
        #expect(log.end == OffsetAndEpoch(offset: 10, epoch: 1))
        log.truncate(to: 0)
        #expect(log == EpochHistory())
    }

    @Test("a log that starts after a snapshot knows the epoch before its start")
    func advancedStart() {
        var log = Self.three
        log.advanceStart(to: 12)
        #expect(
            log
                == EpochHistory(
                    start: OffsetAndEpoch(offset: 12, epoch: 3),
                    entries: [.init(epoch: 3, startOffset: 12), .init(epoch: 7, startOffset: 15)], endOffset: 16))
        log.advanceStart(to: 15)
        #expect(log.start == OffsetAndEpoch(offset: 15, epoch: 3))
        #expect(log.end(forEpoch: 3) == OffsetAndEpoch(offset: 15, epoch: 3))
        #expect(log.end(forEpoch: 2) == OffsetAndEpoch(offset: 15, epoch: 3))
        log.advanceStart(to: 16)
        #expect(log == EpochHistory(start: OffsetAndEpoch(offset: 16, epoch: 7)))
    }

    @Test("the history does not depend on how the records are divided into batches")
    func runs() {
        var log = EpochHistory()
        log.append(epoch: 1, from: 0, to: 4)
        log.append(epoch: 1, from: 4, to: 10)
        log.append(epoch: 3, from: 10, to: 15)
        log.append(epoch: 7, from: 15, to: 16)
        #expect(log == Self.three)
    }
}
