import Configuration
import Testing

@Suite("Durations and sizes")
struct QuantityUnitTests {
    @Test(
        "are converted exactly",
        arguments: [
            ("7d", QuantityUnit.milliseconds, Int64(604_800_000)), ("1h30m", .minutes, 90),
            ("1.5s", .milliseconds, 1500),
            ("2w", .hours, 336), ("-1", .milliseconds, -1), ("45", .seconds, 45), ("500ms500ms", .seconds, 1),
            ("10MB", .bytes, 10_000_000), ("10 mib", .bytes, 10_485_760), ("0.5KiB", .bytes, 512),
            ("50MB/s", .bytesPerSecond, 50_000_000), ("9223372036854775807ms", .milliseconds, .max),
        ])
    func converted(text: String, unit: QuantityUnit, count: Int64) throws {
        #expect(try unit.count(in: text) == count)
    }

    @Test(
        "are refused with the reason",
        arguments: [
            ("", QuantityUnit.bytes, QuantityUnit.Problem.malformed), ("d", .seconds, .malformed),
            ("-5s", .seconds, .malformed), ("10MB", .milliseconds, .malformed), ("7d", .bytes, .malformed),
            ("10M", .bytes, .malformed), ("10M", .seconds, .malformed), ("1h30", .seconds, .malformed),
            ("1MB1kB", .bytes, .malformed), ("1.2.3s", .seconds, .malformed), ("1MB/s", .bytes, .malformed),
            ("٣s", .seconds, .malformed), ("500ms", .seconds, .fractional), ("0.1B", .bytes, .fractional),
            ("1.0000000000000000000001s", .milliseconds, .fractional), ("8192PiB", .bytes, .tooLarge),
            ("9223372036854775807d", .milliseconds, .tooLarge), ("9223372036854775808", .bytes, .tooLarge),
            (String(repeating: "9", count: 400) + "w", .hours, .tooLarge),
        ])
    func refused(text: String, unit: QuantityUnit, problem: QuantityUnit.Problem) {
        #expect(throws: problem) { try unit.count(in: text) }
    }

    @Test("are taken by the options whose values are named after a unit, within the options' limits")
    func options() throws {
        let program = CommandDeclaration(
            "tool", "A tool.",
            options: ["SECONDS", "MS", "BYTES", "COUNT"].map {
                OptionDeclaration("--\($0.lowercased())", value: $0, "")
            })
        let outcome = try CommandParser(program).parse(["--seconds=2m", "--ms=400000d", "--bytes=1KiB", "--count=5s"])
        guard case .run(let parsed) = outcome else { throw QuantityUnit.Problem.malformed }
        #expect(try parsed.integer("--seconds") == 120)
        #expect(try parsed.integer("--bytes") == 1024)
        #expect(throws: CommandLineError.self) { try parsed.integer("--bytes", most: 1000) }
        #expect(throws: CommandLineError.self) { try parsed.integer("--count") }
        #expect(throws: CommandLineError.self) { try parsed.interval("--ms") }
    }
}
