import API
import Core
import Metadata

/// The cluster and its brokers in REST v3.
struct V3ClusterRoutes: Sendable {
    let topicCounts: TopicCountsCache

    private typealias Broker = (registration: BrokerRegistration, endpoint: Endpoint?)

    /// The value is the controller.
    private static let cluster = V3Resource<NodeID>("KafkaCluster", at: { cluster, _ in cluster }) { o in
        o.link("controller") { $1 == .none ? nil : $0.broker($1) }
        o.link("acls", below: "/acls")
        o.link("brokers", below: "/brokers")
        o.link("broker_configs", below: "/broker-configs")
        o.link("consumer_groups", below: "/consumer-groups")
        o.link("topics", below: "/topics")
        o.link("partition_reassignments", below: "/topics/-/partitions/-/reassignment")
    }

    private static let broker = V3Resource<Broker>("KafkaBroker", at: { $0.broker($1.registration.id) }) { o in
        o.field("broker_id", .node) { $0.registration.id }
        o.field("host", .string.orNull) { $0.endpoint?.host }
        o.field("port", .int32.orNull) { $0.endpoint.map { Int32($0.port) } }
        o.field("rack", .string.orNull) { $0.registration.rack }
        o.link("configs", below: "/configs")
        o.link("partition_replicas", below: "/partition-replicas")
    }

    var all: [Route] { [Self.listClusters, Self.getCluster, Self.listBrokers, Self.getBroker, self.listReplicas] }

    /// A controller that is not a broker has no resource. Kafka then names any broker, too.
    private static func controller(_ call: Call) -> NodeID {
        call.node.image.brokers[call.node.controller] == nil ? call.node.id : call.node.controller
    }

    private static let listClusters = Route(
        .get, "/v3/clusters", id: "listKafkaClusters", tag: "REST v3: Cluster", "List the one cluster of this node."
    ) { r in
        r.returnsList(of: Self.cluster) { [Self.controller($0)] }
    }

    private static let getCluster = V3.route(.get, "", id: "getKafkaCluster", tag: "Cluster", "Describe the cluster.") {
        r in
        r.returns(Self.cluster) { Self.controller($0) }
    }

    private static let listBrokers = V3.route(
        .get, "/brokers", id: "listKafkaBrokers", tag: "Cluster", "List the running brokers."
    ) { r in
        r.returnsList(of: Self.broker) { call in
            call.node.image.brokers.values.filter { !$0.isFenced }.sorted { $0.id < $1.id }
                .map { ($0, call.endpoint(of: $0)) }
        }
    }

    private static let getBroker = V3.route(
        .get, "/brokers/{broker_id}", id: "getKafkaBroker", tag: "Cluster", "Describe a broker."
    ) { r in
        let id = r.brokerID()
        return r.returns(Self.broker) { call in
            let broker = try call.broker(call[id])
            return (broker, call.endpoint(of: broker))
        }
    }

    private var listReplicas: Route {
        V3.route(
            .get, "/brokers/{broker_id}/partition-replicas", id: "listKafkaBrokerReplicas", tag: "Cluster",
            "List the replicas on a broker."
        ) { r in
            let id = r.brokerID()
            return r.returnsList(of: V3PartitionRoutes.replica) { call in
                let broker = try call.broker(call[id]).id
                return self.topicCounts.counts(for: call).topics.flatMap { topic in
                    topic.places.filter { $0.state.replicas.contains(broker) }.map { ($0, broker) }
                }
            }
        }
    }
}
