package import Broker
import Configuration
package import Core
import Messages
package import Metadata
package import Replicas
import Replication
package import Serving
import Synchronization
package import System
package import Tables
import Wire

/// The tables on a broker: the calls of the coordinator, a copy of what it has committed, and the coordinator itself while
/// this broker leads `__apus_tables`. Thread-safe.
package final class TableService: NodeComponent {
    /// Called once, on any thread. A call times out after 30 seconds.
    package typealias Completion<Value> = @Sendable (Result<Value, TableRefusal>) -> Void

    package let store: ObjectStore
    private let tier: RemoteTier
    private let shards: CoordinatorShards<TableLog>
    private let metadata: PublishedMetadata
    private let calls: NodeCalls
    private let creation: AutoTopicCreation
    private let pool: BlockingPool
    private let memoryBytes: Int
    private let scope: CancellationScope
    private let shared: Mutex<Shared>

    private struct Shared {
        var random: SeededRandom
        /// The topics whose table is on.
        var topics: [TopicID] = []
        var pollPause = Interval.seconds(1)
        var isServing = false
        var isNeeded = false
        var isRunning = false
        var driver: CommitDriver?
        var cursor = TableUpdate.Cursor.start
        var pollCount = 0
        /// The broker that has yet to answer the newest poll.
        var polled: NodeID?
        var summaries: [TopicID: TableSummary] = [:]
        var notes: [TableNote] = []
        /// Why all tables wait, and since when.
        var outage: (cause: String, since: Instant)?
        var progress: [TopicID: TableReport] = [:]
    }

    /// A larger response is decoded on the pool, so that it does not delay producers.
    private static let loopBytesMax = 4096
    private static let tickPause = Interval.milliseconds(500)
    /// An election takes less time, and is not reported as a wait.
    private static let patience = Interval.seconds(3)

    /// - Parameters:
    ///   - pool: runs the coordinator.
    ///   - memoryBytes: for what the coordinator knows about the files of all tables.
    package init(
        tier: RemoteTier, coordinators: BrokerCoordinators, metadata: PublishedMetadata, calls: NodeCalls,
        creation: AutoTopicCreation, pool: BlockingPool, memoryBytes: Int, seed: UInt64
    ) {
        self.store = tier.store
        self.tier = tier
        self.shards = coordinators.tables.host { TableLog() }
        self.metadata = metadata
        self.calls = calls
        self.creation = creation
        self.pool = pool
        self.memoryBytes = memoryBytes
        self.scope = CancellationScope(within: tier.lifetime)
        self.shared = Mutex(Shared(random: SeededRandom(seed: seed)))
        calls.serve(.tableRequest) { [weak self] payload, reply in self?.serve(request: payload, reply) }
        calls.serve(.tableUpdate) { [weak self] payload, reply in self?.serve(cursor: payload, reply) }
    }

    // MARK: - What this broker knows

    /// The last known commits, also of tables that are off. A topic may have been deleted since.
    package var summaries: [TopicID: TableSummary] { self.shared.withLock { $0.summaries } }

    /// False while `summaries` may lack tables because the coordinator has not responded yet.
    package var isInformed: Bool { self.shared.withLock { !$0.isNeeded || $0.cursor != .start } }

    package var isCoordinator: Bool { self.driver != nil }

    /// What this broker has noted as a partition leader.
    package var progress: [TopicID: TableReport] { self.shared.withLock { $0.progress } }

    /// Sets an entry of `progress`.
    package func note(_ progress: TableReport?, of topic: TopicID) {
        self.shared.withLock { $0.progress[topic] = progress }
    }

    /// Why the coordinator commits nothing for the table.
    package func cause(of topic: TopicID) -> String? {
        let now = self.tier.loop.clock.monotonic
        return self.shared.withLock { shared -> String? in
            if let outage = shared.outage, now - outage.since >= Self.patience { return outage.cause }
            return shared.notes.first(where: { $0.topic == topic })?.cause
        }
    }

    /// Why the table is not partitioned as `apus.table.partition.by` says, or why its rows may be wrong.
    package func remark(of topic: TopicID) -> String? {
        self.shared.withLock { $0.notes }.first(where: { $0.topic == topic })?.remark
    }

    // MARK: - Calling the coordinator

    /// The committed state, with columns for `shapes`, and for a keyed table with the files of `partitions`.
    package func state(
        of topic: TopicID, adding shapes: [RowShape] = [], filesOf partitions: [PartitionIndex] = [],
        completion: @escaping Completion<TableState>
    ) {
        self.call(.state(adding: shapes, filesOf: partitions), topic) { completion($0.stateResult) }
    }

    /// After a success, the commit survives a power loss of all brokers. The coordinator deletes files that it does not take.
    package func propose(_ proposal: TableProposal, to topic: TopicID, completion: @escaping Completion<TableState>) {
        self.call(.propose(proposal), topic) { completion($0.stateResult) }
    }

    /// Files that this broker should merge now.
    package func merge(of topic: TopicID, completion: @escaping Completion<TableMerge?>) {
        self.call(.merge(self.tier.services.configuration.nodeID), topic) { response in
            guard case .merge(let merge) = response else { return completion(.failure(response.refusal)) }
            completion(.success(merge))
        }
    }

    private var leader: NodeID? {
        self.metadata.current.image.topic(named: InternalTopic.tables)?.partitions.first?.leader
    }

    /// Calls `done` once, on any thread.
    package func call(
        _ action: TableRequest.Action, _ topic: TopicID, _ done: @escaping @Sendable (TableResponse) -> Void
    ) {
        self.send(.tableRequest, TableRequest(topic: topic, action: action).payload, timeout: .seconds(30)) {
            (result: Result<TableResponse, TableRefusal>) in
            switch result {
            case .success(let response): done(response)
            case .failure(let refusal): done(.refused(refusal))
            }
        }
    }

    private func send<Response: ReportPart>(
        _ kind: NodeCallKind, _ payload: ByteSlice, timeout: Interval, completion: @escaping Completion<Response>
    ) {
        let name = InternalTopic.tables
        guard let leader = self.leader else {
            return completion(
                .failure(.unavailable("\(name) is created when offsets.topic.replication.factor brokers run")))
        }
        guard leader != NodeID.none else {
            return completion(.failure(.unavailable("\(name) has no leader; start the brokers of its replicas")))
        }
        self.calls.call(kind, payload, to: leader, timeout: timeout) { result in
            let decode: @Sendable () -> Void = {
                do {
                    completion(.success(try Response(payload: result.get())))
                } catch {
                    completion(
                        .failure(.unavailable("broker \(leader) leads \(name), but does not serve tables: \(error)")))
                }
            }
            if case .success(let bytes) = result, bytes.count > Self.loopBytesMax {
                self.pool.enqueue(decode)
            } else {
                decode()
            }
        }
    }

    /// Replaces a poll that is under way.
    private func poll() {
        let leader = self.leader
        let number = self.shared.withLock { shared -> Int in
            shared.polled = leader
            shared.pollCount += 1
            return shared.pollCount
        }
        self.send(.tableUpdate, self.shared.withLock { $0.cursor }.payload, timeout: .seconds(5)) {
            (result: Result<TableUpdate, TableRefusal>) in
            self.tier.loop.execute {
                guard self.shared.withLock({ $0.pollCount }) == number else { return }
                self.shared.withLock { $0.polled = nil }
                switch result {
                case .success(let update): self.take(update)
                case .failure(let refusal): self.noteOutage(refusal.description)
                }
                self.tier.objects.after(self.shared.withLock { $0.pollPause }, for: self.scope) { self.poll() }
            }
        }
    }

    private func noteOutage(_ cause: String?) {
        let now = self.tier.loop.now
        self.shared.withLock { shared in
            let since = shared.outage?.since ?? now
            shared.outage = cause.map { (cause: $0, since: since) }
        }
    }

    private func take(_ update: TableUpdate) {
        self.noteOutage(update.notes == nil ? TableCoordinator.storeCause : nil)
        let gone = self.shared.withLock { shared -> [TopicID] in
            let former: [TopicID: TableSummary] = update.isWhole ? exchange(&shared.summaries, with: [:]) : [:]
            for summary in update.summaries { shared.summaries[summary.topic] = summary }
            shared.cursor = update.cursor
            shared.notes = update.notes ?? []
            return Set(former.keys).subtracting(shared.summaries.keys).sorted()
        }
        let replicas = self.tier.services.replicas
        for topic in gone { replicas.noteTablePositions([:], of: topic) }
        for summary in update.summaries {
            let positions = summary.positions.mapValues { EpochEndOffset(leaderEpoch: $0.epoch, endOffset: $0.offset) }
            replicas.noteTablePositions(positions, of: summary.topic)
        }
    }

    // MARK: - Being the coordinator

    private var driver: CommitDriver? { self.shared.withLock { $0.driver } }

    private func serve(request payload: ByteSlice, _ reply: @escaping NodeCalls.Reply) {
        self.tier.loop.execute {
            guard let driver = self.driver else { return reply(.failure(.refused(.notCoordinator))) }
            driver.receive(payload, reply: reply)
        }
    }

    private func serve(cursor payload: ByteSlice, _ reply: @escaping NodeCalls.Reply) {
        self.readLog { log in
            guard let log else { return reply(.failure(.refused(.notCoordinator))) }
            do {
                let cursor = try TableUpdate.Cursor(payload: payload)
                reply(.success(log.update(after: cursor, notes: self.driver?.notes).payload))
            } catch {
                reply(.failure(.unsupported))
            }
        }
    }

    /// Completes on the loop with the committed log, or with nil.
    private func readLog(_ completion: @escaping @Sendable (TableLog?) -> Void) {
        self.shards.run(0) { log, call, context in
            log.run(call, appending: nil, in: .unknown, context)
        } reply: { reply in
            self.tier.loop.execute {
                guard case .answer(let log) = reply else { return completion(nil) }
                completion(log)
            }
        }
    }

    private func tick() {
        let image = self.metadata.current.image
        let replicaCount = self.tier.services.configuration.replicationFactor(
            ofInternal: InternalTopic.tables, in: image)
        if image.topic(named: InternalTopic.tables) == nil, image.brokerIDs.count(where: image.isActive) >= replicaCount
        {
            self.creation.create(own: .init(flushed: InternalTopic.tables, replicationFactor: replicaCount))
        }
        // A former coordinator may never answer, while its successor commits and deletes what this broker serves.
        if let polled = self.shared.withLock({ $0.polled }), polled != self.leader { self.poll() }
        self.readLog { log in
            if self.shards.activePartitions.isEmpty || self.scope.isCancelled {
                self.replaceDriver(with: nil)
            } else if let log, log.cursor.epoch != self.driver?.epoch {
                let driver = CommitDriver(
                    epoch: log.cursor.epoch, tier: self.tier, shards: self.shards, pool: self.pool,
                    memoryBytes: self.memoryBytes)
                self.replaceDriver(with: driver)
                driver.start(log, seed: self.shared.withLock { $0.random.next() })
            }
            self.driver?.tick(self.shared.withLock { $0.topics })
            self.tier.objects.after(Self.tickPause, for: self.scope) { self.tick() }
        }
    }

    private func replaceDriver(with driver: CommitDriver?) {
        let former = self.shared.withLock { exchange(&$0.driver, with: driver) }
        for reply in former?.stop() ?? [] { reply(.failure(.refused(.notCoordinator))) }
    }

    // MARK: - The component

    package func replicasUpdated(_ publication: MetadataPublication) {
        let delta = publication.delta
        guard !delta.changedConfigurations.isEmpty || !delta.createdTopics.isEmpty || !delta.deletedTopics.isEmpty
        else { return }
        let image = publication.image
        let isNeeded: Bool = self.shared.withLock { $0.isNeeded }
        guard isNeeded || publication.configuresTables || image.topic(named: InternalTopic.tables) != nil else {
            return
        }
        let topics = image.tableTopics
        let lag = topics.reduce(Interval.seconds(4)) { min($0, image.tableConfig(ofTopic: $1.name).lag) }
        self.change { shared in
            shared.topics = topics.map { $0.id }
            shared.pollPause = Interval(nanoseconds: lag.nanoseconds / 4)
            shared.isNeeded = true
        }
    }

    package func brokerServes() {
        self.change { $0.isServing = true }
        guard self.metadata.current.image.firstRestoredProducerID != nil else { return }
        // After a restore, only the store knows of tables that are off or dropped.
        self.tier.objects.folders(prefix: TableKey.root, for: self.scope) { folders in
            if !folders.isEmpty { self.change { $0.isNeeded = true } }
        }
    }

    /// Starts the timers once the broker serves and the cluster has a table.
    private func change(_ body: @Sendable (inout Shared) -> Void) {
        let starts = self.shared.withLock { shared -> Bool in
            body(&shared)
            guard shared.isServing, shared.isNeeded else { return false }
            return !exchange(&shared.isRunning, with: true)
        }
        guard starts else { return }
        self.tier.loop.execute {
            self.tick()
            self.poll()
        }
    }

    package func stop(completion: @escaping @Sendable () -> Void) {
        self.scope.cancel()
        self.replaceDriver(with: nil)
        completion()
    }

    package func abandon() {
        self.scope.cancel()
        _ = self.shared.withLock { $0.driver.take() }?.stop()
    }
}

extension TableResponse {
    fileprivate var refusal: TableRefusal {
        guard case .refused(let refusal) = self else { return .invalid("the response is of another kind") }
        return refusal
    }

    fileprivate var stateResult: Result<TableState, TableRefusal> {
        guard case .state(let state) = self else { return .failure(self.refusal) }
        return .success(state)
    }
}

extension NodeCallKind {
    /// A `TableRequest` gets a `TableResponse`.
    fileprivate static let tableRequest = NodeCallKind(100, "table-request")
    /// A `TableUpdate.Cursor` gets a `TableUpdate`.
    fileprivate static let tableUpdate = NodeCallKind(101, "table-update")
}
