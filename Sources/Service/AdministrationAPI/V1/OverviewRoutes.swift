import API
import Broker
import Configuration
import Controller
import Core
import Metadata

/// The state of the cluster and its brokers, from this node's metadata and the brokers' last reports.
struct OverviewRoutes: Sendable {
    let reports: ReportKeeper
    let topicCounts: TopicCountsCache
    private let disks = DiskSpaceCache()

    private struct Broker: Sendable {
        var id: NodeID
        var zone: String?
        var address: String?
        var state: State
        var isController: Bool
        var leaders: Int
        var replicas: Int
        /// Nil unless the broker is reporting and the caller may describe the cluster.
        var figures: BrokerFigures?
        var age: Interval?
        var disk: DiskSpace?
    }

    private enum State: String, CaseIterable, Sendable {
        case active, unresponsive, stopping, down, decommissioning, decommissioned
    }

    private struct Overview: Sendable {
        var node: APINode
        var time: Timestamp
        var counts: TopicCounts
        var brokers: [Broker]

        var figures: [BrokerFigures] { self.brokers.compactMap(\.figures) }
    }

    /// The sums over the brokers that have each figure.
    private static let load = Output<[BrokerFigures]>.object("Load") { o in
        @Sendable func sum<Value: AdditiveArithmetic & Sendable>(_ values: [Value?]) -> Value? {
            values.allSatisfy { $0 == nil } ? nil : values.compactMap(\.self).reduce(.zero, +)
        }
        o.field("bytes", .int64.orNull, "The size of all replicas.") { brokers in
            let sizes = brokers.compactMap(\.report?.logBytes)
            return sizes.isEmpty ? nil : sizes.reduce(0) { $0.addingClamped($1) }
        }
        o.field("bytes_in_per_second", .double.orNull) { sum($0.map(\.rates?.bytesIn)) }
        o.field("bytes_out_per_second", .double.orNull) { sum($0.map(\.rates?.bytesOut)) }
        o.field("records_in_per_second", .double.orNull) { sum($0.map(\.rates?.recordsIn)) }
        o.field("requests_per_second", .double.orNull) { sum($0.map(\.requestsPerSecond)) }
        o.field("connections", .int.orNull) { sum($0.map { $0.totals.map { Int(Int32(clamping: $0.connections)) } }) }
    }

    private static let broker = Output<Broker>.object("Broker") { o in
        o.field("id", .node) { $0.id }
        o.field("zone", .string.orNull) { $0.zone }
        o.field("address", .string.orNull, "Of the listener whose logins this request has used.") { $0.address }
        o.field("state", .cases(), "An unresponsive broker is not fenced yet, but does not answer this node.") {
            $0.state
        }
        o.field("is_controller", .bool) { $0.isController }
        o.field("leaders", .int) { $0.leaders }
        o.field("replicas", .int) { $0.replicas }
        o.include(Self.load) { $0.figures.map { [$0] } ?? [] }
        o.field("disk_total_bytes", .int64.orNull) { $0.disk?.totalBytes }
        o.field("disk_used_bytes", .int64.orNull) { $0.disk?.usedBytes }
        o.field("figures_age_seconds", .duration.orNull, "The age of the sizes.") { $0.age }
    }

    private static let overview = Output<Overview>.object("Overview") { o in
        o.field("cluster_id", .string) { $0.node.clusterID }
        o.field("version", .string) { _ in ApusVersion.current }
        o.field("node_id", .node, "The broker that has answered.") { $0.node.id }
        o.field("controller_id", .node.orNull) { $0.node.controller.known }
        o.field("time", .time) { $0.time }
        o.field("topics", .int) { $0.counts.topics.count }
        o.field("partitions", .int) { $0.counts.partitions }
        o.field("offline_partitions", .int) { $0.counts.offline }
        o.field("under_replicated_partitions", .int) { $0.counts.underReplicated }
        o.field("moving_partitions", .int) { $0.counts.moving }
        o.include(Self.load) { $0.figures }
        o.field("brokers", Self.broker.list) { $0.brokers }
    }

    var all: [Route] {
        let discussion =
            "Counts cover the topics that the caller may describe. Sizes and rates need Describe on the cluster."
        let overview = V1.route(.get, "/overview", id: "getOverview", tag: "Cluster", "Get the state of the cluster.") {
            r in
            r.discussion = discussion
            return r.returns(Self.overview) { await self.overview($0) }
        }
        let brokers = V1.route(.get, "/brokers", id: "listBrokers", tag: "Brokers", "List the registered brokers.") {
            r in
            r.discussion = discussion
            return r.returns(Self.broker.data("BrokerList")) { await self.overview($0).brokers }
        }
        return [overview, brokers]
    }

    private func overview(_ call: Call) async -> Overview {
        let figures = await self.reports.figures()
        let (image, counts, now) = (call.node.image, self.topicCounts.counts(for: call), call.time)
        let (leaving, seesFigures) = (image.brokers(in: .decommissioned), call.allows(.describe, on: .cluster))
        let reporting = figures.brokers.filter { $0.value.status == .reporting }.map(\.key)
        let disks = seesFigures ? await self.disks.spaces(of: reporting, call) : [:]
        let brokers = image.brokers.values.sorted { $0.id < $1.id }.map { broker in
            let known = figures.brokers[broker.id]
            let isSilent = if case .silent = known?.status { true } else { false }
            let shown = seesFigures && known?.status == .reporting ? known : nil
            let replicas = counts.replicas[broker.id, default: 0]
            let state: State =
                if leaving.contains(broker.id), replicas == 0 {
                    .decommissioned
                } else if broker.isFenced {
                    .down
                } else if broker.isInControlledShutdown {
                    .stopping
                } else if isSilent {
                    .unresponsive
                } else {
                    leaving.contains(broker.id) ? .decommissioning : .active
                }
            return Broker(
                id: broker.id, zone: broker.rack,
                address: call.endpoint(of: broker).map { HostPort(host: $0.host, port: $0.port).description },
                state: state, isController: broker.id == call.node.controller,
                leaders: counts.leaders[broker.id, default: 0], replicas: replicas, figures: shown,
                age: shown?.reportedAt?.age(at: call.time), disk: shown == nil ? nil : disks[broker.id])
        }
        return Overview(node: call.node, time: now, counts: counts, brokers: brokers)
    }
}

extension NodeID {
    /// Nil for `none`.
    var known: NodeID? { self == .none ? nil : self }
}

extension Timestamp {
    /// The time since then, from zero to a few weeks.
    func age(at now: Timestamp) -> Interval {
        .milliseconds(Int64(Int32(clamping: Swift.max(0, now.rawValue.subtractingClamped(self.rawValue)))))
    }
}
