// The goals that count replicas: the share of each zone in goal 2, goal 4, and the second half of goal 5.
extension Layout {
    /// One pass of the goals that wait while a broker is down, except for the leaders.
    ///
    /// - Parameter letsRest: whether goals that do not depend on sizes leave resting replicas alone, too.
    func even(letsRest: Bool) {
        let zones = self.openBrokers.indices.filter { !self.openBrokers[$0].isEmpty }
        // One replica on each broker is even.
        let topics = self.topics.indices.filter { self.topics[$0].count > 1 }
        if zones.count > 1 {
            for topic in topics { self.shareAmongZones(topic, zones, letsRest: letsRest) }
            self.shareAmongZones(zones, letsRest: letsRest)
        }
        let groups = zones.filter { self.openBrokers[$0].count > 1 }
        for topic in topics {
            for zone in groups { self.evenReplicas(of: topic, in: zone, letsRest: letsRest) }
        }
        guard !groups.isEmpty else { return }
        var replicas: [[Int]] = self.openBrokers.map { _ in [] }
        for replica in self.replicas.indices { replicas[self.zone(of: replica)].append(replica) }
        for zone in groups {
            let free = replicas[zone].filter { self.isFree($0, letsRest: true) }
            self.evenDisks(of: self.openBrokers[zone], with: free)
            self.evenTotals(
                of: self.openBrokers[zone], with: replicas[zone].filter { self.isFree($0, letsRest: letsRest) })
        }
    }

    /// Fills zones that lack replicas of a topic. A move must make both the zones and the brokers more even, so a small
    /// zone gets no more for each broker than the others have, and what `ReplicaPlacer` has placed stays.
    private func shareAmongZones(_ topic: Int, _ zones: [Int], letsRest: Bool) {
        guard Self.range(of: zones.map { self.count(ofTopic: topic, inZone: $0) }) > 1 else { return }
        var leveling = Leveling(self, among: zones.flatMap { self.openBrokers[$0] }) {
            self.count(ofTopic: topic, on: $0)
        }
        guard leveling.range > 1 else { return }
        leveling.offer(self.mixed(self.replicas(ofTopic: topic).filter { self.isFree($0, letsRest: letsRest) }))
        leveling.run(.zoneShare) { source, target in
            self.count(ofTopic: topic, inZone: self.brokers[source].zone)
                > self.count(ofTopic: topic, inZone: self.brokers[target].zone) + 1
        } allows: { _, _ in
            true
        }
    }

    /// The same for all replicas, because small topics are even wherever they are.
    private func shareAmongZones(_ zones: [Int], letsRest: Bool) {
        var leveling = Leveling(self, among: zones.flatMap { self.openBrokers[$0] }) { self.brokers[$0].replicaCount }
        guard Self.range(of: zones.map { self.zoneTotals[$0] }) > 1, leveling.exceedsTolerance else { return }
        leveling.offer(self.mixed(self.replicas.indices.filter { self.isFree($0, letsRest: letsRest) }))
        leveling.run(.zoneShare) { source, target in
            self.zoneTotals[self.brokers[source].zone] > self.zoneTotals[self.brokers[target].zone] + 1
        } allows: { replica, target in
            let topic = self.partition(of: replica).topic
            return self.keepsTopicEven(replica, movingTo: target)
                && self.count(ofTopic: topic, inZone: self.zone(of: replica))
                    > self.count(ofTopic: topic, inZone: self.brokers[target].zone)
        }
    }

    /// Goal 4.
    private func evenReplicas(of topic: Int, in zone: Int, letsRest: Bool) {
        guard self.count(ofTopic: topic, inZone: zone) > 1 else { return }
        var leveling = Leveling(self, among: self.openBrokers[zone]) { self.count(ofTopic: topic, on: $0) }
        guard leveling.range > 1 else { return }
        let free = self.replicas(ofTopic: topic).filter {
            self.zone(of: $0) == zone && self.isFree($0, letsRest: letsRest)
        }
        leveling.offer(self.cheapestFirst(free))
        leveling.run(.topicReplicas) { _, _ in
            true
        } allows: { _, _ in
            true
        }
    }

    /// Evens out the numbers of all replicas in a zone with those that leave the disks even.
    private func evenTotals(of group: [Int], with free: [Int]) {
        var leveling = Leveling(self, among: group) { self.brokers[$0].replicaCount }
        guard leveling.range > 1, leveling.exceedsTolerance else { return }
        let band = self.band(of: group)
        leveling.offer(self.cheapestFirst(free))
        leveling.run(.replicaCount) { _, _ in
            true
        } allows: { replica, target in
            let bytes = self.partition(of: replica).bytes
            let staysInBand =
                self.brokers[self.replicas[replica].broker].bytes - bytes >= band.mean - band.slack
                && self.brokers[target].bytes + bytes <= band.mean + band.slack
            return (bytes <= Self.negligibleBytes || staysInBand) && self.keepsTopicEven(replica, movingTo: target)
        }
    }

