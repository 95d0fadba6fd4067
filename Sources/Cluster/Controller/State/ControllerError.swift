package import Core
import Messages
import Metadata

/// An error response with Kafka's code and message.
package struct ControllerError: Error, Equatable, Sendable {
    package let code: ErrorCode
    /// Kafka's error message; nil if Kafka sends none.
    package let message: String?

    package init(_ code: ErrorCode, _ message: String? = nil) {
        self.code = code
        self.message = message
    }
}
