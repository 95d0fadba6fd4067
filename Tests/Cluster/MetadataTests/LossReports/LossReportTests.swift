import Core
import Metadata
import Testing
import Wire

let topicID = TopicID(KafkaUUID(high: 1, low: 1))

func id(_ index: Int32) -> TopicIDPartition { TopicIDPartition(topicID: topicID, partition: PartitionIndex(index)) }

/// - Parameter epochs: the start offset of each leader epoch.
func log(_ epochs: KeyValuePairs<LeaderEpoch, Offset>, end: Offset, highWatermark: Offset = 0) -> ReplicaLog {
    ReplicaLog(
        epochs: epochs.map { ReplicaLog.EpochStart($0.key, at: $0.value) }, endOffset: end, highWatermark: highWatermark
    )
}

/// The election of broker 0 among brokers with these logs. The last one was in sync.
func report(
    _ logs: [ReplicaLog?], partition: Int32 = 0, trigger: LossReport.Trigger = .config, time: Timestamp = 1000
) -> LossReport {
    let replicas = logs.enumerated().map { index, log in
        LossReport.Replica(
            id: NodeID(Int32(index)), wasInSync: index == logs.count - 1,
            answer: log.map { LossReport.Answer($0, leader: logs[0]) })
    }
    return LossReport(
        partition: id(partition), topic: "t", leaderEpoch: 9, leader: 0, trigger: trigger, time: time, isTiered: false,
        replicas: replicas)
}

struct ReplicaLogTests {
    @Test("A higher epoch ranks before a longer log")
    func ranking() {
        #expect(log([0: 0, 2: 5], end: 6).isAhead(of: log([0: 0], end: 100)))
        #expect(!log([0: 0], end: 100).isAhead(of: log([0: 0, 2: 5], end: 6)))
        #expect(log([0: 0], end: 7).isAhead(of: log([0: 0], end: 6)))
        #expect(!log([0: 0], end: 6).isAhead(of: log([0: 0], end: 6)))
    }

    @Test("An epoch without records does not count, unless retention has emptied the log")
    func emptyEpochs() {
        #expect(log([0: 0, 4: 6], end: 6).lastEpoch == 0)
        #expect(log([4: 0], end: 0).lastEpoch == -1)
        #expect(log([4: 100], end: 100).lastEpoch == 4)
    }

    @Test("Logs diverge where the last epoch that both have ends first")
    func divergence() {
        #expect(log([0: 0], end: 9).divergence(from: log([0: 0], end: 5)) == 5)
        #expect(log([0: 0], end: 5).divergence(from: log([0: 0], end: 9)) == 5)
        #expect(log([0: 0], end: 9).divergence(from: log([0: 0, 2: 4], end: 20)) == 4)
        #expect(log([0: 0, 1: 3], end: 9).divergence(from: log([0: 0, 2: 6], end: 20)) == 3)
        #expect(log([0: 0], end: 9).divergence(from: log([:], end: 0)) == 0)
        // Retention has removed the first epoch from the leader's log.
        #expect(log([0: 0], end: 9).divergence(from: log([3: 50], end: 60)) == 9)
    }

    @Test("The last leader gives way only to a log that continues it or has acknowledged records that it lacks")
    func lastLeader() {
        let last = log([0: 0], end: 10)
        #expect(log([0: 0], end: 12).mayReplace(lastLeader: last))
        #expect(log([0: 0], end: 12).mayReplace(lastLeader: log([:], end: 0)))
        // The last leader may have committed offsets 8 and 9 in an epoch in which it appended nothing.
        #expect(!log([0: 0, 1: 8], end: 12, highWatermark: 8).mayReplace(lastLeader: last))
        #expect(log([0: 0, 1: 8], end: 12, highWatermark: 9).mayReplace(lastLeader: last))
    }

    @Test("Only a log that was committed up to its end continues an emptied one without epochs")
    func emptiedLastLeader() {
        let last = log([:], end: 10, highWatermark: 10)
        #expect(!log([0: 0], end: 12, highWatermark: 9).mayReplace(lastLeader: last))
        #expect(log([0: 0], end: 12, highWatermark: 10).mayReplace(lastLeader: last))
    }

    @Test(
        "A follower keeps what it truncates after an unclean election, or below its high watermark",
        arguments: [
            (5, 3, false, true), (5, 2, false, false), (5, -1, false, false), (4, -1, false, true),
            (4, -1, true, false), (5, 3, true, true),
        ] as [(Offset, LeaderEpoch, Bool, Bool)])
    func keeping(offset: Offset, election: LeaderEpoch, isCompacted: Bool, isKept: Bool) {
        #expect(
            LostTail.isKept(from: offset, highWatermark: 5, lastEpoch: 2, election: election, isCompacted: isCompacted)
                == isKept)
    }
}

struct LossReportTests {
    @Test("A report without a leader and without offsets sends no reader back")
    func rereadWithoutLeader() {
        var silent = LossReport(
            partition: id(0), topic: "t", leaderEpoch: 9, leader: 0, trigger: .request, time: 1000, isTiered: false,
            replicas: [LossReport.Replica(id: 0, wasInSync: true, answer: nil)])
        #expect(silent.rereadOffset == Offset(0))
        silent.leader = .none
        #expect(silent.rereadOffset == nil)
    }

    @Test("Readers start again if the only replica has lost its log")
    func rereadOfOnlyReplica() {
        var replica = LossReport.Replica(id: 0, wasInSync: true, answer: nil)
        replica.hasLostLog = true
        let lost = LossReport(
            partition: id(0), topic: "t", leaderEpoch: 9, leader: 0, trigger: .lastLeader, time: 1000, isTiered: false,
            replicas: [replica])
        #expect(lost.rereadOffset == Offset(0))
    }

