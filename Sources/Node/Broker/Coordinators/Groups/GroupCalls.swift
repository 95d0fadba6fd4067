import Configuration
import Coordination
import Core
import Messages
import Metadata
import Networking
import Replicas
import Serving
import System

/// Passes group requests to the coordinators on this broker and maps their errors.
struct GroupCalls: Sendable {
    let services: CoordinatorServices
    let shards: CoordinatorShards<GroupCoordinator>

    typealias Reply = @Sendable (CoordinatorReply<GroupAnswer>) -> Void

    /// Whether `group.coordinator.rebalance.protocols` has this type of groups.
    func isConfigured(_ type: GroupType) -> Bool {
        self.services.configuration.settings.list("group.coordinator.rebalance.protocols")
            .contains { $0.lowercased() == type.rawValue }
    }

    /// Passes a request to the coordinator of `group` if the caller is authorized. `reply` is called once on any
    /// thread.
    func ask(_ request: Request, of group: String, _ question: GroupRequest, reply: @escaping Reply) {
        if let denial = request.denial(.group, group) {
            reply(.refused(denial))
            return
        }
        self.askAdmitted(request, of: group, question, reply: reply)
    }

    /// Passes a request to the coordinator of `group`. The caller was already authorized.
    func askAdmitted(_ request: Request, of group: String, _ question: GroupRequest, reply: @escaping Reply) {
        // Without `__consumer_offsets` there are no groups and no coordinators. FindCoordinator creates it.
        guard let partition = self.shards.partition(of: group) else {
            reply(.refused(.notCoordinator))
            return
        }
        self.ask(request, partition, question, reply: reply)
    }

    /// Passes a request to the coordinator of a partition, if it is on this broker.
    func ask(
        _ request: Request, _ partition: PartitionIndex, _ question: GroupRequest, reply: @escaping Reply
    ) {
        let caller = Self.caller(of: request)
        self.shards.run(partition) { coordinator, call, context in
            coordinator.handle(question, from: caller, call: call, context)
        } reply: { answer in
            reply(Self.clientReply(answer))
        }
    }

    /// Passes the parts of a commit to the coordinator of `group`. Other clients are served between two parts, but later
    /// commits of the group are executed after the last part. Otherwise an older offset could replace a newer one.
    ///
    /// - Parameters:
    ///   - refusal: called immediately before a part is passed on. If it returns a response, the coordinator is not
    ///     called.
    ///   - completion: called once with the responses in the order of the parts; on a storage thread if there is more
    ///     than one.
    func commit(
        _ parts: [GroupRequest], of request: Request, group: String,
        unless refusal: @escaping @Sendable (GroupRequest) -> GroupAnswer? = { _ in nil },
        completion: @escaping @Sendable ([CoordinatorReply<GroupAnswer>]) -> Void
    ) {
        guard let partition = self.shards.partition(of: group) else {
            completion(parts.map { _ in .refused(.notCoordinator) })
            return
        }
        let caller = Self.caller(of: request)
        let collected = self.collectedReplies(count: parts.count, completion)
        let commands = parts.map { part -> CoordinatorShard<GroupCoordinator>.Command in
            { coordinator, call, context in
                if let refusal = refusal(part) { return .answer([.answer(call, refusal)]) }
                return coordinator.handle(part, from: caller, call: call, context)
            }
        }
        self.shards.run(partition, commands, inLineFor: group) { index, answer in
            switch answer {
            case .refused(.messageTooLarge), .refused(.recordListTooLarge):
                collected.add(.refused(.invalidCommitOffsetSize), at: index)
            case .answer, .refused: collected.add(Self.clientReply(answer), at: index)
            }
        }
    }

