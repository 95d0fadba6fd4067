package import Core
import Metadata

/// New replicas for a partition, the preferred leader first.
package struct Reassignment: Equatable, Sendable {
    package var partition: TopicPartition
    /// Nil cancels the running reassignment.
    package var replicas: [NodeID]?

    package init(_ partition: TopicPartition, to replicas: [NodeID]?) {
        self.partition = partition
        self.replicas = replicas
    }
}

/// The part of a plan that has not started. It releases one change of a partition at a time, and a few moves into each
/// broker, so that a plan is made once for many moves.
struct MoveQueue: Sendable {
    /// The maximum number of replicas that one broker copies at a time.
    static let movesPerBrokerMax = 4
    /// The maximum number of partitions in a request, so that clients learn of new leaders bit by bit.
    static let batchMax = 500

    /// The moves into each broker. The next one is the last.
    private var lanes: [NodeID: [Move]] = [:]
    private var leaderChanges: [Move] = []
    /// What waits for the next change of its partition.
    private var parked: [TopicIDPartition: [Entry]] = [:]
    /// The moves off unregistered brokers. They go together, because an assignment may not contain such a broker.
    private var offUnregistered: [TopicIDPartition: [Move]] = [:]
    /// The number of moves, and their bytes.
    private(set) var count = 0
    private(set) var bytes = 0.0

    private enum Entry {
        case move(Move)
        case leaderChange(Move)
    }

    struct Start {
        let id: TopicIDPartition
        let reassignment: Reassignment
        /// The epoch of the partition before the change.
        let epoch: PartitionEpoch
        /// Nil for a leader change or a cancellation.
        let move: Move?
    }

    init() {}

    init(_ plan: BalancePlan, _ image: MetadataImage) {
        for move in plan.moves.reversed() {
            self.lanes[move.to, default: []].append(move)
            if image.brokers[move.from] == nil { self.offUnregistered[move.id, default: []].append(move) }
            self.bytes += Double(move.bytes)
        }
        self.count = plan.moves.count
        self.leaderChanges = plan.leaderChanges.reversed()
    }

    /// Releases what waits for partitions that have changed and are not being reassigned.
    mutating func follow(_ publication: MetadataPublication) {
        guard !self.parked.isEmpty else { return }
        for id in publication.delta.changedPartitions.filter({ self.parked[$0] != nil }).sorted()
        where publication.image.partition(id)?.isReassigning == false {
            for entry in self.parked.removeValue(forKey: id) ?? [] {
                switch entry {
                case .move(let move): self.lanes[move.to, default: []].append(move)
                case .leaderChange(let move): self.leaderChanges.append(move)
                }
            }
        }
    }

    /// Removes what can start now. Leader changes go first. Entries that no longer fit the metadata are dropped.
    mutating func take(_ image: MetadataImage, running: RunningMoves) -> [Start] {
        var starts: [Start] = []
        while starts.count < Self.batchMax, let change = self.leaderChanges.popLast() {
            guard let state = image.partition(change.id), state.replicas.first != change.to else { continue }
            guard !state.isReassigning, state.isr.contains(change.to),
                state.replicas.allSatisfy({ image.brokers[$0] != nil })
            else {
                self.parked[change.id, default: []].append(.leaderChange(change))
                continue
            }
            let replicas = [change.to] + state.replicas.filter { $0 != change.to }
            starts.append(
                Start(
                    id: change.id, reassignment: Reassignment(change.partition, to: replicas),
                    epoch: state.partitionEpoch, move: nil))
        }
        guard starts.isEmpty else { return starts }
        var claimed: Set<TopicIDPartition> = []
        let brokers = self.lanes.keys.sorted()
        // The brokers take turns, because they may want the same partitions.
        for turn in 0..<Self.movesPerBrokerMax {
            for broker in brokers where running.count(into: broker) <= turn && starts.count < Self.batchMax {
                guard let start = self.next(into: broker, image, claimed) else { continue }
                claimed.insert(start.id)
                starts.append(start)
            }
        }
        return starts
    }

    private mutating func next(into broker: NodeID, _ image: MetadataImage, _ claimed: Set<TopicIDPartition>) -> Start?
    {
        while let move = self.lanes[broker]?.popLast() {
            let state = image.partition(move.id)
            if claimed.contains(move.id) || state?.isReassigning == true {
                self.parked[move.id, default: []].append(.move(move))
                continue
            }
            precondition(self.count > 0, "a move has left the queue twice")
            self.count -= 1
            self.bytes -= Double(move.bytes)
            guard let state, Self.fits(move, state, image) else { continue }
            var replicas = state.replicas
            if move.reason == .growth { replicas.insert(move.to, at: move.leads ? 0 : replicas.count) }
            for each in [move] + (self.offUnregistered[move.id] ?? []) where !replicas.contains(each.to) {
                replicas = replicas.map { $0 == each.from ? each.to : $0 }
            }
            guard replicas.allSatisfy({ image.brokers[$0] != nil }) else { continue }
            return Start(
                id: move.id, reassignment: Reassignment(move.partition, to: replicas), epoch: state.partitionEpoch,
                move: move)
        }
        return nil
    }

    /// An operator may have reassigned the partition since the plan was made.
    private static func fits(_ move: Move, _ state: PartitionState, _ image: MetadataImage) -> Bool {
        guard state.hasLeader, state.replicas.contains(move.from), !state.replicas.contains(move.to) else {
            return false
        }
        if move.reason == .growth {
            return state.replicas.count < DefaultReplication.factor && image.mayGainReplicas(topic: move.topic)
        }
        let zones = state.replicas.map { image.brokers[$0]?.rack }
        let (from, to) = (image.brokers[move.from]?.rack, image.brokers[move.to]?.rack)
        return move.reason.isDeparture || from == to || zones.count { $0 == from } > zones.count { $0 == to }
    }
}

extension MoveQueue.Start {
    /// Nil if the partition is not being reassigned, or if the cancellation would delete an added replica that is in sync
    /// or eligible while an earlier one is out of sync.
    init?(cancelling name: TopicPartition, in image: MetadataImage) {
        guard let topic = image.topic(named: name.topic), let state = topic[name.partition], state.isReassigning else {
            return nil
        }
        let isNeeded = (state.isr + state.eligibleLeaders).contains(where: state.addingReplicas.contains)
        let isComplete = state.replicas.allSatisfy { state.addingReplicas.contains($0) || state.isr.contains($0) }
        guard !isNeeded || isComplete else { return nil }
        self.init(
            id: TopicIDPartition(topicID: topic.id, partition: name.partition),
            reassignment: Reassignment(name, to: nil), epoch: state.partitionEpoch, move: nil)
    }
}
