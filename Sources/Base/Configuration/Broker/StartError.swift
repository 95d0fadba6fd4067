/// An error that prevents the node from starting, with a one-line message for the operator.
package struct StartError: Error, Equatable, CustomStringConvertible {
    package enum Code: Equatable, Sendable {
        /// A listener cannot be bound, or its security configuration is invalid.
        case listener
        /// A log directory is not formatted, corrupt, or in use.
        case storage
        /// Threads or file descriptors cannot be created, or the system lacks something else.
        case system
    }

    package var code: Code
    package var message: String

    package init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }

    package static func == (lhs: StartError, rhs: StartError) -> Bool { lhs.code == rhs.code }

    package var description: String { self.message }
}
