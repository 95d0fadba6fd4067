import Core

/// The assignor of share groups. The same input gives the same result.
///
/// Every partition goes to the same number of members: the smallest one that leaves no member without a partition. The
/// numbers of partitions of two members differ by at most 1, and members keep the partitions that they have if these
/// rules allow it. If the subscriptions differ, the rules apply to each topic and its subscribers.
package enum SimpleAssignment {
    /// The value of `group.share.assignors`.
    package static let name = "simple"

    /// Assigns those of `partitions` whose topic has a subscriber.
    ///
    /// - Returns: the assignment of each member, in the order of `members`.
    package static func assign(_ partitions: PartitionsByTopic, to members: [Assignor.Member]) -> [PartitionsByTopic] {
        guard let first = members.first else { return [] }
        var assigned = [[TopicIDPartition]](repeating: [], count: members.count)
        if members.allSatisfy({ $0.topics == first.topics }) {
            assigned = Seating(partitions.list(of: first.topics), previous: members.map(\.previous.all)).assigned
        } else {
            var subscribers: [TopicID: [Int]] = [:]
            for (index, member) in members.enumerated() {
                for topic in member.topics { subscribers[topic, default: []].append(index) }
            }
            for (topic, indexes) in subscribers.sorted(by: { $0.key < $1.key }) {
                // The members that have least so far come first, and so get the partitions that do not divide evenly.
                let indexes = indexes.sorted { (assigned[$0].count, $0) < (assigned[$1].count, $1) }
                let seating = Seating(
                    partitions.list(of: [topic]), previous: indexes.map { members[$0].previous.list(of: [topic]) })
                for (index, part) in zip(indexes, seating.assigned) { assigned[index] += part }
            }
        }
        return assigned.map { PartitionsByTopic($0) }
    }
}

/// Distributes partitions among members that all may read each of them. A partition has a seat for each of its members.
private struct Seating {
    /// The partitions of each member.
    private(set) var assigned: [[TopicIDPartition]]
    private var freeSeats: [TopicIDPartition: Int] = [:]
    /// The number of partitions that every member gets. It is 1 if partitions have several seats.
    private var least = 0

    /// - Parameter previous: the partitions that each member had, without duplicates. There is at least one member.
    init(_ partitions: [TopicIDPartition], previous: [[TopicIDPartition]]) {
        self.assigned = previous.map { _ in [] }
        guard !partitions.isEmpty else { return }
        let seatCount = (previous.count + partitions.count - 1) / partitions.count
        for partition in partitions { self.freeSeats[partition] = seatCount }
        self.least = seatCount * partitions.count / previous.count
        self.keep(previous, extraCount: seatCount * partitions.count % previous.count)
        self.fill(partitions, areShared: seatCount > 1)
    }

    /// Lets members keep `least` of their partitions, and then `extraCount` members one more.
    private mutating func keep(_ previous: [[TopicIDPartition]], extraCount: Int) {
        var rest = previous.map { $0[...] }
        for member in rest.indices {
            while self.assigned[member].count < self.least, self.seat(member, atOneOf: &rest[member]) {}
        }
        var extraCount = extraCount
        for member in rest.indices where extraCount > 0 {
            if self.seat(member, atOneOf: &rest[member]) { extraCount -= 1 }
        }
    }

    /// Gives a member the first of `candidates` that has a free seat, and removes the candidates up to that one.
    private mutating func seat(_ member: Int, atOneOf candidates: inout ArraySlice<TopicIDPartition>) -> Bool {
        while let partition = candidates.popFirst() {
            guard let free = self.freeSeats[partition], free > 0 else { continue }
            self.freeSeats[partition] = free - 1
            self.assigned[member].append(partition)
            return true
        }
        return false
    }

    /// Gives the free seats to the members with fewer than `least` partitions, and the rest to one member each.
    private mutating func fill(_ partitions: [TopicIDPartition], areShared: Bool) {
        var seats = partitions.flatMap { repeatElement($0, count: self.freeSeats[$0] ?? 0) }[...]
        for member in self.assigned.indices {
            while self.assigned[member].count < self.least, let seat = seats.popFirst() {
                self.assigned[member].append(seat)
            }
        }
        var candidates = Array(self.assigned.indices.filter { self.assigned[$0].count == self.least }.reversed())
        for seat in seats {
            // There are fewer such seats than partitions, so more candidates are left than one partition has members.
            guard let place = candidates.lastIndex(where: { !areShared || self.assigned[$0] != [seat] }) else {
                preconditionFailure("every member that could take another partition has this one")
            }
            self.assigned[candidates.remove(at: place)].append(seat)
        }
    }
}
