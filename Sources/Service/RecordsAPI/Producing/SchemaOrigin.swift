import API
import Core
import Metadata
import Schemas

/// The version of a subject that has the schema of a key or a value. The records of a request share one object.
final class SchemaOrigin: Sendable {
    let subject: String
    let version: Int32

    /// Fails if the subject lacks the schema, or if the caller may not describe the subject.
    ///
    /// - Parameter number: the version that the request names, since several versions can have one schema.
    init?(_ key: SchemaKey, under named: Subject, number: Int32?, in registry: Registry, _ call: Call) {
        let subject = named.in(key.context)
        let matches = registry.versions(of: subject).filter { $0.id == key.id && !$0.isDeleted }
        guard let latest = matches.last, call.allows(.describe, on: subject) else { return nil }
        self.subject = subject.description
        self.version = number ?? latest.number
    }
}