    /// Tells the coordinator when the connection of an authorized heartbeat closes, unless the heartbeat was forwarded.
    func watchConnection(of request: Request, shareGroup group: String, member: String) {
        guard request.envelope == nil, let partition = self.shards.partition(of: group) else { return }
        let event = GroupRequest.shareMemberDisconnected(group: group, member: member)
        let caller = Self.caller(of: request)
        request.connection.reportShareMemberWhenClosed { [weak shards = self.shards] in
            guard let shards else { return }
            shards.run(partition) { coordinator, call, context in
                coordinator.handle(event, from: caller, call: call, context)
            } reply: { _ in
                // After a refusal, the member becomes overdue when its heartbeat interval has passed.
            }
        }
    }

    private static func caller(of request: Request) -> GroupCaller {
        GroupCaller(
            apiVersion: request.apiVersion, clientID: request.caller.clientID ?? "",
            clientHost: "/" + (request.envelope == nil ? request.connection.peer.host : "\(request.caller.address)"))
    }

    private static func clientReply(_ reply: CoordinatorReply<GroupAnswer>) -> CoordinatorReply<GroupAnswer> {
        guard case .refused(let error) = reply else { return reply }
        return .refused(error.ofCoordinator)
    }
}

extension CoordinatorShards where Machine == GroupCoordinator {
    /// Creates the coordinators for the partitions of `__consumer_offsets`.
    static func groups(
        _ services: CoordinatorServices, seeds: SeedSource, log: Logger, metrics: GroupMetrics,
        rebalances: GroupRebalances, shareState: ShareStateDriver, ends: PartitionEnds
    )
        -> CoordinatorShards
    {
        CoordinatorShards(topic: InternalTopic.offsets, services: services) { _ in
            var configuration = GroupConfiguration(services.configuration.settings)
            configuration.brokerID = services.configuration.nodeID
            // A year limits the groups that are never used again.
            if !services.configuration.isSet("offsets.retention.minutes") {
                configuration.offsetRetentionMax = .seconds(365 * 86_400)
            }
            var machine = GroupCoordinator(configuration: configuration, seed: seeds.next())
            machine.metadataChanged(services.metadata.current.image)
            return machine
        } noteMetadata: { machine, publication in
            let delta = publication.delta
            machine.metadataChanged(
                publication.image, deletedTopics: delta.deletedTopics, hasNewTopics: !delta.createdTopics.isEmpty,
                hasChangedTopics: !delta.deletedTopics.isEmpty || !delta.changedPartitions.isEmpty
                    || !delta.changedBrokers.isEmpty)
        } perform: { effect, shard in
            switch effect {
            case .answer: break
            case .changeShareState(let change): shareState.perform(change, for: shard)
            case .findLogStarts(let partitions):
                ends.offsets(at: ListOffsetsTimestamp.earliest, of: partitions) { starts in
                    shard.home.loop.execute { shard.update { $0.noteLogStarts(starts) } }
                }
            case .event(let event):
                log.note(event)
                metrics.note(event)
                rebalances.note(event, at: services.clock.wall)
            }
        }
    }
}

