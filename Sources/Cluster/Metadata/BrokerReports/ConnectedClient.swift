package import Core

/// A connection that a broker has accepted.
package struct ConnectedClient: Hashable, Sendable {
    package var listener: String
    package var principal: String
    package var address: String
    package var port: Int
    package var clientID: String?
    /// Nil for clients before Kafka 2.4.
    package var softwareName: String?
    package var softwareVersion: String?
    package var connectedAt: Timestamp
    package var bytesIn: Int64
    package var bytesOut: Int64
    /// In ascending order of key.
    package var apis: [UsedAPI]

    package init(
        listener: String, principal: String, address: String, port: Int, clientID: String?, softwareName: String?,
        softwareVersion: String?, connectedAt: Timestamp, bytesIn: Int64, bytesOut: Int64, apis: [UsedAPI]
    ) {
        self.listener = listener
        self.principal = principal
        self.address = address
        self.port = port
        self.clientID = clientID
        self.softwareName = softwareName
        self.softwareVersion = softwareVersion
        self.connectedAt = connectedAt
        self.bytesIn = bytesIn
        self.bytesOut = bytesOut
        self.apis = apis
    }
}

/// An API that a client has used, with the version of its last request.
package struct UsedAPI: Hashable, Sendable {
    package var key: Int
    package var version: Int

    package init(key: Int, version: Int) {
        self.key = key
        self.version = version
    }
}

/// The connections of a broker.
package struct ClientsReport: Hashable, Sendable {
    package var clients: [ConnectedClient]
    /// The number of further connections.
    package var omitted: Int

    package init(clients: [ConnectedClient], omitted: Int) {
        self.clients = clients
        self.omitted = omitted
    }
}
