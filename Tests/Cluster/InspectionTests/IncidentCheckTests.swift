import Core
import Inspection
import Metadata
import Testing

struct IncidentCheckTests {
    @Test("An incident of a log is a finding for an hour", arguments: LogIncident.Kind.allCases)
    func finding(kind: LogIncident.Kind) {
        func seen(at time: Timestamp) -> [[String]] {
            var sample = NodeSample()
            sample.incidents = [LogIncident(kind, in: TopicPartition(topic: "t", partition: 2), from: 5, at: 0)]
            var checks = NodeHealthChecks(broker: 1, pace: Pace(interval: .seconds(60)))
            let health = checks.examine(sample, now: Instant(nanoseconds: 0), time: time)
            return health.observations.flatMap { [[$0.check, $0.subject], $0.topics, $0.consequences] }
        }
        let expected: [[String]] = [["data-loss", "broker 1 \(kind.rawValue)"], ["t"], ["'t'[2]: from offset 5"]]
        #expect(seen(at: 3_599_999) == expected)
        #expect(seen(at: 3_600_000).isEmpty)
    }
}
