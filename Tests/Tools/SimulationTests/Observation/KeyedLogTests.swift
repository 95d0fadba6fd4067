import Core
import Simulation
import TestSupport
import Testing
import Wire

struct KeyedLogTests {
    private typealias Record = KeyedLog.Record

    @Test("A log may lack superseded records but not the newest of a key")
    func supersededRecords() throws {
        let first = try StoredBatches.records(at: 0, [(1, 10), (2, 20)])
        let second = try StoredBatches.records(at: 2, [(1, 11)])
        var log = KeyedLog()
        try log.append(first)
        try log.append(second)
        let all = try KeyedLog.records(in: first) + KeyedLog.records(in: second)
        func difference(_ found: [Record], to end: Offset = 3) -> String? {
            log.difference(of: found, from: 0, to: end, mayLackTombstones: false)
        }
        #expect(all.map(\.offset) == [0, 1, 2])
        #expect(difference(all) == nil)
        #expect(difference([all[1], all[2]]) == nil)
        #expect(difference([all[0], all[1]], to: 2) == nil)
        #expect(difference([all[0], all[1]])?.hasPrefix("lacks") == true)
        #expect(difference([all[2]])?.hasPrefix("lacks") == true)
        let wrong = Record(offset: 1, key: all[1].key, value: all[0].value)
        #expect(difference([wrong, all[2]])?.hasPrefix("has") == true)
    }

    @Test("A replica may have compacted later records than the log contains")
    func laterCompaction() throws {
        let first = try StoredBatches.records(at: 0, [(1, 10), (2, 20)])
        var log = KeyedLog()
        try log.append(first)
        let known = try KeyedLog.records(in: first)
        let later = try KeyedLog.records(in: StoredBatches.records(at: 2, [(1, 11)]))
        #expect(log.difference(of: [known[1]] + later, from: 0, to: 3, mayLackTombstones: false) == nil)
        #expect(log.difference(of: [known[0]] + later, from: 0, to: 3, mayLackTombstones: false) != nil)
    }

    @Test("A tombstone may be missing only after its retention time")
    func tombstoneRetention() throws {
        var log = KeyedLog()
        let batch = try StoredBatches.records(at: 0, [(1, 10), (1, nil)])
        try log.append(batch)
        #expect(log.difference(of: [], from: 0, to: 2, mayLackTombstones: true) == nil)
        #expect(log.difference(of: [], from: 0, to: 2, mayLackTombstones: false) != nil)
    }

    @Test("After records that were never observed, the later ones are still expected")
    func gap() throws {
        var log = KeyedLog()
        let unseen = try StoredBatches.records(at: 1, [(1, 11)])
        let later = try StoredBatches.records(at: 2, [(2, 20)])
        try log.append(try StoredBatches.records(at: 0, [(1, 10)]))
        try log.append(later)
        let found = try KeyedLog.records(in: unseen) + KeyedLog.records(in: later)
        #expect(log.difference(of: found, from: 0, to: 3, mayLackTombstones: false) == nil)
        #expect(log.difference(of: found.dropLast(), from: 0, to: 3, mayLackTombstones: false) != nil)
    }

    @Test("Records of a transaction count when it is committed")
    func transactionalRecords() throws {
        var log = KeyedLog()
        let old = try StoredBatches.records(at: 0, [(1, 10)])
        try log.append(old)
        try log.append(try StoredBatches.records(at: 1, [(1, 11)], transactionOf: 7))
        let found = try KeyedLog.records(in: old)
        #expect(log.difference(of: found, from: 0, to: 2, mayLackTombstones: false) == nil)
        var aborted = log
        try aborted.append(try StoredBatches.marker(at: 2, of: 7, .abort))
        #expect(aborted.difference(of: found, from: 0, to: 3, mayLackTombstones: false) == nil)
        try log.append(try StoredBatches.marker(at: 2, of: 7, .commit))
        #expect(log.difference(of: found, from: 0, to: 3, mayLackTombstones: false) != nil)
    }
}
