import Core
import Inspection
import Metadata
import Operations
import Testing

@testable import Tables

struct TableStatusTests {
    private static let pace = Pace(interval: .seconds(60))

    /// Broker 1 is a second behind, and the table has skipped records at time 0.
    private func status(
        mode: String = "append", seconds: Int64?, cause: String? = nil, keysMovedAt: Timestamp? = nil,
        doubtedAt: Timestamp? = nil
    )
        -> TableStatus
    {
        let summary = TableSummary(
            topic: .zero, metadata: TableKey(table: .zero, kind: .metadata, generation: 1, id: .zero), positions: [:],
            rowCount: 0, byteCount: 0, fileCount: 0, snapshotCount: 1, committedAt: 0, skippedCount: 7,
            divergedCount: 0, lostAt: 0, keysMovedAt: keysMovedAt, doubtedAt: doubtedAt)
        var reports: [NodeID: TableReport?] = [
            1: TableReport(topic: .zero, lagRecords: 1, lag: .seconds(1), cause: nil)
        ]
        if let seconds { reports[2] = TableReport(topic: .zero, lagRecords: 2, lag: .seconds(seconds), cause: cause) }
        return TableStatus(
            topic: "t", config: TableConfig(["apus.table": mode]), summary: summary, cause: nil, leaders: [1, 2],
            reports: reports)
    }

    @Test("the slowest leader decides the state, and a silent one makes the lag unknown")
    func states() {
        let tables: [TableStatus] = [
            self.status(seconds: 120), self.status(seconds: 121), self.status(seconds: 0, cause: "the store fails"),
            self.status(seconds: nil), self.status(mode: "off", seconds: nil),
        ]
        let states: [TableStatus.State] = [.current, .behind, .waiting, .waiting, .off]
        let lags: [Int64?] = [3, 3, 3, nil, nil]
        #expect(tables.map { $0.state } == states)
        #expect(tables.map { $0.lagRecords } == lags)
    }

    @Test("the finding of a table without lag names its state")
    func withoutLag() {
        let table = TableStatus(
            topic: "t", config: TableConfig(["apus.table": "append"]), summary: nil, cause: "the store fails",
            leaders: [1], reports: [1: TableReport(topic: .zero, lagRecords: 0, lag: .zero, cause: nil)])
        let values: [String] = TableStatus.observations(of: [table], at: 0, pace: Self.pace).map(\.value)
        #expect(values == ["the table is waiting"])
    }

    @Test("moved keys are a finding for an hour of their own")
    func movedKeys() {
        let table = self.status(mode: "upsert", seconds: 0, keysMovedAt: 1000)
        func values(at time: Timestamp) -> [String] {
            TableStatus.observations(of: [table], at: time, pace: Self.pace).map(\.value)
        }
        #expect(values(at: 1000) == ["the table lacks up to 7 records, and may have two rows for a key"])
        #expect(values(at: 3_600_999) == ["the table may have two rows for a key"])
        #expect(values(at: 3_601_000) == [])
    }

    @Test("the finding of moved keys says that a custom partitioner looks the same")
    func customPartitioner() throws {
        let table = self.status(mode: "upsert", seconds: 0, keysMovedAt: 1000)
        let finding = try #require(TableStatus.observations(of: [table], at: 3_600_000, pace: Self.pace).first)
        #expect(finding.cause.hasSuffix("Apus cannot tell a custom partitioner from keys that have moved."))
        #expect(finding.remedy.hasPrefix("If the topic has never grown and its partitioner has never changed, do "))
    }

    @Test("a doubt is a finding for an hour of its own")
    func doubt() {
        let table = self.status(seconds: 0, doubtedAt: 1000)
        func values(at time: Timestamp) -> [String] {
            TableStatus.observations(of: [table], at: time, pace: Self.pace).map(\.value)
        }
        #expect(values(at: 3_600_999) == ["the table may differ from its topic"])
        #expect(values(at: 3_601_000) == [])
    }

    @Test("errors are a finding for an hour, and for as long as most rows have one")
    func errors() {
        var summary = TableSummary(
            topic: .zero, metadata: TableKey(table: .zero, kind: .metadata, generation: 1, id: .zero), positions: [:],
            rowCount: 10, byteCount: 0, fileCount: 0, snapshotCount: 1, committedAt: 0, skippedCount: 0,
            divergedCount: 0)
        summary.lastErrorAt = 1000
        func values(errorCount: Int64, at time: Timestamp) -> [String] {
            summary.errorCount = errorCount
            let table = TableStatus(
                topic: "t", config: TableConfig(["apus.table": "append"]), summary: summary, cause: nil, leaders: [1],
                reports: [1: TableReport(topic: .zero, lagRecords: 0, lag: .zero, cause: nil)])
            return TableStatus.observations(of: [table], at: time, pace: Self.pace).map(\.value)
        }
        #expect(values(errorCount: 1, at: 3_600_999) == ["the table has an error in 1 of 10 rows"])
        #expect(values(errorCount: 0, at: 3_600_999) == [])
        #expect(values(errorCount: 5, at: 3_601_000) == [])
        #expect(values(errorCount: 6, at: 3_601_000) == ["the table has an error in 6 of 10 rows"])
    }

    @Test("a loss is a finding for an hour, and many waiting tables share one")
    func findings() {
        let current = [self.status(seconds: 0)]
        let recent: [String] = TableStatus.observations(of: current, at: 3_599_999, pace: Self.pace).map(\.value)
        #expect(recent == ["the table lacks up to 7 records"])
        #expect(TableStatus.observations(of: current, at: 3_600_000, pace: Self.pace).isEmpty)
        let waiting = [TableStatus](repeating: self.status(seconds: 0, cause: "the store fails"), count: 30)
        let causes: [String] = TableStatus.observations(of: waiting, at: 3_600_000, pace: Self.pace).map(\.cause)
        #expect(causes == [String](repeating: "It waits: the store fails.", count: 21))
    }
}
