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

extension SchemaChoice {
    /// Whether the subject is named after the record of the schema.
    var usesRecordName: Bool { self.strategy == .recordName || self.strategy == .topicRecordName }

    /// The subject that the strategy chooses. Nil if the strategy needs a record name, and the schema has none.
    func chosenSubject(usually usual: Subject, topic: String, recordName: String?) -> Subject? {
        guard self.usesRecordName else { return usual }
        return recordName.map { Subject(self.strategy == .recordName ? $0 : "\(topic)-\($0)") }
    }

    /// The bytes to claim for the origin in a receipt.
    func originSize(topic: String) -> Int {
        50 + (self.usesRecordName ? Subject.bytesMax : (self.subject?.text ?? topic).utf8.count)
    }
}
