import Core
import Messages
import Metadata
import Testing

@testable import Tables

@Suite("The snapshots of a table")
struct TableSnapshotTests {
    private func current(_ bench: TableBench) throws -> TableSnapshot {
        let metadata = try bench.metadata()
        return try #require(metadata.currentSnapshot)
    }

    @Test("a snapshot lists the files that it removes, with their first sequence numbers, and the next one does not")
    func removedFiles() throws {
        let bench = try TableBench(mode: "upsert")
        let files = try [bench.commit(), bench.commit()]
        let deletes = try bench.commit(bench.proposal(deleting: files[0], rows: 4))
        let before = try bench.entries(of: self.current(bench))
        try bench.commit(bench.merging([files[0], deletes], rows: 6))
        let merge = try self.current(bench)
        var expected: Set<ManifestEntry> = []
        for var entry in before where entry.file.key != files[1] {
            entry.status = .deleted
            entry.snapshotID = merge.id
            expected.insert(entry)
        }
        let removed = try bench.entries(of: merge).filter { $0.status == .deleted }
        #expect(removed.count == 2)
        #expect(Set(removed) == expected)
        try bench.elect()
        try bench.commit()
        let later = try bench.entries(of: self.current(bench))
        #expect(later.count == 3)
    }

    @Test("a snapshot lists no removed files while a broker of release 0.4.0 may have to load it")
    func rollingUpgrade() throws {
        let bench = try TableBench()
        let broker = BrokerRegistration(
            id: 2, epoch: 0, incarnationID: .zero, features: [ReleaseFeature.previousName: FeatureRange(min: 0, max: 1)]
        )
        try bench.apply(.registerBroker(broker.record))
        let file = try bench.commit()
        let merged = try bench.commit(bench.merging([file], rows: 10))
        let keys: [TableKey] = try bench.entries(of: self.current(bench)).map { $0.file.key }
        #expect(keys == [merged])
    }

    @Test("a removed file is deleted although the current snapshot lists it, and a recovery does not miss it")
    func sweptFiles() throws {
        let bench = try TableBench()
        let file = try bench.commit()
        let merged = try bench.commit(bench.merging([file], rows: 10))
        for _ in 0..<3 { bench.wait(100) }
        #expect(!bench.has(file))
        bench.records = []
        try bench.elect()
        try bench.expect([merged], upTo: 10)
    }

    @Test(
        "a replaced snapshot stays with its files for the history, which is the delete delay by default",
        arguments: zip(["-2", "0", "300000", "-1"], [21, 1, 61, 71]))
    func history(milliseconds: String, count: Int) throws {
        let bench = try TableBench()
        try bench.set("apus.table.history.ms", milliseconds)
        var files: [TableKey] = []
        for _ in 0..<70 {
            bench.wait(5)
            files.append(try bench.commit())
        }
        #expect(try bench.metadata().snapshots.count == count)
        try bench.expect(files, upTo: 700)
    }

    @Test("the files of a merge stay for a history that is longer than the delete delay")
    func longHistory() throws {
        let bench = try TableBench()
        try bench.set("apus.table.history.ms", "1000000")
        let file = try bench.commit()
        try bench.commit(bench.merging([file], rows: 10))
        for _ in 0..<10 { bench.wait(100) }
        #expect(bench.has(file))
        bench.wait(100)
        #expect(!bench.has(file))
    }

    @Test("a table that commits every second keeps 200 snapshots, unless it has its own history")
    func frequentCommits() throws {
        let bench = try TableBench()
        try bench.set("apus.table.lag.ms", "1000")
        for _ in 0..<200 { try bench.commit() }
        #expect(try bench.metadata().snapshots.count == 200)
        try bench.set("apus.table.history.ms", "100000")
        try bench.commit()
        #expect(try bench.metadata().snapshots.count == 201)
    }
}
