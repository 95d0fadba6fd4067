package import ApusCore
import Configuration
package import Coordinators
import EventLoop
import KafkaPrimitives
import KafkaProtocol
import Networking
import Replicas
import Replication
package import Serving
package import Shares
import Synchronization
package import Telemetry

/// The share sessions of a broker, and the share partitions that they read. Thread-safe.
package final class ShareLeader: NodeComponent {
    private struct State {
        var sessions: ShareSessions
        var queues: [ExactText: [TopicIDPartition: ShareQueue]] = [:]
        /// The groups that the log has warned of, until `warningsEnd`.
        var warned: Set<ExactText> = []
        var warningsEnd = Instant(nanoseconds: 0)
    }

    let services: BrokerServices
    let coordinators: ShareStateClient
    let log: Logger
    let metrics = ShareMetrics()
    private let defaults: ShareDefaults
    /// Its lock is acquired before that of a queue.
    private let state: Mutex<State>

    package init(services: BrokerServices, coordinators: ShareStateClient, log: Logger, registry: MetricRegistry) {
        let settings = services.configuration.settings
        self.services = services
        self.coordinators = coordinators
        self.log = log
        self.defaults = ShareDefaults(settings)
        self.state = Mutex(State(sessions: ShareSessions(countMax: settings.int("group.share.max.share.sessions"))))
        self.metrics.register(registry)
        registry.gauge("apus_share_sessions", "Sessions of share consumers.") { [weak self] in
            Double(self?.state.withLock { $0.sessions.count } ?? 0)
        }
        registry.gauge("apus_share_records_in_flight", "Records that share consumers hold.") { [weak self] in
            Double(self?.figures.reduce(0) { $0 + $1.figures.acquiredCount } ?? 0)
        }
    }

    package func apis(at place: APIPlace) -> [ServedAPI] {
        guard place == .broker else { return [] }
        let handler = ShareHandler(leader: self)
        return [
            ServedAPI(.shareFetch, ShareFetchRequest.validVersions) { try handler.fetch($0) },
            ServedAPI(.shareAcknowledge, ShareAcknowledgeRequest.validVersions) { try handler.acknowledge($0) },
        ]
    }

    package func abandon() { self.state.withLock { $0.queues = [:] } }

    /// The share partitions that this broker leads and that have sessions, in ascending order.
    package var figures: [(key: SharePartitionKey, figures: ShareFigures)] {
        Self.figures(of: self.state.withLock { $0.queues.values.flatMap(\.values) })
    }

    /// The part of `figures` that belongs to one group.
    package func figures(of group: ExactText) -> [(key: SharePartitionKey, figures: ShareFigures)] {
        Self.figures(of: self.state.withLock { Array($0.queues[group, default: [:]].values) })
    }

    private static func figures(of queues: [ShareQueue]) -> [(key: SharePartitionKey, figures: ShareFigures)] {
        queues.sorted { $0.key < $1.key }.compactMap { queue in
            guard queue.replica.leaderBounds(.logEnd) != nil else { return nil }
            return queue.withMachine { $0.figures }.map { (queue.key, $0) }
        }
    }

    func settings(of group: ExactText) -> ShareSettings {
        self.defaults.settings(of: group, self.services.metadata.current.image)
    }

    // MARK: - Sessions

    /// Applies a request to its session.
    func begin(_ request: ShareSessions.Request, on connection: Connection) throws(ShareRefusal) -> ShareSessions.Turn {
        let turn = try self.state.withLock { (state) throws(ShareRefusal) in try state.sessions.handle(request) }
        if request.epoch == ShareSessions.openingEpoch {
            connection.endSessionsWhenClosed { [weak self] in self?.connectionClosed(request.connection) }
        }
        if let evicted = turn.evicted { self.release(evicted.holder, of: evicted.group) }
        return turn
    }

    private func connectionClosed(_ connection: UInt64) {
        for ended in self.state.withLock({ $0.sessions.connectionClosed(connection) }) {
            self.release(ended.holder, of: ended.group)
        }
    }

    /// Releases the records of a session that has ended, also in partitions that it had forgotten.
    func release(_ holder: ShareHolder, of group: ExactText) {
        let now = self.services.clock.monotonic
        for queue in self.state.withLock({ $0.queues[group]?.values.sorted { $0.key < $1.key } }) ?? [] {
            queue.change { $0.detach(holder, now: now, effects: &$1) }
        }
    }

    // MARK: - Share partitions

    /// The share partition in which the group may hold records.
    func queue(_ key: SharePartitionKey) -> ShareQueue? { self.state.withLock { $0.queues[key.group]?[key.partition] } }

    /// The share partition from which a session fetches; nil if this broker does not lead, or if the session has ended.
    func attach(
        _ holder: ShareHolder, of session: ShareSessions.Key, account: Account, to replica: Partition, now: Instant
    ) -> ShareQueue? {
        guard let epoch = replica.leaderBounds(.logEnd)?.epoch else { return nil }
        var changed: [(queue: ShareQueue, effects: ShareEffects)] = []
        defer { for (queue, effects) in changed { queue.execute(effects) } }
        func attaches(_ queue: ShareQueue) -> Bool {
            var effects = ShareEffects()
            let continues = queue.withMachine { machine in
                guard machine.continues(in: queue.replica === replica ? epoch : nil, effects: &effects) else {
                    return false
                }
                machine.attach(holder, now: now, effects: &effects)
                return true
            }
            if effects != ShareEffects() { changed.append((queue, effects)) }
            return continues
        }
        return self.state.withLock { state in
            guard state.sessions.isOpen(session, for: holder) else { return nil }
            if let queue = state.queues[session.group]?[replica.id], attaches(queue) { return queue }
            let key = SharePartitionKey(group: session.group, partition: replica.id)
            let queue = ShareQueue(key, replica: replica, epoch: epoch, account: account, leader: self)
            state.queues[key.group, default: [:]][key.partition] = queue
            return attaches(queue) ? queue : nil
        }
    }

    private static let warnedGroupsMax = 100

    /// Limits a warning that each fetch would repeat to one in a minute for each group.
    func mayWarn(of group: ExactText) -> Bool {
        let now = self.services.clock.monotonic
        return self.state.withLock { state in
            if state.warningsEnd <= now {
                state.warned = []
                state.warningsEnd = now + .seconds(60)
            }
            return state.warned.count < Self.warnedGroupsMax && state.warned.insert(group).inserted
        }
    }

    func forget(_ queue: ShareQueue) {
        self.state.withLock { state in
            guard state.queues[queue.key.group]?[queue.key.partition] === queue else { return }
            state.queues[queue.key.group]?[queue.key.partition] = nil
            if state.queues[queue.key.group]?.isEmpty == true { state.queues[queue.key.group] = nil }
        }
    }
}
