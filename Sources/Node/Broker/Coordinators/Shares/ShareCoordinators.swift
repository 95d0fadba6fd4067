import Configuration
package import Coordination
import Core
import Log
import Messages
import Metadata
import Networking
import Replicas
import Serving
import System
import Wire

/// An operation on a share partition, with the receiver of its result.
struct ShareStateItem: Sendable {
    let key: SharePartitionKey
    let argument: ShareState
    /// Asked before each attempt, and again when it leaves the queue of a connection.
    var isWanted: @Sendable () -> Bool = { true }
    let completion: @Sendable (ShareAnswer) -> Void
}

/// The share coordinators of this broker, and their APIs for other brokers: keys 83 to 87.
///
/// Version 1 of keys 85 and 87 adds the number of finished records, from which the lag is computed.
package struct ShareCoordinators: Sendable {
    package let shards: CoordinatorShards<ShareCoordinator>

    init(services: CoordinatorServices, log: Logger) {
        var policy = ShareCoordinator.Policy()
        let settings = services.configuration.settings
        policy.updatesPerSnapshot = settings.int("share.coordinator.snapshot.update.records.per.snapshot")
        policy.snapshotInterval = settings.interval("share.coordinator.cold.partition.snapshot.interval.ms")
        policy.pruneInterval = settings.interval("share.coordinator.state.topic.prune.interval.ms")
        self.shards = CoordinatorShards(topic: InternalTopic.shares, services: services) { [policy] _ in
            ShareCoordinator(policy: policy)
        } noteMetadata: { machine, publication in
            machine.metadataChanged(publication.image, hasDeletedTopics: !publication.delta.deletedTopics.isEmpty)
        } perform: { effect, shard in
            Self.perform(effect, of: shard.partition, services: services, log: log)
        }
    }

    private static func perform(
        _ effect: ShareStateEffect, of partition: Partition, services: CoordinatorServices, log: Logger
    ) {
        let name = LogValue(partition.topicPartition)
        switch effect {
        case .answer: break
        case .forgot(let count):
            log.info("deleted the share state of deleted topics", ["partition": name, "count": LogValue(count)])
        case .movedBack(let key, let offset):
            log.warn(
                "a share group had passed records that an unclean election has lost, and is moved back",
                ["share_partition": LogValue(key.description), "to": LogValue(offset)])
        case .prune(let offset):
            // The later snapshots must survive a power loss first. If the new log start offset does not, the next load
            // only reads more.
            services.storageWork.perform(on: partition) {
                do throws(LogError) {
                    try partition.flush()
                } catch {
                    return log.warn("cannot flush share state", ["partition": name, "error": LogValue("\(error)")])
                }
                let error = partition.deleteRecords(before: offset).error
                log.info(
                    "deleting share state that later snapshots replace",
                    ["partition": name, "before": LogValue(offset), "result": LogValue(error)])
            }
        }
    }

    var apis: [ServedAPI] {
        [
            self.api(InitializeShareGroupStateRequest.self), self.api(ReadShareGroupStateRequest.self),
            self.api(WriteShareGroupStateRequest.self), self.api(DeleteShareGroupStateRequest.self),
            self.api(ReadShareGroupStateSummaryRequest.self),
        ]
    }

    private func api<Message: ShareStateRequest>(_: Message.Type) -> ServedAPI {
        ServedAPI(Message.apiKey, Message.validVersions) { request in
            let message = try request.decode(Message.self)
            let group = ExactText(message.groupId)
            let arguments = message.arguments
            let answers = CollectedParts<ShareAnswer>(count: arguments.count) { [request = request.withoutBytes()] in
                request.respond(Message.response(with: zip(arguments, $0).map { ($0.partition, $1) }))
            }
            let denial = request.clusterDenial()
            for (place, (partition, argument)) in arguments.enumerated() {
                let key = SharePartitionKey(group: group, partition: partition)
                guard denial == nil, let index = self.shards.partition(of: key.coordinatorKey) else {
                    answers.add(ShareAnswer(denial ?? .notCoordinator), at: place)
                    continue
                }
                let item = ShareStateItem(key: key, argument: argument, completion: { answers.add($0, at: place) })
                self.run(Message.operation, item, in: index)
            }
        }
    }

    /// Runs an operation on the coordinator of a partition of `__share_group_state`, if it is on this broker.
    func run(_ operation: ShareOperation, _ item: ShareStateItem, in partition: PartitionIndex) {
        self.shards.run(partition) { machine, call, context in
            machine.handle(operation, item.key, item.argument, call: call, context)
        } reply: { reply in
            switch reply {
            case .answer(let answer): item.completion(answer)
            case .refused(let error):
                let reason = "\(InternalTopic.shares)-\(partition) \(Self.cause(of: error))"
                item.completion(ShareAnswer(error.ofCoordinator, reason))
            }
        }
    }

    static let tooFewReplicas = "has fewer in-sync replicas than min.insync.replicas; start its brokers"

    private static func cause(of refusal: ErrorCode) -> String {
        switch refusal {
        case .notEnoughReplicas, .notEnoughReplicasAfterAppend: Self.tooFewReplicas
        case .requestTimedOut: "has not replicated a write in time; check its followers"
        case .coordinatorLoadInProgress: "is being loaded"
        case .notCoordinator, .notLeaderOrFollower: "has no coordinator on the broker that was asked"
        default: "cannot be written: \(refusal)"
        }
    }
}
