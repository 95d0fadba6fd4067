import Administration
import Client
import Configuration
import Core
import Metadata
import Wire

/// `apus mirror export`: prints the records that a failback has set aside.
enum AsideExport {
    static let declaration = CommandDeclaration(
        "export", "Print the records that a failback has set aside, or list their topics.",
        discussion: """
            Each line is a JSON object with the partition, the original offset, the timestamp, the key, the value and the \
            headers. Keys, values and the values of headers are in base64. Exits with 3 if the topic has other records too.
            """,
        options: RouteCall.options,
        operands: [
            OperandDeclaration("TOPIC", required: false, "A topic that begins with __aside.; default: list them.")
        ])

    /// For one pass over a partition, whose size and reader are unknown.
    private static let readTimeout = Interval.seconds(86_400)

    static func run(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        guard let topic = parsed.operands.first else {
            let all = try ClientSession.administer(parsed) { try await $0.topics() }
            let names = all.map(\.name).filter { $0.hasPrefix(AsideTopic.prefix) }
            let rows = names.map { JSONValue.object(["topic": .string($0)]) }
            AdminOutput.show(.object(["data": .array(rows)]), or: names, parsed, terminal)
            return 0
        }
        let counts = try ClientSession.administer(parsed) { admin in
            try await Self.export(topic, admin) { terminal.line($0.text) }
        }
        guard counts.foreign > 0 else { return 0 }
        terminal.complain(
            "left out \(AdminOutput.counted(counts.foreign, "record")) that no failback has written; use 'apus consume'"
        )
        return AdminOutput.partialStatus
    }

    /// Passes each record to `show` once. Returns their count, and that of the records which no failback has written.
    static func export(_ topic: String, _ admin: Admin, show: @escaping @Sendable (JSONValue) -> Void) async throws
        -> (printed: Int, foreign: Int)
    {
        guard topic.hasPrefix(AsideTopic.prefix), let described = try await admin.topics([topic]).first else {
            throw CommandFailure("there is no aside topic '\(topic.excerpt)'; 'apus mirror export' lists them")
        }
        var counts = (printed: 0, foreign: 0)
        for index in described.partitions.indices {
            let name = TopicPartition(topic: topic, partition: PartitionIndex(Int32(index)))
            // Without a leader, this fails within the command's timeout.
            _ = try await admin.listOffsets([name: .latest])
            var order = AsideOrder()
            repeat {
                order = try await admin.cluster.fold(name, into: order, timeout: Self.readTimeout) { state, record in
                    let last = Array(record.headers).last
                    let mark: [UInt8] = last?.name == AsideTopic.header ? last?.value?.array ?? [] : []
                    guard let offset = state.take(String(decoding: mark, as: UTF8.self)) else { return }
                    show(Self.json(record, in: name.partition, at: offset))
                }
            } while order.beginPass()
            counts.printed += order.takenCount
            counts.foreign += order.foreignCount
        }
        return counts
    }

    private static func json(_ record: Record, in partition: PartitionIndex, at offset: Int64) -> JSONValue {
        let headers = Array(record.headers).dropLast().map { header -> JSONValue in
            JSONValue.object(["key": .string(header.name), "value": Self.base64(header.value)])
        }
        return JSONValue.object([
            "partition": AdminOutput.json(partition), "offset": .integer(offset),
            "timestamp": .integer(record.timestamp.rawValue),
            "key": Self.base64(record.key), "value": Self.base64(record.value), "headers": .array(headers),
        ])
    }

    private static func base64(_ bytes: ByteSlice?) -> JSONValue {
        guard let bytes else { return .null }
        return .string(String(decoding: Base64.encode(bytes.array), as: UTF8.self))
    }
}

/// Chooses the records of an aside partition, without repeats.
///
/// An interrupted failback may save records again, and from a lower offset. So the first pass only looks for the attempt with
/// the lowest start, and each further pass takes the records of one attempt.
package struct AsideOrder: Sendable {
    package private(set) var takenCount = 0
    /// The records without a valid header.
    package private(set) var foreignCount = 0
    /// The starts of the attempts of this pass and of the next.
    private var start: Int64 = -1
    private var nextStart: Int64?
    private var taken = RangeSet<Int64>()

    package init() {}

    /// The original offset of a record, if this pass prints the record.
    ///
    /// - Parameter mark: the value of `AsideTopic.header`.
    package mutating func take(_ mark: String) -> Int64? {
        guard let origin = AsideTopic.Origin(text: mark), origin.offset.rawValue < Int64.max else {
            if self.start < 0 { self.foreignCount += 1 }
            return nil
        }
        let start = origin.from.rawValue
        let offset = origin.offset.rawValue
        if start > self.start { self.nextStart = min(start, self.nextStart ?? start) }
        guard start == self.start, !self.taken.contains(offset) else { return nil }
        self.taken.insert(contentsOf: offset..<offset + 1)
        self.takenCount += 1
        return offset
    }

    /// Call it at the end of the partition. Returns whether the partition must be read again.
    package mutating func beginPass() -> Bool {
        guard let next = self.nextStart.take() else { return false }
        self.start = next
        return true
    }
}
