import Core
import Messages
import Metadata

extension Controller {
    /// Gives cloud partitions to other brokers if they have no owner, or one that is avoided or in a drained zone.
    /// With `auto.leader.rebalance.enable`, it also moves them into the preferred zones and evens out the brokers.
    ///
    /// - Returns: false if a partition has moved, because that can make room for other moves.
    func placeCloudPartitions(_ draft: inout RecordDraft) -> Bool {
        var topics: [TopicImage] = []
        self.image.topics.forEach { _, topic in
            if self.image.isCloudTopic(topic.name) { topics.append(topic) }
        }
        topics.sort { $0.name < $1.name }
        // Evening out each topic changes the totals, so they come afterwards.
        self.place(topics, evensTotals: false, &draft)
        if draft.records.isEmpty { self.place(topics, evensTotals: true, &draft) }
        return draft.records.isEmpty
    }

    private func place(_ topics: [TopicImage], evensTotals: Bool, _ draft: inout RecordDraft) {
        for topic in topics where draft.records.count < Self.electionsMax {
            let preference = self.image.leaderPreference(ofTopic: topic.name)
            let eligibility = draft.eligibility
            let candidates = draft.withOwners { $0.candidates(eligibility, preference) }
            self.evacuate(topic, to: candidates, preference, &draft)
            if self.configuration.isLeaderBalancingEnabled {
                Self.even(topic.id, among: candidates, evensTotals: evensTotals, &draft)
            }
        }
    }

    private func evacuate(
        _ topic: TopicImage, to candidates: [NodeID], _ preference: LeaderPreference, _ draft: inout RecordDraft
    ) {
        guard let best = candidates.first.flatMap({ self.image.brokers[$0] }) else { return }
        let avoided = self.image.brokersAvoidedAsOwners
        let isBestOpen = !best.isCordoned && !avoided.contains(best.id)
        func mustLeave(_ id: NodeID) -> Bool {
            guard let owner = self.image.brokers[id] else { return true }
            guard isBestOpen else { return false }
            if avoided.contains(id) { return true }
            let isDrained = owner.rack.map { preference.drainedZones.contains($0) } ?? false
            return (isDrained || self.configuration.isLeaderBalancingEnabled)
                && preference.rank(ofZone: best.rack) < preference.rank(ofZone: owner.rack)
        }
        for (index, state) in zip(topic.partitionIndexes, topic.partitions) where mustLeave(state.leader) {
            guard draft.records.count < Self.electionsMax,
                let owner = draft.withOwners({ $0.lightest(of: candidates, for: topic.id) })
            else { return }
            draft.give(TopicIDPartition(topicID: topic.id, partition: index), to: owner)
        }
    }

    private static func even(
        _ topic: TopicID, among candidates: [NodeID], evensTotals: Bool, _ draft: inout RecordDraft
    ) {
        var owned: [NodeID: [PartitionIndex]] = [:]
        if let topic = draft.image.topic(id: topic) {
            for (index, state) in zip(topic.partitionIndexes, topic.partitions) {
                owned[state.leader, default: []].append(index)
            }
        }
        while draft.records.count < Self.electionsMax,
            let move = draft.withOwners({ $0.evening(among: candidates, for: topic, evensTotals: evensTotals) }),
            let index = owned[move.from]?.popLast()
        {
            draft.give(TopicIDPartition(topicID: topic, partition: index), to: move.to)
        }
    }

    /// Whether a target is decommissioned or in a drained zone, as a former owner may be that gets its partitions back.
    func givesCloudPartitionToLeavingBroker(_ request: AlterPartitionReassignmentsRequest) -> Bool {
        let topics = request.topics.filter { self.image.isCloudTopic($0.name) }
        let targets = Set(topics.flatMap(\.partitions).flatMap { $0.replicas ?? [] })
        let drained = self.image.drainedZones
        return !targets.isDisjoint(with: self.image.brokers(in: .decommissioned))
            || targets.contains { self.image.brokers[$0]?.rack.map(drained.contains) == true }
    }

    /// Moves a cloud partition to the broker of a reassignment. The reassignment is complete at once.
    static func reassignCloudPartition(
        _ partition: TopicIDPartition, to target: [NodeID], in draft: inout RecordDraft
    ) throws(ControllerError) {
        guard target.count == 1 else {
            throw ControllerError(
                .invalidReplicaAssignment,
                "A partition of a cloud topic has one replica, but the assignment has \(target.count).")
        }
        guard draft.image.partition(partition)?.leader != target[0] else { return }
        guard draft.eligibility.acceptsAsOwner(target[0]) else {
            throw ControllerError(
                .invalidReplicaAssignment,
                "Broker \(target[0]) is fenced or in controlled shutdown, so it cannot own a partition of a cloud topic."
            )
        }
        draft.give(partition, to: target[0])
    }
}
