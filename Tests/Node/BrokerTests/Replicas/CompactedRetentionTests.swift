import Core
import Testing

@Suite("Retention of a topic with both cleanup policies")
struct CompactedRetentionTests {
    @Test("expired segments go at the cleaner's next look, before it can merge them with newer ones")
    func beforeCompaction() throws {
        let test = try TestNode(
            seed: 1,
            properties: ["log.cleaner.backoff.ms": "20000", "log.initial.task.delay.ms": "3600000", "apus.bin.ms": "0"])
        try test.start()
        #expect(test.runUntilServing())
        let settings: KeyValuePairs = [
            "cleanup.policy": "compact,delete", "retention.ms": "100000", "segment.ms": "1000",
        ]
        #expect(try test.createTopic("table", settings) == .noError)
        try test.put([("old", "1")], to: "table")
        _ = test.machine.run(for: .seconds(95)) { false }
        // Each of these rolls a segment. The next look finds the first one expired and the second one dirty.
        try test.put([("new", "1")], to: "table")
        _ = test.machine.run(for: .seconds(2)) { false }
        try test.put([("newest", "1")], to: "table")
        #expect(try test.alterTopic("table", "retention.ms", to: "90000") == .noError)
        _ = test.machine.run(for: .seconds(30)) { false }
        #expect(try test.storedRecords(of: "table") == ["1 new=1", "2 newest=1"])
    }
}
