import Assembly
import Core
import SimulatedStorage
import Synchronization
import System
import TestSupport
import Testing

@Suite struct LogCleanerTests {
    private static let settings: KeyValuePairs = ["cleanup.policy": "compact", "internal.segment.bytes": "300"]

    private func start(_ seed: UInt64, _ properties: [String: String] = [:]) throws -> TestNode {
        let test = try TestNode(
            seed: seed, properties: ["log.cleaner.backoff.ms": "1000"].merging(properties) { $1 })
        try test.start()
        #expect(test.runUntilServing())
        return test
    }

    private func rounds(_ count: Int) -> [(key: String, value: String)] {
        (0..<count).flatMap { round in ["a", "b", "c"].map { ($0, "\(round)") } }
    }

    @Test("A compacted topic keeps the newest value of each key, through restarts")
    func keepsNewestValues() throws {
        let test = try self.start(1)
        #expect(try test.createTopic("table", Self.settings) == .noError)
        try test.put(self.rounds(10), to: "table")
        #expect(try test.storedRecords(of: "table").count == 30)
        #expect(test.run(for: .seconds(60), until: "table", hasAtMost: 6))
        let stored = try test.storedRecords(of: "table")
        #expect(stored.suffix(3) == ["27 a=9", "28 b=9", "29 c=9"])
        // The checkpoint file is written next. A killed node ignores it and compacts the whole log again.
        let checkpoint = "/data/cleaner-offset-checkpoint"
        #expect(
            test.machine.run(for: .seconds(60)) {
                String(decoding: test.disk.content(of: checkpoint) ?? [], as: UTF8.self).hasPrefix("0\n1\ntable 0 ")
            })
        test.kill()
        try test.start()
        #expect(test.runUntilServing())
        #expect(try test.storedRecords(of: "table").suffix(3) == stored.suffix(3))
        try test.put(self.rounds(4), to: "table")
        #expect(test.run(for: .seconds(60), until: "table", hasAtMost: 6))
        #expect(test.shutDown() == true)
        #expect(!test.disk.files(under: "/data/table-0").contains { $0.hasSuffix(".cleaned") || $0.hasSuffix(".swap") })
    }

    @Test("Nothing is compacted where that is turned off")
    func compactionDisabled() throws {
        for off in [["log.cleaner.enable": "false"], ["log.cleaner.threads": "0"]] {
            let test = try self.start(2, off)
            #expect(try test.createTopic("table", Self.settings) == .noError)
            try test.put(self.rounds(10), to: "table")
            _ = test.machine.run(for: .seconds(60)) { false }
            #expect(try test.storedRecords(of: "table").count == 30)
        }
    }

    @Test("A damaged log is tried again, and others are compacted meanwhile")
    func damagedLog() throws {
        let test = try self.start(3)
        #expect(try test.createTopic("damaged", Self.settings) == .noError)
        #expect(try test.createTopic("sound", Self.settings) == .noError)
        try test.put(self.rounds(10), to: "damaged")
        let path = "/data/damaged-0/00000000000000000000.log"
        test.disk.corrupt(path, at: 68, flipping: 1)
        try test.put(self.rounds(10), to: "sound")
        #expect(test.run(for: .seconds(60), until: "sound", hasAtMost: 6))
        #expect(try test.storedRecords(of: "damaged").count >= 29)
        test.disk.corrupt(path, at: 68, flipping: 1)
        #expect(test.run(for: .seconds(600), until: "damaged", hasAtMost: 6))
    }

    @Test("A topic is deleted while its log is compacted")
    func deletionDuringCompaction() throws {
        // A step of 64 KiB, followed by a long pause.
        let slow = ["log.cleaner.io.max.bytes.per.second": "100", "log.cleaner.io.buffer.size": "65536"]
        let test = try self.start(4, slow.merging(["apus.bin.ms": "1000"]) { $1 })
        let settings: KeyValuePairs = ["cleanup.policy": "compact", "internal.segment.bytes": "200000"]
        #expect(try test.createTopic("table", settings) == .noError)
        let value = String(repeating: "x", count: 10_000)
        try test.put((0..<50).map { ("\($0)", value) }, to: "table")
        func hasCleaned() -> Bool { test.disk.files(under: "/data/table-0").contains { $0.hasSuffix(".cleaned") } }
        #expect(test.machine.run(for: .seconds(2000)) { hasCleaned() })
        #expect(try test.deleteTopic("table") == .noError)
        #expect(test.machine.run(for: .seconds(10)) { test.disk.files(under: "/data/table").isEmpty })
        _ = test.machine.run(for: .seconds(200)) { false }
        #expect(test.disk.files(under: "/data/table").isEmpty)
    }

    @Test("compaction keeps to its byte rate", arguments: usuallyFirst(1, of: [20_000, 2000]))
    func byteRate(bytesPerSecond: Int) throws {
        let test = try self.start(
            5,
            [
                "log.cleaner.io.max.bytes.per.second": "\(bytesPerSecond)", "log.cleaner.io.buffer.size": "65536",
                "log.initial.task.delay.ms": "0",
            ])
        let settings: KeyValuePairs = ["cleanup.policy": "compact", "internal.segment.bytes": "410000"]
        #expect(try test.createTopic("table", settings) == .noError)
        let value = String(repeating: "x", count: 10_000)
        try test.put((0..<41).map { _ in ("key", value) }, to: "table")
        // The cleaner reads the closed segment of 400 kB twice: for the offset map, and to copy it.
        _ = test.machine.run(for: .seconds(Int64(600_000 / bytesPerSecond))) { false }
        #expect(try test.storedRecords(of: "table").count == 41)
        _ = test.machine.run(for: .seconds(Int64(400_000 / bytesPerSecond))) { false }
        #expect(try test.storedRecords(of: "table").count == 2)
    }

    /// Makes large reads take 50 ms.
    private final class SlowReads: DiskObserver {
        let machine = Mutex<TestMachine?>(nil)

        func diskWorks(_ operation: FileSystemError.Operation, bytes: Int) -> Int64 { 0 }

        func diskReturns(_ bytes: UnsafeMutableRawBufferPointer, at offset: Int, of path: String) {
            if bytes.count > 50_000 { self.machine.withLock { $0 }?.spend(.milliseconds(50)) }
        }
    }

    @Test(
        "apus.log.cleaner.pause.factor slows compaction down unless another log waits or it is overdue",
        arguments: [
            (0, ["a"], Int.max, true), (100, ["a"], .max, false), (100, ["a", "b"], .max, true),
            (100, ["a"], 1000, true),
        ])
    func pauses(factor: Int, topics: [String], lagMax: Int, isFast: Bool) throws {
        let reads = SlowReads()
        let properties = [
            "apus.log.cleaner.pause.factor": "\(factor)", "log.cleaner.backoff.ms": "5000",
            "log.initial.task.delay.ms": "0",
        ]
        let test = try TestNode(seed: 7, properties: properties, observer: reads)
        try test.start()
        #expect(test.runUntilServing())
        for topic in topics {
            let settings: KeyValuePairs = [
                "cleanup.policy": "compact", "internal.segment.bytes": "70000", "max.compaction.lag.ms": "\(lagMax)",
            ]
            #expect(try test.createTopic(topic, settings) == .noError)
            try test.put((0..<10).map { _ in ("key", String(repeating: "x", count: 60_000)) }, to: topic)
        }
        reads.machine.withLock { $0 = test.machine }
        _ = test.machine.run(for: .seconds(20)) { false }
        reads.machine.withLock { $0 = nil }
        #expect(try topics.contains { try test.storedRecords(of: $0).count <= 2 } == isFast)
    }

    @Test("a topic with an empty cleanup policy keeps all records")
    func emptyPolicy() throws {
        let test = try self.start(6, ["log.retention.check.interval.ms": "1000"])
        for (topic, policy) in [("kept", ""), ("deleted", "delete")] {
            let settings: KeyValuePairs = [
                "cleanup.policy": policy, "internal.segment.bytes": "300", "retention.ms": "1000",
                "retention.bytes": "1",
            ]
            #expect(try test.createTopic(topic, settings) == .noError)
            try test.put(self.rounds(10), to: topic)
        }
        _ = test.machine.run(for: .seconds(60)) { false }
        #expect(try test.storedRecords(of: "deleted").isEmpty)
        #expect(try test.storedRecords(of: "kept").count == 30)
    }

    /// A node that compacts 64 KiB every ten seconds, and topics with two closed segments of 200 kB with a single key.
    private func startSlowly(
        _ seed: UInt64, topics: [String], policy: String = "compact", threads: Int = 1
    ) throws -> TestNode {
        let test = try self.start(
            seed,
            [
                "log.cleaner.io.max.bytes.per.second": "6500", "log.cleaner.io.buffer.size": "65536",
                "log.cleaner.threads": "\(threads)", "log.initial.task.delay.ms": "0",
                "log.retention.check.interval.ms": "1000", "log.cleaner.backoff.ms": "5000", "apus.bin.ms": "0",
            ])
        for topic in topics {
            #expect(
                try test.createTopic(topic, ["cleanup.policy": policy, "internal.segment.bytes": "205000"]) == .noError)
            try test.put((0..<41).map { _ in ("key", String(repeating: "x", count: 10_000)) }, to: topic)
        }
        return test
    }

    private func isRewriting(_ topic: String, _ test: TestNode) -> Bool {
        test.disk.files(under: "/data/\(topic)-0").contains { $0.hasSuffix(".cleaned") }
    }

    @Test("a running compaction removes nothing more when the topic is no longer compacted")
    func policyReverted() throws {
        let test = try self.startSlowly(8, topics: ["table"])
        #expect(test.machine.run(for: .seconds(200)) { self.isRewriting("table", test) })
        #expect(try test.alterTopic("table", "cleanup.policy", to: "delete") == .noError)
        _ = test.machine.run(for: .seconds(300)) { false }
        #expect(try test.storedRecords(of: "table").count == 41)
        #expect(!self.isRewriting("table", test))
    }

    @Test("with both policies, retention waits for a running compaction and applies after it")
    func retentionAfterCompaction() throws {
        let test = try self.startSlowly(9, topics: ["table"], policy: "compact,delete")
        #expect(test.machine.run(for: .seconds(200)) { self.isRewriting("table", test) })
        #expect(try test.alterTopic("table", "retention.ms", to: "1000") == .noError)
        _ = test.machine.run(for: .seconds(5)) { false }
        #expect(try test.storedRecords(of: "table").count == 41)
        #expect(test.run(for: .seconds(300), until: "table", hasAtMost: 0))
    }

    @Test("each cleaner thread compacts another log", arguments: usuallyFirst(1, of: [2, 1]))
    func threads(count: Int) throws {
        let test = try self.startSlowly(10, topics: ["a", "b"], threads: count)
        let areBoth = test.machine.run(for: .seconds(400)) {
            self.isRewriting("a", test) && self.isRewriting("b", test)
        }
        #expect(areBoth == (count == 2))
        for topic in ["a", "b"] { #expect(test.run(for: .seconds(400), until: topic, hasAtMost: 2)) }
    }
}
