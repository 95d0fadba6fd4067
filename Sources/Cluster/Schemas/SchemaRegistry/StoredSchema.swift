package import Core

/// The content of a schema, as the registry stores it under its id.
package struct StoredSchema: Equatable, Sendable {
    package struct Reference: Equatable, Sendable {
        package var name: String
        /// As it was written. Without a context, it is in that of the schema.
        package var subject: String
        package var version: Int32

        package init(name: String, subject: String, version: Int32) {
            self.name = name
            self.subject = subject
            self.version = version
        }

        package func target(in context: ExactText) -> VersionKey {
            VersionKey(Subject(self.subject, in: context), self.version)
        }
    }

    package var format: SchemaFormat
    package var text: String
    package var references: [Reference]
    /// JSON objects that only clients interpret.
    package var metadata: String?
    package var ruleSet: String?
    /// The hash of the stored content, by which records can name it.
    package var guid = KafkaUUID.zero
    /// The same hash over the text as Apus prints it. Two schemas are the same if their fingerprints are.
    package var fingerprint = KafkaUUID.zero

    package init(format: SchemaFormat, text: String, references: [Reference] = []) {
        self.format = format
        self.text = text
        self.references = references
    }

    /// About the bytes that it takes in the log and in memory.
    package var size: Int {
        let texts =
            [self.text, self.metadata ?? "", self.ruleSet ?? ""] + self.references.flatMap { [$0.name, $0.subject] }
        return texts.reduce(0) { $0 + $1.utf8.count + 16 }
    }
}

/// One version of a subject.
package struct SubjectVersion: Equatable, Sendable {
    package var number: Int32
    package var id: Int32
    /// It is hidden from lists, lookups and checks, but its id still resolves.
    package var isDeleted: Bool

    package init(_ number: Int32, id: Int32, isDeleted: Bool = false) {
        self.number = number
        self.id = id
        self.isDeleted = isDeleted
    }
}

/// The config and the mode of a subject or of a context. Nil takes the value of the next wider scope.
package struct RegistrySettings: Equatable, Sendable {
    package enum Level: String, CaseIterable, Sendable {
        case none = "NONE"
        case backward = "BACKWARD"
        case backwardTransitive = "BACKWARD_TRANSITIVE"
        case forward = "FORWARD"
        case forwardTransitive = "FORWARD_TRANSITIVE"
        case full = "FULL"
        case fullTransitive = "FULL_TRANSITIVE"

        /// Whether a new schema must read the data of old ones.
        package var isBackward: Bool { [.backward, .backwardTransitive, .full, .fullTransitive].contains(self) }

        /// Whether old schemas must read its data.
        package var isForward: Bool { [.forward, .forwardTransitive, .full, .fullTransitive].contains(self) }

        /// Whether all live versions count, and not only the latest.
        package var isTransitive: Bool { [.backwardTransitive, .forwardTransitive, .fullTransitive].contains(self) }
    }

    package enum Mode: String, CaseIterable, Sendable {
        case readWrite = "READWRITE"
        case readOnly = "READONLY"
        case importing = "IMPORT"
    }

    package var level: Level?
    package var normalizes: Bool?
    /// Whether a new Avro or JSON schema is refused for faults that a stored schema may have.
    package var validates: Bool?
    package var mode: Mode?
    /// An operator has allowed new ids although another registry may hand out the same ones.
    package var isForced = false

    package init() {}

    package var hasConfig: Bool { self.level != nil || self.normalizes != nil || self.validates != nil }
}
