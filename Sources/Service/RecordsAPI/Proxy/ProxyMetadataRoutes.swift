import API
import Administration
import Client
import Core
import Metadata

/// The topics, partitions and brokers of REST Proxy v2.
enum ProxyMetadataRoutes {
    static var all: [Route] { [self.topics, self.topic, self.partitions, self.partition, self.offsets, self.brokers] }

    private typealias Partition = (index: PartitionIndex, state: PartitionState)

    private static let output = Output<Partition>.object("ProxyPartition") { o in
        let replica = Output<(broker: NodeID, state: PartitionState)>.object("ProxyReplica") { o in
            o.field("broker", .node) { $0.broker }
            o.field("leader", .bool) { $0.broker == $0.state.leader }
            o.field("in_sync", .bool) { $0.state.isr.contains($0.broker) }
        }
        o.field("partition", .partition) { $0.index }
        o.field("leader", .node, "-1 without one.") { $0.state.leader }
        o.field("replicas", replica.list) { partition in partition.state.replicas.map { ($0, partition.state) } }
    }

    private static func indexed(in topic: TopicImage) -> [Partition] {
        zip(topic.partitionIndexes, topic.partitions).map { ($0, $1) }
    }

    private static var topics: Route {
        Route(proxy: .get, "/topics", id: "proxyListTopics", "List the names of the topics.") { r in
            r.returns(Output<String>.string.list) { try await $0.admin.topics().filter { !$0.isInternal }.map(\.name) }
        }
    }

    private static var topic: Route {
        let output = Output<(topic: TopicImage, configs: [String: String])>.object("ProxyTopic") { o in
            o.field("name", .string) { $0.topic.name }
            o.field("configs", .string.dictionary, "Empty without DESCRIBE_CONFIGS.") { $0.configs }
            o.field("partitions", Self.output.list) { Self.indexed(in: $0.topic) }
        }
        return Route(proxy: .get, "/topics/{topic_name}", id: "proxyGetTopic", "Get a topic with its configs.") { r in
            let name = r.path("topic_name", .topic)
            return r.returns(output) { call in
                let topic = try call.proxiedTopic(named: call[name])
                guard call.allows(.describeConfigs, on: .topic, topic.name) else { return (topic, [:]) }
                let settings = try await call.admin.settings(of: topic.name)
                return (topic, settings.reduce(into: [:]) { $0[$1.name] = $1.value })
            }
        }
    }

    private static var partitions: Route {
        Route(
            proxy: .get, "/topics/{topic_name}/partitions", id: "proxyListPartitions", "List the partitions of a topic."
        ) { r in
            let name = r.path("topic_name", .topic)
            return r.returns(Self.output.list) { Self.indexed(in: try $0.proxiedTopic(named: $0[name])) }
        }
    }

    static let partitionPath = "/topics/{topic_name}/partitions/{partition_id}"

    private static var partition: Route {
        Route(proxy: .get, Self.partitionPath, id: "proxyGetPartition", "Get a partition.") { r in
            let name = r.path("topic_name", .topic)
            let index = r.path("partition_id", .partition)
            return r.returns(Self.output) { call in
                let topic = try call.proxiedTopic(of: TopicPartition(topic: call[name], partition: call[index]))
                return (call[index], topic.partitions[Int(call[index].rawValue)])
            }
        }
    }

    private static var offsets: Route {
        let output = Output<(start: Offset, end: Offset)>.object("ProxyOffsets") { o in
            o.field("beginning_offset", .number64) { $0.start.rawValue }
            o.field("end_offset", .number64) { $0.end.rawValue }
        }
        return Route(
            proxy: .get, Self.partitionPath + "/offsets", id: "proxyGetOffsets",
            "Get the start and the end of a partition."
        ) { r in
            let name = r.path("topic_name", .topic)
            let index = r.path("partition_id", .partition)
            return r.returns(output) { call in
                let partition = TopicPartition(topic: call[name], partition: call[index])
                _ = try call.proxiedTopic(of: partition)
                let start = try await call.admin.listOffsets([partition: .earliest])[partition]
                let end = try await call.admin.listOffsets([partition: .latest])[partition]
                return (start?.offset ?? .unknown, end?.offset ?? .unknown)
            }
        }
    }

    private static var brokers: Route {
        Route(proxy: .get, "/brokers", id: "proxyListBrokers", "List the ids of the brokers.") { r in
            r.returns(Output<[NodeID]>.object("ProxyBrokers") { $0.field("brokers", .node.list) { $0 } }) { call in
                try await call.admin.describeCluster().brokers.map(\.node).sorted()
            }
        }
    }
}
