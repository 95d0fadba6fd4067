import API
import Broker
import Core
import Messages
import Metadata

/// `GET /apus/v1/clients`: the connections of all brokers.
enum ClientsRoute {
    private struct Row: Sendable {
        var broker: NodeID
        var client: ConnectedClient
    }

    private struct Software: Hashable, Sendable {
        var name: String?
        var version: String?
    }

    private struct Listing: Sendable {
        var page: Page<Row>
        var software: [(key: Software, value: Int)]
        var missingBrokers: [NodeID]
        var isTruncated: Bool
    }

    static func route(reports: ReportKeeper) -> Route {
        Route(.get, "/apus/v1/clients", id: "listClients", tag: "Clients", "List the connections of clients.") { r in
            let search = r.search()
            let showsBrokers = r.query("internal", .bool, default: false, "Also the connections between brokers.")
            let paging = r.paging()
            return r.returns(Self.output) { call in
                try call.require(.describe, on: .cluster)
                let (answers, image) = (await reports.clients(), call.node.image)
                let (search, showsBrokers) = (call[search], call[showsBrokers])
                let rows = answers.sorted { $0.key < $1.key }.flatMap { broker, report in
                    report.clients.filter { (showsBrokers || !$0.isOfBroker) && Self.matches($0, search) }
                        .sorted { ($0.address, $0.port) < ($1.address, $1.port) }.map {
                            Row(broker: broker, client: $0)
                        }
                }
                return Listing(
                    page: paging.page(of: rows, call), software: Self.software(rows),
                    missingBrokers: image.brokerIDs.filter { image.isActive($0) && answers[$0] == nil },
                    isTruncated: answers.values.contains { $0.omitted > 0 })
            }
        }
    }

    private static func matches(_ client: ConnectedClient, _ search: SearchText) -> Bool {
        search.isEmpty
            || [client.principal, client.address, client.clientID, client.softwareName, client.softwareVersion]
                .contains { $0.map(search.matches) ?? false }
    }

    /// The most used first, up to a hundred.
    private static func software(_ rows: [Row]) -> [(key: Software, value: Int)] {
        let counts = rows.map { (Software(name: $0.client.softwareName, version: $0.client.softwareVersion), 1) }
        let sorted = Dictionary(counts, uniquingKeysWith: +).sorted {
            ($1.value, $0.key.name ?? "", $0.key.version ?? "") < ($0.value, $1.key.name ?? "", $1.key.version ?? "")
        }
        return Array(sorted.prefix(100))
    }

    private static let api = Output<UsedAPI>.object("UsedApi") { o in
        o.field("name", .string) { APIKey(rawValue: Int16(clamping: $0.key)).description }
        o.field("version", .int) { $0.version }
        o.field("latest", .int, "The latest stable version of the protocol.") { api in
            APITable[APIKey(rawValue: Int16(clamping: api.key))].map { Int($0.stableVersions.upperBound) }
                ?? api.version
        }
    }

    private static let row = Output<Row>.object("ConnectedClient") { o in
        o.field("broker", .node) { $0.broker }
        o.field("listener", .string) { $0.client.listener }
        o.field("principal", .string) { $0.client.principal }
        o.field("address", .string) { $0.client.address }
        o.field("port", .int) { $0.client.port }
        o.field("client_id", .string.orNull) { $0.client.clientID }
        o.field("software_name", .string.orNull) { $0.client.softwareName }
        o.field("software_version", .string.orNull) { $0.client.softwareVersion }
        o.field("connected_at", .time) { $0.client.connectedAt }
        o.field("bytes_in", .int64) { $0.client.bytesIn }
        o.field("bytes_out", .int64) { $0.client.bytesOut }
        o.field("apis", Self.api.list) { $0.client.apis }
    }

    private static let output = Output<Listing>.object("ConnectedClientPage") { o in
        let software = Output<(key: Software, value: Int)>.object("ClientSoftware") { o in
            o.field("name", .string.orNull) { $0.key.name }
            o.field("version", .string.orNull) { $0.key.version }
            o.field("connections", .int) { $0.value }
        }
        o.include(Self.row.page("ConnectedClients")) { $0.page }
        o.field("software", software.list) { $0.software }
        o.field("missing_brokers", .node.list) { $0.missingBrokers }
        o.field("truncated", .bool, "Whether a broker has more than the 20,000 that it reports.") { $0.isTruncated }
    }
}

extension ConnectedClient {
    /// Whether a broker has opened the connection, by its client id.
    fileprivate var isOfBroker: Bool {
        self.softwareName == "apus"
            && ["broker-", "apus-management", "apus-inspect", "__apus"].contains {
                self.clientID?.hasPrefix($0) ?? false
            }
    }
}