    func keepsTopicEven(_ replica: Int, movingTo target: Int) -> Bool {
        let topic = self.partition(of: replica).topic
        return self.count(ofTopic: topic, on: self.replicas[replica].broker) > self.count(ofTopic: topic, on: target)
    }

    /// Replicas that move anyway, then the others by size. Among those of about the same size, partitions without
    /// other moves come first, because the moves of one partition cannot run at the same time.
    private func cheapestFirst(_ replicas: [Int]) -> [Int] {
        let keyed = replicas.map { replica -> (UInt64, Int, Int) in
            let partition = self.partition(of: replica)
            // The exponent and three bits: sizes within about a tenth are equal.
            let size = self.hasMoved(replica) ? 0 : max(partition.bytes, Self.negligibleBytes).bitPattern >> 49
            return (size, partition.replicas.count(where: self.hasMoved), replica)
        }
        return keyed.sorted(by: <).map(\.2)
    }

    /// Replicas in an order that does not depend on their sizes, because no goal evens out the bytes of zones, and in
    /// which the brokers offer different partitions first.
    private func mixed(_ replicas: [Int]) -> [Int] {
        let keyed = replicas.map { replica -> (Int, Int, Int) in
            let share = (self.replicas[replica].partition + self.zone(of: replica)) % self.zoneTotals.count
            return (self.hasMoved(replica) ? 0 : 1, share, replica)
        }
        return keyed.sorted(by: <).map(\.2)
    }

    fileprivate static func range(of counts: [Int]) -> Int { (counts.max() ?? 0) - (counts.min() ?? 0) }
}

/// Moves replicas from the brokers with the highest count to those with the lowest, while they differ by two or more.
private struct Leveling {
    private struct Member {
        let broker: Int
        var count: Int
        /// The replicas that it can give, the best first.
        var offers: [Int] = []
    }

    private let layout: Layout
    private var members: [Member]
    /// For each pair of members, the first offer of one that the other has not declined. Each is looked at once.
    private var cursors: [Int: Int] = [:]

    init(_ layout: Layout, among brokers: [Int], count: (Int) -> Int) {
        self.layout = layout
        self.members = brokers.map { Member(broker: $0, count: count($0)) }
    }

    var range: Int { Layout.range(of: self.members.map(\.count)) }

    /// Whether a count is more than a tenth from the mean.
    var exceedsTolerance: Bool {
        let sum = self.members.reduce(0) { $0 + $1.count }
        return self.members.contains { abs($0.count * self.members.count - sum) * 10 > sum }
    }

    /// - Parameter replicas: the best first.
    mutating func offer(_ replicas: [Int]) {
        let positions = Dictionary(uniqueKeysWithValues: self.members.enumerated().map { ($1.broker, $0) })
        for replica in replicas {
            if let position = positions[self.layout.replicas[replica].broker] {
                self.members[position].offers.append(replica)
            }
        }
    }

    /// - Parameters:
    ///   - pairs: whether one broker may give to another.
    ///   - allows: whether a replica may move to a broker, beyond goals 1 to 3.
    mutating func run(_ reason: Move.Reason, pairs: (Int, Int) -> Bool, allows: (Int, Int) -> Bool) {
        var order = self.members.indices.sorted { self.rank($0) < self.rank($1) }
        while let (source, target) = self.moveOne(order, reason, pairs, allows) {
            self.members[source].count -= 1
            self.members[target].count += 1
            order.removeAll { $0 == source || $0 == target }
            for member in [source, target] {
                let rank = self.rank(member)
                order.insert(member, at: order.firstIndex { rank < self.rank($0) } ?? order.count)
            }
        }
    }

    private func rank(_ member: Int) -> (Int, Int, Int) {
        (self.members[member].count, self.layout.brokers[self.members[member].broker].replicaCount, member)
    }

    private mutating func moveOne(
        _ order: [Int], _ reason: Move.Reason, _ pairs: (Int, Int) -> Bool, _ allows: (Int, Int) -> Bool
    ) -> (source: Int, target: Int)? {
        for source in order.reversed() {
            let giver = self.members[source]
            for target in order {
                guard giver.count > self.members[target].count + 1 else { break }
                let taker = self.members[target].broker
                let pair = source * self.members.count + target
                let start = self.cursors[pair] ?? 0
                guard start < giver.offers.count, pairs(giver.broker, taker) else { continue }
                let found = giver.offers[start...].firstIndex { replica in
                    self.layout.replicas[replica].broker == giver.broker && self.layout.may(replica, moveTo: taker)
                        && allows(replica, taker)
                }
                self.cursors[pair] = found ?? giver.offers.count
                guard let found else { continue }
                self.layout.move(giver.offers[found], to: taker, reason)
                return (source, target)
            }
        }
        return nil
    }
}
