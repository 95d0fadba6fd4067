import Administration
import Client
import Core
import Messages
import Metadata
import Schemas
import System
import Wire

/// An application at the source of a mirror. Each of its records has a new schema, and its group jumps back and forth.
///
/// No id may mean two schemas in any of the clusters, and a standby must have the schema of each record that it has.
final class MirroredApplication {
    let hasRegistry: Bool
    private let context: WorkloadContext
    private let source: Admin
    private var random: SeededRandom
    private var schemaCount = 0
    /// The ids that any cluster has acknowledged.
    private var texts: [Int32: String] = [:]
    /// The acknowledged records.
    private var records: [(offset: Offset, id: Int32)] = []

    static let partition = TopicPartition(topic: "typed", partition: 0)
    static let group = "jumping"

    init(_ context: WorkloadContext, source: Admin) {
        (self.context, self.source, self.random) = (context, source, context.random("mirrored application"))
        self.hasRegistry = context.cluster.shape.properties[ClusterShape.registryKey] != nil
    }

    /// - Parameter padding: the number of bytes after the schema's id.
    func write(padding: Int = 0) async {
        let metadata = self.context.watch.memory.metadata
        do {
            guard let leader = metadata.topic(named: Self.partition.topic)?[0]?.leader else {
                let factor = Int16(min(3, self.context.cluster.shape.brokers.count))
                var draft = TopicDraft(Self.partition.topic, partitionCount: 1, replicationFactor: factor)
                draft.settings = [.init(name: "min.insync.replicas", value: "\(min(2, factor))")]
                // A cluster of cloud topics loses all its disks, and a loss excuses the failure of the topic's mirror.
                if self.context.cluster.shape.hasOnlyCloudTopics {
                    // `WorkloadTopic.cloud` also sets a segment size, which is too small for the padded record.
                    draft.settings.append(.init(name: CloudConfigKey.storage, value: CloudConfigKey.cloud))
                }
                try await self.source.createTopic(draft)
                return
            }
            guard leader != .none else { return }
            let id = await self.register(at: self.source)
            var builder = RecordBatchBuilder(RecordBatchBuilder.Options())
            let (value, time) = (
                withUnsafeBytes(of: (id ?? 0).bigEndian) { [0] + Array($0) }, self.source.cluster.loop.clock.wall
            )
            builder.append(timestamp: time, key: nil, value: ByteSlice(value + [UInt8](repeating: 0, count: padding)))
            var request = ProduceRequest(nil, padding: 0, to: Self.partition, at: time)
            request.topicData[0].partitionData[0].records = .bytes(
                try builder.finish(scratch: CompressionScratch()) ?? .empty)
            let answer = try await self.source.cluster.request(
                request, newest: ProduceRequest.versionWithNames, to: .broker(leader), timeout: .seconds(2)
            ).responses.first?.partitionResponses.first
            if let id, let answer, answer.errorCode == .noError { self.records.append((answer.baseOffset, id)) }
        } catch {
            // It writes again later.
        }
    }

    /// Sets the group to the end, or to an earlier offset.
    func jump(toEnd: Bool) async {
        let end = Self.end(in: self.context.watch.memory).rawValue
        guard end > 0 else { return }
        do {
            let offset = Offset(toEnd ? end : Int64.random(in: 0..<end, using: &self.random))
            try await self.source.commitOffsets([Self.partition: offset], of: Self.group)
        } catch {
            // The check reads what the source has.
        }
    }

    /// Registers a new schema. Nil without an answer.
    @discardableResult
    func register(at cluster: Admin) async -> Int32? {
        guard self.hasRegistry else { return nil }
        self.schemaCount += 1
        let text = #"{"type":"record","name":"R","fields":[{"name":"f\#(self.schemaCount)","type":"int","default":0}]}"#
        do {
            let body = ExactJSON.object([.init("schema", .text(text))])
            guard
                let id = try await RegistryCall(admin: cluster).json("POST", "/subjects/typed-value/versions", body)[
                    "id"]?.integer.flatMap({ Int32(exactly: $0) })
            else { return nil }
            self.context.world.note(.client, "typed schema \(self.schemaCount) has id \(id)")
            self.saw(id, text)
            return id
        } catch {
            return nil
        }
    }

    /// Reads all ids on both sides, when the faults are over.
    ///
    /// - Parameter end: the standby has copied the records before it.
    func checkSchemas(at standby: Admin, copiedUpTo end: Offset) async throws {
        // A source may go on after the cutover.
        await self.register(at: self.source)
        await self.register(at: standby)
        // At a lost offset, the standby may have another record.
        let memory = self.context.watch.memory
        let losses = memory.id(of: Self.partition).map(memory.losses) ?? []
        let copied = self.records.filter { record in record.offset < end && !losses.contains { $0 ~= record.offset } }
        for id in self.texts.keys.sorted() {
            let (isThere, isHere) = (try await self.read(id, at: self.source), try await self.read(id, at: standby))
            guard isThere, !isHere, let record = copied.first(where: { $0.id == id }) else {
                continue
            }
            self.context.watch.report(
                Violation(.keptSchemas, "a standby has the record at offset \(record.offset), but not its schema \(id)")
            )
        }
    }

    /// The end of its committed records in a cluster.
    static func end(in memory: ClusterMemory) -> Offset {
        memory.id(of: Self.partition).flatMap { memory.claimed[$0] } ?? 0
    }

    /// Returns whether the cluster has the id.
    private func read(_ id: Int32, at cluster: Admin) async throws -> Bool {
        while true {
            do {
                self.saw(
                    id, try await RegistryCall(admin: cluster).json("GET", "/schemas/ids/\(id)")["schema"]?.string ?? ""
                )
                return true
            } catch {
                if (error as? RegistryCall.Refusal)?.status == 404 { return false }
                try await cluster.cluster.sleep(for: .milliseconds(200))
            }
        }
    }

    private func saw(_ id: Int32, _ text: String) {
        guard let earlier = self.texts.updateValue(text, forKey: id), earlier != text else { return }
        self.context.watch.report(Violation(.oneSchema, "id \(id) has meant \(earlier), and now means \(text)"))
    }
}
