import Core
import Testing

struct SizeFormatTests {
    private static let sizes: [(Double, [String])] = [
        (0, ["0 B", "0 B", "0 B"]), (999, ["999 B", "999 B", "999 B"]), (9999, ["10.0 kB", "10.0 kB", "9999 B"]),
        (999_500, ["1.00 MB", "1.0 MB", "999 kB"]), (1_234_567, ["1.23 MB", "1.2 MB", "1234 kB"]),
        (120e9, ["120 GB", "120 GB", "120 GB"]), (-1500, ["-1.50 kB", "-1.5 kB", "-1500 B"]),
        (Double(Int64.max), ["9.22 EB", "9223 PB", "9223372 TB"]),
    ]

    @Test("each format has its own digits and its own largest unit", arguments: Self.sizes)
    func formats(bytes: Double, texts: [String]) {
        #expect([SizeFormat.threeDigits, .oneDecimal, .whole].map { $0.text(bytes: bytes) } == texts)
    }

    @Test("a count has a prefix and no unit")
    func counts() {
        #expect([950, 1200, 12e6].map(SizeFormat.threeDigits.text(count:)) == ["950", "1.20k", "12.0M"])
    }
}
