package import API
package import Administration
import Client
package import Core
import Metadata

/// The log directories of brokers, and moves between them.
package enum LogDirectoryRoutes {
    static let all = [Self.list, Self.listReplicas, Self.cordon(true), Self.cordon(false), Self.move, Self.empty]

    package typealias Directory = (broker: NodeID, directory: BrokerDirectories.Directory)
    package typealias Replica = (path: String, replica: BrokerDirectories.Replica)

    /// A log directory in the API and in `apus log-dirs describe --json`.
    package static let directory = Output<Directory>.object("LogDirectory") { o in
        o.field("broker", .node) { $0.broker }
        o.field("path", .string) { $0.directory.path }
        o.field("offline", .bool) { $0.directory.isOffline }
        o.field("cordoned", .bool, "Whether it gets no new replicas.") { $0.directory.isCordoned }
        o.field("total_bytes", .int64.orNull, "The size of its volume.") { $0.directory.totalBytes }
        o.field("usable_bytes", .int64.orNull) { $0.directory.usableBytes }
        o.field("bytes", .int64, "The size of its replicas.") { $0.directory.size }
        o.field("replicas", .int) { $0.directory.replicas.count }
    }

    private static let directories = Output<(found: [Directory], missing: [NodeID])>.object("LogDirectoryList") { o in
        o.field("data", Self.directory.list) { $0.found }
        o.field("missing_brokers", .node.list, V1.missingBrokers) { $0.missing }
    }

    /// A replica in the API and in `apus log-dirs describe --replicas --json`.
    package static let replica = Output<Replica>.object("Replica") { o in
        o.include(V1.partition) { $0.replica.name }
        o.field("path", .string) { $0.path }
        o.field("bytes", .int64) { $0.replica.size }
        o.field("offset_lag", .int64) { $0.replica.offsetLag }
        o.field("future", .bool, "Whether it is the copy that a move is making.") { $0.replica.isFuture }
    }

    /// A move in the API and in `apus log-dirs move --json`.
    package static let plannedMove = Output<DirectoryMovePlan.Move>.object("DirectoryMove") { o in
        o.include(V1.partition) { $0.name }
        o.field("from", .string) { $0.source }
        o.field("to", .string) { $0.target }
        o.field("bytes", .int64) { $0.size }
    }

    private static let moves = Self.plannedMove.data("DirectoryMoveList")

    /// Kafka's response names all topics.
    private static func visible(_ directory: BrokerDirectories.Directory, _ call: Call) -> BrokerDirectories.Directory {
        var directory = directory
        directory.replicas.removeAll { !call.mayDescribe($0.name.topic) }
        return directory
    }

    private static func declareBroker(_ r: inout RouteDeclaration) -> @Sendable (Call) async throws -> BrokerDirectories
    {
        let broker = r.path("broker", .node)
        return { call in
            let found = try await call.impatient.describeLogDirectories(of: try call.runningBroker(call[broker]))
            return try await call.impatient.withEntries(found)
        }
    }

    private static let list = V1.route(.get, "/log-dirs", id: "listLogDirs", tag: "Brokers", "List log directories.") {
        r in
        let broker = r.query("broker", optional: .node, "Default: all brokers.")
        return r.returns(Self.directories) { call in
            let brokers =
                try call[broker].map { [try call.broker($0, field: "broker").id] } ?? call.node.image.brokerIDs
            let answers = try await call.askBrokers(brokers) { admin, node async throws(ClientError) in
                try await admin.describeLogDirectories(of: node)
            }
            let found = answers.values.flatMap { answer in
                answer.directories.map { (answer.broker, Self.visible($0, call)) }
            }
            return (found, answers.missing)
        }
    }

    private static let listReplicas = V1.route(
        .get, "/brokers/{broker}/replicas", id: "listReplicas", tag: "Brokers", "List the replicas on a broker's disks."
    ) { r in
        let (broker, path) = (
            Self.declareBroker(&r), r.query("path", optional: Inputs.name, "Only this log directory.")
        )
        let (search, paging) = (r.search(), r.paging())
        r.blameArguments(on: "path")
        return r.returns(Self.replica.page("ReplicaPage")) { call in
            let found = try await broker(call)
            let directories = try call[path].map { [try found.directory($0)] } ?? found.directories
            let replicas = directories.flatMap { directory in
                Self.visible(directory, call).replicas.filter { call[search].matches($0.name.topic) }.map {
                    (directory.path, $0)
                }
            }
            return paging.page(of: replicas, call)
        }
    }

    private static func cordon(_ isCordoned: Bool) -> Route {
        let verb = isCordoned ? "cordon" : "uncordon"
        let summary = isCordoned ? "Keep new replicas out of a log directory." : "Let a log directory get new replicas."
        return V1.route(.post, "/brokers/{broker}/log-dirs/\(verb)", id: "\(verb)LogDir", tag: "Brokers", summary) {
            r in
            let (broker, path) = (Self.declareBroker(&r), r.field("path", Inputs.name))
            r.blameArguments(on: "path")
            return r.returnsNothing { call in
                try await call.admin.setCordoned(isCordoned, call[path], in: try await broker(call))
            }
        }
    }

    private static let move = V1.route(
        .post, "/brokers/{broker}/log-dirs/move", id: "moveReplicas", tag: "Brokers",
        "Begin to move replicas to another log directory."
    ) { r in
        let (broker, target) = (Self.declareBroker(&r), r.field("to", Inputs.name))
        let partitions = r.field("partitions", Inputs.partition.list(1...Inputs.countMax))
        r.blameArguments(on: "body")
        r.authorizeLargeBodies { call in try call.require(.alter, on: .cluster) }
        return r.returns(Self.moves) { call in
            for name in call[partitions] { _ = try call.partition(name.partition, of: name.topic) }
            let plan = try DirectoryMovePlan(moving: call[partitions], to: call[target], in: try await broker(call))
            try await call.admin.begin(plan)
            return plan.moves
        }
    }

    private static let empty = V1.route(
        .post, "/brokers/{broker}/log-dirs/empty", id: "emptyLogDir", tag: "Brokers",
        "Cordon a log directory and begin to move its replicas out."
    ) { r in
        let (broker, path) = (Self.declareBroker(&r), r.field("path", Inputs.name))
        let isDryRun = r.field("dry_run", .bool, default: false, "Only shows the moves.")
        let keeps = r.field(
            "keep_metadata_log", .bool, default: false,
            "Also if the metadata log of a controller stays in the directory.")
        r.blameArguments(on: "path")
        return r.returns(Self.moves) { call in
            let found = try await broker(call)
            guard try found.directory(call[path]).replicas.allSatisfy({ call.mayDescribe($0.name.topic) }) else {
                throw APIError.denied("emptying a log directory needs Describe on all topics in it")
            }
            let plan = try await call.admin.prepareEmptying(
                call[path], in: found, isDryRun: call[isDryRun], keepsMetadataLog: call[keeps])
            if !call[isDryRun] { try await call.admin.begin(plan) }
            return plan.moves.filter { call.mayDescribe($0.name.topic) }
        }
    }
}
