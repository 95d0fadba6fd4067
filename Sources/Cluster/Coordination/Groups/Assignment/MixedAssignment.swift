import Core

/// The uniform assignment for members with different subscriptions. Members keep their partitions where possible,
/// unassigned partitions go to the least loaded subscriber, and then partitions move until no single move improves the
/// balance.
struct MixedAssignment {
    private let members: [Assignor.Member]
    private let topics: [TopicID]
    private var subscribers: [TopicID: [Int]] = [:]
    /// The owner of each partition, as an index of a member; nil if the partition is unassigned.
    private var owners: [TopicID: [Int?]] = [:]
    /// The number of partitions of each member.
    private var loads: [Int]

    /// The maximum number of balancing passes over all topics. Each pass improves the balance; further passes cost more
    /// than they gain.
    private static let passCountMax = 16

    init(_ members: [Assignor.Member], partitionCounts: [TopicID: Int]) {
        self.members = members
        self.loads = Array(repeating: 0, count: members.count)
        for (index, member) in members.enumerated() {
            for topic in member.topics { self.subscribers[topic, default: []].append(index) }
        }
        // Topics with few subscribers first, because they leave the least choice.
        let subscribers = self.subscribers
        self.topics = subscribers.keys.sorted {
            (subscribers[$0]?.count ?? 0, $0) < (subscribers[$1]?.count ?? 0, $1)
        }
        for topic in self.topics { self.owners[topic] = Array(repeating: nil, count: partitionCounts[topic] ?? 0) }
    }

    consuming func assign() -> [PartitionsByTopic] {
        self.keepPrevious()
        for topic in self.topics { self.assignFree(topic) }
        for _ in 0..<Self.passCountMax {
            var hasMoved = false
            for topic in self.topics where self.balance(topic) { hasMoved = true }
            if !hasMoved { break }
        }
        var result = Array(repeating: PartitionsByTopic(), count: self.members.count)
        for (topic, owners) in self.owners {
            var partitions: [Int: [PartitionIndex]] = [:]
            for (partition, owner) in owners.enumerated() {
                guard let owner else { continue }
                partitions[owner, default: []].append(PartitionIndex(rawValue: Int32(clamping: partition)))
            }
            for (owner, partitions) in partitions { result[owner][topic] = partitions }
        }
        return result
    }

    private mutating func keepPrevious() {
        for (index, member) in self.members.enumerated() {
            for topic in member.topics {
                guard var owners = self.owners.removeValue(forKey: topic) else { continue }
                for partition in member.previous[topic] {
                    let position = Int(partition.rawValue)
                    guard owners.indices.contains(position), owners[position] == nil else { continue }
                    owners[position] = index
                    self.loads[index] += 1
                }
                self.owners[topic] = owners
            }
        }
    }

    /// Assigns the unassigned partitions of a topic, each to its least loaded subscriber.
    private mutating func assignFree(_ topic: TopicID) {
        guard var owners = self.owners.removeValue(forKey: topic) else { return }
        let free = owners.indices.filter { owners[$0] == nil }
        if !free.isEmpty {
            var queue = LoadQueue(self.subscribers[topic] ?? [], loads: self.loads)
            for position in free {
                guard let member = queue.takeLeastLoaded() else { break }
                owners[position] = member
                self.loads[member] += 1
            }
        }
        self.owners[topic] = owners
    }

    /// Moves partitions of a topic from its most loaded owners to its least loaded subscribers.
    ///
    /// - Returns: false if no move improved the balance.
    private mutating func balance(_ topic: TopicID) -> Bool {
        guard var owners = self.owners.removeValue(forKey: topic) else { return false }
        defer { self.owners[topic] = owners }
        var partitions: [Int: [Int]] = [:]
        for (position, owner) in owners.enumerated() {
            if let owner { partitions[owner, default: []].append(position) }
        }
        let loads = self.loads
        let givers = partitions.keys.sorted { (-loads[$0], $0) < (-loads[$1], $1) }
        var queue = LoadQueue(self.subscribers[topic] ?? [], loads: loads)
        var hasMoved = false
        for giver in givers {
            while let position = partitions[giver]?.popLast() {
                guard let least = queue.leastLoad, self.loads[giver] > least + 1,
                    let taker = queue.takeLeastLoaded()
                else { break }
                owners[position] = taker
                self.loads[taker] += 1
                self.loads[giver] -= 1
                hasMoved = true
            }
        }
        return hasMoved
    }
}

/// A heap of members with the least loaded first; members with equal load are in their original order. Taking a member
/// increases its load by one.
private struct LoadQueue {
    private var heap: [(load: Int, member: Int)]

    init(_ members: [Int], loads: [Int]) {
        // A sorted array is a heap.
        self.heap = members.map { (loads[$0], $0) }.sorted { $0 < $1 }
    }

    var leastLoad: Int? { self.heap.first?.load }

    mutating func takeLeastLoaded() -> Int? {
        guard let first = self.heap.first else { return nil }
        self.heap[0].load += 1
        var position = 0
        while true {
            var smallest = position
            for child in [2 * position + 1, 2 * position + 2] where child < self.heap.count {
                if self.heap[child] < self.heap[smallest] { smallest = child }
            }
            guard smallest != position else { return first.member }
            self.heap.swapAt(position, smallest)
            position = smallest
        }
    }
}
