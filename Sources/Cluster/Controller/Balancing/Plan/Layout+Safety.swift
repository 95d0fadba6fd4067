import Core

// Goals 1 to 3.
extension Layout {
    /// Goal 1: moves the replicas off decommissioned and dead brokers. Returns why some cannot leave.
    func evacuate() -> [Obstacle] {
        guard self.brokers.contains(where: { $0.departure != nil && $0.replicaCount > 0 }) else { return [] }
        self.handOverLeadership()
        let leaving = self.replicas.indices
            .filter { self.brokers[self.replicas[$0].broker].departure != nil }
            // Large replicas come first, so that the small ones can even out what they leave uneven.
            .sorted { (self.partition(of: $1).bytes, $0) < (self.partition(of: $0).bytes, $1) }
        var stranded: [[Int: (cause: Obstacle.Cause, count: Int, example: Int)]] = self.brokers.map { _ in [:] }
        for replica in leaving {
            guard let cause = self.evacuate(replica) else { continue }
            stranded[self.replicas[replica].broker][cause.rawValue, default: (cause, 0, replica)].count += 1
        }
        var obstacles: [Obstacle] = []
        for (broker, causes) in zip(self.brokers, stranded) {
            for (_, entry) in causes.sorted(by: { $0.key < $1.key }) {
                let example = self.name(of: self.partition(of: entry.example))
                obstacles.append(.stranded(on: broker.id, entry.cause, count: entry.count, example: example))
            }
        }
        return obstacles
    }

    /// Returns why the replica cannot leave; nil if it has moved or will after the running reassignment.
    private func evacuate(_ replica: Int) -> Obstacle.Cause? {
        let partition = self.partition(of: replica)
        let others = self.otherBrokers(than: partition)
        guard others.contains(where: { self.suits($0, topic: partition.topic) }) else {
            return others.isEmpty ? .tooFewBrokers : .noObjectStore
        }
        if self.source(of: partition).isReassigning { return nil }
        let kept = self.replicas[partition.replicas].map(\.broker).filter { self.brokers[$0].departure == nil }
        guard kept.allSatisfy({ self.suits($0, topic: partition.topic) }) else { return .noObjectStore }
        let leader = self.source(of: partition).leader
        if partition.isFixed { return self.load.broker(leader)?.isUp == true ? .destinationsDown : .noLeader }
        let open = self.destinations(for: partition, among: others)
        guard let target = self.best(of: open, for: replica, margin: 0) else {
            return open.isEmpty ? .destinationsDown : .destinationsFull
        }
        self.move(replica, to: target, self.brokers[self.replicas[replica].broker].departure ?? .decommission)
        return nil
    }

    /// The brokers that stay in the cluster and have no replica of a partition.
    func otherBrokers(than partition: Partition) -> [Int] {
        self.brokers.indices.filter {
            self.brokers[$0].departure == nil && self.brokers[$0].state.isRegistered && !self.holds($0, partition)
        }
    }

    /// Those of `others` that can take a replica now, in the zones that have the fewest of the partition.
    func destinations(for partition: Partition, among others: [Int]) -> [Int] {
        let staying = others.filter { self.suits($0, topic: partition.topic) }
        let occupancies = staying.map { self.occupancy(ofZone: self.brokers[$0].zone, by: partition) }
        let least = occupancies.min()
        // A broker that restarts is waited for, rather than putting two replicas into one zone.
        return zip(staying, occupancies).filter { $1 == least && self.brokers[$0].isOpen }.map(\.0)
    }

    /// The broker with room for a replica that is in its zone if possible, and has the least of its topic.
    func best(of candidates: [Int], for replica: Int, margin: Double) -> Int? {
        let partition = self.partition(of: replica)
        let zone = self.zone(of: replica)
        var best: (rank: (Int, Int, Double, Int), broker: Int)?
        for broker in candidates
        where self.suits(broker, topic: partition.topic) && self.hasRoom(broker, for: partition, margin: margin) {
            let rank = (
                self.brokers[broker].zone == zone ? 0 : 1, self.count(ofTopic: partition.topic, on: broker),
                partition.bytes > Self.negligibleBytes ? self.brokers[broker].bytes : 0,
                self.brokers[broker].replicaCount
            )
            if best.map({ rank < $0.rank }) ?? true { best = (rank, broker) }
        }
        return best?.broker
    }

