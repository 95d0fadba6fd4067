import Messages
import Serving

/// The table of served APIs for groups.
enum GroupAPIs {
    static func rows(
        _ calls: GroupCalls, gate: TransactionGate, topicCreation: AutoTopicCreation, threads: RequestThreads
    ) -> [ServedAPI] {
        let membership = MembershipHandler(calls: calls)
        let administration = GroupAdministrationHandler(calls: calls)
        let consumers = ConsumerGroupHandler(calls: calls, threads: threads)
        let shares = ShareGroupHandler(calls: calls)
        let streams = StreamsGroupHandler(calls: calls, topicCreation: topicCreation)
        let commit = OffsetCommitHandler(calls: calls)
        let transactionalCommit = TxnOffsetCommitHandler(calls: calls, gate: gate)
        let fetch = OffsetFetchHandler(calls: calls)
        let large = threads.proportional
        return [
            ServedAPI(.offsetCommit, 0...10, largeRequests: large) { try commit.handle($0) },
            ServedAPI(.offsetFetch, 0...10, largeRequests: large) { try fetch.handle($0) },
            ServedAPI(.joinGroup, 0...9) { try membership.join($0) },
            ServedAPI(.heartbeat, 0...4) { try membership.heartbeat($0) },
            ServedAPI(.leaveGroup, 0...5) { try membership.leave($0) },
            ServedAPI(.syncGroup, 0...5) { try membership.sync($0) },
            ServedAPI(.describeGroups, 0...6, largeRequests: large) {
                try administration.describe($0)
            },
            ServedAPI(.listGroups, 0...5) { try administration.list($0) },
            ServedAPI(.txnOffsetCommit, 0...6, largeRequests: large) { try transactionalCommit.handle($0) },
            ServedAPI(.deleteGroups, 0...3, largeRequests: large) { try administration.delete($0) },
            ServedAPI(.offsetDelete, 0...0, largeRequests: large) { try administration.deleteOffsets($0) },
            ServedAPI(.consumerGroupHeartbeat, 0...1) { try consumers.heartbeat($0) },
            ServedAPI(.consumerGroupDescribe, 0...1, largeRequests: large) {
                try consumers.describe($0)
            },
            ServedAPI(.shareGroupHeartbeat, 1...1) { try shares.heartbeat($0) },
            ServedAPI(.shareGroupDescribe, 1...1, largeRequests: large) { try shares.describe($0) },
            ServedAPI(.streamsGroupHeartbeat, 0...1, largeRequests: large) { try streams.heartbeat($0) },
            ServedAPI(.streamsGroupDescribe, 0...1, largeRequests: large) { try streams.describe($0) },
            ServedAPI(.streamsGroupTopologyDescriptionUpdate, 0...0, largeRequests: large) {
                try streams.updateTopologyDescription($0)
            },
        ]
    }

    /// The APIs for the offsets of share groups, which the share coordinators store.
    static func shareOffsetRows(
        _ calls: GroupCalls, state: ShareStateClient, ends: PartitionEnds, threads: RequestThreads
    ) -> [ServedAPI] {
        let descriptions = DescribeShareOffsetsHandler(calls: calls, state: state, ends: ends)
        let changes = ShareOffsetChangeHandler(calls: calls, ends: ends)
        let large = threads.proportional
        return [
            ServedAPI(.describeShareGroupOffsets, 0...1, largeRequests: large) { try descriptions.handle($0) },
            ServedAPI(.alterShareGroupOffsets, 0...0, largeRequests: large) { try changes.alter($0) },
            ServedAPI(.deleteShareGroupOffsets, 0...0, largeRequests: large) { try changes.delete($0) },
        ]
    }
}
