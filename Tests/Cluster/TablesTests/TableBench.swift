import Core
import Messages
import Metadata
import Testing
import Wire

@testable import Tables

/// A coordinator with a store and a log in memory, for a topic with one partition.
final class TableBench {
    var topic = TopicID(KafkaUUID(high: 7, low: 7))
    var objects: [String: ByteSlice] = [:]
    var records: [TableRecord] = []
    /// After this many steps, all others hang.
    var stepsLeft = Int.max
    var fileBytes: Int64 = 100
    var glue = FakeGlue()
    var context = TableContext(
        image: MetadataImage(), now: Instant(nanoseconds: 0), time: 1_000_000, location: .directory,
        deleteDelay: .seconds(100), strayDelay: .seconds(1000), memoryBytes: 1 << 30)
    private var machine = TableCoordinator(log: TableLog(), folders: [], seed: 0)
    private var count: UInt64 = 0
    private var offset: Offset = 0

    init(mode: String = "append") throws {
        try self.create("orders", id: self.topic)
        try self.set("apus.table", mode)
        self.wait(0)
    }

    var remark: String? { self.machine.notes(self.context).first?.remark }
    var summary: TableSummary? {
        if case .committed(let summary)? = self.records.last?.value { summary } else { nil }
    }
    var notedCause: String? { self.machine.notes(self.context).first?.cause }

    func create(_ name: String, id: TopicID) throws {
        var topic = TopicRecord()
        topic.name = name
        topic.topicId = id
        try self.apply(.topic(topic))
        try self.addPartition(0, to: id)
    }

    func addPartition(_ index: PartitionIndex, to id: TopicID) throws {
        var partition = PartitionRecord()
        partition.topicId = id
        partition.partitionId = index
        partition.replicas = [1]
        partition.isr = [1]
        partition.leader = 1
        partition.leaderEpoch = 3
        partition.partitionEpoch = 3
        try self.apply(.partition(partition))
    }

    func deleteTopic() throws {
        var removal = RemoveTopicRecord()
        removal.topicId = self.topic
        try self.apply(.removeTopic(removal))
    }

    func apply(_ record: MetadataRecord) throws {
        try self.context.image.apply(record, at: self.offset, epoch: 0)
        self.offset += 1
    }

    func set(_ key: String, _ value: String) throws {
        try self.apply(.config(ConfigResource.topic("orders").record(key: key, value: value)))
    }

    func wait(_ seconds: Int64) {
        self.context.now = self.context.now + Interval.seconds(seconds)
        self.context.time += seconds * 1000
        _ = self.run(.tick([self.topic]))
    }

