import Assembly
import Core
import Testing

@testable import Replicas

@Suite struct HousekeepingTests {
    private func start(_ properties: [String: String]) throws -> TestNode {
        let test = try TestNode(seed: 5, properties: properties)
        try test.start()
        #expect(test.runUntilServing())
        return test
    }

    @Test("Intervals of zero do not keep the storage loop busy")
    func zeroIntervals() throws {
        let names = [
            "replica.lag.time.max.ms", "replica.fetch.wait.max.ms", "log.flush.scheduler.interval.ms",
            "replica.high.watermark.checkpoint.interval.ms",
        ]
        let test = try self.start(Dictionary(uniqueKeysWithValues: names.map { ($0, "0") }))
        let before = test.machine.turns.count
        _ = test.machine.run(for: .seconds(1)) { false }
        #expect(test.machine.turns[before...].count { $0.hasSuffix(" storage") } <= 310)
        test.kill()
    }

    /// The longest time until one of ten records is flushed.
    private func flushDelay(_ properties: [String: String]) throws -> Interval {
        let test = try self.start(properties)
        #expect(try test.createTopic("events") == .noError)
        var longest = Interval.zero
        for number in 0..<10 {
            try test.put([("k", "\(number)")], to: "events")
            let replica = try #require(test.node?.replicas.first { $0.topicPartition.topic == "events" })
            let start = test.machine.now
            #expect(test.machine.run { !replica.hasUnflushedRecords })
            longest = max(longest, test.machine.now - start)
        }
        test.kill()
        return longest
    }

    @Test("log.flush.scheduler.interval.ms determines how often logs are checked for a flush")
    func flushSchedulerInterval() throws {
        let rare = try self.flushDelay(["log.flush.interval.ms": "100"])
        let frequent = try self.flushDelay(["log.flush.interval.ms": "100", "log.flush.scheduler.interval.ms": "20"])
        #expect(frequent <= .milliseconds(130))
        #expect(rare > .milliseconds(200) && rare <= .milliseconds(1010))
    }
}
