import Commands
import Configuration
import Testing

@Suite("A config on the command line")
struct ConfigTextTests {
    @Test(
        "is converted to the unit in its name",
        arguments: [
            ("retention.ms", "7d", "604800000"), ("log.retention.hours", "2d", "48"), ("retention.ms", "-1", "-1"),
            ("offsets.retention.minutes", "1w", "10080"), ("segment.bytes", "1GiB", "1073741824"),
            ("log.cleaner.dedupe.buffer.size", "1MB", "1000000"), ("producer_byte_rate", "1MB/s", "1000000"),
            ("leader.replication.throttled.rate", "5MB", "5000000"),
            ("log.cleaner.io.max.bytes.per.second", "1.5E8", "1.5E8"), ("ssl.key.password", "7d", "7d"),
            ("apus.account.bytes.allow.addresses", "2001:db8::a", "2001:db8::a"),
        ])
    func converted(name: String, text: String, value: String) throws {
        #expect(try ConfigText.value(text, of: name) == value)
    }

    @Test(
        "is refused if its unit does not fit or it overflows",
        arguments: ["retention.ms=10MB", "retention.bytes=7d", "retention.ms=99999999999999d", "log.roll.hours=90m"])
    func refused(text: String) {
        #expect(throws: CommandFailure.self) { try ConfigText.pair(text) }
    }

    @Test("may be part of a list in Kafka's form")
    func list() {
        #expect(ConfigText.entries(in: "a=1,b=[x,y],c=,d=k=v") == ["a=1", "b=x,y", "c=", "d=k=v"])
    }

    @Test("is shown in the largest unit that holds it exactly")
    func shortForm() {
        let values = [("604800000", "retention.ms"), ("168", "log.roll.hours"), ("1048576", "a.bytes"), ("7", "a.ms")]
        #expect(values.map { ConfigText.shortForm($0, of: $1) } == ["7d", "7d", "1MiB", nil])
    }
}
