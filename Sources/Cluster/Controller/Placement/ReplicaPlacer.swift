package import Core

/// Selects the brokers of new partitions. Distributes replicas and leaders over racks, and uses fenced brokers last.
///
/// The leader of a partition is in the rack with the fewest leaders that has an unfenced broker, or in the best
/// preferred zone of the topic that has one. Each follower is in the rack with the fewest replicas of this partition,
/// then with the fewest replicas in total. In a rack, the broker with the fewest replicas is selected, unfenced ones
/// first. Ties are broken randomly, so that partitions of a failed rack are distributed over all others.
///
/// Racks are therefore balanced even if they have different sizes: the loss of any rack affects the same number of
/// replicas and leaders. As in Kafka, brokers without a rack form one rack.
///
/// Guarantees, compared with Kafka's `StripedReplicaPlacer`:
/// - No rack has two replicas of a partition while another one has none and has a free broker (same in Kafka). The
///   numbers of replicas in two racks differ by two only if the smaller one has no broker left.
/// - Leaders per rack differ by at most one. In Kafka this is true only if every rack has an unfenced broker; otherwise
///   the next rack gets all leaders of such a rack.
/// - Leaders per broker of a rack differ by at most one. In Kafka they may differ more.
/// - Replicas per rack differ by at most two if every rack is large enough, and so do replicas per broker of a rack.
/// - Existing partitions of the topic are taken into account. Kafka ignores them.
package struct ReplicaPlacer {
    /// The preferred zones of leaders, best first; empty for no preference.
    package var leaderZones: [String] = []
    private var racks: [Rack] = []
    private var random: SeededRandom
    private let brokerCount: Int
    private let unfencedCount: Int

    /// A broker that can get replicas.
    package struct Candidate: Hashable, Sendable {
        package var id: NodeID
        package var rack: String?
        package var isFenced: Bool
    }

    /// A placement that is not possible, with Kafka's error message.
    package struct Failure: Error, Equatable {
        package let message: String
    }

    package init(candidates: [Candidate], random: SeededRandom) {
        self.random = random
        self.brokerCount = candidates.count
        self.unfencedCount = candidates.count { !$0.isFenced }
        for candidate in candidates.sorted(by: { $0.id < $1.id }) {
            let slot = Slot(id: candidate.id, isFenced: candidate.isFenced)
            if let index = self.racks.firstIndex(where: { $0.name == candidate.rack }) {
                self.racks[index].slots.append(slot)
            } else {
                self.racks.append(Rack(name: candidate.rack, slots: [slot]))
            }
        }
    }

    /// Adds an existing partition: its replicas, the preferred leader first.
    package mutating func count(present replicas: [NodeID]) {
        for (position, id) in replicas.enumerated() {
            for rack in self.racks.indices {
                guard let slot = self.racks[rack].slots.firstIndex(where: { $0.id == id }) else { continue }
                self.racks[rack].replicas += 1
                self.racks[rack].slots[slot].replicas += 1
                guard position == 0 else { continue }
                self.racks[rack].leaders += 1
                self.racks[rack].slots[slot].leaders += 1
            }
        }
    }

    /// Places `count` partitions.
    ///
    /// - Returns: the replicas of each partition, the preferred leader first.
    /// - Throws: `Failure` if there are not enough brokers for the replication factor.
    package mutating func place(partitions count: Int, replicationFactor: Int) throws(Failure) -> [[NodeID]] {
        guard replicationFactor > 0 else {
            throw Failure(
                message: "Invalid replication factor \(replicationFactor): the replication factor must be positive.")
        }
        guard replicationFactor <= self.brokerCount else {
            throw Failure(
                message: "The target replication factor of \(replicationFactor) cannot be reached because only "
                    + "\(self.brokerCount) broker(s) are registered or some brokers have all their log directories "
                    + "cordoned.")
        }
        guard self.unfencedCount > 0 else {
            throw Failure(
                message: "All brokers are currently fenced, or have all their log directories cordoned.")
        }
        var placements: [[NodeID]] = []
        placements.reserveCapacity(count)
        for _ in 0..<count { placements.append(self.placeOne(replicationFactor)) }
        return placements
    }

    private mutating func placeOne(_ replicationFactor: Int) -> [NodeID] {
        for rack in self.racks.indices { self.racks[rack].beginPartition() }
        var unfenced = [self.takeLeader()]
        var fenced: [NodeID] = []
        while unfenced.count + fenced.count < replicationFactor {
            let slot = self.takeFollower()
            if slot.isFenced { fenced.append(slot.id) } else { unfenced.append(slot.id) }
        }
        return unfenced + fenced
    }

    private mutating func takeLeader() -> NodeID {
        let living = self.racks.indices.filter { self.racks[$0].slots.contains { !$0.isFenced } }
        let best = living.map { self.preferenceRank(of: self.racks[$0]) }.min()
        let racks =
            living
            .filter { self.preferenceRank(of: self.racks[$0]) == best }
            .map { Choice(index: $0, first: self.racks[$0].leaders, second: self.racks[$0].replicas) }
        let rack = self.draw(racks)
        let slots = self.racks[rack].slots
        let choices = slots.indices
            .filter { !slots[$0].isFenced }
            .map { Choice(index: $0, first: slots[$0].leaders, second: slots[$0].replicas) }
        let slot = self.draw(choices)
        self.racks[rack].leaders += 1
        self.racks[rack].slots[slot].leaders += 1
        self.racks[rack].take(slot)
        return slots[slot].id
    }

    private func preferenceRank(of rack: Rack) -> Int {
        rack.name.flatMap { self.leaderZones.firstIndex(of: $0) } ?? self.leaderZones.count
    }

    private mutating func takeFollower() -> Slot {
        let racks = self.racks.indices
            .filter { self.racks[$0].slots.contains { !$0.isTaken } }
            .map { Choice(index: $0, first: self.racks[$0].taken, second: self.racks[$0].replicas) }
        let rack = self.draw(racks)
        let slots = self.racks[rack].slots
        let choices = slots.indices
            .filter { !slots[$0].isTaken }
            .map { Choice(index: $0, first: slots[$0].isFenced ? 1 : 0, second: slots[$0].replicas) }
        let slot = self.draw(choices)
        self.racks[rack].take(slot)
        return slots[slot]
    }

    /// The index of the choice with the lowest cost. Ties are broken randomly.
    private mutating func draw(_ choices: [Choice]) -> Int {
        var best: [Choice] = []
        for choice in choices {
            if let leading = best.first, (leading.first, leading.second) < (choice.first, choice.second) { continue }
            if let leading = best.first, (leading.first, leading.second) > (choice.first, choice.second) { best = [] }
            best.append(choice)
        }
        precondition(!best.isEmpty, "there are not enough brokers")
        return best.count == 1 ? best[0].index : best[Int.random(in: 0..<best.count, using: &self.random)].index
    }

    /// A rack or broker with its costs, compared by the first number, then by the second.
    private struct Choice {
        var index: Int
        var first: Int
        var second: Int
    }

    /// A rack and the number of its leaders and replicas.
    private struct Rack {
        var name: String?
        var slots: [Slot]
        var leaders = 0
        var replicas = 0
        /// The number of replicas of the current partition.
        var taken = 0

        mutating func beginPartition() {
            self.taken = 0
            for index in self.slots.indices { self.slots[index].isTaken = false }
        }

        mutating func take(_ slot: Int) {
            self.replicas += 1
            self.taken += 1
            self.slots[slot].replicas += 1
            self.slots[slot].isTaken = true
        }
    }

    private struct Slot {
        var id: NodeID
        var isFenced: Bool
        var leaders = 0
        var replicas = 0
        var isTaken = false
    }
}
