import ApusCore
import RecordsAPI
import Testing

struct PollWarningTests {
    /// The header of a response whose records have these warnings.
    private func header(_ warnings: [String?]) -> String? {
        let records = warnings.enumerated().map { index, warning in
            PolledRecords.Record(
                topic: "t", partition: PartitionIndex(0), offset: Offset(Int64(index)), key: [], value: [],
                valueWarning: warning)
        }
        return PollWarning(about: records)?.headerValue
    }

    @Test("a response without ambiguous records has no warning") func unambiguous() {
        #expect(self.header([]) == nil)
        #expect(self.header([nil, nil]) == nil)
    }

    @Test("a warning counts the ambiguous records and names the first") func ambiguous() {
        let expected = "2 of 3 records may be misread, first at offset 1 of t-0: in the value, a"
        #expect(self.header([nil, "a", "b"]) == expected)
    }

    @Test("the header has only printable ASCII") func escapes() {
        let expected =
            "1 of 1 records may be misread, first at offset 0 of t-0: in the value, a%0D%0Ab: %25%7F%E2%80%AE"
        #expect(self.header(["a\r\nb: %\u{7F}\u{202E}"]) == expected)
    }
}
