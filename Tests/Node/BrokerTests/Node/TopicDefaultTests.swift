import Assembly
import Core
import Messages
import Replicas
import SimulatedStorage
import Testing
import Wire

/// Broker settings that are the defaults of topics have their effect on existing topics when they are changed at runtime.
@Suite struct TopicDefaultTests {
    private func serving(_ properties: [String: String] = [:]) throws -> TestNode {
        let test = try TestNode(seed: 31, properties: properties)
        try test.start()
        #expect(test.runUntilServing())
        #expect(try test.createTopic("events") == .noError)
        #expect(test.machine.run { test.node?.replicas.isEmpty == false })
        return test
    }

    private static let text = Array(
        (0..<4000).map { "\($0 * 7919 % 1009) " }.joined().utf8)

    /// Writes one record to the topic, with a timestamp relative to the current time.
    private func produce(
        _ test: TestNode, _ value: [UInt8] = [1], age: Int64 = 0
    ) throws -> ProduceResponse.PartitionProduceResponse {
        var builder = RecordBatchBuilder(RecordBatchBuilder.Options())
        let time = Timestamp(test.machine.wallClock.rawValue - age)
        builder.append(timestamp: time, key: nil, value: ByteSlice(value))
        var request = AccessCase.produce(try AccessCase.topicID(test), attributes: 0)
        let batch = try #require(try builder.finish(scratch: CompressionScratch()))
        request.topicData[0].partitionData[0].records = .bytes(batch)
        return try #require(try test.ask(request).responses.first?.partitionResponses.first)
    }

    /// Changes a setting for all brokers and waits until it is applied.
    private func change(_ test: TestNode, _ key: String, to value: String) throws {
        #expect(try test.alterBroker(key, to: value) == .noError)
        _ = test.machine.run(for: .milliseconds(200)) { false }
    }

