import API
import Administration
import Client
import Configuration
import Core
import RecordTools
import Schemas
import Synchronization
import System
import Wire

extension RegistryCall {
    /// Runs `body` in the session that the options describe.
    static func run<Value: Sendable>(
        _ parsed: ParsedCommand, _ body: @escaping @Sendable (RegistryCall) async throws -> Value
    ) throws -> Value {
        try ClientSession.administer(parsed) { try await body(RegistryCall(admin: $0)) }
    }

    /// A registry with one schema and all that it refers to.
    func bundle(_ name: SchemaFrame.Name, near subject: String = "", _ catalog: SchemaCatalog) async throws
        -> (key: SchemaKey, registry: Registry, warning: String?)
    {
        let (documents, warning) = try await self.versions(for: name, near: subject)
        guard let last = documents.last else {
            throw Refusal(status: 404, description: "the schema with \(name) was not found")
        }
        var registry = Registry()
        for record in try registry.take(try catalog.identified(documents, after: registry)).records {
            registry.apply(record, at: registry.endOffset)
        }
        return (SchemaKey(last.version.id, in: last.key.subject.context), registry, warning)
    }

    /// A source that blocks while it fetches a schema, so it must not run on the loop of this client.
    var schemas: RecordContent.Schemas {
        let catalog = SchemaCatalog()
        let failures = Failures()
        @Sendable func find(_ name: SchemaFrame.Name, near subject: Subject) throws(SchemaError) -> RecordDecoder.Source
        {
            let lookup = Failures.Lookup(name: name, subject: subject)
            if let error = failures.byLookup.withLock({ $0[lookup] }) { throw error }
            do {
                let bundle = try OneShot.run { try await self.bundle(name, near: subject.description, catalog) }
                if let cause = bundle.warning { throw Refusal(status: 409, description: cause) }
                return RecordDecoder.Source(bundle.key, in: bundle.registry)
            } catch {
                let failure = SchemaError(.invalidData, "\(error)")
                let isFinal = (error as? Refusal).map { [403, 404, 409].contains($0.status) } ?? false
                if !isFinal { failures.outage.withLock { $0 = "cannot get the schema with \(name): \(error)" } }
                failures.byLookup.withLock { known in
                    if known.count >= Failures.countMax { known = [:] }
                    known[lookup] = failure
                }
                throw failure
            }
        }
        return RecordContent.Schemas(
            decoder: { RecordDecoder(catalog, topic: $0, find: find) }, outage: { failures.outage.withLock { $0 } })
    }

    private final class Failures: Sendable {
        struct Lookup: Hashable {
            let name: SchemaFrame.Name
            let subject: Subject
        }

        static let countMax = 10_000
        /// Keys of 64 bits begin like a schema id, and would each cost a request.
        let byLookup = Mutex<[Lookup: SchemaError]>([:])
        let outage = Mutex<String?>(nil)
    }
}
