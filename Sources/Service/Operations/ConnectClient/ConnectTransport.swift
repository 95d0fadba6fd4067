package import Configuration
package import Core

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

    /// Whether the response lists connectors or has states, so that its strings may be cut. Other responses can have a
    /// config or offsets, which a caller may store again.
    var mayBeCut: Bool {
        let route = self.path.prefix(while: { $0 != "?" })
        return route == "/connectors" || route.hasSuffix("/status") || route.hasSuffix("/restart")
    }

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
}

/// Why there is no response.
package struct ConnectFailure: Error, Hashable, Sendable {
    /// It contains no secret.
    package var reason: String
    /// False if no worker has received the request.
    package var mayHaveArrived: Bool

    package init(_ reason: String, mayHaveArrived: Bool = true) {
        self.reason = reason
        self.mayHaveArrived = mayHaveArrived
    }
}

extension Result where Success == ConnectResponse, Failure == ConnectFailure {
    /// Whether a worker may still make the requested change.
    package var isChangePending: Bool {
        switch self {
        case .success(let response):
            let message: String = response.body["message"]?.string ?? ""
            return response.status >= 500 && message.hasPrefix("Request timed out")
        case .failure(let failure): return failure.mayHaveArrived
        }
    }
}