    /// Goal 2: moves replicas out of zones that have two more of a partition than another zone with a free broker.
    func spreadOverZones() {
        let zones = self.openBrokers.indices.filter { !self.openBrokers[$0].isEmpty }
        guard self.zoneTotals.count > 1 else { return }
        for partition in self.partitions where !partition.isFixed {
            for _ in partition.replicas {
                guard self.spreadOne(of: partition, zones: zones) else { break }
            }
        }
    }

    private func spreadOne(of partition: Partition, zones: [Int]) -> Bool {
        var crowded: (rank: (Int, Int, Int), replica: Int)?
        for replica in partition.replicas {
            let broker = self.replicas[replica].broker
            let occupancy = self.occupancy(ofZone: self.brokers[broker].zone, by: partition)
            guard occupancy > 1, self.brokers[broker].departure == nil else { continue }
            let rank = (occupancy, self.count(ofTopic: partition.topic, on: broker), self.brokers[broker].replicaCount)
            if crowded.map({ rank > $0.rank }) ?? true { crowded = (rank, replica) }
        }
        guard let crowded else { return false }
        for occupancy in 0..<crowded.rank.0 - 1 {
            let candidates = zones.filter { self.occupancy(ofZone: $0, by: partition) == occupancy }
                .flatMap { self.openBrokers[$0] }.filter { !self.holds($0, partition) }
            guard let target = self.best(of: candidates, for: crowded.replica, margin: 0) else { continue }
            self.move(crowded.replica, to: target, .zoneSpread)
            return true
        }
        return false
    }

    /// Goal 3: moves replicas off brokers above the disk limit, until they are below it by the margin.
    func relieveDisks() {
        let open = self.openBrokers.flatMap(\.self)
        var held: [Int: [Int]] = [:]
        for broker in self.brokers.indices where self.diskPercent(of: broker, isFinal: true) > self.diskPercentMax {
            held[broker] = []
        }
        guard !held.isEmpty else { return }
        for replica in self.replicas.indices {
            let partition = self.partition(of: replica)
            if !partition.isFixed, partition.bytes > Self.negligibleBytes {
                held[self.replicas[replica].broker]?.append(replica)
            }
        }
        for (broker, replicas) in held.sorted(by: { $0.key < $1.key }) where self.brokers[broker].departure == nil {
            let targets = open.filter {
                self.diskPercent(of: $0, isFinal: false) < self.diskPercentMax - Self.diskMargin
            }
            if !targets.isEmpty { self.relieve(broker, of: replicas, to: targets) }
        }
    }

    /// Takes the largest replicas that are not more than needed, and then the smallest that is enough.
    private func relieve(_ broker: Int, of replicas: [Int], to targets: [Int]) {
        let goal = self.diskPercentMax - Self.diskMargin
        let descending = replicas.sorted { (self.partition(of: $1).bytes, $0) < (self.partition(of: $0).bytes, $1) }
        func move(_ replica: Int) {
            let candidates = targets.filter { self.may(replica, moveTo: $0) }
            guard let target = self.best(of: candidates, for: replica, margin: Self.diskMargin) else { return }
            self.move(replica, to: target, .fullDisk)
        }
        for replica in descending
        where self.diskPercent(of: broker, extra: -self.partition(of: replica).bytes, isFinal: true) >= goal {
            move(replica)
        }
        for replica in descending.reversed() where self.replicas[replica].broker == broker {
            guard self.diskPercent(of: broker, isFinal: true) > self.diskPercentMax else { return }
            move(replica)
        }
    }

    /// The brokers that stay too full for new replicas.
    var fullDisks: [Obstacle] {
        self.brokers.indices.filter { self.brokers[$0].isOpen }.compactMap { broker in
            let percent = self.diskPercent(of: broker, isFinal: true)
            guard percent > self.diskPercentMax - Self.diskMargin else { return nil }
            return .fullDisk(self.brokers[broker].id, percent: Int(min(percent, 100).rounded()))
        }
    }
}