    private func partition(_ test: TestNode) throws -> Partition { try #require(test.node?.replicas.first) }

    private func segmentCount(_ test: TestNode) -> Int {
        test.disk.files(under: "/data/events-0").count { $0.hasSuffix(".log") }
    }

    @Test(
        "Records are rejected as soon as the setting changes",
        arguments: [
            ("message.max.bytes", "100", 200, 0, ErrorCode.messageTooLarge),
            ("log.message.timestamp.before.max.ms", "1000", 1, 5000, .invalidTimestamp),
            ("log.message.timestamp.after.max.ms", "1000", 1, -5000, .invalidTimestamp),
            ("log.cleanup.policy", "compact", 1, 0, .invalidRecord),
        ] as [(String, String, Int, Int64, ErrorCode)])
    func recordLimits(
        key: String, value: String, size: Int, age: Int64, error: ErrorCode
    ) throws {
        let test = try self.serving()
        let record = [UInt8](repeating: 1, count: size)
        #expect(try self.produce(test, record, age: age).errorCode == .noError)
        try self.change(test, key, to: value)
        #expect(try self.produce(test, record, age: age).errorCode == error)
    }

    @Test("log.message.timestamp.type makes the broker set the time")
    func timestampType() throws {
        let test = try self.serving()
        #expect(try self.produce(test).logAppendTimeMs == -1)
        try self.change(test, "log.message.timestamp.type", to: "LogAppendTime")
        #expect(try self.produce(test, age: 60_000).logAppendTimeMs > test.machine.wallClock.rawValue - 1000)
    }

    @Test(
        "Batches are compressed with the type and the level that are set",
        arguments: [("gzip", CompressionCodec.gzip, "1", "9"), ("lz4", .lz4, "1", "17"), ("zstd", .zstd, "1", "19")])
    func compressionLevels(
        name: String, codec: CompressionCodec, low: String, high: String
    ) throws {
        let test = try self.serving()
        var sizes: [Int] = []
        #expect(try self.produce(test, Self.text).errorCode == .noError)
        try self.change(test, "compression.type", to: name)
        for level in [low, high] {
            try self.change(test, "compression.\(name).level", to: level)
            let offset = try self.produce(test, Self.text).baseOffset
            let stored = try self.partition(test).storedBatches(from: offset, to: offset + 1, bytesMax: 1 << 20)
            let batch = try RecordBatchView(at: stored)
            #expect(batch.header.compression == codec)
            sizes.append(batch.header.sizeInBytes)
        }
        #expect(sizes[0] < Self.text.count && sizes[1] < sizes[0])
    }

    @Test(
        "Segments are rolled by age and by the size of their index",
        arguments: [
            ["log.roll.ms": "1000"],
            ["log.index.interval.bytes": "0", "log.index.size.max.bytes": "16"],
        ])
    func segmentRolling(settings: [String: String]) throws {
        let test = try self.serving()
        func write() throws {
            for _ in 0..<6 {
                #expect(try self.produce(test).errorCode == .noError)
                _ = test.machine.run(for: .seconds(2)) { false }
            }
        }
        try write()
        #expect(self.segmentCount(test) == 1)
        for (key, value) in settings.sorted(by: { $0.key < $1.key }) { try self.change(test, key, to: value) }
        try write()
        #expect(self.segmentCount(test) > 1)
    }

    @Test(
        "Old segments are deleted as soon as the limit allows it",
        arguments: [("log.retention.ms", "1000"), ("log.retention.bytes", "0")])
    func retentionLimits(key: String, value: String) throws {
        let test = try self.serving([
            "log.retention.check.interval.ms": "1000", "log.initial.task.delay.ms": "0", "log.roll.ms": "1000",
            "apus.bin.ms": "0",
        ])
        for _ in 0..<3 {
            #expect(try self.produce(test).errorCode == .noError)
            _ = test.machine.run(for: .seconds(2)) { false }
        }
        let partition = try self.partition(test)
        #expect(partition.figures.logStartOffset == 0)
        try self.change(test, key, to: value)
        #expect(test.machine.run(for: .seconds(5)) { partition.figures.logStartOffset >= 2 })
        // Deleted files are kept for the delay that is set.
        try self.change(test, "log.segment.delete.delay.ms", to: "100")
        #expect(!test.disk.files(under: "/data/events-0").filter { $0.hasSuffix(".deleted") }.isEmpty)
    }

    @Test(
        "Records are flushed as soon as it is demanded",
        arguments: [("log.flush.interval.messages", "1"), ("log.flush.interval.ms", "1000")])
    func flushIntervals(key: String, value: String) throws {
        let test = try self.serving(["apus.durability": "memory"])
        let partition = try self.partition(test)
        #expect(try self.produce(test).errorCode == .noError)
        #expect(!test.machine.run(for: .seconds(20)) { partition.figures.recoveryPoint == 1 })
        try self.change(test, key, to: value)
        #expect(try self.produce(test).errorCode == .noError)
        #expect(test.machine.run(for: .seconds(3)) { partition.figures.recoveryPoint == 2 })
    }

    @Test("Compaction begins as soon as its settings allow it")
    func compactionSettings() throws {
        for (key, before, after) in [
            ("log.cleaner.threads", "0", "1"), ("log.cleaner.min.compaction.lag.ms", "100000000", "0"),
        ] {
            let test = try TestNode(seed: 32, properties: ["log.cleaner.backoff.ms": "1000", key: before])
            try test.start()
            #expect(test.runUntilServing())
            #expect(
                try test.createTopic("table", ["cleanup.policy": "compact", "internal.segment.bytes": "300"])
                    == .noError)
            try test.put((0..<30).map { ("\($0 % 3)", "\($0)") }, to: "table")
            #expect(!test.run(for: .seconds(30), until: "table", hasAtMost: 29))
            try self.change(test, key, to: after)
            #expect(test.run(for: .seconds(30), until: "table", hasAtMost: 6))
        }
    }

    @Test(
        "Retention can be set in minutes and in hours",
        arguments: [("log.retention.minutes", "2", 120), ("log.retention.hours", "1", 3600)]
            as [(String, String, Int64)])
    func retentionUnits(key: String, value: String, seconds: Int64) throws {
        let test = try self.serving([
            "log.retention.check.interval.ms": "1000", "log.initial.task.delay.ms": "0", key: value,
        ])
        #expect(try self.produce(test).errorCode == .noError)
        let partition = try self.partition(test)
        #expect(!test.machine.run(for: .seconds(seconds - 3)) { partition.figures.logStartOffset == 1 })
        #expect(test.machine.run(for: .seconds(6)) { partition.figures.logStartOffset == 1 })
    }

    @Test(
        "Segments are rolled after log.roll.hours, and earlier with jitter",
        arguments: [
            ("log.roll.hours", "2", 1), ("log.roll.hours", "1", 2), ("log.roll.jitter.hours", "1", 2),
            ("log.roll.jitter.ms", "3600000", 2),
        ])
    func rollHoursAndJitter(key: String, value: String, count: Int) throws {
        let test = try self.serving(["log.roll.hours": "2"].merging([key: value]) { $1 })
        #expect(try self.produce(test, age: 7_199_000).errorCode == .noError)
        #expect(try self.produce(test).errorCode == .noError)
        #expect(self.segmentCount(test) == count)
    }
}
