import Core
import Metadata
import Testing

struct FailoverJudgeTests {
    @Test("A broker is fenced when the controller and its witnesses miss it")
    func silent() throws {
        var cluster = try TestCluster()
        cluster.freeze([2])
        #expect(try cluster.run(for: 5000) == ["1000 2 silent"])
    }

    @Test("One witness that hears a broker saves it, and so does the lack of witnesses")
    func disputed() throws {
        var cluster = try TestCluster()
        cluster.mute = [2]
        cluster.isCut = { $0 == 1 && $1 == 2 }
        #expect(try cluster.run(for: 5000) == [])
        cluster.edit = { $0.peers = [] }
        #expect(try cluster.run(for: 5000) == [])
    }

    @Test("What witnesses say about another process of the broker does not count")
    func otherEpoch() throws {
        var cluster = try TestCluster()
        try cluster.change(2) { $0.epoch = 8 }
        cluster.freeze([2])
        #expect(try cluster.run(for: 5000) == [])
    }

    @Test(
        "Verdicts cover one zone, or without zones less than half of the brokers",
        arguments: [
            (["a", "a", "b", "b", "c"], [1, 2], 2), (["a", "a", "b", "b", "c"], [2, 3], 0),
            ([nil, nil, nil, nil, nil], [2, 3], 2), ([nil, nil, nil, nil], [2, 3], 0), (["a", "a", "a"], [2, 3], 0),
        ] as [([String?], Set<NodeID>, Int)])
    func damping(zones: [String?], frozen: Set<NodeID>, count: Int) throws {
        var cluster = try TestCluster(zones: zones)
        cluster.freeze(frozen)
        #expect(try cluster.run(for: 5000).count == count)
    }

    @Test("A common fault that reaches one broker first has no verdict")
    func staggered() throws {
        var cluster = try TestCluster(zones: ["a", "b", "c", "d"])
        cluster.freeze([2])
        #expect(try cluster.run(for: 400) == [])
        cluster.freeze([2, 3])
        #expect(try cluster.run(for: 5000) == [])
    }

    @Test("A broker that hears no peer is the suspect, and not those that it accuses")
    func accuser() throws {
        var cluster = try TestCluster()
        cluster.isCut = { witness, _ in witness == 1 }
        #expect(try cluster.run(for: 60_000) == ["1000 1 cut_off"])
        #expect(cluster.metadata.brokers(in: .demoted) == [1])
    }

    @Test("One broken link demotes one end; a fault of all links demotes none, nor the last to recover")
    func links() throws {
        var cluster = try TestCluster()
        cluster.isCut = { _, _ in true }
        #expect(try cluster.run(for: 20_000) == [])
        cluster.isCut = { Set([$0, $1]) == [1, 2] }
        #expect(try cluster.run(for: 20_000) == ["9200 2 cut_off"])
        cluster = try TestCluster()
        cluster.isCut = { Set([$0, $1]) == [1, 2] }
        #expect(try cluster.run(for: 60_000) == ["1600 2 cut_off"])
    }

    @Test("A hung disk demotes its broker, and fences it once a loop waits too")
    func hungDisk() throws {
        var cluster = try TestCluster()
        cluster.edit = { if $0.broker == 3 { $0.flushWait = .seconds(2) } }
        #expect(try cluster.run(for: 1000) == ["200 3 hung_disk"])
        #expect(BrokerWatch.replacement(of: 2, in: cluster.metadata) == .unknown)
        #expect(BrokerWatch.replacement(of: 3, in: cluster.metadata) == cluster.metadata.lastOffset)
        cluster.edit = { if $0.broker == 3 { ($0.flushWait, $0.loopStall) = (.seconds(3), .seconds(1)) } }
        #expect(try cluster.run(for: 20_000) == ["200 3 blocked"])
        #expect(cluster.judge.holds(try #require(cluster.metadata.brokers[3]), now: cluster.now) { true })
    }

