import Core
import Metadata
import Testing
import Wire

@testable import Tables

struct TableRebuildTests {
    /// The log ends at `end`.
    private func rebuild(_ bench: TableBench, upTo end: Offset, acceptsLoss: Bool = false) throws {
        let ends: [PartitionIndex: TablePosition] = [0: TablePosition(offset: end, epoch: .unknown)]
        let response = try bench.ask(.rebuild(ends: ends, acceptsLoss: acceptsLoss))
        if case .refused(let refusal)? = response { throw refusal }
        guard case .state(let state)? = response else { throw TableRefusal.unavailable("no response") }
        #expect(state.positions.isEmpty)
    }

    @Test("readers keep the former table, through sweeps and elections, until the new one has caught up")
    func switchover() throws {
        let bench = try TableBench()
        let old = try [bench.commit(), bench.commit()]
        let late = try bench.proposal()
        let schemaID = try bench.metadata().schema.id
        // The table has advanced since the route asked for the end of the log.
        try self.rebuild(bench, upTo: 10)
        #expect(try bench.refusal(of: late) == .stale)
        let first = try bench.commit()
        let orphan = try bench.file(rows: 1)
        try bench.elect()
        for _ in 0..<4 { bench.wait(100) }
        try bench.expect(old, upTo: 20)
        #expect(!bench.has(orphan.key))
        let second = try bench.commit()
        try bench.expect([first, second], upTo: 20)
        #expect(try bench.metadata().schema.id > schemaID)
        bench.wait(100)
        #expect(bench.has(old[0]))
        bench.wait(100)
        #expect(!bench.has(old[0]))
        try bench.expect([first, second], upTo: 20)
    }

    @Test("the next coordinator continues a rebuild that has only begun")
    func election() throws {
        let bench = try TableBench()
        let old = try bench.commit()
        try self.rebuild(bench, upTo: 10)
        try bench.elect()
        #expect(try bench.state().positions.isEmpty)
        try bench.expect([old], upTo: 10)
    }

    @Test("a second rebuild keeps the first table for readers, and a truncated log ends it")
    func repeated() throws {
        let bench = try TableBench()
        let old = try [bench.commit(), bench.commit()]
        try self.rebuild(bench, upTo: 20)
        let abandoned = try bench.commit()
        try self.rebuild(bench, upTo: 20)
        for _ in 0..<3 { bench.wait(100) }
        try bench.expect(old, upTo: 20)
        #expect(!bench.has(abandoned))
        var last = try bench.proposal()
        last.ranges[0].isAtLogEnd = true
        let new = try bench.commit(last)
        try bench.expect([new], upTo: 10)
    }

    @Test("a rebuild that finds records missing waits for a confirmation")
    func loss() throws {
        let bench = try TableBench()
        func lacking() throws -> TableProposal {
            var proposal = try bench.proposal()
            proposal.ranges[0].lacksRecords = true
            return proposal
        }
        let old = try bench.commit()
        try self.rebuild(bench, upTo: 10)
        let refusal = try bench.refusal(of: lacking())
        #expect(refusal?.description.hasPrefix("the rebuild would lose rows") == true)
        try bench.expect([old], upTo: 10)
        try self.rebuild(bench, upTo: 10, acceptsLoss: true)
        let new = try bench.commit(lacking())
        try bench.expect([new], upTo: 10)
    }

    @Test("a rebuild changes the mode, and is refused while the table is off")
    func mode() throws {
        let bench = try TableBench()
        try bench.commit()
        try bench.set("apus.table", "off")
        #expect(throws: TableRefusal.self) { try self.rebuild(bench, upTo: 10) }
        try bench.set("apus.table", "upsert")
        #expect(throws: TableRefusal.self) { _ = try bench.state() }
        try self.rebuild(bench, upTo: 10)
        let new = try bench.commit()
        try bench.expect([new], upTo: 10)
        #expect(bench.notedCause == nil)
    }

    @Test("a table that the store has lost, in whole or in part, waits for a rebuild", arguments: [false, true])
    func lostTable(keepsRows: Bool) throws {
        let bench = try TableBench()
        let old = try bench.commit()
        bench.objects = [:]
        if keepsRows { bench.objects[old.description] = ByteSlice.empty }
        try bench.elect()
        #expect(bench.notedCause?.hasSuffix("run 'apus tables rebuild'") == true)
        try self.rebuild(bench, upTo: 10)
        let new = try bench.commit()
        try bench.expect([new], upTo: 10)
    }

    @Test("the count of errors follows the files, and the first error stays until there is none")
    func errors() throws {
        let bench = try TableBench()
        func commit(_ error: String) throws {
            var proposal = try bench.proposal()
            proposal.firstError = error
            proposal.added[0].statistics.append(
                ColumnStatistics(
                    fieldID: KafkaColumn.error.rawValue, byteCount: 8, valueCount: 10, nullCount: 7, nanCount: nil,
                    lowerBound: nil, upperBound: nil))
            try bench.commit(proposal)
        }
        try commit("first")
        try commit("second")
        try bench.elect()
        #expect(bench.summary?.errorCount == 6)
        #expect(bench.summary?.firstError == "first")
        bench.wait(20)
        try bench.set("apus.table.retention.ms", "10000")
        bench.wait(0)
        #expect(bench.summary?.errorCount == 0)
        try commit("third")
        #expect(bench.summary?.firstError == "third")
        #expect(bench.summary?.lastErrorAt == bench.context.time)
    }
}
