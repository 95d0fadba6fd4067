import Configuration
import Core
import Testing

@testable import Commands

/// Values and files as Kafka's tools take them.
struct KafkaFormsTests {
    @Test(
        "a time is in UTC unless it has a zone",
        arguments: [
            "2024-03-09T08:15:00.000", "2024-03-09T08:15:00", "2024-03-09T08:15:00.000Z", "2024-03-09T10:15:00.000+02",
            "2024-03-09T13:45:00.000+0530", "2024-03-09T03:15:00.000-05:00",
        ])
    func time(text: String) {
        #expect(TimeInput.time(text) == Timestamp(1_709_972_100_000))
    }

    @Test(
        "other times are refused",
        arguments: ["", "2024-03-09", "2024-02-30T08:15:00.000", "2024-03-09T08:15:00+2", "1969-12-31T23:59:59.998"])
    func invalidTime(text: String) {
        #expect(TimeInput.time(text) == nil)
    }

    private static func entry(_ group: String?) -> OffsetFile.Entry {
        OffsetFile.Entry(group: group, partition: TopicPartition(topic: "orders", partition: 1), offset: 20)
    }

    @Test(
        "offsets are read as Kafka and spreadsheets write them",
        arguments: [
            "orders,1,20", "\"orders\",1,20\r\n\r\n", "Topic;Partition;Offset\n;;\norders; 1; 20;\n", "orders\t1\t20\r",
        ])
    func offsets(text: String) throws {
        #expect(try OffsetFile(text).entries == [Self.entry(nil)])
    }

    @Test("an exported line is read again, whatever the name of its group", arguments: ["g", "a,b", " \"x\";", "7"])
    func export(group: String) throws {
        #expect(try OffsetFile(Self.entry(group).line).entries == [Self.entry(group)])
    }

    @Test(
        "an error in a file of offsets names its line",
        arguments: [
            "orders,0", "orders,0,-1", "orders,0,1e3", "orders,0,1,000", "orders,1,5", "\"orders,0,1", "g,orders,0,1",
        ])
    func invalidOffsets(line: String) {
        let error = #expect(throws: CommandFailure.self) { try OffsetFile("orders,1,20\r\n\r\n\(line)") }
        #expect(error?.message.hasPrefix("line 3: ") == true)
    }
}
