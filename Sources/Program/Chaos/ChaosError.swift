/// A run that could not be completed. Failures of the cluster are part of the result instead.
package struct ChaosError: Error, Equatable, CustomStringConvertible {
    package enum Code: Equatable, Sendable {
        /// No threads, sockets or addresses are left.
        case system
        /// The cluster did not start.
        case cluster
        /// A client failed.
        case client
        /// SIGINT or SIGTERM was received.
        case interrupted
        /// A file could not be written.
        case file
    }

    package var code: Code
    package var message: String

    package init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }

    package static func == (lhs: ChaosError, rhs: ChaosError) -> Bool { lhs.code == rhs.code }

    package var description: String { self.message }
}
