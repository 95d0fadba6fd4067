import API
import Broker
import Core
import Metadata

/// `GET /apus/v1/client-metrics`: the metrics that clients have pushed to the brokers.
struct ClientMetricsRoutes {
    let reports: ReportKeeper

    private struct Row: Sendable {
        var broker: NodeID
        var client: PushingClient
    }

    private struct Listing: Sendable {
        var page: Page<Row>
        var hasSubscriptions: Bool
        var missingBrokers: [NodeID]
    }

    var all: [Route] { [self.list, self.instance] }

    private var list: Route {
        Route(
            .get, "/apus/v1/client-metrics", id: "listPushingClients", tag: "Clients",
            "List the clients that push metrics."
        ) { r in
            let search = r.search()
            let paging = r.paging()
            return r.returns(Self.listing) { call in
                try call.require(.describe, on: .cluster)
                let (rows, missing, hasSubscriptions) = try await self.rows(of: nil, call)
                let search = call[search]
                let found = rows.filter { row in
                    let client = row.client
                    return [
                        client.instanceID.description, client.principal, client.address, client.clientID,
                        client.softwareName, client.softwareVersion,
                    ]
                    .contains { $0.map(search.matches) ?? false }
                }
                return Listing(
                    page: paging.page(of: found, call), hasSubscriptions: hasSubscriptions, missingBrokers: missing)
            }
        }
    }

    private var instance: Route {
        Route(
            .get, "/apus/v1/client-metrics/{instance}", id: "getClientMetrics", tag: "Clients",
            "Get the latest metrics of a client."
        ) { r in
            r.discussion =
                "A client that has moved to another broker has an entry for each, until the older one expires."
            let instance = r.path("instance", .string, "The client instance id.")
            return r.returns(Self.metrics.data("ClientMetricsList")) { call in
                try call.require(.describe, on: .cluster)
                let unknown = APIError.notFound(
                    "no client with this instance id has pushed metrics recently; /apus/v1/client-metrics lists the ids"
                )
                guard let id = KafkaUUID(call[instance]) else { throw unknown }
                let (rows, missing, _) = try await self.rows(of: id, call)
                guard rows.isEmpty else { return rows }
                guard let broker = missing.first else { throw unknown }
                throw APIError.unavailable(
                    "broker \(broker) may have the client, but does not respond; try again later")
            }
        }
    }

    /// The clients by client id, or those with one instance id. Without a subscription, no broker is asked.
    private func rows(
        of instanceID: KafkaUUID?, _ call: Call
    ) async throws -> (rows: [Row], missingBrokers: [NodeID], hasSubscriptions: Bool) {
        let image = call.node.image
        guard image.configurations.contains(where: { $0.key.kind == .clientMetrics }) else { return ([], [], false) }
        let answers = await self.reports.pushingClients(instanceID: instanceID)
        let rows = answers.flatMap { broker, clients in clients.map { Row(broker: broker, client: $0) } }.sorted {
            ($0.client.clientID ?? "", $0.client.instanceID, $0.client.principal, $0.broker)
                < ($1.client.clientID ?? "", $1.client.instanceID, $1.client.principal, $1.broker)
        }
        return (rows, image.brokerIDs.filter { image.isActive($0) && answers[$0] == nil }, true)
    }

    private static let row = Output<Row>.object("PushingClient") { o in
        o.field("instance_id", .string) { $0.client.instanceID.description }
        o.field("broker", .node) { $0.broker }
        o.field("principal", .string) { $0.client.principal }
        o.field("address", .string) { $0.client.address }
        o.field("client_id", .string.orNull) { $0.client.clientID }
        o.field("software_name", .string.orNull) { $0.client.softwareName }
        o.field("software_version", .string.orNull) { $0.client.softwareVersion }
        o.field("pushed_at", .time.orNull) { $0.client.pushedAt }
        o.field("terminated", .bool, "Whether the client has announced that it closes.") { $0.client.isTerminated }
        o.field("series", .int) { $0.client.seriesCount }
        o.field("dropped_points", .int, "The data points of the last push that were not kept.") {
            $0.client.droppedCount
        }
    }

    private static let listing = Output<Listing>.object("PushingClientPage") { o in
        o.include(Self.row.page("PushingClients")) { $0.page }
        o.field("has_subscriptions", .bool, "Clients push only what a subscription asks for.") { $0.hasSubscriptions }
        o.field("missing_brokers", .node.list) { $0.missingBrokers }
    }

    private static let metrics = Output<Row>.object("ClientMetrics") { o in
        let series = Output<ClientSeries>.object("ClientSeries") { o in
            o.field("name", .string) { $0.key.name }
            o.field("attributes", .string.dictionary) { series in
                Dictionary(series.key.attributes.map { ($0.name, $0.value) }) { first, _ in first }
            }
            o.field("type", .oneOf(["gauge", "counter"])) { $0.isCounter ? "counter" : "gauge" }
            o.field("value", .double) { $0.value }
        }
        o.include(Self.row) { $0 }
        o.field("metrics", series.list) { $0.client.series }
    }
}
