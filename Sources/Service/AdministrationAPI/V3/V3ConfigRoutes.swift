import API
import Administration
import Client
import Configuration
import Core
import Metadata

/// The configs of topics, brokers and the cluster in REST v3.
struct V3ConfigRoutes: Sendable {
    let topicCounts: TopicCountsCache

    private typealias Config = (owner: SettingOwner, setting: DescribedSetting)
    private typealias FindOwner = @Sendable (Call) -> SettingOwner

    /// Their configs take about a megabyte.
    private static let topicsAtOnce = 100

    private static let source = Output<String>.string.from { (source: DescribedSetting.Source) in
        switch source {
        case .unknown: "UNKNOWN"
        case .topic: "DYNAMIC_TOPIC_CONFIG"
        case .broker: "DYNAMIC_BROKER_CONFIG"
        case .allBrokers: "DYNAMIC_DEFAULT_BROKER_CONFIG"
        case .file: "STATIC_BROKER_CONFIG"
        case .builtIn: "DEFAULT_CONFIG"
        case .logger: "DYNAMIC_BROKER_LOGGER_CONFIG"
        case .clientMetrics: "DYNAMIC_CLIENT_METRICS_CONFIG"
        case .group: "DYNAMIC_GROUP_CONFIG"
        }
    }

    private static let synonym = Output<DescribedSetting.Synonym>.object("KafkaConfigSynonym") { o in
        o.field("name", .string) { $0.name }
        o.field("value", .string.orNull) { $0.value }
        o.field("source", Self.source) { $0.source }
    }

    private static let ofTopic = Self.resource("KafkaTopicConfig") { o in
        o.field("topic_name", .string) { $0.owner.resourceName }
    }

    private static let ofBroker = Self.resource("KafkaBrokerConfig") { o in
        o.field("broker_id", .int32) { Int32($0.owner.resourceName) ?? -1 }
    }

    private static let ofCluster = Self.resource("KafkaClusterConfig") { o in
        o.field("config_type", .string) { _ in "BROKER" }
    }

    private static func resource(_ kind: String, _ owner: (inout V3Resource<Config>.Fields) -> Void) -> V3Resource<
        Config
    > {
        V3Resource(kind, at: Self.locate) { o in
            owner(&o)
            o.field("name", .string) { $0.setting.name }
            o.field("value", .string.orNull) { $0.setting.value }
            o.field("is_default", .bool) { $0.setting.source == .builtIn }
            o.field("is_read_only", .bool) { $0.setting.isReadOnly }
            o.field("is_sensitive", .bool) { $0.setting.isSensitive }
            o.field("source", Self.source) { $0.setting.source }
            o.field("synonyms", Self.synonym.list) { $0.setting.synonyms }
        }
    }

    private static func locate(_ cluster: V3Location, _ config: Config) -> V3Location {
        switch config.owner {
        case .topic(let name): cluster.topic(name).child("config", config.setting.name)
        case .broker(let id): cluster.broker(id).child("config", config.setting.name)
        case .allBrokers, .brokerLoggers, .group, .clientMetrics: cluster.child("broker-config", config.setting.name)
        }
    }

    private static let change = Input<SettingChange>.object("KafkaConfigChange") { o in
        let (name, value) = (o.field("name", Inputs.name), o.field("value", optional: .string))
        let operations = Input<SettingChange.Operation>.among([("SET", .set), ("DELETE", .delete)], ignoresCase: true)
        let operation = o.field("operation", operations, default: .set)
        return { v throws(APIError) in
            guard v[operation] == .delete || v[value] != nil else { throw .invalid("is required", field: "value") }
            return SettingChange(v[operation], v[name], v[operation] == .set ? v[value] : nil)
        }
    }

    var all: [Route] {
        let topic = Self.routes("/topics/{topic_name}/configs", "Topic", "a topic", Self.ofTopic) { r in
            let name = r.topicName()
            return { .topic($0[name]) }
        }
        let broker = Self.routes("/brokers/{broker_id}/configs", "Broker", "a broker", Self.ofBroker) { r in
            let id = r.brokerID()
            return { .broker($0[id]) }
        }
        let cluster = Self.routes("/broker-configs", "Cluster", "all brokers", Self.ofCluster) { _ in
            { _ in .allBrokers }
        }
        return topic + broker + cluster + [self.listOfAllTopics, Self.alterTopics, Self.listOfAllBrokers]
    }

