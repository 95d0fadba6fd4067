import Broker
import Configuration
import Core
import Metadata
import Replicas
import Serving
import Synchronization
import System
import Tables
import Wire

/// Drives the `TableCoordinator` of one leadership. Call it on the loop of the `RemoteTier`.
final class CommitDriver: Sendable {
    let epoch: LeaderEpoch
    private let tier: RemoteTier
    private let shards: CoordinatorShards<TableLog>
    private let pool: BlockingPool
    private let memoryBytes: Int
    private let scope: CancellationScope
    private let state = Mutex(State())
    /// One job of the pool uses it at a time.
    private let machine = Mutex<TableCoordinator?>(nil)

    private struct State {
        var events: [TableCoordinator.Event] = []
        /// Ticks that wait for the pool count as one.
        var tick: [TopicID]?
        var isBusy = true
        var notes: [TableNote]?
        var replies: [CallID: NodeCalls.Reply] = [:]
        var callCount: UInt64 = 0
    }

    /// Bounds the requests that wait for the pool or for commits.
    private static let replyCountMax = 1024
    private static let appendPause = Interval.milliseconds(500)

    init(
        epoch: LeaderEpoch, tier: RemoteTier, shards: CoordinatorShards<TableLog>, pool: BlockingPool, memoryBytes: Int
    ) {
        self.epoch = epoch
        self.tier = tier
        self.shards = shards
        self.pool = pool
        self.memoryBytes = memoryBytes
        self.scope = CancellationScope(within: tier.lifetime)
    }

    /// Nil until the store has responded. Thread-safe.
    var notes: [TableNote]? { self.state.withLock { $0.notes } }

    func start(_ log: TableLog, seed: UInt64) {
        self.tier.look(for: self.scope) { _ in
            self.tier.objects.folders(prefix: TableKey.root, for: self.scope) { folders in
                self.machine.withLock { $0 = TableCoordinator(log: log, folders: folders, seed: seed) }
                self.finish([], notes: [])
            }
        }
    }

    /// Returns the replies that are still owed. Thread-safe.
    func stop() -> [NodeCalls.Reply] {
        self.scope.cancel()
        return self.state.withLock { exchange(&$0.replies, with: [:]) }.sorted { $0.key < $1.key }.map { $0.value }
    }

    func tick(_ topics: [TopicID]) {
        self.state.withLock { $0.tick = topics }
        self.run()
    }

    func receive(_ request: ByteSlice, reply: @escaping NodeCalls.Reply) {
        let cause = self.state.withLock { state -> String? in
            guard state.notes != nil else { return TableCoordinator.storeCause }
            guard state.replies.count < Self.replyCountMax else { return "too many requests wait for the coordinator" }
            state.callCount += 1
            let call = CallID(rawValue: state.callCount)
            state.replies[call] = reply
            state.events.append(.request(request, call))
            return nil
        }
        guard let cause else { return self.run() }
        reply(.success(TableResponse.refused(.unavailable(cause)).payload))
    }

    private var context: TableContext {
        let configuration = self.tier.services.configuration
        var location = TableLocation.directory
        if case .s3(let bucket)? = configuration.cloud?.store {
            location = TableLocation(bucket: bucket.name, prefix: bucket.prefix)
        }
        var context = TableContext(
            image: self.tier.image, now: self.tier.loop.now, time: self.tier.loop.clock.wall, location: location,
            deleteDelay: configuration.settings.interval("apus.table.delete.delay.ms"),
            strayDelay: configuration.storedStrayDeleteDelay, memoryBytes: self.memoryBytes)
        context.glueDatabase = configuration.settings.string("apus.table.glue.database") ?? ""
        return context
    }

