package import ApusCore
package import KafkaPrimitives

/// A connection that a broker has accepted.
package struct ConnectedClient: Hashable, ReportPart {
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

    package init(from reader: inout ByteReader) throws(DecodeError) {
        self.listener = try reader.part()
        self.principal = try reader.part()
        self.address = try reader.part()
        self.port = try reader.part()
        self.clientID = try String?(from: &reader)
        self.softwareName = try String?(from: &reader)
        self.softwareVersion = try String?(from: &reader)
        self.connectedAt = try reader.part()
        self.bytesIn = try reader.part()
        self.bytesOut = try reader.part()
        self.apis = try reader.part()
    }

    package func encode(into writer: inout ByteWriter) {
        writer.put(self.listener)
        writer.put(self.principal)
        writer.put(self.address)
        writer.put(self.port)
        writer.put(self.clientID)
        writer.put(self.softwareName)
        writer.put(self.softwareVersion)
        writer.put(self.connectedAt)
        writer.put(self.bytesIn)
        writer.put(self.bytesOut)
        writer.put(self.apis)
    }
}

/// An API that a client has used, with the version of its last request.
package struct UsedAPI: Hashable, ReportPart {
    package var key: Int
    package var version: Int

    package init(key: Int, version: Int) {
        self.key = key
        self.version = version
    }

    package init(from reader: inout ByteReader) throws(DecodeError) {
        self.key = try reader.part()
        self.version = try reader.part()
    }

    package func encode(into writer: inout ByteWriter) {
        writer.put(self.key)
        writer.put(self.version)
    }
}

/// The connections of a broker.
package struct ClientsReport: Hashable, ReportPart {
    package var clients: [ConnectedClient]
    /// The number of further connections.
    package var omitted: Int

    package init(clients: [ConnectedClient], omitted: Int) {
        self.clients = clients
        self.omitted = omitted
    }

    package init(from reader: inout ByteReader) throws(DecodeError) {
        self.clients = try reader.part()
        self.omitted = try reader.part()
    }

    package func encode(into writer: inout ByteWriter) {
        writer.put(self.clients)
        writer.put(self.omitted)
    }
}
