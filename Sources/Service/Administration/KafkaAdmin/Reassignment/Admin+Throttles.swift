import Client
package import Core

/// What a cleanup of replication throttles has removed.
package struct RemovedThrottles: Hashable, Sendable {
    package var topics: [String] = []
    package var brokers: [NodeID] = []
}

// The throttles of Kafka's tool (KIP-73): topics list the throttled replicas, and brokers have the rates. A rate has no
// effect without a list. The lists are set first and removed last, so that a cleanup finds what an interrupted command
// has left. A list `*` is the operator's own, and is never changed.
extension Admin {
    private static let leaderList = "leader.replication.throttled.replicas"
    private static let followerList = "follower.replication.throttled.replicas"
    private static let rates = ["leader.replication.throttled.rate", "follower.replication.throttled.rate"]
    private static let directoryRate = "replica.alter.log.dirs.io.max.bytes.per.second"

    /// Limits the bytes per second that each running broker sends and receives for `moves`.
    func throttle(_ moves: [RunningMove], to rate: Int64) async throws(ClientError) {
        let copying = moves.filter { !$0.adding.isEmpty }
        let topics = Self.byTopic(copying, \.partition.topic)
        let current = try await self.settings(
            of: topics.map { .topic($0.topic) }, names: [Self.leaderList, Self.followerList])
        var changes: [(owner: SettingOwner, changes: [SettingChange])] = []
        for ((topic, moves), described) in zip(topics, current) {
            let kept = try described.result.get().filter { $0.value == "*" }.map(\.name)
            func list(_ nodes: (RunningMove) -> [NodeID]) -> String {
                moves.flatMap { move in nodes(move).map { "\(move.partition.partition):\($0)" } }.joined(separator: ",")
            }
            let lists = [
                SettingChange(.set, Self.leaderList, list(\.source)),
                SettingChange(.set, Self.followerList, list(\.adding)),
            ]
            changes.append((.topic(topic), lists.filter { !kept.contains($0.name) }))
        }
        try await self.alterAll(changes)
        try await self.setRates(Self.rates, to: rate, on: Set(copying.flatMap(\.replicas)))
    }

    /// Limits the bytes per second that each of these brokers copies between its log directories.
    func throttleDirectories(of brokers: Set<NodeID>, to rate: Int64) async throws(ClientError) {
        try await self.setRates([Self.directoryRate], to: rate, on: brokers)
    }

    /// Removes the lists of throttled replicas from topics, and the rates from all running brokers. Call it only while
    /// no reassignment runs.
    ///
    /// - Parameter topics: nil for all. The rates are then removed only if a topic has a list.
    func removeThrottles(of topics: Set<String>?) async throws(ClientError) -> RemovedThrottles {
        let existing = try await self.topics(topics?.sorted()).map { SettingOwner.topic($0.name) }
        let lists = try await self.removals(of: [Self.leaderList, Self.followerList], from: existing)
        guard topics != nil || !lists.isEmpty else { return RemovedThrottles() }
        let running = try await self.describeCluster().brokers.map(\.node)
        let rates = try await self.removals(of: Self.rates + [Self.directoryRate], from: running.map { .broker($0) })
        try await self.alterAll(rates)
        try await self.alterAll(lists)
        return RemovedThrottles(
            topics: lists.map(\.owner.resourceName),
            brokers: running.filter { node in rates.contains { $0.owner == .broker(node) } })
    }

    /// The changes that delete these configs where they are set.
    private func removals(
        of names: [String], from owners: [SettingOwner]
    ) async throws(ClientError) -> [(owner: SettingOwner, changes: [SettingChange])] {
        var removals: [(owner: SettingOwner, changes: [SettingChange])] = []
        for outcome in try await self.settings(of: owners, names: names)
        where outcome.error?.code != .refused(.unknownTopicOrPartition) {
            let set = try outcome.result.get().filter { $0.isOwn && $0.value != "*" }
            if !set.isEmpty { removals.append((outcome.subject, set.map { SettingChange(.delete, $0.name, nil) })) }
        }
        return removals
    }

    private func setRates(_ names: [String], to rate: Int64, on brokers: Set<NodeID>) async throws(ClientError) {
        let running = try await self.describeCluster().brokers.map(\.node).filter(brokers.contains)
        try await self.alterAll(running.map { (.broker($0), names.map { SettingChange(.set, $0, "\(rate)") }) })
    }

    private func alterAll(_ changes: [(owner: SettingOwner, changes: [SettingChange])]) async throws(ClientError) {
        for outcome in try await self.alter(changes.filter { !$0.changes.isEmpty }) { try outcome.result.get() }
    }
}
