import Assembly
import Coordination
import Core
import Messages
import Metadata
import Serving
import SimulatedStorage
import Synchronization
import System
import Testing

/// The brokers keep records for 10 s, and each record has a segment of its own.
@Suite struct QueueRetentionTests {
    private let test: TestNode

    private static let properties = [
        "log.retention.ms": "10000", "log.retention.check.interval.ms": "1000", "log.initial.task.delay.ms": "0",
        "apus.share.hold.ms": "100000",
    ]

    /// The partitions and offsets that the log names as deleted.
    private final class Deletions: Sendable {
        let lines = Mutex<[String]>([])

        func read(_ line: LogLine) {
            guard line.event.hasPrefix("retention has deleted") else { return }
            let text = String(decoding: line.bytes(.text).dropLast(), as: UTF8.self)
            self.lines.withLock { $0.append(text.split(separator: " ").suffix(3).joined(separator: " ")) }
        }
    }

    init() throws { try self.init(Self.properties) }

    private init(_ properties: [String: String]) throws {
        self.test = try TestNode.sharing(seed: 1, properties)
        #expect(try self.test.createTopic("jobs", ["internal.segment.bytes": "300"]) == .noError)
    }

    private func fill(_ topic: String) throws {
        try self.test.put((0..<4).map { _ in ("k", String(repeating: "v", count: 130)) }, to: topic)
    }

    /// The log start offset after this time.
    private func start(of topic: String, after seconds: Int64) throws -> Offset? {
        _ = self.test.machine.run(for: .seconds(seconds)) { false }
        var request = ListOffsetsRequest()
        request.replicaId = .none
        request.topics = [.init()]
        request.topics[0].name = topic
        request.topics[0].partitions = [.init()]
        request.topics[0].partitions[0].timestamp = -2
        return try self.test.ask(request).topics.first?.partitions.first?.offset
    }

    private func beginGroup() throws -> TopicIDPartition {
        let topic = try #require(self.test.node?.metadata.image.topic(named: "jobs"))
        let id = TopicIDPartition(topicID: topic.id, partition: 0)
        try self.test.initializeShare(id, ShareState(stateEpoch: 1, startOffset: 0))
        return id
    }

    @Test("Retention stops at the first unfinished job, also after a restart, until the limit")
    func unfinished() throws {
        let member = ShareTestMember("a", self.test, reading: try self.beginGroup())
        #expect(try self.test.createTopic("other", [:]) == .noError)
        for topic in ["jobs", "other"] { try self.fill(topic) }
        #expect(try self.start(of: "jobs", after: 30) == 0)
        #expect(try self.start(of: "other", after: 0) == 4)
        #expect(try member.fetch { $0.maxRecords = 2 } == "0-1x1 [0, 1]")
        #expect(try member.acknowledge(.init(0, 1, .accept)) == .noError)
        #expect(try self.start(of: "jobs", after: 5) == 2)
        self.test.kill()
        try self.test.start()
        #expect(self.test.runUntilServing())
        #expect(try self.start(of: "jobs", after: 100) == 2)
        #expect(try self.start(of: "jobs", after: 20) == 4)
    }

    private func fillLetters() throws {
        #expect(try self.test.createTopic("dlq.jobs", ["errors.deadletterqueue.group.enable": " true"]) == .noError)
        try self.fill("dlq.jobs")
    }

    @Test("A dead-letter topic keeps its letters, unless it has a retention of its own")
    func letters() throws {
        try self.fillLetters()
        #expect(try self.start(of: "dlq.jobs", after: 150) == 0)
        #expect(try self.test.alterTopic("dlq.jobs", "retention.ms", to: "10000") == .noError)
        #expect(try self.start(of: "dlq.jobs", after: 5) == 4)
    }

    @Test("With apus.share.hold.ms=0, retention waits for neither jobs nor letters")
    func switchedOff() throws {
        let other = try Self(Self.properties.merging(["apus.share.hold.ms": "0"]) { $1 })
        _ = try other.beginGroup()
        try other.fill("jobs")
        try other.fillLetters()
        #expect(try [other.start(of: "jobs", after: 30), other.start(of: "dlq.jobs", after: 0)] == [4, 4])
    }

    @Test("The return of an older broker ends no hold")
    func olderBroker() throws {
        _ = try self.beginGroup()
        try self.fill("jobs")
        try self.fillLetters()
        try self.test.registerFollower(isUpgraded: false)
        #expect(try [self.start(of: "jobs", after: 30), self.start(of: "dlq.jobs", after: 0)] == [0, 0])
        #expect(self.test.node?.metadata.image.isUpgraded == false)
    }

    @Test("A filling disk ends both holds, and the log names what is deleted")
    func fillingDisk() throws {
        let deletions = Deletions()
        self.test.logs = LogSink(levels: LogLevels(.warn)) { deletions.read($0) }
        self.test.kill()
        try self.test.start()
        #expect(self.test.runUntilServing())
        _ = try self.beginGroup()
        #expect(try self.test.createTopic("other", [:]) == .noError)
        for topic in ["jobs", "other"] { try self.fill(topic) }
        try self.fillLetters()
        #expect(try [self.start(of: "jobs", after: 30), self.start(of: "dlq.jobs", after: 0)] == [0, 0])
        let volume = try self.test.disk.volume(of: "/data")
        self.test.disk.limit(room: (volume.total - volume.usable) * 3 / 4)
        #expect(try [self.start(of: "jobs", after: 6), self.start(of: "dlq.jobs", after: 0)] == [4, 4])
        let lines: [String] = deletions.lines.withLock { $0 }
        #expect(lines == ["partition=dlq.jobs-0 from=0 to=4", "partition=jobs-0 from=0 to=4"])
    }
}
