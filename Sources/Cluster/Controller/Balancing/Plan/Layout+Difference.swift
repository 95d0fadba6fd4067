import Core

extension Layout {
    /// Adds what has changed since the start to a plan.
    ///
    /// - Parameter electsAll: false elects only the successors of leaders that leave.
    func write(into plan: inout BalancePlan, electsAll: Bool) {
        for partition in self.partitions where !partition.isFixed {
            let id = TopicIDPartition(
                topicID: self.load.topics[partition.topic].id, partition: self.name(of: partition).partition)
            var order = partition.replicas.map { self.replicas[$0].origin }
            let before = self.preferred(in: order, partition)
            func move(_ from: Int, _ to: Int, bytes: Int64, _ reason: Move.Reason) -> Move {
                Move(
                    id: id, topic: self.load.topics[partition.topic].name, from: self.brokers[from].id,
                    to: self.brokers[to].id, bytes: bytes, reason: self.brokers[from].departure ?? reason)
            }
            let state = self.source(of: partition)
            if partition.replicas.contains(where: self.hasMoved) {
                let zones = Set(order.filter { self.brokers[$0].state.isRegistered }.map { self.brokers[$0].zone })
                if Set(partition.replicas.map { self.zone(of: $0) }).count < zones.count {
                    plan.narrowed.append(self.name(of: partition))
                }
                for (position, replica) in self.replacements(in: partition) {
                    let arrival = self.replicas[replica]
                    plan.moves.append(move(order[position], arrival.broker, bytes: state.bytes, arrival.reason))
                    order[position] = arrival.broker
                }
            }
            let planned = self.preferredLeader(of: partition)
            if self.preferred(in: order, partition) != planned {
                plan.leaderChanges.append(move(before, planned, bytes: 0, .leaders))
            } else if planned == before, state.leader != self.brokers[planned].id {
                let isWanted = electsAll || self.load.broker(state.leader)?.isDecommissioned == true
                let broker = self.brokers[planned]
                if isWanted, broker.state.isUp, broker.departure == nil, state.isr.contains(broker.id) {
                    plan.elections.append(id)
                }
            }
        }
        // Large replicas go first, so that the small ones fill the end. The sort is stable.
        plan.moves.sort { ($0.reason.rawValue, $1.bytes) < ($1.reason.rawValue, $0.bytes) }
    }

    private func preferred(in order: [Int], _ partition: Partition) -> Int {
        order.min { self.rank(of: $0, for: partition) < self.rank(of: $1, for: partition) } ?? order[0]
    }

    /// Pairs the position of each broker that has lost the partition with a replica on a broker that has gained it.
    /// Pairs stay within a zone where possible, so that no order of the moves crowds a zone.
    private func replacements(in partition: Partition) -> [(position: Int, replica: Int)] {
        var lost = partition.replicas.filter { !self.holds(self.replicas[$0].origin, partition) }
        var gained = partition.replicas.filter { !self.held(self.replicas[$0].broker, partition) }
        var pairs: [(position: Int, replica: Int)] = []
        func pair(where fits: (_ old: Int, _ new: Int) -> Bool) {
            for old in lost {
                guard let new = gained.first(where: { fits(old, $0) }) else { continue }
                pairs.append((old - partition.replicas.lowerBound, new))
                lost.removeAll { $0 == old }
                gained.removeAll { $0 == new }
            }
        }
        pair { self.brokers[self.replicas[$0].origin].zone == self.zone(of: $1) }
        pair { $0 == $1 }
        pair { _, _ in true }
        return pairs
    }
}
