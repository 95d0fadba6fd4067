package import Configuration
import Log
package import Schemas
package import Serving
import Wire

/// Lets a batch pass if its records name schemas that are registered under their subjects. Thread-safe.
///
/// This broker's copy of the registry may be behind. So a batch is refused for a missing schema only after the leader of
/// the registry has confirmed that the copy is current.
package final class SchemaGate: Sendable {
    package let catalog: SchemaCatalog
    private let registry: RegistryService
    private let access: AccessControl
    private let threads: RequestThreads

    /// A parsed schema takes up to this many times the memory of its text.
    private static let parsedSizeFactor = 30

    package init(registry: RegistryService, access: AccessControl, threads: RequestThreads, memory: MemoryShares) {
        let textBytes = memory[.parsedSchemas] / Self.parsedSizeFactor
        self.catalog = SchemaCatalog(cachedBytesMax: textBytes, claimedBytesMax: textBytes)
        self.registry = registry
        self.access = access
        self.threads = threads
    }

    /// Checks a batch that is valid otherwise. Returns false if only a later stage can decide, which `verify` runs.
    func passes(
        _ batch: LeaderBatch, of topic: String, _ rules: SchemaRules, _ scratch: CompressionScratch,
        at stage: SchemaCheck.Stage = .onLoop
    ) throws(RecordError) -> Bool {
        guard self.registry.isEnabled else {
            throw RecordError(
                .invalidRecord, "The topic validates schemas, but this broker has no apus.schema.registry.enable=true")
        }
        let records = try scratch.decompress(
            batch.records, codec: batch.header.compression ?? .none, limit: Int(Int32.max))
        let check = SchemaCheck(
            topic: topic, registry: self.registry.copy, catalog: self.catalog, access: self.access, stage: stage)
        return try check.passes(records, rules)
    }

    /// Decides on a thread that may compute, and asks the leader if necessary. `completion` is called on any thread.
    func verify(
        _ batch: LeaderBatch, of topic: String, _ rules: SchemaRules,
        completion: @escaping @Sendable (Result<LeaderBatch, RecordError>) -> Void
    ) {
        if let result = self.decide(batch, of: topic, rules, at: .offLoop) { return completion(result) }
        self.registry.catchUp { isCurrent in
            self.threads.compute {
                let result = self.decide(batch, of: topic, rules, at: isCurrent ? .confirmed : .offLoop)
                let reason = "The schema registry has no leader that can tell the schema of a record"
                completion(result ?? .failure(RecordError(.unverified, reason)))
            }
        }
    }

    /// Nil if `stage` cannot decide.
    private func decide(
        _ batch: LeaderBatch, of topic: String, _ rules: SchemaRules, at stage: SchemaCheck.Stage
    ) -> Result<LeaderBatch, RecordError>? {
        do throws(RecordError) {
            guard try self.passes(batch, of: topic, rules, CompressionScratch(), at: stage) else { return nil }
            return .success(batch)
        } catch {
            return .failure(error)
        }
    }
}