    @Test(
        "A report that a later one has overtaken does not release a blocked broker", arguments: [8, 9, 10] as [Int64])
    func overtakenReport(beat: Int64) throws {
        var cluster = try TestCluster()
        cluster.edit = { if $0.broker == 3 { ($0.beat, $0.flushWait, $0.loopStall) = (9, .seconds(3), .seconds(1)) } }
        #expect(try cluster.run(for: 200) == ["200 3 blocked"])
        cluster.edit = { $0.beat = beat }
        #expect(try cluster.run(for: 200) == [])
        let isHeld = cluster.judge.holds(try #require(cluster.metadata.brokers[3]), now: cluster.now) { true }
        #expect(isHeld == (beat < 9))
    }

    @Test("A blocked broker whose reports are late stays fenced for a while", arguments: [false, true])
    func lateReports(hasNewController: Bool) throws {
        var cluster = try self.clusterWithBlockedBroker()
        if hasNewController { cluster.replaceController() }
        let broker = try #require(cluster.metadata.brokers[3])
        let end = cluster.now + .seconds(hasNewController ? 2 : 9)
        #expect(cluster.judge.holds(broker, now: end - .milliseconds(1)) { true })
        #expect(!cluster.judge.holds(broker, now: end) { true })
    }

    @Test("The first report tells a new controller whether a broker is still blocked", arguments: [false, true])
    func firstReport(isBlocked: Bool) throws {
        var cluster = try self.clusterWithBlockedBroker()
        cluster.replaceController()
        if !isBlocked { cluster.edit = { _ in } }
        cluster.report(3)
        let isHeld = cluster.judge.holds(try #require(cluster.metadata.brokers[3]), now: cluster.now) { true }
        #expect(isHeld == isBlocked)
    }

    private func clusterWithBlockedBroker() throws -> TestCluster {
        var cluster = try TestCluster()
        cluster.edit = { report in
            guard report.broker == 3 else { return }
            report.flushWait = .seconds(3)
            report.loopStall = .seconds(1)
        }
        #expect(try cluster.run(for: 200) == ["200 3 blocked"])
        return cluster
    }

    @Test("A restarted broker counts its beats from the beginning")
    func beatsAfterRestart() throws {
        var cluster = try TestCluster()
        cluster.edit = { $0.beat = 9 }
        #expect(try cluster.run(for: 200) == [])
        try cluster.change(3) { $0.epoch = 8 }
        cluster.edit = { if $0.broker == 3 { $0.flushWait = .seconds(2) } else { $0.beat = 10 } }
        #expect(try cluster.run(for: 200) == ["200 3 hung_disk"])
    }

    @Test("Among slow disks, a hung one counts once it has waited ten times as long", arguments: [6000, 6200])
    func hungAmongSlow(waitMs: Int64) throws {
        var cluster = try TestCluster()
        cluster.edit = { report in
            report.flushWait = .milliseconds(report.broker == 3 ? waitMs : 0)
            report.flushPeak = max(report.flushWait, .milliseconds(600))
        }
        #expect(try cluster.run(for: 1000) == (waitMs > 6000 ? ["200 3 hung_disk"] : []))
    }

    @Test("A slow disk counts after ten thresholds, unless the others have been slow too", arguments: [false, true])
    func slowDisk(isShared: Bool) throws {
        var cluster = try TestCluster()
        cluster.edit = { report in
            report.flushTime = .milliseconds(report.broker == 3 ? 600 : 5)
            report.flushPeak = isShared ? .milliseconds(600) : report.flushTime
        }
        #expect(try cluster.run(for: 20_000) == (isShared ? [] : ["10200 3 slow_disk"]))
    }

    @Test("A slow disk counts although it interrupts the reports, and is blamed for missed beats")
    func slowWrites() throws {
        var cluster = try TestCluster()
        cluster.edit = { if $0.broker == 3 { $0.flushTime = .milliseconds(700) } }
        let verdicts = try (0..<14).flatMap { _ in
            cluster.mute = [3]
            let verdicts = try cluster.run(for: 600)
            cluster.mute = []
            return verdicts + (try cluster.run(for: 200))
        }
        #expect(verdicts.map { $0.hasSuffix(" 3 slow_disk") } == [true])
        cluster = try TestCluster()
        cluster.edit = { if $0.broker == 3 { $0.flushWait = .milliseconds(700) } }
        cluster.isCut = { $1 == 3 }
        #expect(try cluster.run(for: 2000) == ["1000 3 slow_disk"])
    }

    @Test("No broker is demoted while one does not allow it")
    func patientBroker() throws {
        var cluster = try TestCluster()
        cluster.edit = { report in
            report.allowsDemotion = report.broker != 1
            if report.broker == 3 { report.flushWait = .seconds(2) }
        }
        #expect(try cluster.run(for: 5000) == [])
    }

    @Test("A demotion ends when a broker that does not know it serves")
    func olderBroker() throws {
        var cluster = try TestCluster()
        cluster.edit = { if $0.broker == 3 { $0.flushWait = .seconds(2) } }
        #expect(try cluster.run(for: 1000) == ["200 3 hung_disk"])
        try cluster.change(1) { $0.epoch = 8 }
        cluster.mute = [1]
        #expect(try cluster.run(for: 20_000) == ["2200 3 recovered"])
    }

    @Test("The probation lasts 30 thresholds, doubles with a relapse, and ends with a restart")
    func probation() throws {
        var cluster = try TestCluster()
        for expected in ["30000 2 recovered", "60000 2 recovered"] {
            cluster.isCut = { $1 == 2 }
            #expect(try cluster.run(for: 2000) == ["1000 2 cut_off"])
            cluster.isCut = { _, _ in false }
            #expect(try cluster.run(for: 70_000) == [expected])
        }
        cluster.freeze([2])
        #expect(try cluster.run(for: 2000) == ["1000 2 silent"])
        try cluster.change(2) { $0.epoch = 8 }
        #expect(try cluster.run(for: 1000) == ["200 2 recovered"])
    }

    @Test("A broker that wakes up stays fenced for two thresholds, unless a partition needs it")
    func hold() throws {
        var cluster = try TestCluster()
        cluster.freeze([2])
        _ = try cluster.run(for: 2000)
        cluster.freeze([])
        _ = try cluster.run(for: 2000)
        let broker = try #require(cluster.metadata.brokers[2])
        #expect(cluster.judge.holds(broker, now: cluster.now) { false })
        #expect(!cluster.judge.holds(broker, now: cluster.now) { true })
        _ = try cluster.run(for: 200)
        #expect(!cluster.judge.holds(broker, now: cluster.now) { false })
    }

    @Test("Switching the early failover off ends its verdicts")
    func switchedOff() throws {
        var cluster = try TestCluster()
        cluster.isCut = { $1 == 2 }
        _ = try cluster.run(for: 2000)
        cluster.judge.configure(nil)
        #expect(try cluster.run(for: 2000) == ["200 2 recovered"])
    }
}