    private let short = log([0: 0], end: 5, highWatermark: 5)
    private let long = log([0: 0], end: 10, highWatermark: 8)

    @Test("Records below a high watermark are certainly lost, and those above it possibly")
    func answered() {
        let report = report([self.short, self.long])
        #expect(report.certain == 5..<8)
        #expect(report.possible == LossReport.Span(firstOffset: 8, endOffset: 10))
        #expect(report.replicas.map(report.awaits) == [false, true])
    }

    @Test("No loss is found only if every replica has answered")
    func unanswered() {
        #expect(report([self.long, self.short, self.long]).verdict == .noneFound)
        let open = report([self.long, nil, self.long])
        #expect(open.verdict == .possible)
        #expect(open.possible == LossReport.Span(firstOffset: 8, endOffset: nil))
        #expect(report([nil, self.long]).possible == LossReport.Span(firstOffset: nil, endOffset: nil))
    }

    @Test("A leader that has missed an epoch may lack records below its end")
    func missedEpoch() {
        #expect(report([log([7: 0], end: 10, highWatermark: 8), nil]).possible?.firstOffset == 10)
        #expect(report([log([6: 0], end: 10, highWatermark: 8), nil]).possible?.firstOffset == 8)
    }

    @Test("Offsets that the returning replica has compacted away are lost too")
    func compactedTail() {
        var report = report([log([0: 0], end: 5, highWatermark: 3), nil])
        _ = report.complete(
            by: 1, tail: LostTail(firstOffset: 8, endOffset: 10, lastEpoch: 0, highWatermark: 10), at: 2000)
        #expect(report.certain == 5..<10)
        #expect(report.possible == LossReport.Span(firstOffset: 3, endOffset: 5))
    }

    @Test("A log that could not be compared with the leader's is only possibly lost")
    func uncomparedTail() {
        var report = report([self.short, self.long])
        _ = report.complete(
            by: 1, tail: LostTail(firstOffset: 0, endOffset: 10, lastEpoch: 0, highWatermark: -1), at: 2000)
        #expect(report.certain == nil)
        #expect(report.possible == LossReport.Span(firstOffset: 0, endOffset: 10))
    }

    @Test("A returning replica completes the report once")
    func returning() {
        var report = report([self.short, nil])
        let tail = LostTail(
            firstOffset: 3, endOffset: 10, lastEpoch: 1, highWatermark: 10, times: 70...90, producers: [4, 2])
        let taken = [0, 1, 1, 7].map { report.complete(by: $0, tail: tail, at: 2000) }
        #expect(taken == [false, true, false, false])
        #expect(report.certain == 3..<10)
        #expect(report.possible == nil)
        #expect(report.times == 70...90)
        #expect(report.cutProducers == [2, 4])
        #expect(report.changedAt == 2000)
    }

    @Test("A replica that was in sync and returns with nothing may have lost its disk")
    func emptied() {
        var inSync = report([self.long, nil])
        _ = inSync.complete(by: 1, tail: nil, at: 2000)
        #expect(inSync.verdict == .possible)
        #expect(report([self.long, log([:], end: 0)]).verdict == .possible)
    }

    @Test("A replica that did not answer and returns with nothing may have a new log, even if it was not in sync")
    func replacedLog() {
        for trigger in LossReport.Trigger.allCases {
            var open = report([self.short, nil, self.short], trigger: trigger)
            _ = open.complete(by: 1, tail: nil, at: 2000)
            #expect(open.possible == LossReport.Span(firstOffset: 5, endOffset: nil))
            #expect(open.isAlarming == (trigger != .lastLeader))
            #expect(!open.awaits(broker: 1))
        }
    }

    @Test("In a tiered topic, answers show no certain loss, because the store may have the records")
    func tiered() {
        var report = report([self.short, self.long])
        report.isTiered = true
        #expect(report.certain == nil)
        #expect(!report.isOverrun(byCommit: 7, at: 0))
    }

    @Test("A group is overrun if it committed beyond the new end before the election")
    func groups() {
        let report = report([self.short, nil])
        #expect(report.isOverrun(byCommit: 6, at: 1000))
        #expect(!report.isOverrun(byCommit: 5, at: 1000))
        #expect(!report.isOverrun(byCommit: 6, at: 1001))
        #expect(!report.isOverrun(byCommit: 6, at: .none))
    }

    @Test("Messages survive their encoding, and every prefix and other version is refused")
    func encoding() throws {
        var full = report([self.short, self.long, nil])
        let tail = LostTail(firstOffset: 5, endOffset: 9, lastEpoch: 1, highWatermark: 7, times: 1...2, producers: [3])
        _ = full.complete(by: 2, tail: tail, at: 2000)
        try self.check([RecoveryOutcome(partition: full.name, message: "m", leader: 0, report: full)])
        try self.check(RecoveryRequest(partitions: [full.name], leader: 2, isDryRun: true, principal: "User:a"))
        let contents: [ReplicaStatement.Content] = [.log(self.long), .returned(tail), .returned(nil)]
        let statements = contents.map { ReplicaStatement(partition: id(3), leaderEpoch: 4, $0) }
        try self.check(BrokerStatements(broker: 1, brokerEpoch: 2, statements: statements))
    }

    private func check<Message: ReportPart & Equatable>(_ message: Message) throws {
        let bytes = message.payload.array
        #expect(try Message(payload: ByteSlice(bytes)) == message)
        for damaged in bytes.indices.map({ Array(bytes[..<$0]) }) + [[1] + bytes.dropFirst()] {
            #expect(throws: DecodeError.self) { try Message(payload: ByteSlice(damaged)) }
        }
    }
}
