package import API
package import Administration
import Client
import Core
import Metadata

/// Transactions and the producers of partitions.
package enum TransactionRoutes {
    static let all = [Self.list, Self.get, Self.listProducers, Self.abort]

    private static let partitionPath = "/topics/{topic}/partitions/{partition}"

    /// A row in the API and in `apus transactions list --json`.
    package static let listed = Output<ListedTransaction>.object("TransactionSummary") { o in
        o.field("transactional_id", .string) { $0.transactionalID }
        o.field("producer_id", .int64) { $0.producerID.rawValue }
        o.field("state", .string) { $0.state }
        o.field("coordinator", .node) { $0.coordinator }
    }

    private static let page = Output<(page: Page<ListedTransaction>, missing: [NodeID])>.object("TransactionPage") {
        o in
        o.include(Self.listed.page("TransactionPage")) { $0.page }
        o.field("missing_brokers", .node.list, V1.missingBrokers) { $0.missing }
    }

    /// A transactional id in the API and in `apus transactions describe --json`.
    package static let transaction = Output<DescribedTransaction>.object("Transaction") { o in
        o.field("transactional_id", .string) { $0.transactionalID }
        o.field("coordinator", .node) { $0.coordinator }
        o.field("producer_id", .int64) { $0.producerID.rawValue }
        o.field("producer_epoch", .int) { Int($0.producerEpoch.rawValue) }
        o.field("state", .string) { $0.state }
        o.field("timeout_seconds", .duration) { $0.timeout }
        o.field("started_at", .time.orNull) { $0.startedAt < 0 ? nil : $0.startedAt }
        o.field("partitions", V1.partition.list) { $0.partitions }
    }

    /// A producer of a partition, in the API and in `apus transactions describe --topic --json`.
    package static let producer = Output<PartitionProducer>.object("Producer") { o in
        o.field("producer_id", .int64) { $0.id.rawValue }
        o.field("producer_epoch", .int) { Int($0.epoch.rawValue) }
        o.field("coordinator_epoch", .int32) { $0.coordinatorEpoch }
        o.field("last_write", .time.orNull) { $0.lastTimestamp < 0 ? nil : $0.lastTimestamp }
        o.field("transaction_start_offset", .offset.orNull, "Null without an open transaction.") { $0.transactionStart }
    }

    private static func declarePartition(_ r: inout RouteDeclaration) -> @Sendable (Call) throws -> TopicPartition {
        let (topic, index) = (r.path("topic", .topic), r.path("partition", .partition))
        return { call in try call.partition(call[index], of: call[topic]).name }
    }

    private static let list = V1.route(
        .get, "/transactions", id: "listTransactions", tag: "Transactions", "List transactional ids."
    ) { r in
        let states = r.query("state", .text(1...64).list(0...16), default: [], "Such as Ongoing.")
        let duration = r.query("longer_than_seconds", optional: V1.seconds, "Only transactions open for longer.")
        let (search, paging) = (r.search(), r.paging())
        r.blame("state", for: .invalidRequest)
        return r.returns(Self.page) { call in
            // A fenced broker coordinates nothing.
            let answers = try await call.askBrokers(call.runningBrokers) { admin, node async throws(ClientError) in
                try await admin.transactions(on: node, states: call[states], longerThan: call[duration])
            }
            let found = answers.values.joined().filter { call[search].matches($0.transactionalID) }
                .sorted { ExactText($0.transactionalID) < ExactText($1.transactionalID) }
            return (paging.page(of: found, call), answers.missing)
        }
    }

    private static let get = V1.route(
        .get, "/transaction", id: "getTransaction", tag: "Transactions", "Describe a transactional id."
    ) { r in
        let id = r.query("id", Inputs.name)
        return r.returns(Self.transaction) { call in
            try call.require(.describe, on: .transactionalID, call[id])
            // Looking for a coordinator would create the topic.
            guard call.node.image.topic(named: InternalTopic.transactions) != nil,
                let found = try await call.admin.describeTransaction(call[id])
            else { throw APIError(.transactionalIDNotFound, "transactional id '\(call[id].excerpt)' does not exist") }
            return found
        }
    }

    private static let listProducers = V1.route(
        .get, Self.partitionPath + "/producers", id: "listProducers", tag: "Transactions",
        "List a partition's producers."
    ) { r in
        let partition = Self.declarePartition(&r)
        return r.returns(Self.producer.data("ProducerList")) { call in
            try await call.admin.producers(of: try partition(call))
        }
    }

    private static let abort = V1.route(
        .post, Self.partitionPath + "/abort-transaction", id: "abortTransaction", tag: "Transactions",
        "Abort a hanging transaction in one partition."
    ) { r in
        let (findPartition, start) = (Self.declarePartition(&r), r.field("start_offset", .offset))
        r.discussion = "Use it only for a transaction that no coordinator knows."
        return r.returnsNothing { call in
            let partition = try findPartition(call)
            let producers = try await call.admin.producers(of: partition)
            guard let producer = producers.first(where: { $0.transactionStart == call[start] }) else {
                throw APIError.notFound("no open transaction of \(partition) begins there", field: "start_offset")
            }
            try await call.admin.abortTransaction(of: producer, in: partition)
        }
    }
}
