import API
import Core

/// The URL and the Confluent Resource Name of a resource of REST v3.
struct V3Location: Sendable {
    let clusterID: String
    private let clusterURL: String
    private var path = ""
    private var name = ""

    /// The cluster, under the prefix that the request has.
    init(_ call: Call) {
        self.clusterID = call.node.clusterID
        let prefix = call.exchange.path.hasPrefix("/kafka/") ? "/kafka" : ""
        self.clusterURL = "\(call.baseURL)\(prefix)/v3/clusters/\(self.clusterID.percentEncoded)"
    }

    var url: String { self.clusterURL + self.path }

    var resourceName: String { "crn:///kafka=\(self.clusterID)\(self.name)" }

    var cluster: V3Location {
        var cluster = self
        (cluster.path, cluster.name) = ("", "")
        return cluster
    }

    func appending(path: String, name: String) -> V3Location {
        var child = self
        child.path += path
        child.name += name
        return child
    }

    /// A member of a collection, such as `topics/orders`, whose resource name ends with `topic=orders`.
    func child(_ kind: String, _ id: String) -> V3Location {
        let encoded = id.percentEncoded
        return self.appending(path: "/\(kind)s/\(encoded)", name: "/\(kind)=\(encoded)")
    }

    /// The only resource of its kind in this one.
    func single(_ kind: String) -> V3Location { self.appending(path: "/\(kind)", name: "/\(kind)") }

    /// A partition in a collection of a group, such as `lags/orders/partitions/3`.
    func child(_ kind: String, _ partition: TopicPartition) -> V3Location {
        self.child(kind, partition.topic).child("partition", partition.partition.description)
    }

    func broker(_ id: NodeID) -> V3Location { self.cluster.child("broker", id.description) }

    func topic(_ name: String) -> V3Location { self.cluster.child("topic", name) }

    func partition(_ partition: TopicPartition) -> V3Location { self.cluster.child("topic", partition) }

    func group(_ id: String) -> V3Location { self.cluster.child("consumer-group", id) }
}

/// A value with the cluster that it belongs to.
struct V3Item<Value: Sendable>: Sendable {
    var cluster: V3Location
    var value: Value
}

/// A kind of resource of REST v3, which is returned alone or in a list.
struct V3Resource<Value: Sendable>: Sendable {
    let kind: String
    let output: Output<V3Item<Value>>

    /// The members of a resource besides `kind`, `metadata` and `cluster_id`.
    struct Fields {
        fileprivate var fields: Output<V3Item<Value>>.Fields
        fileprivate let locate: @Sendable (V3Location, Value) -> V3Location

        mutating func field<Field>(_ name: String, _ output: Output<Field>, _ get: @escaping @Sendable (Value) -> Field)
        {
            self.fields.field(name, output) { get($0.value) }
        }

        mutating func optional<Field>(
            _ name: String, _ output: Output<Field>, _ get: @escaping @Sendable (Value) -> Field?
        ) {
            self.fields.optional(name, output) { get($0.value) }
        }

        mutating func include(_ output: Output<Value>) { self.fields.include(output) { $0.value } }

        /// A link to a path below the resource.
        mutating func link(_ name: String, below path: String) {
            self.fields.field(name, V3.relationship) { [locate] in locate($0.cluster, $0.value).url + path }
        }

        /// A link to another resource; it is left out if there is none.
        mutating func link(_ name: String, _ get: @escaping @Sendable (V3Location, Value) -> V3Location?) {
            self.fields.optional(name, V3.relationship) { get($0.cluster, $0.value)?.url }
        }
    }

    init(
        _ kind: String, at locate: @escaping @Sendable (V3Location, Value) -> V3Location,
        _ declare: (inout Fields) -> Void
    ) {
        self.kind = kind
        self.output = .object(kind) { o in
            o.field("kind", .string) { _ in kind }
            o.field("metadata", V3.metadata) { locate($0.cluster, $0.value) }
            o.field("cluster_id", .string) { $0.cluster.clusterID }
            var fields = Fields(fields: o, locate: locate)
            declare(&fields)
            o = fields.fields
        }
    }
}

/// What all routes of REST v3 have in common.
enum V3 {
    static let relationship = Output<String>.object("Relationship") { $0.field("related", .string) { $0 } }

    static let metadata = Output<V3Location>.object("ResourceMetadata") { o in
        o.field("self", .string) { $0.url }
        o.field("resource_name", .string) { $0.resourceName }
    }

    private static let listMetadata = Output<String>.object("ResourceListMetadata") { o in
        o.field("self", .string) { $0 }
        o.field("next", .string.orNull, "Always null: lists are complete.") { _ in nil }
    }

    /// The members of a list besides `data`, written from its URL.
    static func listHead(_ kind: String) -> Output<String> {
        .object("\(kind)List") { o in
            o.field("kind", .string) { _ in "\(kind)List" }
            o.field("metadata", Self.listMetadata) { $0 }
        }
    }

    /// A route below `/v3/clusters/{cluster_id}`.
    static func route(
        _ method: Route.Method, _ path: String, id: String, tag: String, _ summary: String,
        _ declare: (inout RouteDeclaration) -> Route.Handler
    ) -> Route {
        Route(method, "/v3/clusters/{cluster_id}" + path, id: id, tag: "REST v3: \(tag)", summary) { r in
            r.cluster()
            return declare(&r)
        }
    }
}

extension Call {
    /// The URL of the request.
    var url: String {
        self.baseURL + self.exchange.path + (self.exchange.query.isEmpty ? "" : "?\(self.exchange.query)")
    }
}

extension RouteDeclaration {
    mutating func returns<Value>(
        _ resource: V3Resource<Value>, _ make: @escaping @Sendable (Call) async throws -> Value
    ) -> Route.Handler {
        self.returns(resource.output) { call in V3Item(cluster: V3Location(call), value: try await make(call)) }
    }

    mutating func returnsList<Value>(
        of resource: V3Resource<Value>, _ make: @escaping @Sendable (Call) async throws -> [Value]
    ) -> Route.Handler {
        self.returnsList(V3.listHead(resource.kind), of: resource.output) { call in
            let cluster = V3Location(call)
            return (call.url, try await make(call).map { V3Item(cluster: cluster, value: $0) })
        }
    }

    mutating func topicName() -> Parameter<String> { self.path("topic_name", .topic) }

    mutating func brokerID() -> Parameter<NodeID> { self.path("broker_id", .node) }

    /// Declares `{topic_name}` and `{partition_id}`.
    mutating func partitionID() -> @Sendable (Call) throws -> PartitionPlace {
        let (topic, index) = (self.topicName(), self.path("partition_id", .partition))
        return { call in try call.partition(call[index], of: call[topic]) }
    }
}
