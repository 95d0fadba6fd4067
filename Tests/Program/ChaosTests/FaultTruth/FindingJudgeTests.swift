import Chaos
import Core
import Inspection
import Testing

struct FindingJudgeTests {
    private static let all: [FindingJudge.Tolerance] = [.strict, .sideEffects, .sharedHost]

    private static func time(_ seconds: Int64) -> Instant { Instant(nanoseconds: 0) + .seconds(seconds) }

    /// A fault of node 1 from second 10 to 20.
    private static func log(_ kind: Disturbance.Kind) -> DisturbanceLog {
        var log = DisturbanceLog()
        log.end(log.begin(kind, on: [1], at: Self.time(10)), at: Self.time(20))
        return log
    }

    /// The tolerances with which the judge objects to a critical finding.
    private static func objecting(
        _ check: String, _ subject: String, value: String = "", remedy: String = "", at seconds: Int64 = 15,
        after log: DisturbanceLog
    ) -> [FindingJudge.Tolerance] {
        let seen = Observation(
            check: check, subject: subject, severity: .critical, value: value, cause: "", remedy: remedy)
        return Self.all.filter {
            FindingJudge(nodes: [1, 2, 3], voters: [1, 2, 3], tolerance: $0)
                .objection(to: seen, at: Self.time(seconds), after: log) != nil
        }
    }

    @Test("A broker is down only if it has a fault or was seen fenced")
    func down() {
        var log = Self.log(.impaired)
        #expect(Self.objecting("broker", "broker 1", after: log) == [])
        #expect(Self.objecting("broker", "broker 1", after: Self.log(.wrongClock)) == Self.all)
        #expect(Self.objecting("broker", "broker 2", after: log) == Self.all)
        log.observe(.fenced, on: [2], at: Self.time(12))
        #expect(Self.objecting("broker", "broker 2", at: 500, after: log) == [.strict])
        log.observe(.fenced, on: [], at: Self.time(13))
        #expect(Self.objecting("broker", "broker 2", at: 500, after: log) == Self.all)
    }

    @Test("A fault explains findings from its start until the cluster has had time to recover")
    func healing() {
        var log = Self.log(.stopped)
        let verdicts = [9, 35, 36, 81].map { Self.objecting("broker", "broker 1", at: $0, after: log) }
        #expect(verdicts == [Self.all, [], [.strict], Self.all])
        log.begin(.stopped, on: [2], at: Self.time(50))
        #expect(Self.objecting("broker", "broker 1", at: 500, after: log) == [.strict])
    }

    @Test("A remedy must lead to the node with the fault")
    func remedies() {
        let log = Self.log(.stopped)
        #expect(Self.objecting("broker", "broker 1", remedy: "apus brokers decommission 2", after: log) == Self.all)
        #expect(Self.objecting("quorum", "cluster", remedy: "Start voter 1 and 2 more.", after: log) == [])
        #expect(Self.objecting("quorum", "cluster", remedy: "Start voters 1 and 2.", after: log) == [.strict])
        #expect(Self.objecting("partitions", "broker 2", remedy: "Check broker 2.", after: log) == Self.all)
        #expect(Self.objecting("partitions", "broker 2", remedy: "Check brokers 3 and 1.", after: log) == [])
        #expect(Self.objecting("clock", "broker 2", after: Self.log(.wrongClock)) == Self.all)
    }

    @Test("A full disk is not a broken one, and the reverse")
    func disks() {
        let logs = [Self.log(.fullDisk), Self.log(.failingDisk)]
        #expect(
            logs.map { Self.objecting("disk", "broker 1", remedy: "replace the disk", after: $0) } == [Self.all, []])
        #expect(
            logs.map { Self.objecting("disk", "broker 1", value: "its disk was full", after: $0) } == [[], Self.all])
    }

    @Test(
        "Only a shared host explains delays without a fault",
        arguments: ["probe", "quorum", "inspection", "store", "disk"])
    func delays(check: String) {
        #expect(Self.objecting(check, "broker 1", after: DisturbanceLog()) == [.strict, .sideEffects])
    }
}
