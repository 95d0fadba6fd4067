import ApusCore
import Authorization
import ManagementAPI
import SchemaAPI
import SchemaRegistry

/// The version of a subject that has the schema of a key or a value. The records of a request share one object.
final class SchemaOrigin: Sendable {
    let subject: String
    let version: Int32

    private init(_ subject: Subject, _ version: SubjectVersion) {
        self.subject = subject.description
        self.version = version.number
    }

    /// Returns nil if the subject lacks the schema, or if the caller may not describe the subject.
    static func find(
        _ key: SchemaKey, under named: Subject?, _ choice: SchemaChoice, in registry: Registry,
        _ access: RegistryAccess, _ call: Call
    ) async throws -> SchemaOrigin? {
        guard let named else { return nil }
        let subject = named.in(key.context)
        guard call.allows(.describe, on: subject) else { return nil }
        func origin(in registry: Registry) -> SchemaOrigin? {
            let matches = registry.versions(of: subject).filter { $0.id == key.id && !$0.isDeleted }
            return matches.last { choice.version == nil || $0.number == choice.version }.map { SchemaOrigin(subject, $0) }
        }
        if let found = origin(in: registry) { return found }
        // This broker may not know yet of a version that the request has registered.
        guard choice.text != nil else { return nil }
        return origin(in: try await access.current(call))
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
