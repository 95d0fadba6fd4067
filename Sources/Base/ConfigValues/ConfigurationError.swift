/// An invalid configuration. Equality compares only the code.
package struct ConfigurationError: Error, Equatable, Sendable, CustomStringConvertible {
    package enum Code: Hashable, Sendable {
        case malformedOverride
        case malformedEscape
        case fileTooLarge
        case unreadableFile
        /// A required key is missing.
        case missingKey
        /// A value has the wrong type or is not allowed.
        case invalidValue
        /// Two configs contradict each other.
        case conflict
        /// The config needs a feature that is not implemented.
        case unsupported
        case unknownKey
    }

    package var code: Code
    /// The message for the user. Never contains a secret.
    package var message: String

    package init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }

    package static func == (lhs: ConfigurationError, rhs: ConfigurationError) -> Bool { lhs.code == rhs.code }

    package var description: String { self.message }
}
