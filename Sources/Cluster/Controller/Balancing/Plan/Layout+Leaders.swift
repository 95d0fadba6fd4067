import Core
import Metadata

// Goal 6.
extension Layout {
    /// The rank of a broker as the leader of a partition, by its zone. Lower is better.
    func rank(of broker: Int, for partition: Partition) -> Int {
        self.load.topics[partition.topic].preference.rank(ofZone: self.brokers[broker].state.zone)
    }

    /// The broker that the controller will prefer as the leader.
    func preferredLeader(of partition: Partition) -> Int {
        var best = self.replicas[partition.first].broker
        guard !self.load.topics[partition.topic].preference.isNeutral else { return best }
        for replica in partition.replicas {
            let broker = self.replicas[replica].broker
            if self.rank(of: broker, for: partition) < self.rank(of: best, for: partition) { best = broker }
        }
        return best
    }

    /// The replicas that the controller prefers if they come first.
    fileprivate func possibleLeaders(of partition: Partition) -> [Int] {
        let best = self.rank(of: self.preferredLeader(of: partition), for: partition)
        return partition.replicas.filter { replica in
            let broker = self.replicas[replica].broker
            return self.brokers[broker].state.isUp && self.brokers[broker].departure == nil
                && self.rank(of: broker, for: partition) == best
        }
    }

    private func countLeaders() {
        for broker in self.brokers.indices { self.brokers[broker].leaderCount = 0 }
        for partition in self.partitions { self.brokers[self.preferredLeader(of: partition)].leaderCount += 1 }
    }

    /// Gives the leaderships of decommissioned brokers to replicas that are in sync, before any replica moves.
    func handOverLeadership() {
        self.countLeaders()
        for (position, partition) in self.partitions.enumerated() where !partition.isFixed {
            let leaving = self.preferredLeader(of: partition)
            guard self.brokers[leaving].departure == .decommission else { continue }
            let isr = self.source(of: partition).isr
            func broker(_ replica: Int) -> Broker { self.brokers[self.replicas[replica].broker] }
            let successor = self.possibleLeaders(of: partition).filter { isr.contains(broker($0).id) }
                .min { broker($0).leaderCount < broker($1).leaderCount }
            guard let successor else { continue }
            self.partitions[position].first = successor
            self.brokers[self.replicas[successor].broker].leaderCount += 1
        }
    }

    /// Evens out the preferred leaders of each topic, and then those of all topics.
    func evenLeaders() {
        self.countLeaders()
        for _ in 0..<BalancePlan.passesMax {
            var isChanged = false
            for partitions in self.topics where partitions.count > 1 {
                var shifting = LeaderShifting(self, partitions, keepsTopicsEven: false)
                if shifting.run() { isChanged = true }
            }
            var shifting = LeaderShifting(self, self.partitions.indices, keepsTopicsEven: true)
            if !shifting.run(), !isChanged { return }
        }
    }
}

/// Evens out the preferred leaders of some partitions. If no partition of a broker with too many has a replica on a
/// broker with too few, leaderships shift along a chain of brokers.
private struct LeaderShifting {
    private let layout: Layout
    private let partitions: Range<Int>
    private let keepsTopicsEven: Bool
    /// The number of preferred leaderships by broker.
    private var counts: [Int]
    /// The same by topic and broker, if topics are kept even.
    private var topicCounts: [Int: Int] = [:]
    /// By giving and taking broker, replicas that can take a leadership. Outdated entries are dropped when they are met.
    private var takers: [Int: [Int]] = [:]

    init(_ layout: Layout, _ partitions: Range<Int>, keepsTopicsEven: Bool) {
        self.layout = layout
        self.partitions = partitions
        self.keepsTopicsEven = keepsTopicsEven
        self.counts = Array(repeating: 0, count: layout.brokers.count)
        for partition in layout.partitions[partitions] {
            self.tally(1, partition.topic, on: layout.preferredLeader(of: partition))
        }
    }

