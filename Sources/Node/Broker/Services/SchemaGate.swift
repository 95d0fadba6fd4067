import ApusCore
package import Coordinators
import KafkaPrimitives
import KafkaRecords
import LogStorage
package import SchemaCatalog
import SchemaFormats
import SchemaLanguage
import SchemaRegistry
import Serving
import Synchronization

/// Checks that produced records name a schema which is registered under their subject. It does not look at their data.
/// Thread-safe.
///
/// This broker's copy of the registry may be behind. So a batch whose schema it lacks waits until the leader has confirmed that.
package final class SchemaGate: Sendable {
    /// How much a check may do, and how much it knows.
    private enum Stage {
        case onLoop, offLoop, confirmed
    }

    private enum Verdict {
        case valid(isForAllMessages: Bool)
        case refused(String)
        /// A later stage decides.
        case unknown
    }

    package let catalog = SchemaCatalog()
    private let threads: RequestThreads
    private let service = Mutex<RegistryService?>(nil)

    init(threads: RequestThreads) { self.threads = threads }

    /// Called once, before the node starts.
    package func use(_ service: RegistryService) { self.service.withLock { $0 = service } }

    /// Checks a batch that is valid otherwise. Returns false if only `verify` can decide.
    func passes(_ batch: LeaderBatch, of topic: String, _ rules: SchemaRules, _ scratch: CompressionScratch)
        throws(RecordError) -> Bool
    {
        try self.passes(batch, of: topic, rules, scratch, .onLoop)
    }

    /// Decides on a thread that may compute, and asks the leader if necessary. `completion` is called on any thread.
    func verify(
        _ batch: LeaderBatch, of topic: String, _ rules: SchemaRules,
        completion: @escaping @Sendable (Result<LeaderBatch, RecordError>) -> Void
    ) {
        @Sendable func decides(_ stage: Stage) -> Bool {
            let result = Result { () throws(RecordError) in
                try self.passes(batch, of: topic, rules, CompressionScratch(), stage)
            }
            if case .success(false) = result { return false }
            completion(result.map { _ in batch })
            return true
        }
        guard !decides(.offLoop) else { return }
        self.service.withLock { $0 }?.catchUp(isConfirmed: true) { isCurrent in
            self.threads.compute {
                guard !decides(isCurrent ? .confirmed : .offLoop) else { return }
                completion(
                    .failure(
                        RecordError(
                            .unverified, "The schema registry has no leader that can tell the schema of a record")))
            }
        }
    }

    private func passes(
        _ batch: LeaderBatch, of topic: String, _ rules: SchemaRules, _ scratch: CompressionScratch, _ stage: Stage
    )
        throws(RecordError) -> Bool
    {
        guard let service = self.service.withLock({ $0 }), service.isEnabled else {
            throw RecordError(
                .invalidRecord, "The topic validates schemas, but this broker has no apus.schema.registry.enable=true")
        }
        let records = try scratch.decompress(
            batch.records, codec: batch.header.compression ?? .none, limit: Int(Int32.max))
        let registry = service.copy
        var reasons: [Int32: String] = [:]
        var isDecided = true
        for isKey in [true, false] {
            guard isDecided, let strategy = isKey ? rules.key : rules.value else { continue }
            let header = SchemaFrame.headerName(isKey: isKey)
            // Most batches have one schema, so a record is first compared with the last one that has passed.
            var passed: SchemaFrame.Name?
            RawRecord.forEach(in: records) { index, record in
                guard let bytes = isKey ? record.key : record.value else { return true }
                let carrier = record.hasHeaders ? record.header(header) : nil
                let name = SchemaFrame.Name(carrier ?? bytes, isHeader: carrier != nil)
                guard name == nil || name != passed else { return true }
                let usual = topic + (isKey ? "-key" : "-value")
                let verdict = name.map { self.judge($0, carrier ?? bytes, (topic, usual), strategy, registry, stage) }
                switch verdict ?? .refused("names no schema") {
                case .valid(let isForAllMessages): passed = isForAllMessages ? name : nil
                case .refused(let reason): reasons[index] = "The \(isKey ? "key" : "value") \(reason)"
                case .unknown: isDecided = false
                }
                return isDecided && reasons.count < RecordError.rejectionCountMax
            }
        }
        let rejections = reasons.sorted { $0.key < $1.key }.map {
            RecordError.Rejection(index: $0.key, message: $0.value)
        }
        guard isDecided, let first = rejections.first else { return isDecided }
        throw RecordError(.invalidRecord, "The topic validates schemas. \(first.message)", rejections: rejections)
    }

    /// - Parameter carrier: the key, the value or the header that begins with the name.
    private func judge(
        _ name: SchemaFrame.Name, _ carrier: UnsafeRawBufferPointer, _ names: (topic: String, usualSubject: String),
        _ strategy: SchemaRules.Strategy, _ registry: Registry, _ stage: Stage
    ) -> Verdict {
        func missing(_ reason: String) -> Verdict {
            stage == .confirmed ? .refused("has the schema with \(name), \(reason)") : .unknown
        }
        guard let key = registry.key(of: name) else { return missing("which is not registered") }
        var subject = names.usualSubject
        var isForAllMessages = true
        if strategy != .topicName {
            guard stage != .onLoop || self.catalog.hasParsed(key, in: registry) else { return .unknown }
            let start = ByteSlice(copying: UnsafeRawBufferPointer(rebasing: carrier.prefix(1024)))
            guard case .success(let schema) = Result(catching: { try self.catalog.schema(key, in: registry) }),
                case .success(let content?) = Result(catching: {
                    try SchemaFrame(start, header: start)?.content(schema.format)
                }),
                let record = schema.parsed.recordName(of: content.message)
            else { return .refused("has the schema with \(name), but no name of a record") }
            subject = strategy == .recordName ? record : "\(names.topic)-\(record)"
            isForAllMessages = schema.format != .protobuf
        }
        func isOfSubject(_ key: SchemaKey) -> Bool {
            registry.has(id: key.id, under: Subject(context: key.context, name: subject))
        }
        guard registry.key(of: name, preferring: isOfSubject).map(isOfSubject) == true else {
            return missing("which is not registered under the subject '\(subject.excerpt)'")
        }
        return .valid(isForAllMessages: isForAllMessages)
    }
}
