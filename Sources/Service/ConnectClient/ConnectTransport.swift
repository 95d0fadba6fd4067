package import ApusCore
package import Configuration

/// Sends requests to the workers of Connect clusters.
package protocol ConnectTransport: Sendable {
    /// Sends the request to one worker. `completion` is called once, on any thread.
    func send(
        _ request: ConnectRequest, to cluster: ConnectCluster,
        completion: @escaping @Sendable (Result<ConnectResponse, ConnectFailure>) -> Void)
}

/// A request of Connect's REST API.
package struct ConnectRequest: Hashable, Sendable {
    package var method: String
    /// Percent-encoded, with the query.
    package var path: String
    package var body: JSONValue?

    package init(_ method: String, _ path: String, body: JSONValue? = nil) {
        self.method = method
        self.path = path
        self.body = body
    }

    /// Whether a worker must answer 409 in place of forwarding the request. It would decode the `;` in the name `a;b`,
    /// and its leader would then act on the connector `a`.
    var forbidsForwarding: Bool { self.path.hasPrefix("/connectors/") && self.path.contains("%3B") }

    /// `/connectors/NAME`
    package static func path(ofConnector name: String) -> String {
        "/connectors/" + name.percentEncoded(keeping: "-._")
    }
}

/// A worker's response. It may contain secrets.
package struct ConnectResponse: Hashable, Sendable {
    package var status: Int
    /// Null if it is empty.
    package var body: JSONValue

    package init(status: Int, body: JSONValue) {
        self.status = status
        self.body = body
    }

    package var isSuccess: Bool { (200..<300).contains(self.status) }

    /// Whether the worker has stopped waiting for a change, which may still take effect.
    package var isTimeout: Bool {
        self.status >= 500 && self.body["message"]?.string?.hasPrefix("Request timed out") == true
    }
}

/// Why there is no response. A change may still have taken effect.
package struct ConnectFailure: Error, Hashable, Sendable {
    /// It contains no secret.
    package var reason: String

    package init(_ reason: String) { self.reason = reason }
}
