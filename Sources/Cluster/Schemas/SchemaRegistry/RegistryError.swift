import Core

/// A refusal of the registry. Clients match the first words of some messages, so these words are Confluent's.
package struct RegistryError: Error, Equatable, Sendable {
    /// The raw values are those of Confluent's API. Their first three digits are the HTTP status.
    package enum Code: Int, Sendable {
        case subjectNotFound = 40401
        case versionNotFound = 40402
        case schemaNotFound = 40403
        case subjectDeleted = 40404
        case subjectNotDeleted = 40405
        case versionDeleted = 40406
        case versionNotDeleted = 40407
        case noConfig = 40408
        case noMode = 40409
        /// As in Confluent's 8.5. Its 7.6 has the code 409.
        case incompatible = 40901
        case invalidSchema = 42201
        case invalidVersion = 42202
        case invalidLevel = 42203
        case invalidMode = 42204
        case notPermitted = 42205
        case referenced = 42206
        case invalidSubject = 42208
        case tooLarge = 42209
        case store = 50001
        case timeout = 50002
        case forwarding = 50003
        case noLeader = 50004
    }

    package let code: Code
    package let message: String

    package init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }

    package static func missing(_ subject: Subject) -> RegistryError {
        RegistryError(.subjectNotFound, "Subject '\(subject.description.excerpt)' not found.")
    }

    /// - Parameter part: a parameter or a member of Confluent's API.
    package static func unsupported(_ part: String) -> RegistryError {
        RegistryError(.notPermitted, "This registry does not support \(part).")
    }

    package static func == (lhs: RegistryError, rhs: RegistryError) -> Bool { lhs.code == rhs.code }
}
