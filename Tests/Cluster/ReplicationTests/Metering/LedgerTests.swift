import Core
import Replication
import Testing

struct LedgerTests {
    struct History {
        var reader = LedgerReader()
        var final: [LedgerEntry] = []

        mutating func append(_ entries: some Sequence<LedgerEntry>) {
            for entry in entries.compactMap({ LedgerEntry(hour: $0.hour, key: $0.key, value: $0.value) }) {
                self.final += self.reader.read(entry)
            }
        }

        mutating func write(_ ledger: inout Ledger) {
            self.append(ledger.beginWrite() ?? [])
            ledger.writeEnded(isCommitted: true)
        }

        func sheet(_ columns: Set<UsageSheet.Column> = [], hiding hidden: String = "") -> UsageSheet {
            var sheet = UsageSheet(columns: columns)
            for entry in self.final + self.reader.rest {
                sheet.add(entry, includes: { _, _ in true }, mayName: { $0 != hidden })
            }
            return sheet
        }
    }

    static func topic(_ number: Int) -> TopicID { TopicID(KafkaUUID(high: 1, low: UInt64(number))) }

    static func minute(_ number: Int64) -> Timestamp { Timestamp(number * 60_000) }

    static func reading(_ bytes: Int64, user: String = "a", topics: Range<Int> = 0..<1, reserved: Int64? = nil)
        -> Ledger.Reading
    {
        var (reading, counts) = (Ledger.Reading(), UsageCounts())
        for number in topics {
            counts.add(
                Usage(bytesIn: bytes), to: UsageKey(user: user, topicID: Self.topic(number)), topic: "t\(number)")
        }
        (reading.counts, reading.reserved.produce) = ([counts], reserved)
        return reading
    }

