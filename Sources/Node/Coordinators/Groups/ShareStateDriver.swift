import ApusCore
import ClusterMetadata
import EventLoop
import Groups
import Networking
import Serving
import Shares
import StateMachine
import Telemetry

/// Sends the changes that a group coordinator requests to the share coordinators, and reports their outcome to it.
struct ShareStateDriver: Sendable {
    let client: ShareStateClient
    let metadata: PublishedMetadata
    let log: Logger

    /// Long enough to create `__share_group_state` or to elect a leader, and shorter than the timeouts of clients.
    static let patience = Interval.seconds(10)

    func perform(_ change: ShareStateChange, for shard: CoordinatorShard<GroupCoordinator>) {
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
            self.client.send(step.operation, key, step.argument, patience: Self.patience) { answer in
                // A topic that was deleted meanwhile needs no state, and must not fail the other topics.
                let exists = self.metadata.current.image.topics[key.partition.topicID] != nil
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
