package import Configuration
package import Core
import Wire

/// The sender of a request about client metrics.
package struct TelemetryClient: Hashable, Sendable {
    package var instanceID: KafkaUUID
    /// Such as `User:alice`.
    package var principal: String
    package var account: Account
    package var address: String
    package var port: Int?
    package var clientID: String?
    package var softwareName: String?
    package var softwareVersion: String?

    package init(instanceID: KafkaUUID, principal: String, account: Account, address: String) {
        self.instanceID = instanceID
        self.principal = principal
        self.account = account
        self.address = address
    }

    fileprivate func property(_ selector: MetricsSubscription.Selector) -> String? {
        switch selector {
        case .instanceID: self.instanceID.description
        case .clientID: self.clientID
        case .softwareName: self.softwareName
        case .softwareVersion: self.softwareVersion
        case .sourceAddress: self.address
        case .sourcePort: self.port.map { "\($0)" }
        }
    }
}

/// What all subscriptions that match a client ask of it: the union of their metrics, at the shortest of their intervals.
package struct ClientSubscription: Hashable, Sendable {
    /// Changes with the metrics and with the interval.
    package let id: Int32
    /// Sorted prefixes of metric names, or only `*`. If it is empty, the client pushes nothing.
    package let metrics: [String]
    package let intervalMilliseconds: Int32

    private static let everything = "*"

    package init(of client: TelemetryClient, among subscriptions: some Sequence<MetricsSubscription>) {
        let matching = subscriptions.filter { $0.matches(client.property) }
        let prefixes = Set(matching.flatMap(\.metrics).map(ExactText.init)).sorted().map(\.text)
        self.metrics = prefixes.contains(Self.everything) ? [Self.everything] : prefixes
        self.intervalMilliseconds =
            matching.map(\.intervalMilliseconds).min() ?? MetricsSubscription.defaultIntervalMilliseconds
        let identity = [client.instanceID.description, "\(self.intervalMilliseconds)"] + self.metrics
        let checksum = Array(identity.joined(separator: ",").utf8).withUnsafeBytes { CRC32C.checksum(of: $0) }
        self.id = Int32(bitPattern: checksum)
    }

    var interval: Interval { .milliseconds(Int64(self.intervalMilliseconds)) }

    /// Whether the metric with this name is requested.
    func includes(_ name: String) -> Bool {
        self.metrics.contains { $0 == Self.everything || name.utf8.starts(with: $0.utf8) }
    }
}
