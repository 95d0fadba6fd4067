import Core
import Testing

struct CalendarTests {
    @Test("dates are read and written, and days that do not exist are refused")
    func dates() {
        let days = ["1970-01-01", "1969-12-31", "2000-02-29", "2026-12-26"].compactMap { CivilDate($0) }
        #expect(days.map(\.days) == [0, -1, 11_016, 20_813])
        #expect(days.map(\.weekday) == [3, 2, 1, 5])
        #expect(days.map(\.description) == ["1970-01-01", "1969-12-31", "2000-02-29", "2026-12-26"])
        #expect(
            ["2100-02-29", "2026-04-31", "2026-1-01", "2026-+1-01", "2026-13-01"].compactMap { CivilDate($0) } == [])
    }

    private static let times: [(Timestamp, String)] = [
        (0, "1970-01-01T00:00:00.000Z"), (-1, "1969-12-31T23:59:59.999Z"),
        (951_782_400_000, "2000-02-29T00:00:00.000Z"), (4_102_444_799_999, "2099-12-31T23:59:59.999Z"),
        (1_709_251_199_000, "2024-02-29T23:59:59.000Z"), (1_709_251_200_000, "2024-03-01T00:00:00.000Z"),
        (Timestamp(Int64.max), "292278994-08-17T07:12:55.807Z"),
        (Timestamp(Int64.min), "-292275055-05-16T16:47:04.192Z"),
    ]

    @Test("every timestamp is shown in UTC", arguments: Self.times)
    func time(timestamp: Timestamp, text: String) {
        let time = UTCTime(timestamp)
        #expect([time.description, time.wholeSeconds] == [text, "\(text.dropLast(5))Z"])
    }

    private static let httpDates: [(Timestamp, String)] = [
        (0, "Thu, 01 Jan 1970 00:00:00 GMT"), (784_111_777_000, "Sun, 06 Nov 1994 08:49:37 GMT"),
        (951_868_799_000, "Tue, 29 Feb 2000 23:59:59 GMT"), (4_107_542_400_000, "Mon, 01 Mar 2100 00:00:00 GMT"),
    ]

    @Test("the dates of HTTP are written and read", arguments: Self.httpDates)
    func httpDate(timestamp: Timestamp, text: String) {
        #expect(UTCTime(timestamp).httpDate == text)
        #expect(UTCTime(httpDate: text)?.timestamp == timestamp)
    }

    @Test(
        "other text is not a date of HTTP",
        arguments: ["", "Sun Nov  6 08:49:37 1994", "Mon, 30 Feb 2026 00:00:00 GMT", "Wed, 31 Dec 1969 23:59:59 GMT"])
    func notAnHTTPDate(text: String) { #expect(UTCTime(httpDate: text) == nil) }

    @Test("a time may have each zone of ISO 8601, or none")
    func zones() {
        let zones = ["Z", "", ".25Z", "+02", "+0200", "-02:00", "+03:00", " UTC"]
        let times = zones.map { InternetTime.timestamp(ofISO8601: "1970-01-01T02:00:00\($0)")?.rawValue }
        #expect(times == [7_200_000, 7_200_000, 7_200_250, 0, 0, 14_400_000, nil, nil])
    }
}
