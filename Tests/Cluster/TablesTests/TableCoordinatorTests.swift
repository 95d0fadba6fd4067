import ApusCore
import ClusterMetadata
import Iceberg
import KafkaPrimitives
import KafkaStoredMessages
import StateMachine
import Tables
import Testing

@Suite("The coordinator of tables")
struct TableCoordinatorTests {
    @Test("a range is committed once, also by a new coordinator, and not for a former leader")
    func repeatedRange() throws {
        let bench = try TableBench()
        let first = try bench.proposal()
        let second = try bench.proposal()
        let file = try bench.commit(first)
        #expect(try bench.refusal(of: second) == .stale)
        try bench.elect()
        #expect(try bench.refusal(of: first) == .stale)
        #expect(try bench.state().positions[0] == first.ranges[0].end)
        var late = try bench.proposal()
        late.ranges[0].leaderEpoch = 2
        #expect(try bench.refusal(of: late) == .stale)
        try bench.expect([file], upTo: 10)
    }

    @Test("after a kill at any step of a commit, the rows match the position", arguments: 0...5)
    func kill(stepCount: Int) throws {
        let bench = try TableBench()
        var files = [try bench.commit()]
        let proposal = try bench.proposal()
        bench.stepsLeft = stepCount
        if try bench.refusal(of: proposal) == nil { files.append(proposal.added[0].key) }
        try bench.elect()
        bench.wait(100)
        try bench.expect(files, upTo: files.count * 10)
        #expect(bench.has(proposal.added[0].key) == (stepCount == 5))
    }

    @Test("a replaced coordinator cannot append")
    func fencing() throws {
        let record = try TableBench().records[0]
        let context = MachineContext(now: Instant(nanoseconds: 0), time: 0, appendOffset: 0, leaderEpoch: 2)
        let call = CallID(rawValue: 0)
        #expect(TableLog().run(call, appending: record, in: 1, context).records.isEmpty)
        #expect(TableLog().run(call, appending: record, in: 2, context).records == [record])
    }

    @Test("after lost records, the newest metadata whose files all exist counts", arguments: [0, 1])
    func lostRecords(keptCount: Int) throws {
        let bench = try TableBench()
        let files = try [bench.commit(), bench.commit()]
        let lost = try bench.commit()
        bench.objects[lost.description] = nil
        bench.records = Array(bench.records.prefix(keptCount))
        try bench.elect()
        try bench.expect(files, upTo: 20)
    }

    @Test("data files without metadata make the table wait, and stay")
    func lostMetadata() throws {
        let bench = try TableBench()
        let file = try bench.commit()
        bench.objects = [file.description: ByteSlice.empty]
        try bench.elect()
        for _ in 0..<3 { bench.wait(100) }
        #expect(throws: TableRefusal.self) { _ = try bench.state() }
        #expect(Array(bench.objects.keys) == [file.description])
    }

    @Test("an orphan is refused before it is deleted, and newer files stay")
    func orphans() throws {
        let bench = try TableBench()
        let first = try bench.commit()
        let orphan = try bench.proposal()
        bench.wait(100)
        #expect(try bench.refusal(of: orphan) == .stale)
        let second = try bench.commit()
        bench.wait(100)
        #expect(!bench.has(orphan.added[0].key))
        try bench.expect([first, second], upTo: 20)
    }

    @Test("merged files stay for a delay after their snapshots, and then the idle table commits nothing")
    func merges() throws {
        let bench = try TableBench()
        var files = try (0..<7).map { _ in try bench.commit() }
        #expect(try bench.merge() == [])
        files.append(try bench.commit())
        #expect(try bench.merge() == files)
        #expect(try bench.merge(for: 2) == [])
        let short = try bench.merging(files, rows: 79)
        #expect(try bench.refusal(of: short) == .invalid("a merge changes the number of rows"))
        bench.wait(50)
        let merged = try bench.commit(bench.merging(files, rows: 80))
        bench.wait(50)
        bench.wait(100)
        #expect(bench.has(files[0]))
        bench.wait(100)
        #expect(!bench.has(files[0]))
        let recordCount = bench.records.count
        bench.wait(1000)
        #expect(bench.records.count == recordCount)
        try bench.expect([merged], upTo: 80)
    }

    @Test("of a merge and a delete that race, the second is refused")
    func mergeAndDelete() throws {
        let bench = try TableBench(mode: "upsert")
        let file = try bench.commit()
        let early = try bench.merging([file], rows: 10)
        let deletes = try bench.commit(bench.proposal(deleting: file, rows: 4))
        #expect(try bench.refusal(of: early) == .stale)
        #expect(try bench.merge(for: 2) == [])
        #expect(try bench.merge() == [file, deletes])
        let late = try bench.proposal(deleting: file, rows: 5)
        let merged = try bench.commit(bench.merging([file, deletes], rows: 6))
        #expect(try bench.refusal(of: late) == .stale)
        try bench.expect([merged], upTo: 20)
    }

    @Test("while commits hang, leaders are told to wait")
    func outage() throws {
        let bench = try TableBench()
        let proposal = try bench.proposal()
        bench.stepsLeft = 0
        _ = try bench.ask(.propose(proposal))
        bench.wait(10)
        #expect(try bench.refusal(of: proposal) == .unavailable(TableCoordinator.storeCause))
    }

    @Test("retention drops whole files, but not while the table is off or in another mode")
    func retention() throws {
        let bench = try TableBench()
        let old = try bench.commit()
        bench.wait(20)
        let new = try bench.commit()
        try bench.set("apus.table.retention.ms", "10000")
        for mode in ["off", "upsert"] {
            try bench.set("apus.table", mode)
            #expect(throws: TableRefusal.self) { _ = try bench.state() }
        }
        try bench.expect([old, new], upTo: 20)
        try bench.set("apus.table", "append")
        bench.wait(0)
        try bench.expect([new], upTo: 20)
    }

    @Test("the files of a deleted topic stay for the delay, which continues under a new coordinator")
    func drop() throws {
        let bench = try TableBench()
        let file = try bench.commit()
        var removal = RemoveTopicRecord()
        removal.topicId = TableBench.topic
        try bench.apply(.removeTopic(removal))
        bench.wait(0)
        bench.wait(999)
        try bench.elect()
        #expect(bench.has(file))
        bench.wait(1)
        #expect(bench.objects.isEmpty)
        #expect(bench.records.last?.value == nil)
    }
}
