import Core

/// A failed authentication. Contains nothing that the client sent.
package struct LoginFailure: Error, Hashable, Sendable, CustomStringConvertible {
    /// The message for the client; nil for a general message about invalid credentials.
    package var answer: String?
    /// The message for the log.
    package var description: String

    package init(_ description: String, answer: String? = nil) {
        self.description = description
        self.answer = answer
    }
}
