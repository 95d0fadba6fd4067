import Coordination
import Core
import Metadata
import Networking
import Replicas
import Serving
import System

/// Sends the changes that a group coordinator requests to the share coordinators, and reports their outcome to it.
struct ShareStateDriver: Sendable {
    let client: ShareStateClient
    let metadata: PublishedMetadata
    let log: Logger

    /// Long enough to create `__share_group_state` or to elect a leader, and shorter than the timeouts of clients.
    static let patience = Interval.seconds(10)

    private static let publicationPause = Interval.milliseconds(5)

    /// Called on the loop of the shard.
    func perform(_ change: ShareStateChange, for shard: CoordinatorShard<GroupCoordinator>) {
        // A request that comes after those of a later change would delete or reset a state that is in use.
        let epoch = shard.leaderEpoch
        self.perform(change, for: shard) {
            shard.partition.leads(since: epoch) && shard.home.loop.clock.monotonic < change.deadline
        }
    }

    private func perform(
        _ change: ShareStateChange, for shard: CoordinatorShard<GroupCoordinator>,
        while isWanted: @escaping @Sendable () -> Bool
    ) {
        // Coordinators get an image before it is published. Until then, a new topic would seem deleted.
        guard self.metadata.current.image.lastOffset >= change.metadataOffset else {
            guard isWanted() else { return self.report(ShareAnswer(.requestTimedOut), of: change, to: shard) }
            _ = shard.home.loop.schedule(after: Self.publicationPause) {
                self.perform(change, for: shard, while: isWanted)
            }
            return
        }
        let steps: [(operation: ShareOperation, partition: TopicIDPartition, argument: ShareState)] =
            switch change.action {
            case .initialize(let starts, let epoch):
                starts.map { (.initialize, $0.partition, ShareState(stateEpoch: epoch, startOffset: $0.offset)) }
            case .delete(let partitions): partitions.map { (.delete, $0, ShareState()) }
            }
        let answers = CollectedParts<ShareAnswer>(count: steps.count) { answers in
            self.report(answers.first { $0.error != .noError } ?? ShareAnswer(), of: change, to: shard)
        }
        for (place, step) in steps.enumerated() {
            let key = SharePartitionKey(group: ExactText(change.group.text), partition: step.partition)
            self.client.send(step.operation, key, step.argument, patience: Self.patience, while: isWanted) { answer in
                // A topic that was erased meanwhile needs no state, and must not fail the other topics.
                let exists = self.metadata.current.image.keptName(of: key.partition.topicID) != nil
                answers.add(exists ? answer : ShareAnswer(), at: place)
            }
        }
    }

    private func report(
        _ outcome: ShareAnswer, of change: ShareStateChange, to shard: CoordinatorShard<GroupCoordinator>
    ) {
        if outcome.error != .noError {
            self.log.warn(
                "cannot change the state of a share group; its next heartbeat or request tries again",
                [
                    "group": LogValue("\(change.group)"), "error": LogValue(outcome.error),
                    "reason": LogValue(outcome.message ?? ""),
                ])
        }
        let request = GroupRequest.shareStateChanged(group: change.group, id: change.id, outcome.error)
        let caller = GroupCaller(apiVersion: 0, clientID: "", clientHost: "")
        shard.home.loop.execute {
            // If the outcome is not stored, the log still has the change as begun.
            shard.run({ $0.handle(request, from: caller, call: $1, $2) }, reply: { _ in })
        }
    }
}
