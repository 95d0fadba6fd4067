import Core
import FoundationEssentials
import Testing

struct TimeZoneRulesTests {
    static func file(_ name: String) throws -> [UInt8] {
        Array(try Data(contentsOf: URL(filePath: #require(TimeZoneRules.path(of: name)))))
    }

    @Test(
        "a local time is converted also where the clocks change, and after the last change in the file",
        arguments: [
            ("Europe/Berlin", "2026-01-15", 150, "2026-01-15", 90),
            ("Europe/Berlin", "2026-03-29", 150, "2026-03-29", 90),
            ("Europe/Berlin", "2026-03-29", 180, "2026-03-29", 60),
            ("Europe/Berlin", "2026-10-25", 150, "2026-10-25", 30),
            ("Europe/Berlin", "2026-10-25", 180, "2026-10-25", 120),
            ("Europe/Berlin", "2050-03-27", 150, "2050-03-27", 90),
            ("Europe/Berlin", "2050-07-01", 0, "2050-06-30", 1320),
            ("Europe/Berlin", "2050-10-30", 150, "2050-10-30", 30),
            ("Europe/Dublin", "2050-07-01", 60, "2050-07-01", 0),
            ("America/Santiago", "2026-09-06", 0, "2026-09-06", 240),
            ("Australia/Lord_Howe", "2050-01-01", 720, "2050-01-01", 60),
            ("Asia/Kathmandu", "2026-01-01", 345, "2026-01-01", 0),
            ("UTC", "2026-01-01", 5, "2026-01-01", 5),
        ] as [(String, String, Int32, String, Int64)])
    func converts(zone: String, date: String, minute: Int32, utcDate: String, utcMinute: Int64) throws {
        let rules = try TimeZoneRules(file: Self.file(zone))
        let (local, utc) = (try #require(CivilDate(date)), try #require(CivilDate(utcDate)))
        let instant = rules.instant(of: local, second: minute * 60)
        #expect(instant == utc.seconds + utcMinute * 60)
        #expect(rules.date(at: instant) == local)
    }

    @Test("every beginning of a file is refused, and no changed byte or extreme time ends the process")
    func damage() throws {
        let file = try Self.file("Australia/Lord_Howe")
        for count in file.indices {
            #expect(throws: TimeZoneRules.Damaged.self) { try TimeZoneRules(file: Array(file.prefix(count))) }
            var changed = file
            changed[count] ^= 0x8F
            guard let rules = try? TimeZoneRules(file: changed) else { continue }
            #expect(rules.date(at: .min) < rules.date(at: .max))
        }
    }

    @Test(
        "a name cannot leave the directory of zones",
        arguments: ["", "../x", "/etc", "Europe/../..", "localtime", "right/UTC", "Europe/", "A\0", "Zürich"])
    func unsafeNames(name: String) { #expect(TimeZoneRules.path(of: name) == nil) }
}
