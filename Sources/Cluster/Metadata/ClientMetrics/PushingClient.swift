package import Core

/// A client that has pushed metrics to a broker. Its texts are cut to 255 bytes, and have no control characters.
package struct PushingClient: Hashable, Sendable {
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

    static func shown(_ text: String) -> String { String(inOneLine: text.utf8.prefix(Self.textBytesMax)) }
}

/// One metric of a client with one set of attributes, and its latest value.
package struct ClientSeries: Hashable, Sendable {
    package struct Key: Hashable, Sendable {
        package let name: String
        /// Sorted by name. The names are distinct.
        package let attributes: [Attribute]
    }

    package struct Attribute: Hashable, Sendable {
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

extension String {
    /// Decodes UTF-8. Invalid bytes, control characters and other ends of lines become U+FFFD.
    init(inOneLine bytes: some Collection<UInt8>) {
        self.init(decoding: bytes, as: UTF8.self)
        guard !bytes.allSatisfy({ $0 >= 0x20 && $0 < 0x7f }) else { return }
        self = self.inOneLine
    }
}
