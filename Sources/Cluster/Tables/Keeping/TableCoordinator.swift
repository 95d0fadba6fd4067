package import Core
package import Metadata
import Wire

/// All tables of the cluster, for one leadership of `__apus_tables`.
///
/// It encodes and decodes manifests, so it does not belong on an event loop.
package struct TableCoordinator: Sendable {
    private var keepers: [TopicID: TableKeeper] = [:]
    /// The sum over the keepers.
    private var memoryBytes = 0
    private var glue = GluePublisher()
    private var random: SeededRandom

    /// The cause of a wait for the store.
    package static let storeCause =
        "the coordinator of tables waits for the object store; check it with 'apus cloud check'"

    package enum Event: Sendable {
        /// Time has passed. It has the topics whose table is on.
        case tick([TopicID])
        /// The payload of a `TableRequest`.
        case request(ByteSlice, CallID)
        case completed(TableTask, TableStep.Outcome)
        /// The body is empty after a failure.
        case glueResponded(ByteSlice, failure: String?)
    }

    /// - Parameters:
    ///   - log: committed.
    ///   - folders: those below `tables/`, which may have tables that the log has lost.
    package init(log: TableLog, folders: [String], seed: UInt64) {
        self.random = SeededRandom(seed: seed)
        let stored = folders.compactMap { TableKey.table(ofKey: $0) }.map { TopicID($0) }
        for topic in Set(stored).union(log.entries.keys).sorted() { self.add(topic, entry: log.entries[topic]) }
    }

    /// Each request gets one response, now or after a later event.
    package mutating func handle(_ event: Event, _ context: TableContext) -> [TableEffect] {
        switch event {
        case .tick(let topics):
            for topic in topics { self.addIfOn(topic, context.image) }
            var effects: [TableEffect] = []
            for topic in self.keepers.keys.sorted() { effects += self.change(topic, context) { $0.advance(context) } }
            return effects + self.glue.tick(context)
        case .glueResponded(let body, let failure):
            return self.glue.responded(body, failure: failure, keepers: self.keepers, context)
        case .request(let payload, let call):
            let request: TableRequest
            do {
                request = try TableRequest(payload: payload)
            } catch {
                return [
                    .respond(
                        call, .refused(.unavailable("the coordinator cannot read the request; upgrade all brokers")))
                ]
            }
            self.addIfOn(request.topic, context.image)
            guard self.keepers[request.topic] != nil else {
                return [.respond(call, .refused(.unavailable("the coordinator does not know the table yet")))]
            }
            return self.change(request.topic, context) { $0.receive(request.action, call: call, context) }
        case .completed(let task, let outcome):
            return self.change(task.topic, context) { $0.completed(task, outcome, context) }
        }
    }

    /// Of the tables that wait or have a remark.
    package func notes(_ context: TableContext) -> [TableNote] {
        let notes: [TableNote] = self.keepers.compactMap { $0.value.note(context, glue: self.glue.problem(of: $0.key)) }
        return notes.sorted { $0.topic < $1.topic }
    }

    private mutating func addIfOn(_ id: TopicID, _ image: MetadataImage) {
        guard self.keepers[id] == nil, let topic = image.topic(id: id), image.tableConfig(ofTopic: topic.name).isOn
        else { return }
        self.add(id, entry: nil)
    }

    private mutating func add(_ topic: TopicID, entry: TableLog.Entry?) {
        let seed = self.random.next()
        self.keepers[topic] = TableKeeper(topic: topic, entry: entry, seed: seed)
    }

    private mutating func change(_ topic: TopicID, _ context: TableContext, _ body: (inout TableKeeper) -> Void)
        -> [TableEffect]
    {
        guard var keeper = self.keepers.removeValue(forKey: topic) else { preconditionFailure("the table is unknown") }
        keeper.shareBytes = context.memoryBytes / (self.keepers.count + 1)
        keeper.othersBytes = self.memoryBytes - keeper.memoryBytes
        body(&keeper)
        self.memoryBytes = keeper.othersBytes + keeper.memoryBytes
        let effects = exchange(&keeper.effects, with: [])
        if !keeper.isErased { self.keepers[topic] = keeper }
        return effects
    }
}
