package import ApusCore
import BrokerReports
package import KafkaPrimitives

/// A client that has pushed metrics to a broker. Its texts are cut to 255 bytes, and have no control characters.
package struct PushingClient: Hashable, ReportPart {
    package let instanceID: KafkaUUID
    package let principal: String
    package let address: String
    package let clientID: String?
    package let softwareName: String?
    package let softwareVersion: String?
    /// The time of the last push; nil before the first.
    package internal(set) var pushedAt: Timestamp?
    /// Whether the client has announced that it closes.
    package internal(set) var isTerminated = false
    /// The number of series, also if `series` leaves them out.
    package internal(set) var seriesCount = 0
    /// The number of data points of the last push that were not kept.
    package internal(set) var droppedCount = 0
    /// In the order of the last push.
    package var series: [ClientSeries] = []

    /// Each series repeats the principal and the client id in `/metrics`.
    private static let textBytesMax = 255

    init(_ client: TelemetryClient) {
        self.instanceID = client.instanceID
        self.principal = Self.shown(client.principal)
        self.address = client.address
        self.clientID = client.clientID.map(Self.shown)
        self.softwareName = client.softwareName.map(Self.shown)
        self.softwareVersion = client.softwareVersion.map(Self.shown)
    }

    package init(from reader: inout ByteReader) throws(DecodeError) {
        self.instanceID = try reader.readUUID()
        self.principal = try reader.part()
        self.address = try reader.part()
        self.clientID = try String?(from: &reader)
        self.softwareName = try String?(from: &reader)
        self.softwareVersion = try String?(from: &reader)
        self.pushedAt = try Timestamp?(from: &reader)
        self.isTerminated = try reader.readBoolean()
        self.seriesCount = try reader.part()
        self.droppedCount = try reader.part()
        self.series = try reader.part()
    }

    package func encode(into writer: inout ByteWriter) {
        writer.writeUUID(self.instanceID)
        for text in [self.principal, self.address] { writer.put(text) }
        for text in [self.clientID, self.softwareName, self.softwareVersion] { writer.put(text) }
        writer.put(self.pushedAt)
        writer.writeBoolean(self.isTerminated)
        for count in [self.seriesCount, self.droppedCount] { writer.put(count) }
        writer.put(self.series)
    }

    static func shown(_ text: String) -> String { String(inOneLine: text.utf8.prefix(Self.textBytesMax)) }
}

/// One metric of a client with one set of attributes, and its latest value.
package struct ClientSeries: Hashable, ReportPart {
    package struct Key: Hashable, Sendable {
        package let name: String
        /// Sorted by name. The names are distinct.
        package let attributes: [Attribute]
    }

    package struct Attribute: Hashable, ReportPart {
        /// Lower-case letters, digits and underscores.
        package let name: String
        /// Never empty.
        package let value: String
    }

    package let key: Key
    /// Finite, and not negative for a counter.
    package internal(set) var value: Double
    /// Whether the value only grows: a monotonic sum.
    package let isCounter: Bool
    /// Whether the client pushes changes, which the broker adds up.
    package let isDelta: Bool
}

extension ClientSeries {
    package init(from reader: inout ByteReader) throws(DecodeError) {
        self.key = Key(name: try reader.part(), attributes: try reader.part())
        self.value = try reader.readFloat64()
        self.isCounter = try reader.readBoolean()
        self.isDelta = try reader.readBoolean()
    }

    package func encode(into writer: inout ByteWriter) {
        writer.put(self.key.name)
        writer.put(self.key.attributes)
        writer.writeFloat64(self.value)
        for flag in [self.isCounter, self.isDelta] { writer.writeBoolean(flag) }
    }
}

extension ClientSeries.Attribute {
    package init(from reader: inout ByteReader) throws(DecodeError) {
        self.init(name: try reader.part(), value: try reader.part())
    }

    package func encode(into writer: inout ByteWriter) {
        for text in [self.name, self.value] { writer.put(text) }
    }
}

extension String {
    /// Decodes UTF-8. Invalid bytes, control characters and other ends of lines become U+FFFD.
    init(inOneLine bytes: some Collection<UInt8>) {
        self.init(decoding: bytes, as: UTF8.self)
        guard !bytes.allSatisfy({ $0 >= 0x20 && $0 < 0x7f }) else { return }
        self = self.inOneLine
    }
}
