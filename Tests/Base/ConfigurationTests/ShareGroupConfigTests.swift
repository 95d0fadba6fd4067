import Configuration
import Core
import Testing

struct ShareGroupConfigTests {
    @Test(
        "a duration is read as in ISO 8601",
        arguments: [
            ("P1DT2H3M4.5S", 93_784_500), ("pt90m", 5_400_000), ("P0D", 0), ("P", nil), ("PT", nil), ("P1M", nil),
            ("PT1S1H", nil), ("-PT1H", nil), ("P999999999D", nil),
        ] as [(String, Int64?)])
    func duration(text: String, milliseconds: Int64?) {
        #expect(Interval(iso8601: text)?.milliseconds == milliseconds)
        #expect(ShareOffsetReset("by_duration:" + text) == milliseconds.map { .byDuration(.milliseconds($0)) })
    }
}
