package import Core

/// The staged commits that can be appended, so that each transaction is committed in all its partitions or in none.
///
/// The source writes all records of a transaction before its first marker, and all its markers before the producer's next
/// record. So a current partition has the records of each transaction of which a marker was seen before the round. It also
/// has the marker, if the producer has no open records, or if a later record of the producer was seen before the round.
///
/// A log takes only a prefix of its stage. So a transaction that waits holds up those behind any of its markers.
package struct CommitCut {
    package private(set) var releases: [CommitRelease] = []
    /// The oldest commit that waits because its producer has open records, and their partition.
    package private(set) var doubt: (commit: StagedCommit, openIn: TopicIDPartition)?

    private struct Marker {
        let stage: Int
        let position: Int
        let commit: StagedCommit
    }

    private let stages: [StageReport]
    /// The markers of one transaction each, or of several that cannot be told apart. Those of a producer are adjacent, and
    /// in the order of their commits.
    private var groups: [[Marker]] = []

    /// Kafka's leaders write the markers of one transaction within this time, unless one fails.
    private static let spreadMillisecondsMax: Int64 = 20
    /// Guessed groups of busy producers overlap without end. So a guess holds only this long before a group that waits.
    private static let guessMillisecondsMax: Int64 = 500

    /// - Parameters:
    ///   - stages: those of all partitions, each current or full.
    ///   - earlier: the reports that had arrived before the round began.
    package init(_ stages: [StageReport], earlier: [StageReport]) {
        precondition(stages.allSatisfy { $0.state == .current || $0.state == .full }, "a partition is behind")
        self.stages = stages
        self.groupMarkers()
        let unproven = self.findUnproven(earlier: earlier)
        var counts = self.releasableCounts(without: unproven + self.beyondFullStages())
        let full = stages.indices.filter { stages[$0].state == .full }
        if let oldest = full.min(by: { stages[$0].horizon < stages[$1].horizon }), counts[oldest] == 0 {
            // Only a release can show what follows a full stage. A transaction is split until that is copied too.
            let forced = self.releasableCounts(without: unproven)
            if forced[oldest] > 0 { for index in full { counts[index] = forced[index] } }
        }
        for (stage, count) in zip(stages, counts) where count > 0 {
            self.releases.append(CommitRelease(id: stage.id, lastOffset: stage.commits[count - 1].offset))
        }
    }

    /// Apus gives all markers of a transaction one time, but Kafka does not. So markers stay together unless their epochs,
    /// a long pause or a repeated partition show a second transaction.
    private mutating func groupMarkers() {
        var markers: [Marker] = []
        for (index, stage) in self.stages.enumerated() {
            markers += stage.commits.enumerated().map { Marker(stage: index, position: $0.offset, commit: $0.element) }
        }
        markers.sort { $0.commit.order < $1.commit.order }
        var starts: [Int] = []
        var lastIndexes: [Int: Int] = [:]
        func pause(before index: Int) -> Int64 { markers[index].commit.time - markers[index - 1].commit.time }
        for (index, marker) in markers.enumerated() {
            let repeated = lastIndexes.updateValue(index, forKey: marker.stage)
            guard let start = starts.last, markers[start].commit.producer == marker.commit.producer,
                markers[start].commit.epoch == marker.commit.epoch
            else {
                starts.append(index)
                continue
            }
            if marker.commit.hasOwnEpoch, markers[index - 1].commit.hasOwnEpoch { continue }
            if pause(before: index) > Self.spreadMillisecondsMax {
                starts.append(index)
            } else if let repeated, repeated >= start,
                let longest = (repeated + 1...index).max(by: { pause(before: $0) < pause(before: $1) }),
                pause(before: longest) > 0
            {
                starts.append(longest)
            }
        }
        self.groups = zip(starts, starts.dropFirst() + [markers.count]).map { Array(markers[$0..<$1]) }
    }

    /// The producer's next group.
    private static func successor(of group: Int, in groups: [[Marker]]) -> Int? {
        let next = group + 1
        return next < groups.count && groups[next][0].commit.producer == groups[group][0].commit.producer ? next : nil
    }

    /// The groups of which a current partition may lack a record or a marker.
    private mutating func findUnproven(earlier: [StageReport]) -> [Int] {
        let reports = Dictionary(earlier.map { ($0.id, $0) }) { $1 }
        let before: [StageReport?] = self.stages.map { reports[$0.id] }
        let open = self.openPartitions(in: .current)
        var unproven: [Int] = []
        var hasLaterMarker = false
        for (index, group) in self.groups.enumerated().reversed() {
            if Self.successor(of: index, in: self.groups) == nil { hasLaterMarker = false }
            guard !hasLaterMarker else { continue }
            let last = group[group.count - 1].commit
            let seen = group.filter { $0.commit.offset <= before[$0.stage]?.commits.last?.offset ?? .unknown }
            hasLaterMarker = !seen.isEmpty
            // Only these are sure to belong to the last transaction of the group.
            let closing = seen.filter { last.hasOwnEpoch || $0.commit.time == last.time }
            if closing.isEmpty {
                unproven.append(index)
            } else if let partition = open[last.producer],
                !closing.contains(where: { before[$0.stage]?.openProducers.contains(last.producer) == true })
            {
                unproven.append(index)
                if self.doubt.map({ last.time < $0.commit.time }) ?? true { self.doubt = (last, partition) }
            }
        }
        return unproven
    }

    /// The groups of which a full stage may lack a record or a marker. This trusts the clocks of the source's brokers.
    private func beyondFullStages() -> [Int] {
        guard let horizon = self.stages.filter({ $0.state == .full }).map(\.horizon).min() else { return [] }
        let open = self.openPartitions(in: .full)
        return self.groups.indices.filter { index in
            let last = self.groups[index][self.groups[index].count - 1].commit
            guard open[last.producer] != nil else { return last.time > horizon }
            guard let next = Self.successor(of: index, in: self.groups) else { return true }
            return self.groups[next][0].commit.time > horizon
        }
    }

    private func openPartitions(in state: StageReport.State) -> [ProducerID: TopicIDPartition] {
        var open: [ProducerID: TopicIDPartition] = [:]
        for stage in self.stages where stage.state == state {
            for producer in stage.openProducers { open[producer] = stage.id }
        }
        return open
    }

    /// How many commits each stage can append while these groups wait.
    private func releasableCounts(without waiting: [Int]) -> [Int] {
        let oldest: Timestamp = waiting.map { self.groups[$0][0].commit.time }.min() ?? 0
        var groups: [[Marker]] = []
        var starts: [Int] = []
        for group in self.groups {
            starts.append(groups.count)
            let last = group[group.count - 1].commit
            if last.hasOwnEpoch || oldest - last.time <= Self.guessMillisecondsMax {
                groups.append(group)
            } else {
                groups += Dictionary(grouping: group, by: \.commit.time).sorted { $0.key < $1.key }.map(\.value)
            }
        }
        var owners: [[Int]] = self.stages.map { Array(repeating: 0, count: $0.commits.count) }
        for (index, group) in groups.enumerated() {
            for marker in group { owners[marker.stage][marker.position] = index }
        }
        var counts: [Int] = owners.map(\.count)
        var pending: [Int] = waiting.map { starts[$0] }
        var held: Set<Int> = []
        while let group = pending.popLast() {
            guard held.insert(group).inserted else { continue }
            if let next = Self.successor(of: group, in: groups) { pending.append(next) }
            for marker in groups[group] where marker.position < counts[marker.stage] {
                pending += owners[marker.stage][marker.position..<counts[marker.stage]]
                counts[marker.stage] = marker.position
            }
        }
        return counts
    }
}

extension StagedCommit {
    fileprivate var order: (ProducerID, Int32, Timestamp) { (self.producer, self.epoch, self.time) }
}

extension StageReport {
    /// The stage has all that was written to its partition before this time.
    fileprivate var horizon: Timestamp { self.commits.lazy.map(\.time).max() ?? .none }
}