    private func run() {
        self.tier.loop.assertInEventLoop()
        let work = self.state.withLock { state -> (events: [TableCoordinator.Event], tick: [TopicID]?)? in
            guard !state.isBusy, !state.events.isEmpty || state.tick != nil else { return nil }
            state.isBusy = true
            let events = exchange(&state.events, with: [])
            return (events, state.tick.take())
        }
        guard let work else { return }
        let context = self.context
        self.pool.enqueue {
            guard var machine = self.machine.withLock({ $0.take() }) else {
                preconditionFailure("two jobs run at once")
            }
            var effects: [TableEffect] = []
            for event in work.events { effects += machine.handle(event, context) }
            if let topics = work.tick { effects += machine.handle(.tick(topics), context) }
            let notes = work.tick == nil ? nil : machine.notes(context)
            self.machine.withLock { $0 = machine }
            // A response can be large, and the loop also serves producers.
            for case .respond(let call, let response) in effects {
                let reply = self.state.withLock { $0.replies.removeValue(forKey: call) }
                reply?(.success(response.payload))
            }
            self.tier.loop.execute { [effects] in self.finish(effects, notes: notes) }
        }
    }

    private func finish(_ effects: [TableEffect], notes: [TableNote]?) {
        guard !self.scope.isCancelled else { return }
        for effect in effects {
            switch effect {
            case .perform(let step, let task): self.perform(step, for: task)
            case .respond: break
            case .callGlue(let action, let body): self.callGlue(action, body: body)
            case .inform(let topic, let text): self.tier.services.log.info(text, self.fields(of: topic))
            case .warn(let topic, let text): self.tier.services.log.warn(text, self.fields(of: topic))
            }
        }
        self.state.withLock { state in
            state.isBusy = false
            if let notes { state.notes = notes }
        }
        self.run()
    }

    private func fields(of topic: TopicID) -> LogFields {
        let name = self.tier.image.topic(id: topic)?.name ?? topic.description
        return ["topic": LogValue(name), "folder": LogValue(TableKey.folder(of: topic.uuid))]
    }

    private func perform(_ step: TableStep, for task: TableTask) {
        let objects = self.tier.objects
        switch step {
        case .announce: self.tier.announce(for: self.scope) { self.complete(task) }
        case .look: self.tier.look(for: self.scope) { _ in self.complete(task) }
        case .list:
            let folder = TableKey.folder(of: task.topic.uuid)
            objects.list(prefix: folder, lane: .tableCommits, for: self.scope) { entries in
                self.complete(task, TableStep.Outcome(names: entries.map { $0.key }))
            }
        case .get(let key):
            objects.get(key.description, lane: .tableCommits, for: self.scope) {
                self.complete(task, TableStep.Outcome(bytes: $0))
            }
        case .put(let key, let bytes):
            objects.put(key.description, [bytes], lane: .tableCommits, for: self.scope) { self.complete(task) }
        case .delete(let keys): objects.delete(keys, for: self.scope) { self.complete(task) }
        case .append(let record):
            self.shards.run(0) { log, call, context in
                log.run(call, appending: record, in: self.epoch, context)
            } reply: { reply in
                self.tier.loop.execute {
                    if case .answer(let log) = reply, log.cursor.epoch == self.epoch { return self.complete(task) }
                    objects.after(Self.appendPause, for: self.scope) { self.perform(step, for: task) }
                }
            }
        }
    }

    private func callGlue(_ action: String, body: JSONValue) {
        guard let call = self.tier.store.callGlue else { preconditionFailure("a node with Glue has a bucket") }
        call(action, ByteSlice(Array(body.text.utf8))) { result in
            self.tier.loop.execute { self.tier.look(for: self.scope) { self.reportGlue(result, in: $0) } }
        }
    }

    /// A deposed coordinator stops here. It would replace its successor's metadata files in Glue by older ones.
    private func reportGlue(_ result: Result<ByteSlice, TransferError>, in image: MetadataImage) {
        let leader: NodeID? = image.topic(named: InternalTopic.tables)?.partitions.first?.leader
        guard leader == self.tier.services.configuration.nodeID else { return }
        switch result {
        case .success(let bytes): self.report(.glueResponded(bytes, failure: nil))
        case .failure(let error): self.report(.glueResponded(ByteSlice.empty, failure: error.reason))
        }
    }

    private func complete(_ task: TableTask, _ outcome: TableStep.Outcome = TableStep.Outcome()) {
        self.report(.completed(task, outcome))
    }

    private func report(_ event: TableCoordinator.Event) {
        self.state.withLock { $0.events.append(event) }
        self.run()
    }
}
