import Log
import Tables

/// The keys that one round has written or deleted in one partition of a keyed table.
final class KeyChanges {
    /// The last record of a key. `row` is -1 if that has deleted the key, or is incomplete.
    private struct Latest {
        let group: Int32
        var row: Int32
    }

    /// The rows that wait for unchanged values. Set it before the last call of `add`.
    var incomplete: IncompleteRows?
    private let hash: KeyHash
    private let values: KeyValues?
    private var latest: [KeyHash.Value: Latest] = [:]
    /// Where each call of `write` has put its rows.
    private var groups: [OutputFiles.Place?] = []
    /// The number of rows in each of `groups`.
    private var rowCounts: [Int] = []
    /// Whether the round deletes all committed rows.
    private(set) var isTruncated = false
    /// A bit for each changed key, which spares most rows of the table a lookup. Empty until the first search.
    private var filter: [UInt64] = []
    /// The rows in this round's files that later records have replaced, in no order.
    private(set) var replaced: [TableKey: [Int]] = [:]

    init(hash: KeyHash, values: KeyValues?) {
        self.hash = hash
        self.values = values
    }

    var count: Int { self.latest.count }

    /// Passes the last row of each key to `write`, unless it deletes the key or is `incomplete`. Rows without a key all stay.
    func add(_ rows: [Int], keys: Column, deletes: Set<Int>, write: ([Int]) throws -> OutputFiles.Place) rethrows {
        precondition(self.filter.isEmpty, "all keys are known before the search")
        let group = Int32(self.groups.count)
        let hashes: [KeyHash.Value?] = rows.map { row in
            keys.bytes(row: row).map { self.hash.value(of: $0, by: self.values) }
        }
        var isKept = [Bool](repeating: true, count: rows.count)
        for index in rows.indices.reversed() {
            guard let hash = hashes[index] else { continue }
            let former = self.latest.updateValue(Latest(group: group, row: -1), forKey: hash)
            let isLast = former?.group != group
            let isDelete = deletes.contains(rows[index])
            isKept[index] = isLast && !isDelete
            var place: OutputFiles.Place?
            if let former, former.row >= 0, let start = self.groups[Int(former.group)] {
                place = OutputFiles.Place(file: start.file, row: start.row + Int(former.row))
                self.replaced[start.file, default: []].append(start.row + Int(former.row))
            }
            guard let incomplete = self.incomplete else { continue }
            if !isLast { incomplete.noteEarlier(rows[index], of: hash, isDelete: isDelete) }
            if isKept[index], incomplete.hold(rows[index], of: hash, after: place, replacesCommitted: former == nil) {
                isKept[index] = false
            }
        }
        var kept: [Int] = []
        for index in rows.indices where isKept[index] {
            if let hash = hashes[index] { self.latest[hash]?.row = Int32(kept.count) }
            kept.append(rows[index])
        }
        let place: OutputFiles.Place? = try kept.isEmpty ? nil : write(kept)
        self.groups.append(place)
        self.rowCounts.append(kept.count)
    }

    /// Deletes all rows so far, also those without a key.
    func truncate() {
        self.isTruncated = true
        self.latest = [:]
        self.replaced = [:]
        for (place, count) in zip(self.groups, self.rowCounts) {
            guard let place else { continue }
            self.replaced[place.file, default: []].append(contentsOf: place.row..<(place.row + count))
        }
    }

    /// The rows of an older file that have a changed key, in ascending order.
    func rows(among hashes: [KeyHash.Value], from firstRow: Int) -> [Int] {
        // At least 32 bits for each key, and a power of two.
        let mask = UInt64.max >> UInt64(self.count / 2 + 1).leadingZeroBitCount
        if self.filter.isEmpty {
            self.filter = [UInt64](repeating: 0, count: Int(mask) + 1)
            for hash in self.latest.keys { self.filter[Int(hash.low & mask)] |= UInt64(1) &<< hash.high }
        }
        let filter = self.filter
        var rows: [Int] = []
        for index in hashes.indices {
            let hash = hashes[index]
            let bits: UInt64 = filter[Int(hash.low & mask)] &>> hash.high
            if bits & 1 == 1, self.latest[hash] != nil { rows.append(firstRow + index) }
        }
        return rows
    }
}

extension KeyHash {
    /// - Parameter values: nil to hash the bytes.
    func value(of key: UnsafeRawBufferPointer, by values: KeyValues?) -> KeyHash.Value {
        guard let values else { return self.value(of: key) }
        return values.withValue(of: key) { self.value(of: $0) }
    }
}
