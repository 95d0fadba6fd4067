package import Core

/// The running totals of one broker process. Its driver adds what was counted at the end of each minute, and writes the
/// totals that have changed; at the end of an hour, all of them.
package struct Ledger: Sendable {
    /// No other process has it.
    private let process: String
    /// Grows when the clock is set back, so that an hour which begins again has other keys.
    private var pass = 0
    /// In the order in which they began. Only the last one can be open.
    private var hours: [Hour] = []
    /// Everything before this time was added.
    private var countedUntil: Timestamp
    /// The latest minutes since 1970 that were counted, each with its pass.
    private var minutes: [(number: Int64, pass: Int)] = []
    private var writing: [Hour.Changes]?

    /// What a broker has counted since the previous reading.
    package struct Reading: Sendable {
        package var counts: [UsageCounts] = []
        /// The logs that the broker leads now.
        package var stored: [(topicID: TopicID, topic: String, bytes: Int64)] = []
        /// The reserved rates of the cluster in bytes per second, at most 2^50.
        package var reserved: (produce: Int64?, fetch: Int64?)

        package init() {}
    }

    private struct Hour: Sendable {
        let start: Timestamp
        let pass: Int
        var counts = UsageCounts()
        var coverage = LedgerEntry.Coverage()
        var changed: Set<UsageKey> = []
        /// Fractions of byte-hours add up here until they are settled.
        var stored: [TopicID: (topic: String, byteHours: Double)] = [:]

        typealias Changes = (start: Timestamp, pass: Int, keys: Set<UsageKey>, isLast: Bool)

        mutating func settleStored() {
            for (topicID, stored) in self.stored.sorted(by: { $0.key < $1.key }) where stored.byteHours >= 1 {
                let whole = Int64(min(stored.byteHours, 0x1p62))
                self.stored[topicID]?.byteHours -= Double(whole)
                self.changed.insert(
                    self.counts.add(
                        Usage(storedByteHours: whole), to: UsageKey(user: nil, topicID: topicID), topic: stored.topic))
            }
        }
    }

    /// Storage changes with every reading, also for idle topics. It is written only this often.
    private static let storedInterval: Int64 = 600_000
    /// The hours that wait while the history cannot be written. Older ones are lost.
    private static let hourCountMax = 48
    /// A clock that goes back by less is treated as standing still.
    private static let stepBackMin: Int64 = 1000

    package init(broker: NodeID, process: UInt64, start: Timestamp) {
        self.process = "\(broker)-\(String(process, radix: 36))"
        self.countedUntil = max(start, 0)
    }

    /// When the current minute ends.
    package var nextMinute: Timestamp { Timestamp((self.countedUntil.rawValue / 60_000 + 1) * 60_000) }

    /// Adds a reading to the minute in which the previous one was taken.
    ///
    /// - Parameter isLast: whether the process has stopped serving.
    package mutating func add(_ reading: Reading, at time: Timestamp, isLast: Bool = false) {
        let (from, to) = (self.countedUntil.rawValue, max(time, self.countedUntil).rawValue)
        let start = Timestamp(from - from % LedgerEntry.hourLength)
        let isSetBack = self.countedUntil - max(time, 0) >= Self.stepBackMin
        self.countedUntil = isSetBack ? max(time, 0) : Timestamp(to)
        var hour = self.hours.last?.start == start ? self.hours.removeLast() : Hour(start: start, pass: self.pass)
        let minute = Int(from % LedgerEntry.hourLength / 60_000)
        while hour.coverage.minutes.count <= minute { hour.coverage.minutes.append(LedgerEntry.Minute()) }
        var traffic = Usage(
            bytesIn: hour.coverage.minutes[minute].bytesIn, bytesOut: hour.coverage.minutes[minute].bytesOut)
        for counts in reading.counts {
            for (key, entry) in counts.entries.sorted(by: { Self.precedes($0.key, $1.key) }) {
                hour.changed.insert(hour.counts.add(entry.usage, to: key, topic: entry.topic))
                traffic += entry.usage
            }
        }
        // The traffic of a minute that the clock shows twice would be held against one reservation.
        if self.claim(minute: from / 60_000) {
            hour.coverage.minutes[minute] = LedgerEntry.Minute(
                bytesIn: traffic.bytesIn, bytesOut: traffic.bytesOut, reservedIn: (reading.reserved.produce ?? 0) * 60,
                reservedOut: (reading.reserved.fetch ?? 0) * 60)
        }
        // A longer gap is a clock that was set, or a process that stood still.
        let share = Double(min(to - from, 120_000)) / Double(LedgerEntry.hourLength)
        for log in reading.stored {
            hour.stored[log.topicID, default: (log.topic, 0)].byteHours += Double(log.bytes) * share
        }
        hour.coverage.isComplete = isLast || isSetBack || to - start.rawValue >= LedgerEntry.hourLength
        if hour.coverage.isComplete || from / Self.storedInterval != to / Self.storedInterval { hour.settleStored() }
        self.hours = self.hours.suffix(Self.hourCountMax - 1) + [hour]
        if isSetBack { self.pass += 1 }
        // The next hour is marked as begun at once, so that a crash in its first minute shows.
        if hour.coverage.isComplete, !isLast {
            let next = self.countedUntil - self.countedUntil.rawValue % LedgerEntry.hourLength
            self.hours.append(Hour(start: next, pass: self.pass))
        }
    }

    /// Makes the storage that was counted so far part of the next write.
    package mutating func settleStored() {
        if let last = self.hours.indices.last { self.hours[last].settleStored() }
    }

    /// The entries to write, in this order; nil while a write is in progress. `writeEnded` must follow.
    package mutating func beginWrite() -> [LedgerEntry]? {
        guard self.writing == nil else { return nil }
        precondition(self.hours.count <= Self.hourCountMax + 1, "too many hours wait beside the open hour")
        self.writing = self.hours.map { ($0.start, $0.pass, $0.changed, $0.coverage.isComplete) }
        defer { for index in self.hours.indices { self.hours[index].changed = [] } }
        return self.hours.flatMap { hour in
            let writer = hour.pass == 0 ? self.process : "\(self.process)-\(hour.pass)"
            // An attempt of an earlier write may have arrived late, and compaction keeps only the last entry of a key.
            let keys = hour.coverage.isComplete ? Set(hour.counts.entries.keys) : hour.changed
            let totals = keys.sorted(by: Self.precedes).compactMap { key in
                hour.counts.entries[key].map {
                    LedgerEntry(
                        hour: hour.start, key: "\(writer)/\(key.topicID)\(key.user.map { "/\($0.text)" } ?? "")",
                        .usage(user: key.user?.text, topic: $0.topic, $0.usage))
                }
            }
            var coverage = hour.coverage
            coverage.totalCount = Int64(hour.counts.entries.count)
            coverage.hasSeals = true
            // An hour is complete only when its totals are written.
            let entries = totals + [LedgerEntry(hour: hour.start, key: writer, .coverage(coverage))]
            return coverage.isComplete ? entries.map(\.sealed) + entries : entries
        }
    }

    /// - Parameter isCommitted: false if any entry may be missing. They are then part of the next write.
    package mutating func writeEnded(isCommitted: Bool) {
        for written in self.writing.take() ?? [] {
            guard let index = self.hours.firstIndex(where: { $0.start == written.start && $0.pass == written.pass })
            else { continue }
            if !isCommitted {
                self.hours[index].changed.formUnion(written.keys)
            } else if written.isLast {
                self.hours.remove(at: index)
            }
        }
    }

    /// False if an earlier pass has counted this minute.
    private mutating func claim(minute number: Int64) -> Bool {
        if let known = self.minutes.last(where: { $0.number == number }) { return known.pass == self.pass }
        self.minutes = self.minutes.suffix(60 * Self.hourCountMax - 1) + [(number, self.pass)]
        return true
    }

    private static func precedes(_ left: UsageKey, _ right: UsageKey) -> Bool {
        (left.topicID, left.user ?? ExactText("")) < (right.topicID, right.user ?? ExactText(""))
    }
}
