package import Core

/// The limits and habits of an HTTP server.
package struct HTTPRules: Sendable {
    /// The time for the request line and the headers, from their first byte, or from the start of the connection.
    package var headMax = Interval.seconds(10)
    /// How long a response is still sent to a client that has closed its side of the connection. TCP does not tell
    /// whether such a client waits or has left.
    package var halfCloseMax = Interval.seconds(1)
    /// The maximum size of a body, or of the part of a streamed body that its handler holds.
    package var bodyBytesMax = 8 << 20
    /// The maximum size of the bodies that all handlers hold together.
    package var allBodiesBytesMax = 128 << 20
    /// The maximum size of the large responses that are not sent yet.
    package var allResponsesBytesMax = 256 << 20
    /// Whether the lines of a head may end without a carriage return, as when a person types them.
    package var acceptsBareLineFeeds = false
    /// Headers of every response that has none with the same name.
    package var responseHeaders: HTTPHeaders = [:]

    package init() {}
}

/// The reason why a body cannot be read or a response cannot be written.
package enum HTTPFailure: Error, Hashable, Sendable, CustomStringConvertible {
    /// The client has left or was disconnected, or the response has ended.
    case gone
    /// The handler would hold more than `HTTPRules.bodyBytesMax`.
    case tooLarge
    /// The account would exceed its share of `HTTPRules.allBodiesBytesMax`.
    case busy
    /// The account would exceed its share of `HTTPRules.allResponsesBytesMax`.
    case backlogged
    /// The chunks of the body are invalid.
    case malformed(String)

    /// The status of the response that reports the failure.
    package var status: Int {
        switch self {
        case .gone, .malformed: 400
        case .tooLarge: 413
        case .busy, .backlogged: 503
        }
    }

    package var description: String {
        switch self {
        case .gone: "The connection was closed."
        case .tooLarge: "A body or a streamed record must not exceed \(HTTPRules().bodyBytesMax) bytes."
        case .busy: "The node is receiving too many large bodies. Try again later."
        case .backlogged:
            "The response exceeds the account's share of memory. Read the earlier responses, or ask for less."
        case .malformed(let message): message
        }
    }
}