    @Test(
        "under failed and partial writes, clocks that jump and crashes, totals never exceed the truth",
        arguments: 1...10)
    func faults(seed: UInt64) {
        var (random, history, time) = (SeededRandom(seed: seed), History(), Int64(50))
        var ledger = Ledger(broker: 1, process: 0, start: Self.minute(time))
        var truth: Int64 = 0
        let crashes = seed.isMultiple(of: 2)
        for step in 1...100 as ClosedRange<UInt64> {
            time += [1, 1, 1, 1, 30, -20].randomElement(using: &random) ?? 1
            let bytes = Int64.random(in: 1...1000, using: &random)
            ledger.add(Self.reading(bytes, user: "u\(step % 3)"), at: Self.minute(time))
            truth += bytes
            if Bool.random(using: &random) { ledger.writeEnded(isCommitted: false) }
            if let entries = ledger.beginWrite() {
                let count = Int.random(in: 0...entries.count, using: &random)
                history.append(entries.prefix(count))
                if count == entries.count { ledger.writeEnded(isCommitted: true) }
            }
            if crashes, step.isMultiple(of: 30) { ledger = Ledger(broker: 1, process: step, start: Self.minute(time)) }
            #expect(history.sheet().total.bytesIn <= truth)
        }
        ledger.writeEnded(isCommitted: false)
        history.write(&ledger)
        #expect(crashes || history.sheet().total.bytesIn == truth)
        ledger.add(Ledger.Reading(), at: Self.minute(time), isLast: true)
        history.write(&ledger)
        #expect(
            crashes || (history.sheet().total.bytesIn == truth && history.sheet().clusterHours.allSatisfy(\.isComplete))
        )
    }

    @Test("an attempt that arrives after a later write lowers no total, also once compaction has kept only the last")
    func lateAttempt() throws {
        var (log, ledger) = ([LedgerEntry](), Ledger(broker: 1, process: 1, start: 0))
        func write(_ reading: Ledger.Reading, at minute: Int64) throws -> [LedgerEntry] {
            ledger.add(reading, at: Self.minute(minute))
            defer { ledger.writeEnded(isCommitted: true) }
            let entries = ledger.beginWrite()
            return try #require(entries).filter { $0.hour == 0 }
        }
        func total(_ entries: [LedgerEntry]) -> Int64 {
            var history = History()
            history.append(entries)
            return history.sheet().total.bytesIn
        }
        let first = try write(Self.reading(1), at: 1)
        log = try first + write(Self.reading(2), at: 2) + first
        #expect(total(log) == 3)
        log += try write(Ledger.Reading(), at: 60)
        // Earlier releases read only version 0.
        #expect(total(log.filter { $0.value["version"]?.integer == 0 }) == 3)
        var random = SeededRandom(seed: 1)
        for _ in 0..<50 {
            var history = History()
            history.append(
                log.indices.filter { index in !log[(index + 1)...].contains { $0.key == log[index].key } }.map {
                    log[$0]
                })
            try #require(history.sheet().total.bytesIn == 3 && history.sheet().clusterHours.map(\.isComplete) == [true])
            log.shuffle(using: &random)
        }
    }

    @Test("totals that compaction has left behind the end of their hour count, and only once")
    func totalsBehindTheEnd() throws {
        var (history, ledger) = (History(), Ledger(broker: 1, process: 1, start: 0))
        ledger.add(Self.reading(1, topics: 0..<3), at: Self.minute(1), isLast: true)
        let written = ledger.beginWrite()
        let entries = try #require(written)
        history.append(entries.dropFirst(2))
        #expect(history.sheet().clusterHours.map(\.isComplete) == [false])
        history.append(entries.prefix(2))
        #expect(history.final.count == 4 && history.sheet().clusterHours.map(\.isComplete) == [true])
        history.append(entries)
        #expect(history.sheet().total.bytesIn == 3)
    }

    @Test("an entry without the number of totals ends its hour")
    func endWithoutCount() throws {
        func entry(_ key: String, _ text: String) throws -> LedgerEntry {
            try #require(LedgerEntry(hour: 0, key: key, value: JSONValue(parsing: Array(text.utf8))))
        }
        let total = try entry("1-a/x", #"{"version": 0, "user": "a", "topic": "t", "usage": [1, 0, 0, 0]}"#)
        let end = try entry("1-a", #"{"version": 0, "complete": true, "minutes": []}"#)
        var reader = LedgerReader()
        #expect(reader.read(total) == [])
        #expect(reader.read(end).sorted { $0.key < $1.key } == [end, total])
    }

    @Test("elastic bytes are those of the cluster above each minute's reservation, and a crash marks its hour")
    func elastic() {
        var history = History()
        var ledgers = [1, 2].map { Ledger(broker: $0, process: 9, start: Self.minute(58)) }
        for (minute, bytes, reserved) in [(59, 400, 10), (60, 100, 10), (61, 500, nil)] as [(Int64, Int64, Int64?)] {
            for index in ledgers.indices {
                ledgers[index].add(
                    Self.reading(bytes, reserved: reserved), at: Self.minute(minute), isLast: minute == 61 && index == 0
                )
                history.write(&ledgers[index])
            }
        }
        #expect(
            history.sheet().clusterHours == [
                .init(start: 0, isComplete: true, elasticBytesIn: 200, elasticBytesOut: 0),
                .init(start: Self.minute(60), isComplete: false, elasticBytesIn: 0, elasticBytesOut: 0),
            ])
        #expect(history.sheet([.hour]).rows.map(\.usage.bytesIn) == [1000, 1000])
    }

    @Test("usage returns to the present with a clock that was ahead")
    func clockAhead() {
        var (history, ledger) = (History(), Ledger(broker: 1, process: 1, start: 0))
        for (minute, bytes) in [(1, 1), (600, 2), (601, 4), (4, 8), (5, 16), (60, 32)] as [(Int64, Int64)] {
            var reading = Self.reading(bytes)
            reading.stored = [(Self.topic(0), "t", 60)]
            ledger.add(reading, at: Self.minute(minute), isLast: minute == 60)
            history.write(&ledger)
        }
        let sheet = history.sheet([.hour])
        #expect(
            sheet.rows.map(\.usage) == [Usage(bytesIn: 51, storedByteHours: 6), Usage(bytesIn: 12, storedByteHours: 1)])
        #expect(sheet.clusterHours.map(\.isComplete) == [true, true])
    }

    @Test("a clock that is set back makes no traffic elastic")
    func clockBack() {
        var (history, ledger) = (History(), Ledger(broker: 1, process: 1, start: Self.minute(10)))
        for minute in Array(11...20) + Array(12...25) as [Int64] {
            ledger.add(Self.reading(minute == 25 ? 70 : 50, reserved: 1), at: Self.minute(minute))
            history.write(&ledger)
        }
        #expect(history.sheet().total.bytesIn == 1220 && history.sheet().clusterHours.map(\.elasticBytesIn) == [10])
    }

    @Test("an idle topic adds its byte-hours with few entries")
    func storage() {
        var (history, ledger, reading) = (History(), Ledger(broker: 1, process: 1, start: 0), Ledger.Reading())
        reading.stored = [(Self.topic(1), "t", 6_000_000)]
        var entryCount = 0
        for minute in 1...60 as ClosedRange<Int64> {
            ledger.add(reading, at: Self.minute(minute))
            let entries = ledger.beginWrite() ?? []
            entryCount += entries.count { if case .usage = $0.content { true } else { false } }
            history.append(entries)
            ledger.writeEnded(isCommitted: true)
        }
        #expect(entryCount == 7)
        #expect(
            history.sheet([.account]).rows == [
                .init(.init(start: nil, account: "(cluster)", topic: nil), Usage(storedByteHours: 6_000_000))
            ])
    }

    @Test("storage that is settled for a shutdown is written at once, and not again")
    func settled() {
        var (history, ledger, reading) = (History(), Ledger(broker: 1, process: 1, start: 0), Ledger.Reading())
        reading.stored = [(Self.topic(1), "t", 60)]
        let totals = [1, 2].map { (minute: Int64) in
            ledger.add(reading, at: Self.minute(minute))
            ledger.settleStored()
            history.write(&ledger)
            return history.sheet().total.storedByteHours
        }
        #expect(totals == [1, 2])
    }

    @Test("topics beyond the limit, and those that the reader may not describe, count together")
    func otherTopics() {
        var (history, ledger) = (History(), Ledger(broker: 1, process: 1, start: 0))
        ledger.add(Self.reading(1, topics: 0..<10_005), at: Self.minute(1))
        history.write(&ledger)
        let sheet = history.sheet([.topic], hiding: "t7")
        #expect(sheet.total.bytesIn == 10_005 && sheet.rows.first?.subject.topic == "(other)")
        #expect(sheet.rows.first?.usage.bytesIn ?? 0 >= 6 && !sheet.rows.contains { $0.subject.topic == "t7" })
    }

    @Test("names stay text in CSV")
    func csv() {
        let row = UsageSheet.Row(
            .init(start: 0, account: "User:=1+1,\"%;\n\u{202E}ü", topic: "007"), Usage(bytesIn: 9_007_199_254_740_993))
        let lines = UsageSheet.csv(of: [row]) { "\($0)" }.split(separator: "\r\n")
        #expect(lines.dropFirst() == ["0,User:=1+1%2C%22%25%3B%0A%E2%80%AEü,topic:007,9007199254740993,0,0,0"])
    }
}