extension GroupConfiguration {
    init(_ settings: ConfigSettings) {
        self.init()
        self.sessionTimeoutMin = settings.interval("group.min.session.timeout.ms")
        self.sessionTimeoutMax = settings.interval("group.max.session.timeout.ms")
        self.memberCountMax = settings.int("group.max.size")
        self.initialRebalanceDelay = settings.interval("group.initial.rebalance.delay.ms")
        self.offsetMetadataMax = settings.int("offset.metadata.max.bytes")
        self.offsetRetention = .seconds(settings.integer("offsets.retention.minutes") * 60)
        self.offsetRetentionCheckInterval = settings.interval("offsets.retention.check.interval.ms")
        self.consumerTiming.session.read(
            settings, "group.consumer.session.timeout.ms",
            between: "group.consumer.min.session.timeout.ms", and: "group.consumer.max.session.timeout.ms")
        self.consumerTiming.heartbeat.read(
            settings, "group.consumer.heartbeat.interval.ms",
            between: "group.consumer.min.heartbeat.interval.ms", and: "group.consumer.max.heartbeat.interval.ms")
        self.consumerTiming.assignment.read(
            settings, "group.consumer.assignment.interval.ms",
            between: "group.consumer.min.assignment.interval.ms", and: "group.consumer.max.assignment.interval.ms")
        self.consumerMemberCountMax = settings.int("group.consumer.max.size")
        self.assignors = settings.list("group.consumer.assignors").compactMap {
            Assignor(rawValue: AssignorNames.name(of: $0))
        }
        let policy = settings.string("group.consumer.migration.policy")?.lowercased()
        self.migrationPolicy = policy.flatMap(MigrationPolicy.init) ?? .bidirectional
        self.patternRefreshInterval = settings.interval("group.consumer.regex.refresh.interval.ms")
        self.shareTiming.session.read(
            settings, "group.share.session.timeout.ms",
            between: "group.share.min.session.timeout.ms", and: "group.share.max.session.timeout.ms")
        self.shareTiming.heartbeat.read(
            settings, "group.share.heartbeat.interval.ms",
            between: "group.share.min.heartbeat.interval.ms", and: "group.share.max.heartbeat.interval.ms")
        self.shareTiming.assignment.read(
            settings, "group.share.assignment.interval.ms",
            between: "group.share.min.assignment.interval.ms", and: "group.share.max.assignment.interval.ms")
        self.shareMemberCountMax = settings.int("group.share.max.size")
        self.shareRetryInterval = settings.interval("group.share.initialize.retry.interval.ms")
        self.streamsTiming.session.read(
            settings, "group.streams.session.timeout.ms",
            between: "group.streams.min.session.timeout.ms", and: "group.streams.max.session.timeout.ms")
        self.streamsTiming.heartbeat.read(
            settings, "group.streams.heartbeat.interval.ms",
            between: "group.streams.min.heartbeat.interval.ms", and: "group.streams.max.heartbeat.interval.ms")
        self.streamsTiming.assignment.read(
            settings, "group.streams.assignment.interval.ms",
            between: "group.streams.min.assignment.interval.ms", and: "group.streams.max.assignment.interval.ms")
        self.streamsInitialDelay.value = settings.interval("group.streams.initial.rebalance.delay.ms")
        self.streamsMemberCountMax = settings.int("group.streams.max.size")
        self.streamsStandbyCount = settings.int("group.streams.num.standby.replicas")
        self.streamsStandbyCountMax = settings.int("group.streams.max.standby.replicas")
    }
}

extension GroupTiming.Setting {
    /// Takes the value and its limits from broker configs. If the maximum is smaller than the minimum by mistake, it is
    /// the minimum.
    fileprivate mutating func read(_ settings: ConfigSettings, _ name: String, between least: String, and most: String)
    {
        let least = settings.interval(least)
        self.value = settings.interval(name)
        self.range = least...max(least, settings.interval(most))
    }
}

extension Logger {
    fileprivate func note(_ event: GroupEvent) {
        switch event {
        case .rebalanceStarted(let group, let generation, let cause, let reason):
            self.info(
                "group rebalances",
                [
                    "group": LogValue("\(group)"), "generation": LogValue(generation),
                    "cause": LogValue(cause.rawValue), "reason": LogValue(reason),
                ])
        case .rebalanceCompleted(let group, let generation, let memberCount):
            self.info(
                "group is stable",
                ["group": LogValue("\(group)"), "generation": LogValue(generation), "members": LogValue(memberCount)])
        case .epochBegan(let group, let type, let epoch, let cause, _):
            self.info(
                "\(type.rawValue) group rebalances",
                ["group": LogValue("\(group)"), "epoch": LogValue(epoch), "cause": LogValue(cause.rawValue)])
        case .memberExpired(let group, let member):
            self.info(
                "removed group member, because its session expired",
                ["group": LogValue("\(group)"), "member": LogValue(member)])
        }
    }
}
