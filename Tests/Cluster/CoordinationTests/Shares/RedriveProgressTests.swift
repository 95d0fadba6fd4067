import Coordination
import Core
import Testing

struct RedriveProgressTests {
    private func range(_ lower: Int64, _ upper: Int64) -> Range<Offset> { Offset(lower)..<Offset(upper) }

    @Test("ranges join when they touch, and their gaps are the other offsets")
    func ranges() {
        var set = OffsetRanges([self.range(8, 9), self.range(2, 4), self.range(5, 6), self.range(7, 7)])
        #expect(set.ranges == [self.range(2, 4), self.range(5, 6), self.range(8, 9)])
        #expect(set.gaps(in: self.range(3, 12)).ranges == [self.range(4, 5), self.range(6, 8), self.range(9, 12)])
        set.insert(self.range(4, 8))
        #expect(set.ranges == [self.range(2, 9)])
        #expect(set.gaps(in: self.range(3, 5)).ranges.isEmpty)
    }

    @Test("the stored text keeps its layout")
    func layout() {
        var progress = RedriveProgress()
        progress.settled = OffsetRanges([self.range(0, 3), self.range(5, 6)])
        #expect(progress.text == "AAQABgQC")
        #expect(RedriveProgress(text: "AAQABgQC") == progress)
    }

    @Test(
        "text that is cut, is of a later version or has negative numbers is refused",
        arguments: ["", "!", "AAQA", "AgQABgQC", "AAQBBgQC", "AAQABgQB"])
    func refusal(text: String) { #expect(RedriveProgress(text: text) == nil) }
}
