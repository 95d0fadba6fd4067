import CCurl
package import Core

/// An HTTP request. Redirects are never followed.
package struct WebRequest: Sendable {
    package var method: String
    package var url: String
    /// Names are in lower case. The caller must keep line breaks out of names and values.
    package var headers: [String: String] = [:]
    /// Nil for a request without a body. The parts are sent without being joined.
    package var body: [ByteSlice]?
    /// The limit of the response's body. A longer one fails the transfer, unless `cutsLongResponse` is set.
    package var responseBytesMax = 1 << 20
    /// Whether a response that is too long counts, with the beginning of its body.
    package var cutsLongResponse = false
    /// Gets each part of the response's body in order, and returns what to keep. Only that counts against the limit.
    package var filter: (@Sendable ([UInt8]) -> [UInt8])?
    /// For the whole transfer. The default is enough for 2 GiB at 600 kB/s.
    package var timeout = Interval.seconds(3600)
    package var proxy = WebProxy.direct
    package var authorities = Authorities.system

    /// The certificate authorities that are trusted for the server. Own ones replace those of the system.
    package enum Authorities: Equatable, Sendable {
        case system
        /// The path of a PEM file.
        case file(String)
        /// Certificates as PEM text.
        case text(String)
    }

    package init(_ method: String = "GET", url: String) {
        self.method = method
        self.url = url
    }

    /// Sends the request once, on a connection of its own. It blocks, so never call it on an event loop.
    ///
    /// - Returns: the response, whatever its status is.
    package func sendAndWait() throws(TransferError) -> WebResponse {
        let transfer = try Transfer(self)
        return try transfer.response(after: curl_easy_perform(transfer.handle))
    }
}

/// The response to a `WebRequest`.
package struct WebResponse: Sendable {
    package var status: Int
    /// Names are in lower case.
    package var headers: [String: String] = [:]
    package var body: ByteSlice
    /// The seconds that `Retry-After` asks for, as a number or as a date; nil if it asks for no pause.
    package var retryAfterSeconds: Int64?

    /// The body as UTF-8.
    package var text: String { self.body.withUnsafeBytes { String(decoding: $0, as: UTF8.self) } }
}

/// A transfer that has ended without a whole response.
package struct TransferError: Error, Equatable, Sendable {
    /// It contains neither the URL nor the proxy, because both may contain secrets.
    package var reason: String
    /// Whether it will fail again until an operator acts.
    package var isLasting: Bool
    /// Whether the authorities cannot be read or do not vouch for the server. Only the caller knows which config sets them.
    package var concernsAuthorities = false

    package init(_ reason: String, isLasting: Bool = false) {
        self.reason = reason
        self.isLasting = isLasting
    }
}
