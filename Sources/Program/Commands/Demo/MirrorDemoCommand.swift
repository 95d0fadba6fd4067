import ApusCore
import CommandLineArguments
import EventLoop
import FoundationEssentials
import Inspection
import KafkaAdmin
import KafkaClient
import KafkaPrimitives
import KafkaRecords
import LocalCluster

/// `apus demo-mirror`: moves a busy cluster to another, and checks every record and offset.
struct MirrorDemoCommand {
    static var command: Command {
        Command(self.declaration) { try MirrorDemoCommand(parsed: $0, terminal: $1).run() }
    }

    private static let folder = "demo-mirror"
    private static let nodeCount = 3
    /// From the first port of the old cluster to that of the new one.
    private static let portDistance = 10
    private static let patience = Duration.seconds(60)

    private static let declaration = CommandDeclaration(
        "demo-mirror", "Move a busy cluster to another, and check every record and offset.",
        discussion: """
            Starts two clusters of three nodes in DIR/old and DIR/new. While records are written to the old one and a \
            group reads them, the new one begins to mirror it, and the group moves there. Then \
            the mirror is promoted. Exits with 1 if a record differs or has another offset, or if the group has skipped \
            or repeated one. The old cluster is stopped, and the new one keeps running on the ports from PORT + 10.
            """,
        options: DemoStage.options(folder: MirrorDemoCommand.folder))

    private let parsed: ParsedCommand
    private let terminal: Terminal

    private func run() throws -> Int32 {
        let stage = DemoStage(self.parsed, self.terminal, folder: Self.folder)
        let old = try stage.startCluster(nodeCount: Self.nodeCount, part: ("old", 0), alwaysStops: true)
        defer { old.stop(old.nodes) }
        try Data("bootstrap.servers=\(old.layout.bootstrapServers)\n".utf8)
            .write(to: URL(filePath: "\(old.folder)/old.properties"))
        let new = try stage.startCluster(
            nodeCount: Self.nodeCount, properties: ["apus.mirror.credentials.dir=\(old.folder)"],
            part: ("new", Self.portDistance))
        defer { if self.parsed.has("--stop") { new.stop(new.nodes) } }
        let source = try ClientSession(self.parsed, bootstrapServers: old.layout.bootstrapServers)
        defer { source.close() }
        let target = try ClientSession(self.parsed, bootstrapServers: new.layout.bootstrapServers)
        defer { target.close() }

        let topic = try stage.createTopic(source)
        let client = source.makeCluster()
        defer { client.close() }
        let writer = try stage.makeWriter(topic, client)
        let numbers = try self.move(topic, writer, from: source, to: target)
        let written = writer.progress()
        let verdict = try stage.readBack(topic, written, target)
        let differing = try zip(self.digests(of: topic, source), self.digests(of: topic, target)).count(where: !=)
        let isExact =
            numbers.allSatisfy { $0.elementsEqual(0..<$0.count) } && numbers.joined().count == writer.recordCount
        self.terminal.line("partitions that differ \(differing) (in any offset, time or value)")
        self.terminal.line("the group has read     \(isExact ? "every record once" : "records twice, or not at all")")
        try stage.tellHowToGoOn(topic, new)
        return verdict.isGood && written.failed == 0 && differing == 0 && isExact ? 0 : 1
    }

    /// Returns the numbers that the group has read of each partition, on both clusters together.
    private func move(
        _ topic: String, _ writer: DemoWriter, from source: ClientSession, to target: ClientSession
    ) throws -> [[Int]] {
        let before = DemoGroup(topic: topic, partitionCount: DemoStage.partitionCount, source)
        defer { before.close() }
        try before.wait(for: "form", seconds: 60, until: \.isStable)
        writer.start()
        writer.follow(until: writer.recordCount / 4, on: self.terminal)
        let body: KeyValuePairs<String, JSONValue> = [
            "name": .string(topic), "source": .string("old.properties"), "topics": .array([.string(topic)]),
        ]
        _ = try self.call("", body, target)
        self.terminal.line("created mirror \(topic) in the new cluster")

        writer.follow(until: writer.recordCount / 2, on: self.terminal)
        try before.leave()
        // Its offsets follow as far as the records are copied.
        try self.repeating("/\(topic)/sync", nil, target) { $0["equal_groups"]?.integer == 1 }
        let after = DemoGroup(topic: topic, partitionCount: DemoStage.partitionCount, target)
        defer { after.close() }
        try after.wait(for: "form", seconds: 60, until: \.isStable)
        self.terminal.line("moved group \(after.id) after \(before.current.readCount) records")

        writer.follow(until: writer.recordCount, on: self.terminal)
        self.terminal.line("the producer has stopped; promoting once the old cluster has stood still for 10 s")
        let promotion = try self.repeating("/\(topic)/promote", ["verify": .string("all")], target) {
            MirrorText.step($0) == nil
        }
        guard promotion.text("step") == "promoted" else {
            throw CommandFailure(MirrorText.promotion(promotion).trimmed)
        }
        _ = try self.call("/\(topic)", nil, target, method: "DELETE")
        self.terminal.line("promoted topic \(topic)")
        let rest = writer.recordCount - before.current.readCount
        try after.wait(for: "read all records", seconds: 60) { $0.readCount >= rest }
        try after.leave()
        return zip(before.current.numbers, after.current.numbers).map(+)
    }

    private func call(
        _ path: String, _ body: KeyValuePairs<String, JSONValue>?, _ session: ClientSession, method: String = "POST"
    ) throws -> JSONValue {
        let client = session.makeCluster()
        defer { client.close() }
        return try OneShot.run { try await RouteCall(admin: Admin(client)).json(method, "/mirrors" + path, body: body) }
    }

    /// Posts to one broker until `isDone` accepts the response.
    @discardableResult
    private func repeating(
        _ path: String, _ body: KeyValuePairs<String, JSONValue>?, _ session: ClientSession,
        until isDone: @escaping @Sendable (JSONValue) -> Bool
    ) throws -> JSONValue {
        let client = session.makeCluster()
        defer { client.close() }
        return try OneShot.run {
            let deadline = ContinuousClock.now + Self.patience
            while true {
                let json = try await RouteCall(admin: Admin(client)).json("POST", "/mirrors" + path, body: body)
                if isDone(json) { return json }
                guard ContinuousClock.now < deadline else { throw CommandFailure("the mirror does not catch up") }
                try await Task.sleep(for: .milliseconds(100))
            }
        }
    }

    /// A hash of the offsets, times and values of each partition.
    private func digests(of topic: String, _ session: ClientSession) throws -> [Int] {
        let client = session.makeCluster()
        defer { client.close() }
        return try (0..<Int32(DemoStage.partitionCount)).map { index in
            try OneShot.run {
                try await client.fold(
                    TopicPartition(topic: topic, partition: PartitionIndex(index)), into: Hasher(),
                    timeout: .seconds(60)
                ) { hasher, record in
                    hasher.combine(record.offset)
                    hasher.combine(record.timestamp)
                    hasher.combine(record.value)
                }.finalize()
            }
        }
    }
}
