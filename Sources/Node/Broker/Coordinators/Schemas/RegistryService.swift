import Configuration
package import Core
import Messages
package import Metadata
package import Schemas
package import Serving
import Synchronization
package import System
import Wire

/// The schema registry on a broker. Thread-safe. Completions are called once, on any thread.
///
/// Each broker has a `RegistryFollower` with a copy of the committed state. The leader of `__apus_schemas` also has the
/// `RegistryCoordinator`, and answers only when its records and all earlier ones are committed. It then sends a
/// `RegistryMark` to the controller, by which a later leader notices that the log has lost changes.
package final class RegistryService: NodeComponent {
    package typealias Completion<Value> = @Sendable (Result<Value, RegistryError>) -> Void
    private typealias Command<Value> =
        @Sendable (inout RegistryCoordinator, MachineContext) -> RegistryCoordinator.Outcome<Value>

    /// `apus.schema.registry.enable`
    package let isEnabled: Bool
    package let shards: CoordinatorShards<RegistryCoordinator>
    private let follower: RegistryFollower
    private let services: CoordinatorServices
    private let calls: NodeCalls
    private let creation: AutoTopicCreation
    private let isStopped = Atomic(false)

    /// What a command has decided. It holds only once the shard has answered.
    private struct Decision<Value: Sendable> {
        let result: Result<Value, RegistryError>
        let hasRecords: Bool
        let mark: RegistryMark?
    }

    private static let creationPause = Interval.milliseconds(500)
    private static let markInterval = Interval.seconds(5)

    package init(
        _ services: CoordinatorServices, calls: NodeCalls, access: PeerAccess, creation: AutoTopicCreation,
        metrics: MetricRegistry
    ) {
        self.isEnabled = services.configuration.settings.boolean("apus.schema.registry.enable")
        self.services = services
        self.calls = calls
        self.creation = creation
        let follower = RegistryFollower(services, calls: calls, access: access)
        self.follower = follower
        self.shards = CoordinatorShards(topic: InternalTopic.schemas, services: services) { _ in
            var machine = RegistryCoordinator(hasMetLeader: follower.hasMetLeader)
            machine.metadataChanged(services.metadata.current.image)
            return machine
        } noteMetadata: { machine, publication in
            machine.metadataChanged(publication.image)
        }
        calls.serve(.registryPosition) { [weak self] question, reply in
            self?.position(confirmsLeader: question.array.last == 1) { result in
                reply(result.map(\.payload).mapError { _ in .refused(.notCoordinator) })
            }
        }
        guard self.isEnabled else { return }
        metrics.gauge("apus_schema_registry_versions", "Versions and settings in this broker's copy of the registry.") {
            Double(follower.registry.size.count)
        }
        metrics.gauge("apus_schema_registry_bytes", "Bytes of the schemas in this broker's copy of the registry.") {
            Double(follower.registry.size.bytes)
        }
    }

    // MARK: - Reading

    /// What this broker knows to be committed. It outlives an election, and may lack the latest changes.
    package var copy: Registry { self.follower.registry }

    /// The broker that makes changes; `none` if there is none.
    package var leader: NodeID { self.services.metadata.current.image.registryLeader }

    private var isLeader: Bool { self.leader == self.services.configuration.nodeID }

    /// Why there is no leader, for an error message.
    package var absence: String {
        guard self.services.metadata.current.image.topic(named: InternalTopic.schemas) == nil else {
            return "\(InternalTopic.schemas) has no leader that responds"
        }
        return "\(InternalTopic.schemas) is created when offsets.topic.replication.factor brokers run"
    }

    /// The registry with all changes that were answered before this call.
    package func current(completion: @escaping Completion<Registry>) {
        guard self.isLeader else { return self.follower.catchUp(completion: completion) }
        self.change({ registry in (records: [], value: registry) }, completion: completion)
    }

    /// Brings `copy` up to the state of the leader, and tells whether that has worked.
    package func catchUp(completion: @escaping @Sendable (Bool) -> Void) {
        self.follower.catchUp { result in
            if case .success = result { completion(true) } else { completion(false) }
        }
    }

    /// How far a follower must read to have all changes that were answered before this call.
    ///
    /// - Parameter confirmsLeader: commits a record first, which proves that no other broker has become the leader.
    private func position(confirmsLeader: Bool, completion: @escaping Completion<RegistryPosition>) {
        self.change(
            { registry in (records: confirmsLeader ? registry.confirmation : [], value: RegistryPosition(registry)) },
            completion: completion)
    }

    // MARK: - Changing

    /// Makes a change on the leader, and completes when it is committed. `decide` runs on a data loop. A change without
    /// records is a read.
    ///
    /// After `noLeader` nothing has changed. After `timeout` the change may still take effect.
    package func change<Value: Sendable>(
        _ decide: @escaping @Sendable (Registry) throws(RegistryError) -> Registry.Change<Value>,
        completion: @escaping Completion<Value>
    ) {
        self.run({ machine, context in machine.run(context, decide) }, completion: completion)
    }

    /// Like `change`, but a new id takes two commits. Nil if the caller must check and register again.
    package func register(
        _ registration: Schemas.Registration, completion: @escaping Completion<RegistryCoordinator.Registered?>
    ) {
        self.run { machine, context in
            machine.reserveID(for: registration, context)
        } completion: { result in
            switch result {
            case .success(let id):
                var reserved = registration
                reserved.reservedID = id
                self.run({ [reserved] machine, context in machine.register(reserved, context) }, completion: completion)
            case .failure(let error): completion(.failure(error))
            }
        }
    }

    /// Runs a command on the leader's machine, and completes when its records and all earlier ones are committed.
    ///
    /// - Parameter repeatsMark: also sends the mark of earlier changes, if the metadata lacks it. No client waits for such a call.
    private func run<Value: Sendable>(
        repeatsMark: Bool = false, _ command: @escaping Command<Value>, completion: @escaping Completion<Value>
    ) {
        let pending = Mutex<Decision<Value>?>(nil)
        self.shards.run(0) { machine, call, context in
            if let loss = machine.takeLoss() {
                self.services.log.error(
                    "the schema registry has lost changes, so new ids leap; restart the producers of the newest schemas",
                    ["ids_below": LogValue("\(loss.highestID)")])
            }
            let outcome = command(&machine, context)
            let mark = machine.mark(after: outcome.records, context) ?? (repeatsMark ? machine.unstoredMark : nil)
            let decision = Decision(result: outcome.response, hasRecords: !outcome.records.isEmpty, mark: mark)
            pending.withLock { $0 = decision }
            return outcome.replacing(response: [RegistryCoordinator.Effect(call)]).needingLeadership(if: !repeatsMark)
        } reply: { reply in
            switch (reply, pending.withLock { $0 }) {
            case (.answer, let decision?):
                if let mark = decision.mark { self.store(mark) }
                completion(decision.result)
            case (.refused(let code), let decision?) where decision.hasRecords:
                completion(.failure(Self.failure(ofWrite: code)))
            case (_, _): completion(.failure(.noLeader))
            }
        }
    }

    private static func failure(ofWrite code: ErrorCode) -> RegistryError {
        switch code {
        case .recordListTooLarge, .messageTooLarge:
            RegistryError(.tooLarge, "The change is too large. Make it in parts.")
        case .notEnoughReplicas:
            RegistryError(
                .store, "\(InternalTopic.schemas) has too few replicas in sync. Start its brokers, and try again.")
        default: RegistryError(.timeout, "The change was not committed in time (\(code)), and may still take effect.")
        }
    }

    // MARK: - Marks

    /// A change does not wait for the controller. If the call fails, `repeatMark` sends it again.
    private func store(_ mark: RegistryMark) {
        let controller = self.services.metadata.current.controller
        guard controller != .none else { return }
        self.calls.call(.registryMark, mark.payload, to: controller, asController: true, timeout: .seconds(5)) { _ in }
    }

    /// Covers a failed call, and the ids of a former leader or an earlier release.
    private func repeatMark() {
        guard !self.isStopped.load(ordering: .relaxed) else { return }
        if self.isLeader {
            let read: Command<Void> = { machine, context in machine.run(context) { _ in (records: [], value: ()) } }
            self.run(repeatsMark: true, read) { _ in }
        }
        self.schedule(after: Self.markInterval) { [weak self] in self?.repeatMark() }
    }

    // MARK: - Lifecycle

    package func brokerServes() {
        guard self.isEnabled else { return }
        self.follower.start()
        self.createTopic()
        self.repeatMark()
    }

    package func replicasUpdated(_ publication: MetadataPublication) {
        if self.isEnabled, !publication.delta.isEmpty { self.follower.follow(publication.image.registryLeader) }
    }

    /// It exists before the first schema does, so that each backup of the metadata that matters has it.
    private func createTopic() {
        let image = self.services.metadata.current.image
        guard image.topic(named: InternalTopic.schemas) == nil, !self.isStopped.load(ordering: .relaxed) else { return }
        let replicas = self.services.configuration.replicationFactor(ofInternal: InternalTopic.schemas, in: image)
        if image.brokerIDs.count(where: image.isActive) >= replicas {
            self.creation.create(own: .init(flushed: InternalTopic.schemas, replicationFactor: replicas))
        }
        self.schedule(after: Self.creationPause) { [weak self] in self?.createTopic() }
    }

    private func schedule(after pause: Interval, _ work: @escaping @Sendable () -> Void) {
        let loop = self.services.loops.largeRequests.loop
        loop.execute { _ = loop.schedule(after: pause, work) }
    }

    package func stop(completion: @escaping @Sendable () -> Void) {
        self.isStopped.store(true, ordering: .relaxed)
        self.follower.stop(completion: completion)
    }

    package func abandon() {
        self.shards.abandon()
        self.follower.abandon()
    }
}

extension RegistryError {
    static let noLeader = RegistryError(.noLeader, "The registry has no leader. Try again.")
}

extension MetadataImage {
    var registryLeader: NodeID { self.topic(named: InternalTopic.schemas)?.partitions.first?.leader ?? .none }
}

extension NodeCallKind {
    /// The question is version 0 and a byte that is 1 if the leader must commit a record first. The answer is a
    /// `RegistryPosition`.
    static let registryPosition = NodeCallKind(81, "registry-position")
}
