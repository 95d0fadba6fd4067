import Core
import Messages
import Metadata

extension Controller {
    /// Moves leaders back to the preferred replicas, for brokers that lead too few of their partitions and for topics
    /// with preferred zones.
    ///
    /// - Returns: false if there are more than one tick can elect.
    func balanceLeaders(_ draft: inout RecordDraft) -> Bool {
        var preferredCounts: [NodeID: Int] = [:]
        var displaced: [NodeID: [TopicIDPartition]] = [:]
        var pinned: [TopicIDPartition] = []
        self.image.topics.forEach { id, topic in
            let preference = self.image.leaderPreference(ofTopic: topic.name)
            for (index, state) in zip(topic.partitionIndexes, topic.partitions) {
                let preferred = preference.preferredLeader(of: state.replicas, brokers: self.image.brokers)
                preferredCounts[preferred, default: 0] += 1
                guard state.leader != preferred else { continue }
                let partition = TopicIDPartition(topicID: id, partition: index)
                if self.isMisplaced(state, preference) {
                    pinned.append(partition)
                } else {
                    displaced[preferred, default: []].append(partition)
                }
            }
        }
        guard self.elect(pinned.sorted(), &draft) else { return false }
        for broker in displaced.keys.sorted() {
            let partitions = displaced[broker, default: []].sorted()
            let tolerated = preferredCounts[broker, default: 0] * self.configuration.leaderImbalancePercentage
            guard partitions.count * 100 > tolerated else { continue }
            guard self.elect(partitions, &draft) else { return false }
        }
        return true
    }

    /// Moves leaders out of drained zones and, if `auto.leader.rebalance.enable` is set, into the preferred zones of
    /// their topics.
    ///
    /// - Returns: false if there are more than one tick can elect.
    func relocateLeaders(_ draft: inout RecordDraft) -> Bool {
        let drainedZones = self.image.drainedZones
        let mayBalance = self.configuration.isLeaderBalancingEnabled
        var partitions: [TopicIDPartition] = []
        self.image.topics.forEach { id, topic in
            let preference = self.image.leaderPreference(ofTopic: topic.name)
            guard !preference.isNeutral else { return }
            for (index, state) in zip(topic.partitionIndexes, topic.partitions) where state.hasLeader {
                let isInDrainedZone = self.image.brokers[state.leader]?.rack.map { drainedZones.contains($0) } ?? false
                guard isInDrainedZone || mayBalance, self.isMisplaced(state, preference) else { continue }
                partitions.append(TopicIDPartition(topicID: id, partition: index))
            }
        }
        return self.elect(partitions.sorted(), &draft)
    }

    /// Whether another replica with a better rank could lead.
    private func isMisplaced(_ state: PartitionState, _ preference: LeaderPreference) -> Bool {
        guard !preference.isNeutral, state.hasLeader else { return false }
        let rank = preference.rank(of: state.leader, in: self.image.brokers)
        return state.isr.contains {
            preference.rank(of: $0, in: self.image.brokers) < rank && self.image.isActive($0)
        }
    }

    /// Runs preferred elections.
    ///
    /// - Returns: false if there are more than one tick can elect.
    private func elect(_ partitions: [TopicIDPartition], _ draft: inout RecordDraft) -> Bool {
        for partition in partitions {
            guard draft.records.count < Self.electionsMax else { return false }
            guard var change = draft.change(of: partition, eligibility: draft.eligibility, policy: self.policy)
            else { continue }
            change.election = .preferred
            if let record = change.record() { draft.append(.partitionChange(record)) }
        }
        return true
    }
}
