import Core
import Messages
import Networking
package import Replicas
package import Serving

/// Produce, key 0, versions 0-13: appends one batch to each partition. `ProduceCall` has the steps.
///
/// Versions 0-2: messages with magic 0 and 1, which are converted to one batch with magic 2. 1:
/// throttle time. 2: log append time. 3: one batch with magic 2 per partition. 4: KAFKA_STORAGE_ERROR. 5: log start
/// offset. 7: zstd. 8: record errors. 10: current leader. 11: TRANSACTION_ABORTABLE. 12: the leader adds partitions to
/// transactions (KIP-890). 13: topic ids.
package final class ProduceHandler: NodeComponent {
    let replication: ReplicaServices
    let metadata: PublishedMetadata
    let replicas: LocalReplicas
    let threads: RequestThreads
    let steering: ClientSteering
    let schemas: SchemaGate
    let transactions: TransactionGate
    let meters: TrafficMeters
    /// Without an object store, no partition is ever taken over.
    let hasObjectStore: Bool
    /// By the index of the serving loop.
    let admissions: [ProduceAdmissions]
    let retries: RetryCheck
    private let loops: ServingLoops

    private static let versions: ClosedRange<Int16> = 0...13

    package init(
        replication: ReplicaServices, metadata: PublishedMetadata, loops: ServingLoops, threads: RequestThreads,
        steering: ClientSteering, schemas: SchemaGate, transactions: TransactionGate, meters: TrafficMeters,
        coldReads: ColdReads?
    ) {
        self.replication = replication
        self.metadata = metadata
        self.replicas = LocalReplicas(replicas: replication.replicas, metadata: metadata)
        self.retries = RetryCheck(replication: replication, coldReads: coldReads)
        self.threads = threads
        self.steering = steering
        self.schemas = schemas
        self.transactions = transactions
        self.meters = meters
        self.hasObjectStore = coldReads != nil
        self.admissions = loops.all.map { ProduceAdmissions(loop: $0.loop) }
        self.loops = loops
    }

    package func apis(at place: APIPlace) -> [ServedAPI] {
        guard place == .broker else { return [] }
        return [ServedAPI(.produce, Self.versions) { try self.handle($0) }]
    }

    package func abandon() {
        for admissions in self.admissions { admissions.abandon() }
    }

    private func handle(_ request: Request) throws {
        // Stays on the loop of its connection, so that batches stay in order. Many partitions take several turns.
        let message = try request.limited(toElements: RequestDispatcher.elementsMax).decode(ProduceRequest.self)
        let loop = self.loops.servingLoop(of: request.connection.loop)
        ProduceCall(request, message, on: loop, handler: self).run(from: ProducePlace(topic: 0, partition: 0))
    }
}
