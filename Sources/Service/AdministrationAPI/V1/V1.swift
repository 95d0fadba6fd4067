import API
import Administration
import Client
import Core
import Metadata

/// What the routes under `/apus/v1` have in common.
enum V1 {
    static func route(
        _ method: Route.Method, _ path: String, id: String, tag: String, _ summary: String,
        _ declare: (inout RouteDeclaration) -> Route.Handler
    ) -> Route {
        Route(method, "/apus/v1" + path, id: id, tag: tag, summary, declare)
    }

    static let partition = Output<TopicPartition>.object("PartitionName") { o in
        o.field("topic", .string) { $0.topic }
        o.field("partition", .partition) { $0.partition }
    }

    static let outcome = Output<AdminOutcome<TopicPartition, Bool>>.object("PartitionOutcome") { o in
        o.include(Self.partition) { $0.subject }
        o.field("changed", .bool) { $0.value == true }
        o.field("error", .string.orNull, "Why this partition has failed.") { $0.error?.message }
    }

    static let outcomes = Self.outcome.data("PartitionOutcomeList")

    static let remote = Output<RemoteFigures?>.object("RemoteFigures") { o in
        o.field("remote_bytes", .int64.orNull, "The size in the object store; null for a local topic.") { $0?.bytes }
        o.field("upload_lag_bytes", .int64.orNull) { $0?.lagBytes }
        o.field("upload_lag_records", .int64.orNull) { $0?.lagRecords }
    }

    static let missingBrokers = "The brokers that did not respond. Their part of the list is missing."

    /// A period of up to ten years.
    static let seconds = Input<Int>.int(0...315_360_000).map { Interval.seconds(Int64($0)) }

    /// - Throws: unless exactly one of the fields is given.
    static func requireOne(of fields: KeyValuePairs<String, Bool>) throws(APIError) {
        guard fields.count(where: \.value) != 1 else { return }
        throw .invalid("exactly one of \(fields.map(\.key).joined(separator: ", ")) is required", field: "body")
    }
}

extension Call {
    /// Asks all brokers at once. Those that are down or slow are listed as missing.
    ///
    /// - Throws: an error that is not the fault of one broker, such as a denial.
    func askBrokers<Value: Sendable>(
        _ brokers: [NodeID], _ ask: @escaping @Sendable (Admin, NodeID) async throws(ClientError) -> Value
    ) async throws(ClientError) -> (values: [Value], missing: [NodeID]) {
        let (admin, running) = (self.impatient, self.runningBrokers)
        let outcomes = await admin.onEach(of: brokers.filter(running.contains)) { node async throws(ClientError) in
            try await ask(admin, node)
        }
        if let error = outcomes.compactMap(\.error).first(where: { $0.apiError.status < 500 }) { throw error }
        let answered = outcomes.filter { $0.error == nil }.map(\.subject)
        return (outcomes.compactMap(\.value), brokers.filter { !answered.contains($0) })
    }
}
