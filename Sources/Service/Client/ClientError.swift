package import Core
import Networking

/// An error of the client.
package struct ClientError: Error, Hashable, Sendable, CustomStringConvertible {
    package enum Code: Hashable, Sendable {
        /// An argument is invalid.
        case invalidArgument
        /// No broker responded in time.
        case timedOut
        /// All brokers refused the login or the certificate of this client, or theirs are not trusted.
        case unauthenticated
        /// The connection was lost. The request may have been executed.
        case disconnected
        /// The broker supports no version of the request that this client supports.
        case unsupported
        /// The response cannot be decoded.
        case malformed
        /// A broker returned this error code.
        case refused(ErrorCode)
        /// The client was closed.
        case closed
        /// No threads or descriptors are left.
        case system
    }

    package var code: Code
    package var message: String

    package init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }

    /// The error of a request to `broker`.
    init(_ error: ChannelError, from broker: String) {
        switch error {
        case .disconnected(let reason): self.init(.disconnected, "the connection to \(broker) was lost: \(reason)")
        case .unsupported(let key): self.init(.unsupported, "\(broker) does not support \(key)")
        case .unwritableRequest(let error): self.init(.malformed, "the request cannot be encoded: \(error)")
        case .refused(let code): self = .refused(code, nil, "\(broker) does not accept requests on behalf of the user")
        case .malformedAnswer(let error):
            self.init(.malformed, "a response of \(broker) cannot be decoded: \(error)")
        }
    }

    package static func == (lhs: ClientError, rhs: ClientError) -> Bool { lhs.code == rhs.code }

    package func hash(into hasher: inout Hasher) { hasher.combine(self.code) }

    package var description: String { self.message }

    /// An error returned by a broker, with its error message if there is one.
    package static func refused(_ code: ErrorCode, _ words: String? = nil, _ what: String) -> ClientError {
        ClientError(
            .refused(code), "\(what): \(words.flatMap { $0.isEmpty ? nil : "\($0) (\(code))" } ?? code.description)")
    }
}