    /// Replaces the coordinator.
    func elect() throws {
        var log = TableLog()
        for (index, record) in self.records.enumerated() {
            let stored = try TableRecord.decode(record.encoded(), producer: nil)
            log.apply(try #require(stored), at: Offset(Int64(index)), epoch: 0)
        }
        self.count += 1
        self.stepsLeft = .max
        self.machine = TableCoordinator(log: log, folders: Array(self.objects.keys), seed: self.count)
        self.wait(0)
    }

    /// Nil if the request waits.
    func ask(_ action: TableRequest.Action) throws -> TableResponse? {
        self.count += 1
        let request = TableRequest(topic: self.topic, action: action)
        guard let response = self.run(.request(request.payload, CallID(rawValue: self.count))) else { return nil }
        let decoded = try TableResponse(payload: response.payload)
        #expect(decoded == response)
        return decoded
    }

    /// Nil if the proposal was committed.
    func refusal(of proposal: TableProposal) throws -> TableRefusal? {
        guard let response = try self.ask(.propose(proposal)) else { return .unavailable("no response") }
        guard case .refused(let refusal) = response else { return nil }
        return refusal
    }

    func state(adding shapes: [RowShape] = []) throws -> TableState {
        let response = try self.ask(.state(adding: shapes, filesOf: [0]))
        if case .refused(let refusal)? = response { throw refusal }
        guard case .state(let state)? = response else { throw TableRefusal.unavailable("no response") }
        return state
    }

    func merge(for broker: NodeID = 1) throws -> [TableKey] {
        guard case .merge(let merge)? = try self.ask(.merge(broker)) else {
            throw TableRefusal.unavailable("no response")
        }
        return merge?.files.map { $0.key } ?? []
    }

    /// Stores a file whose rows have the current time.
    func file(rows: Int64, deleting target: TableKey? = nil) throws -> TableFile {
        let state = try self.state()
        let key = TableKey(
            table: self.topic.uuid, kind: target == nil ? .rows : .deletes, generation: state.generation,
            id: KafkaUUID(high: 1, low: self.count))
        self.objects[key.description] = ByteSlice.empty
        let time = ColumnValue.long(self.context.time.rawValue * 1000).serialized
        let times = ColumnStatistics(
            fieldID: 4, byteCount: 8, valueCount: rows, nullCount: 0, nanCount: nil, lowerBound: time, upperBound: time)
        return TableFile(
            key: key, partition: TablePartition(specID: state.spec.id, values: [.long(0)]), rowCount: rows,
            byteCount: self.fileBytes, statistics: [times], referencedFile: target)
    }

    /// For the next ten records.
    func proposal(deleting target: TableKey? = nil, rows: Int64 = 10) throws -> TableProposal {
        let state = try self.state()
        var end = TablePosition(offset: state.positions[0]?.offset ?? 0, epoch: 3)
        end.offset += 10
        end.earlier = [TablePosition(offset: 1, epoch: 2)]
        end.abandoned = [TablePosition(offset: 4, epoch: 2)]
        end.lastBatch = TableBatch(offset: 1, epoch: 3, crc: UInt32.max)
        end.gapsEnd = 9
        end.markersEnd = 11
        let range = TableRange(partition: 0, leaderEpoch: 3, start: state.positions[0], end: end)
        return TableProposal(
            generation: state.generation, ranges: [range], added: [try self.file(rows: rows, deleting: target)])
    }

    func merging(_ keys: [TableKey], rows: Int64) throws -> TableProposal {
        let file = try self.file(rows: rows)
        return TableProposal(generation: file.key.generation, added: [file], removed: keys)
    }

    /// Returns the added file.
    @discardableResult
    func commit(_ given: TableProposal? = nil) throws -> TableKey {
        let proposal = try given ?? self.proposal()
        if let refusal = try self.refusal(of: proposal) { throw refusal }
        return proposal.added[0].key
    }

    func has(_ key: TableKey) -> Bool { self.objects[key.description] != nil }

    /// Checks what a reader finds, and that each snapshot has all its files.
    func expect(_ files: [TableKey], upTo offset: Int) throws {
        let metadata = try self.metadata()
        var found: [TableKey] = []
        for snapshot in metadata.snapshots {
            found = try self.entries(of: snapshot).filter { $0.status != .deleted }.map { $0.file.key }
            for key in found { _ = try self.read(key) }
        }
        #expect(found.sorted() == files.sorted())
        #expect(metadata.currentSnapshot?.summary["apus.positions"] == "0:\(offset):3")
    }

    func entries(of snapshot: TableSnapshot) throws -> [ManifestEntry] {
        var entries: [ManifestEntry] = []
        for manifest in try ManifestFile.list(in: self.read(snapshot.manifestList)) {
            entries += try ManifestFile.entries(in: self.read(manifest.key))
        }
        return entries
    }

    func metadata() throws -> TableMetadata {
        let record = self.records.last(where: { $0.topic == self.topic })
        guard case .committed(let summary)? = record?.value else { throw TableRefusal.invalid("no commit") }
        return try TableMetadata(encoded: self.read(summary.metadata))
    }

    func read(_ key: TableKey) throws -> ByteSlice {
        guard let bytes = self.objects[key.description] else { throw TableRefusal.invalid("\(key) is missing") }
        return bytes
    }

    private func run(_ event: TableCoordinator.Event) -> TableResponse? {
        var effects = self.machine.handle(event, self.context)
        var last: TableResponse?
        while !effects.isEmpty {
            switch effects.removeFirst() {
            case .perform(let step, let task) where self.stepsLeft > 0:
                self.stepsLeft -= 1
                let outcome = self.perform(step, in: TableKey.folder(of: task.topic.uuid))
                effects += self.machine.handle(.completed(task, outcome), self.context)
            case .respond(_, let response): last = response
            case .callGlue(let action, let body):
                guard let event = self.glue.respond(to: action, body) else { continue }
                effects += self.machine.handle(event, self.context)
            case .perform, .inform, .warn: break
            }
        }
        return last
    }

    private func perform(_ step: TableStep, in folder: String) -> TableStep.Outcome {
        switch step {
        case .announce, .look: break
        case .list: return TableStep.Outcome(names: self.objects.keys.filter { $0.hasPrefix(folder) }.sorted())
        case .get(let key): return TableStep.Outcome(bytes: self.objects[key.description])
        case .put(let key, let bytes): self.objects[key.description] = bytes
        case .delete(let keys): for key in keys { self.objects[key] = nil }
        case .append(let record): self.records.append(record)
        }
        return TableStep.Outcome()
    }
}
