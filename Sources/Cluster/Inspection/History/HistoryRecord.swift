package import Core

/// What a record of `__apus_history` contains. Inspection has the numbers 1 to 15. A number never changes its meaning.
package struct HistoryKind: RawRepresentable, Hashable, Sendable {
    package let rawValue: UInt8

    package init(rawValue: UInt8) { self.rawValue = rawValue }

    /// A `RoundSummary` of a prober.
    package static let round = HistoryKind(rawValue: 1)
    /// A `TrafficSample` of a broker.
    package static let traffic = HistoryKind(rawValue: 2)
    /// An `Assessment` of the inspector.
    package static let assessment = HistoryKind(rawValue: 3)
    /// A resolved `Finding`, under the time of its end.
    package static let finding = HistoryKind(rawValue: 8)
    /// A `DailyReport`, under the start of its day.
    package static let report = HistoryKind(rawValue: 9)

    /// Frequent records, rare records and those of other targets have a partition each, so that a scan reads little else.
    package var partition: PartitionIndex { self.rawValue < 8 ? 0 : self.rawValue < 16 ? 1 : 2 }
    package static let partitionCount: Int32 = 3
}

/// A record of `__apus_history`. Of those with the same kind, time and key, the last one counts.
package struct HistoryRecord: Hashable, Sendable {
    package var kind: HistoryKind
    package var time: Timestamp
    package var key: String
    package var value: JSONValue

    package init(kind: HistoryKind, time: Timestamp, key: String = "", value: JSONValue) {
        self.kind = kind
        self.time = time
        self.key = key
        self.value = value
    }

    /// The key in the log: version 0, the kind, the time in 8 bytes, and the key in UTF-8.
    package var storedKey: [UInt8] {
        [0, self.kind.rawValue] + withUnsafeBytes(of: self.time.rawValue.bigEndian) { Array($0) } + self.key.utf8
    }

    /// Reads a record of the log, but only if `isWanted`. Nil also for another version.
    package init?(storedKey key: [UInt8], value: () -> [UInt8], isWanted: (HistoryKind, Timestamp) -> Bool) {
        guard key.count >= 10, key[0] == 0 else { return nil }
        let (kind, time) = (HistoryKind(rawValue: key[1]), Timestamp(key[2..<10].reduce(0) { $0 << 8 | Int64($1) }))
        guard isWanted(kind, time), let json = JSONValue(stored: value()) else { return nil }
        self.init(kind: kind, time: time, key: String(decoding: key[10...], as: UTF8.self), value: json)
    }

    /// The records that count, by time and key.
    ///
    /// - Parameter records: of one kind, in the order of the log.
    package static func latest(of records: [HistoryRecord]) -> [HistoryRecord] {
        var seen: Set<[UInt8]> = []
        return records.reversed().filter { seen.insert($0.storedKey).inserted }
            .sorted { ($0.time, ExactText($0.key)) < ($1.time, ExactText($1.key)) }
    }
}