    /// The five operations that each kind of owner has.
    private static func routes(
        _ path: String, _ kind: String, _ noun: String, _ resource: V3Resource<Config>,
        _ declareOwner: (inout RouteDeclaration) -> FindOwner
    ) -> [Route] {
        func route(
            _ method: Route.Method, _ suffix: String, _ id: String, _ summary: String,
            _ declare: (inout RouteDeclaration, @escaping FindOwner) -> Route.Handler
        ) -> Route {
            V3.route(method, path + suffix, id: id, tag: "Configs", "\(summary) of \(noun).") { r in
                let owner = declareOwner(&r)
                return declare(&r, owner)
            }
        }
        let list = route(.get, "", "listKafka\(kind)Configs", "List the configs") { r, owner in
            r.returnsList(of: resource) { call in try await call.settings(of: owner(call)).map { (owner(call), $0) } }
        }
        let alter = route(.post, ":alter", "updateKafka\(kind)ConfigBatch", "Atomically change configs") { r, owner in
            let changes = r.field("data", Self.change.list(0...1000))
            let isTrial = r.field("validate_only", .bool, default: false)
            r.blame("data", for: .invalidConfig, .invalidRequest)
            r.authorizeLargeBodies { call in try call.requireToAlter(owner(call)) }
            return r.returnsNothing { call in
                try Self.requireKnown(call[changes], of: owner(call), field: "data")
                try await call.alter(owner(call), call[changes], validateOnly: call[isTrial])
            }
        }
        let get = route(.get, "/{name}", "getKafka\(kind)Config", "Get a config") { r, owner in
            let name = r.path("name", Inputs.name)
            return r.returns(resource) { call in
                guard let setting = try await call.settings(of: owner(call)).first(where: { $0.name == call[name] })
                else {
                    throw APIError.notFound("there is no such config of \(owner(call))", field: "name")
                }
                return (owner(call), setting)
            }
        }
        let set = route(.put, "/{name}", "updateKafka\(kind)Config", "Set a config") { r, owner in
            let (name, value) = (r.path("name", Inputs.name), r.field("value", .string))
            r.blame("value", for: .invalidConfig, .invalidRequest)
            return r.returnsNothing { call in
                let changes = [SettingChange(.set, call[name], call[value])]
                try Self.requireKnown(changes, of: owner(call), field: "name")
                try await call.alter(owner(call), changes)
            }
        }
        let delete = route(.delete, "/{name}", "deleteKafka\(kind)Config", "Reset a config") { r, owner in
            let name = r.path("name", Inputs.name)
            r.blame("name", for: .invalidConfig, .invalidRequest)
            return r.returnsNothing { call in
                try await call.alter(owner(call), [SettingChange(.delete, call[name], nil)])
            }
        }
        return [list, alter, get, set, delete]
    }

    /// - Throws: 404 if a change sets a config that topics do not have. Brokers store configs of any name.
    private static func requireKnown(_ changes: [SettingChange], of owner: SettingOwner, field: String) throws(APIError)
    {
        guard case .topic = owner,
            let unknown = changes.first(where: { $0.operation == .set && ConfigTable.topic[$0.name] == nil })
        else { return }
        throw .notFound("topics have no config '\(unknown.name.excerpt)'", field: field)
    }

    private static let alterTopics = V3.route(
        .post, "/topics/-/configs:alter", id: "updateKafkaAllTopicConfigBatch", tag: "Configs",
        "Change configs of several topics, atomically for each."
    ) { r in
        let entry = Input<(owner: SettingOwner, changes: [SettingChange])>.object("KafkaTopicConfigChanges") { o in
            let name = o.field("topic_name", .topic)
            let changes = o.field("configs", Self.change.list(0...1000))
            return { (.topic($0[name]), $0[changes]) }
        }
        let failure = Output<(topic: String, error: APIError)>.object("KafkaTopicConfigFailure") { o in
            o.field("topic_name", .string) { $0.topic }
            o.field("error_code", .int) { $0.error.code }
            o.field("message", .string) { $0.error.message }
        }
        let failures = Output<[(topic: String, error: APIError)]>.object("KafkaTopicConfigFailures") { o in
            o.field("failures", failure.list) { $0 }
        }
        let entries = r.field("data", entry.list(0...1000))
        let isTrial = r.field("validate_only", .bool, default: false)
        let complete = r.emptyResponse()
        let partial = r.response(failures, status: 207)
        return r.handles { call in
            var owners: Set<SettingOwner> = []
            for (index, entry) in call[entries].enumerated() {
                guard owners.insert(entry.owner).inserted else {
                    throw APIError.invalid("occurs twice", field: "data[\(index)].topic_name")
                }
                try Self.requireKnown(entry.changes, of: entry.owner, field: "data[\(index)].configs")
            }
            let failed = try await call.admin.alter(call[entries], validateOnly: call[isTrial]).compactMap { outcome in
                outcome.error.map { (topic: outcome.subject.resourceName, error: $0.apiError) }
            }
            guard !failed.isEmpty else { return try await call.send((), as: complete) }
            try await call.send(failed, as: partial)
        }
    }

    private var listOfAllTopics: Route {
        V3.route(
            .get, "/topics/-/configs", id: "listKafkaAllTopicConfigs", tag: "Configs", "List the configs of all topics."
        ) { r in
            r.returnsList(V3.listHead(Self.ofTopic.kind), of: Self.ofTopic.output) {
                call -> (String, [[SettingOwner]]) in
                let names = self.topicCounts.counts(for: call).topics.map(\.name).filter {
                    !InternalTopic.isInternal($0)
                }
                let starts = stride(from: 0, to: names.count, by: Self.topicsAtOnce)
                return (call.url, starts.map { names[$0...].prefix(Self.topicsAtOnce).map { .topic($0) } })
            } load: { call, owners in
                let cluster = V3Location(call)
                // Topics whose configs the caller may not describe are left out, like those deleted meanwhile.
                return try await call.admin.settings(of: owners, isDetailed: true).flatMap { outcome in
                    (outcome.value ?? []).map { V3Item<Config>(cluster: cluster, value: (outcome.subject, $0)) }
                }
            }
        }
    }

    private static let listOfAllBrokers = V3.route(
        .get, "/brokers/-/configs", id: "listKafkaAllBrokerConfigs", tag: "Configs",
        "List the configs of each running broker."
    ) { r in
        r.returnsList(of: Self.ofBroker) { call in
            let outcomes = try await call.admin.settings(of: call.runningBrokers.map { .broker($0) }, isDetailed: true)
            return try outcomes.flatMap { outcome in try outcome.result.get().map { (outcome.subject, $0) } }
        }
    }
}