    /// Returns whether a leadership has changed.
    mutating func run() -> Bool {
        var brokers = self.counts.indices.filter {
            self.layout.brokers[$0].state.isUp && self.layout.brokers[$0].departure == nil
        }
        let counts = brokers.map { self.counts[$0] }
        guard (counts.max() ?? 0) > (counts.min() ?? 0) + 1 else { return false }
        for position in self.partitions { self.offer(position) }
        var isChanged = false
        while let giver = brokers.max(by: { self.rank($0) < self.rank($1) }),
            brokers.contains(where: { self.counts[$0] + 1 < self.counts[giver] })
        {
            let search = self.search(from: giver, among: brokers)
            guard var taker = search.end else {
                // The brokers that it reaches have about as many, and reach no others.
                brokers.removeAll { $0 == giver || search.steps[$0] != nil }
                continue
            }
            // From the end of the chain, no step invalidates one before it.
            while let step = search.steps[taker] {
                self.lead(step.replica, from: step.giver)
                taker = step.giver
                isChanged = true
            }
        }
        return isChanged
    }

    private func rank(_ broker: Int) -> (Int, Int) { (self.counts[broker], self.layout.brokers[broker].leaderCount) }

    private func key(_ first: Int, _ broker: Int) -> Int { first * self.counts.count + broker }

    private mutating func tally(_ count: Int, _ topic: Int, on broker: Int) {
        self.counts[broker] += count
        if self.keepsTopicsEven { self.topicCounts[self.key(topic, broker), default: 0] += count }
    }

    private mutating func offer(_ position: Int) {
        let partition = self.layout.partitions[position]
        guard partition.isSettled else { return }
        let leader = self.layout.preferredLeader(of: partition)
        for replica in self.layout.possibleLeaders(of: partition) where self.layout.replicas[replica].broker != leader {
            self.takers[self.key(leader, self.layout.replicas[replica].broker), default: []].append(replica)
        }
    }

    private func can(_ replica: Int, takeFrom giver: Int) -> Bool {
        let partition = self.layout.partition(of: replica)
        guard self.layout.preferredLeader(of: partition) == giver else { return false }
        return !self.keepsTopicsEven
            || self.topicCounts[self.key(partition.topic, giver), default: 0]
                > self.topicCounts[self.key(partition.topic, self.layout.replicas[replica].broker), default: 0]
    }

    private mutating func lead(_ replica: Int, from giver: Int) {
        let position = self.layout.replicas[replica].partition
        let (topic, taker) = (self.layout.partitions[position].topic, self.layout.replicas[replica].broker)
        self.layout.partitions[position].first = replica
        self.layout.brokers[giver].leaderCount -= 1
        self.layout.brokers[taker].leaderCount += 1
        self.tally(-1, topic, on: giver)
        self.tally(1, topic, on: taker)
        self.offer(position)
    }

    private mutating func taker(from giver: Int, on broker: Int) -> Int? {
        let pair = self.key(giver, broker)
        while let replica = self.takers[pair]?.last {
            if self.can(replica, takeFrom: giver) { return replica }
            self.takers[pair]?.removeLast()
        }
        return nil
    }

    /// Looks for the shortest chain to a broker with at least two leaderships fewer. Returns its end, and for each
    /// broker that was reached the step that leads to it.
    private mutating func search(
        from start: Int, among brokers: [Int]
    ) -> (end: Int?, steps: [Int: (giver: Int, replica: Int)]) {
        var steps: [Int: (giver: Int, replica: Int)] = [:]
        let ascending = brokers.filter { $0 != start }.sorted { self.rank($0) < self.rank($1) }
        var queue = [start][...]
        while let giver = queue.popFirst() {
            for broker in ascending where steps[broker] == nil {
                guard let replica = self.taker(from: giver, on: broker) else { continue }
                steps[broker] = (giver, replica)
                if self.counts[broker] + 1 < self.counts[start] { return (broker, steps) }
                queue.append(broker)
            }
        }
        return (nil, steps)
    }
}
