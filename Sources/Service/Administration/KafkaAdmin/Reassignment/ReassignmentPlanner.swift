package import Client
package import Core

/// Places the replicas of chosen partitions on a list of brokers, and leaves as many as it can where they are. No side
/// effects.
///
/// The goals, in order: the replication factor on the listed brokers; each partition in as many zones as possible; the
/// same number of each topic's replicas, then of all replicas, on each broker; the same for preferred leaders.
package struct ReassignmentPlanner: Sendable {
    /// The brokers that receive replicas, sorted.
    private let brokers: [NodeID]
    private let zones: [NodeID: String]
    private let replicationFactor: Int?
    private let rebalances: Bool

    /// Counts replicas or leaders by broker, for the topic that is being planned and for all topics.
    private struct Tally {
        var topic: [NodeID: Int] = [:]
        var total: [NodeID: Int] = [:]

        subscript(node: NodeID) -> (Int, Int) { (self.topic[node] ?? 0, self.total[node] ?? 0) }

        mutating func add(_ count: Int, to node: NodeID) {
            self.topic[node, default: 0] += count
            self.total[node, default: 0] += count
        }

        /// Whether the counts are more even after one has moved. Such moves cannot go on for ever.
        func gains(from source: NodeID, to target: NodeID) -> Bool {
            (self[target].0 + 1, self[target].1 + 1) < self[source]
        }
    }

    /// - Parameters:
    ///   - zones: the zones of brokers. Brokers without one form a zone together.
    ///   - replicationFactor: nil keeps that of each partition.
    ///   - rebalances: false only adds and removes replicas for the replication factor, and keeps replicas on other
    ///     brokers.
    package init(brokers: Set<NodeID>, zones: [NodeID: String], replicationFactor: Int?, rebalances: Bool) {
        self.brokers = brokers.sorted()
        self.zones = zones
        self.replicationFactor = replicationFactor
        self.rebalances = rebalances
    }

    /// - Throws: `invalidArgument` if there are fewer brokers than a partition needs.
    package func plan(_ partitions: [TopicPartition: DescribedPartition]) throws(ClientError) -> ReassignmentPlan {
        let listed = Set(self.brokers)
        var entries = ReassignmentPlan(partitions.map { .init($0.key, $0.value.replicas) }).entries
        var replicas = Tally()
        for node in entries.lazy.flatMap(\.replicas) { replicas.total[node, default: 0] += 1 }
        let topics = Admin.byTopic(Array(entries.indices)) { entries[$0].partition.topic }.map(\.items)
        for indices in topics {
            replicas.topic = [:]
            for node in indices.flatMap({ entries[$0].replicas }) { replicas.topic[node, default: 0] += 1 }
            for index in indices {
                let count = self.replicationFactor ?? entries[index].replicas.count
                for node in entries[index].replicas where self.rebalances && !listed.contains(node) {
                    entries[index].replicas.removeAll { $0 == node }
                    replicas.add(-1, to: node)
                }
                let inSync = partitions[entries[index].partition]?.isr ?? []
                try self.resize(&entries[index], to: count, inSync: inSync, &replicas)
            }
            if self.rebalances {
                while indices.count(where: { self.moveReplica(&entries[$0].replicas, &replicas) }) > 0 {}
            }
        }
        if self.rebalances { Self.spreadLeaders(&entries, topics: topics) }
        return ReassignmentPlan(entries)
    }

    private func resize(
        _ entry: inout ReassignmentPlan.Entry, to count: Int, inSync: [NodeID], _ tally: inout Tally
    ) throws(ClientError) {
        while entry.replicas.count > max(count, 1) {
            // Without a rebalance, the preferred leader stays unless it is out of sync, or its broker takes no replicas.
            func surplus(_ node: NodeID) -> (Int, Int, Int, Int, Int, Int) {
                let isSpared = !self.rebalances && node == entry.replicas.first
                return (
                    inSync.contains(node) ? 0 : 1, self.brokers.contains(node) ? 0 : 1, isSpared ? 0 : 1,
                    self.neighbours(of: node, in: entry.replicas),
                    tally[node].0, tally[node].1
                )
            }
            guard let node = entry.replicas.max(by: { surplus($0) < surplus($1) }) else { break }
            entry.replicas.removeAll { $0 == node }
            tally.add(-1, to: node)
        }
        while entry.replicas.count < count {
            guard let node = self.bestBroker(besides: entry.replicas, tally) else {
                throw ClientError(
                    .invalidArgument,
                    "\(entry.partition) needs \(count) brokers, but there are only \(entry.replicas.count) for it; "
                        + "add, start or recommission brokers, or lower the replication factor")
            }
            entry.replicas.append(node)
            tally.add(1, to: node)
        }
    }

    /// Replaces one replica if that spreads the partition over more zones, or evens out the brokers.
    private func moveReplica(_ replicas: inout [NodeID], _ tally: inout Tally) -> Bool {
        for (place, source) in replicas.enumerated().sorted(by: { tally[$0.element] > tally[$1.element] }) {
            let others = replicas.filter { $0 != source }
            guard let target = self.bestBroker(besides: others, tally), target != source else { continue }
            let (before, after) = (self.neighbours(of: source, in: others), self.neighbours(of: target, in: others))
            guard after < before || (after == before && tally.gains(from: source, to: target)) else { continue }
            replicas[place] = target
            tally.add(-1, to: source)
            tally.add(1, to: target)
            return true
        }
        return false
    }

    /// The broker with the fewest replicas in the zones that have the fewest of `replicas`.
    private func bestBroker(besides replicas: [NodeID], _ tally: Tally) -> NodeID? {
        self.brokers.filter { !replicas.contains($0) }
            .map { (node: $0, rank: (self.neighbours(of: $0, in: replicas), tally[$0].0, tally[$0].1)) }
            .min { $0.rank < $1.rank }?.node
    }

    /// The number of other replicas in the zone of `node`.
    private func neighbours(of node: NodeID, in replicas: [NodeID]) -> Int {
        replicas.count { $0 != node && self.zones[$0] == self.zones[node] }
    }

    /// Reorders replicas, which copies nothing.
    private static func spreadLeaders(_ entries: inout [ReassignmentPlan.Entry], topics: [[Int]]) {
        var leaders = Tally()
        for node in entries.compactMap(\.replicas.first) { leaders.total[node, default: 0] += 1 }
        func improve(_ replicas: inout [NodeID]) -> Bool {
            guard let place = replicas.indices.min(by: { leaders[replicas[$0]] < leaders[replicas[$1]] }),
                leaders.gains(from: replicas[0], to: replicas[place])
            else { return false }
            leaders.add(-1, to: replicas[0])
            leaders.add(1, to: replicas[place])
            replicas.swapAt(0, place)
            return true
        }
        for indices in topics {
            leaders.topic = [:]
            for node in indices.compactMap({ entries[$0].replicas.first }) { leaders.topic[node, default: 0] += 1 }
            while indices.count(where: { improve(&entries[$0].replicas) }) > 0 {}
        }
    }
}
