import Configuration
import Core
import FoundationEssentials
import Replication
import Testing

struct ThroughputPlanTests {
    static func plan(_ configs: [String: String], zone: String = "Europe/Berlin") throws -> ThroughputPlan {
        let rules = try TimeZoneRules(
            file: Array(Data(contentsOf: URL(filePath: "/usr/share/zoneinfo/\(zone)"))))
        let named = configs.map {
            ($0.key.contains(".") ? "apus.throughput.\($0.key).bytes.per.second" : $0.key, $0.value)
        }
        var values = Dictionary(uniqueKeysWithValues: named)
        (values["apus.edition"], values["apus.throughput.schedules"]) = (configs["edition"], configs["schedules"])
        return ThroughputPlan(ThroughputConfiguration { values[$0] }, zones: [zone: rules])
    }

    static func time(_ date: String, minute: Int) throws -> Timestamp {
        Timestamp((try #require(CivilDate(date)).seconds + Int64(minute) * 60) * 1000)
    }

    @Test(
        "an edition gives a reserved rate its ceiling, and nothing else limits",
        arguments: [
            ([:], nil), (["edition": "basic"], nil), (["produce.reserved": "60"], nil),
            (["edition": "basic", "produce.reserved": "60"], 60),
            (["edition": "standard", "produce.reserved": "60"], 120),
            (["edition": "professional", "produce.reserved": "60"], 1_024_000_000),
            (["edition": "basic", "produce.reserved": "60", "produce.ceiling": "90"], 90),
            (["produce.reserved": "60", "produce.ceiling": "50"], 60), (["produce.ceiling": "-1"], nil),
            (["edition": "basic", "schedules": "name=a on=daily at=00:00 minutes=1440 produce=5"], nil),
        ] as [([String: String], Int64?)])
    func ceilings(configs: [String: String], ceiling: Int64?) throws {
        let limits = try Self.plan(configs).limits(at: 0)
        #expect(limits.produce.ceiling == ceiling && limits.fetch == .init())
    }

    @Test(
        "a schedule at 02:30 runs once, for its elapsed time, on both days on which the clocks change",
        arguments: [("2026-03-28", 90), ("2026-03-29", 90), ("2026-03-30", 30), ("2026-10-25", 30), ("2026-10-26", 90)])
    func clockChange(date: String, startInUTC: Int) throws {
        let plan = try Self.plan(["schedules": "name=a on=daily at=02:30 minutes=45 zone=Europe/Berlin fetch=9"])
        let raised = try (0..<240).filter { plan.limits(at: try Self.time(date, minute: $0)).fetch.reserved == 9 }
        #expect(raised == Array(startInUTC..<startInUTC + 45))
    }

    @Test(
        "a daily schedule runs once where the clocks change at midnight, or by half an hour",
        arguments: [
            ("America/Sao_Paulo", "00:00", "2018-11-04", 180), ("America/Sao_Paulo", "01:00", "2018-11-04", 180),
            ("America/Santiago", "23:30", "2025-04-06", 150), ("America/Havana", "00:30", "2025-11-02", 270),
            ("Australia/Lord_Howe", "02:15", "2025-10-04", 945), ("Australia/Lord_Howe", "01:45", "2025-04-05", 885),
        ])
    func unusualChange(zone: String, at: String, date: String, startInUTC: Int) throws {
        let plan = try Self.plan(["schedules": "name=a on=daily at=\(at) minutes=20 zone=\(zone) fetch=9"], zone: zone)
        let raised = try stride(from: 0, to: 1440, by: 5).filter {
            plan.limits(at: try Self.time(date, minute: $0)).fetch.reserved == 9
        }
        #expect(raised == Array(stride(from: startInUTC, to: startInUTC + 20, by: 5)))
    }

    @Test("the highest running schedule applies, also in the days after its start, and raises the ceiling with it")
    func overlap() throws {
        let plan = try Self.plan([
            "produce.reserved": "10", "produce.ceiling": "25",
            "schedules": "name=weekend on=sat at=00:00 minutes=2880 produce=20,name=low on=daily at=00:00 minutes=1440 "
                + "produce=5,name=sale on=2026-12-27 at=23:00 minutes=120 produce=30,"
                + "name=lost on=daily at=00:00 minutes=1440 zone=Mars/Olympus produce=99",
        ])
        let limits = try [-1, 0, 2819, 2820, 2939, 2940].map {
            plan.limits(at: try Self.time("2026-12-26", minute: $0)).produce
        }
        #expect(limits.map(\.schedule) == [nil, "weekend", "weekend", "sale", "sale", nil])
        #expect(limits.map(\.ceiling) == [25, 25, 25, 30, 30, 25])
        #expect(plan.ignoredSchedules.map(\.name) == ["lost"])
    }

    @Test(
        "an invalid schedule is refused with its field",
        arguments: [
            "name=", "name=a,b", "on=2026-02-30", "on=mon+", "on=", "at=24:00", "at=2:5", "at=-1:00", "minutes=0",
            "minutes=99999999999999999999", "zone=../../etc/passwd", "produce=0", "fetch=1MB", "colour=red",
        ])
    func refusals(word: String) throws {
        let field = String(word.prefix { $0 != "=" })
        let valid = "name=a on=mon+fri at=02:30 minutes=45 zone=UTC produce=9"
        #expect(try ThroughputSchedule(valid).description == valid)
        let words = valid.split(separator: " ").filter { !$0.hasPrefix(field) } + [word[...]]
        let refusal = #expect(throws: ThroughputSchedule.Refusal.self) {
            try ThroughputSchedule(words.joined(separator: " "))
        }
        #expect(refusal?.field == field)
    }
}
