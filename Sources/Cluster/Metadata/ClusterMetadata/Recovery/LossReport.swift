package import Core

/// An unclean election of one partition, and the records that its new leader lacks.
///
/// The controller writes it with the election, from the answers of the replicas. Each replica that may have had more
/// completes it when it is in sync again.
package struct LossReport: Hashable, Sendable {
    package var partition: TopicIDPartition
    package var topic: String
    /// The epoch that the election began.
    package var leaderEpoch: LeaderEpoch
    package var leader: NodeID
    package var trigger: Trigger
    package var time: Timestamp
    /// When a returning replica last added lost records; the time of the election before that.
    package var changedAt: Timestamp
    /// The leader continues with what the object store has, so only returning replicas show a certain loss.
    package var isTiered: Bool
    package var replicas: [Replica]

    /// Why a replica outside of the ISR and ELR was elected. The raw values are stored.
    package enum Trigger: String, CaseIterable, Sendable {
        /// `unclean.leader.election.enable`
        case config
        /// An operator has asked for it.
        case request
        /// All replicas that were in sync have crashed, and the last leader is back.
        case lastLeader = "last_leader"
    }

    package enum Verdict: String, CaseIterable, Sendable {
        case certain
        case possible
        /// Every replica is accounted for, and none had a record that the leader lacks.
        case noneFound = "none_found"
    }

    package struct Replica: Hashable, Sendable {
        package var id: NodeID
        /// Whether it was the last leader, or in the ISR or ELR, so that it should have all acknowledged records.
        package var wasInSync: Bool
        /// Nil if it did not answer before the election.
        package var answer: Answer?
        /// Whether it was the last leader, and has come back with a new log or an older copy.
        package var hasLostLog = false
        /// Whether it has been in sync since the election.
        package var hasReturned = false
        /// What it has set aside when it returned.
        package var tail: LostTail?

        package init(id: NodeID, wasInSync: Bool, answer: Answer?) {
            self.id = id
            self.wasInSync = wasInSync
            self.answer = answer
        }
    }

    /// The log of a replica at the election.
    package struct Answer: Hashable, Sendable {
        package var lastEpoch: LeaderEpoch
        package var endOffset: Offset
        package var highWatermark: Offset
        /// Its first offset whose record the leader lacks; nil if the leader did not answer.
        package var divergence: Offset?

        package init(_ log: ReplicaLog, leader: ReplicaLog?) {
            self.lastEpoch = log.lastEpoch
            self.endOffset = log.endOffset
            self.highWatermark = log.highWatermark
            self.divergence = leader.map(log.divergence)
        }
    }

    /// Offsets from `firstOffset` up to, but without, `endOffset`. Nil means unknown.
    package struct Span: Hashable, Sendable {
        package var firstOffset: Offset?
        package var endOffset: Offset?

        package init(firstOffset: Offset?, endOffset: Offset?) {
            self.firstOffset = firstOffset
            self.endOffset = endOffset
        }
    }

    package init(
        partition: TopicIDPartition, topic: String, leaderEpoch: LeaderEpoch, leader: NodeID, trigger: Trigger,
        time: Timestamp, isTiered: Bool, replicas: [Replica]
    ) {
        self.partition = partition
        self.topic = topic
        self.leaderEpoch = leaderEpoch
        self.leader = leader
        self.trigger = trigger
        self.time = time
        self.changedAt = time
        self.isTiered = isTiered
        self.replicas = replicas
    }

    package var name: TopicPartition { TopicPartition(topic: self.topic, partition: self.partition.partition) }

    /// The end offset of the leader's log at the election; nil if it did not answer.
    package var endOffset: Offset? { self.replicas.first { $0.id == self.leader }?.answer?.endOffset }

    /// The offsets that the leader lacks and that were below the high watermark of a replica.
    package var certain: Range<Offset>? {
        let acknowledged = self.surpluses.filter { $0.offsets.lowerBound < $0.highWatermark }
        guard let first = acknowledged.map(\.offsets.lowerBound).min(),
            let end = acknowledged.map({ min($0.offsets.upperBound, $0.highWatermark) }).max()
        else { return nil }
        return first..<end
    }

    /// The other offsets that the leader lacks or may lack. Their producers may have had an acknowledgement.
    package var possible: Span? {
        let certain = self.certain
        func uncertain(from offset: Offset) -> Offset {
            certain.flatMap { $0.contains(offset) ? $0.upperBound : nil } ?? offset
        }
        let known = (self.surpluses.map(\.offsets) + [self.unconfirmed].compactMap(\.self)).filter {
            uncertain(from: $0.lowerBound) < $0.upperBound
        }
        let starts = known.map { uncertain(from: $0.lowerBound) }
        guard !self.replicas.contains(where: self.mayHaveHadMore) else {
            let ends = [self.agreedEnd.map(uncertain) ?? certain?.upperBound].compactMap(\.self)
            return Span(firstOffset: (starts + ends).min(), endOffset: nil)
        }
        return known.isEmpty ? nil : Span(firstOffset: starts.min(), endOffset: known.map(\.upperBound).max())
    }

    package var verdict: Verdict { self.certain != nil ? .certain : self.possible != nil ? .possible : .noneFound }

    /// Whether an operator should look at it. After a crash of all replicas, the last leader has all that was acknowledged,
    /// and its followers may have copied more.
    package var isAlarming: Bool {
        guard self.trigger == .lastLeader else { return self.verdict != .noneFound }
        return self.verdict == .certain || self.replicas.contains(where: \.hasLostLog)
    }

    /// The timestamps of the records that returning replicas have set aside.
    package var times: ClosedRange<Timestamp>? {
        let ranges = self.replicas.compactMap { $0.tail?.times }
        guard let first = ranges.map(\.lowerBound).min(), let last = ranges.map(\.upperBound).max() else { return nil }
        return first...last
    }

    /// The producers that have lost records or markers of transactions, in ascending order.
    package var cutProducers: [ProducerID] { Set(self.replicas.flatMap { $0.tail?.producers ?? [] }).sorted() }

    /// Whether the report waits for the return of a replica.
    package func awaits(_ replica: Replica) -> Bool {
        guard replica.id != self.leader, !replica.hasReturned else { return false }
        guard let answer = replica.answer, let divergence = answer.divergence else { return true }
        return divergence < answer.endOffset
    }

    /// Whether the report waits for the return of a broker's replica.
    package func awaits(broker: NodeID) -> Bool { self.replicas.contains { $0.id == broker && self.awaits($0) } }

    /// The first offset at which the leader is known to have other records than the earlier leaders, or none.
    private var firstReusedOffset: Offset? {
        let ends: [Offset?] = [self.isTiered ? nil : self.endOffset, self.certain?.lowerBound]
        return ends.compactMap(\.self).min()
    }

    /// From where a reader must read again to skip no new record. It is 0 if an alarming election knows no offset.
    package var rereadOffset: Offset? {
        let starts: [Offset?] = [self.firstReusedOffset, self.possible?.firstOffset]
        if let first = starts.compactMap(\.self).filter({ $0 >= 0 }).min() { return first }
        return self.isAlarming && self.leader != .none ? Offset(0) : nil
    }

    /// Whether a group had read beyond the leader's log, and has not committed since. It skips new records at those
    /// offsets unless its consumers notice the truncation.
    ///
    /// - Parameter time: none if the group has never committed.
    package func isOverrun(byCommit offset: Offset, at time: Timestamp) -> Bool {
        guard let end = self.firstReusedOffset, time != .none else { return false }
        return offset > end && time <= self.time
    }

    /// Takes the statement of a replica that is in sync again. Returns false if the report does not wait for it.
    package mutating func complete(by id: NodeID, tail: LostTail?, at time: Timestamp) -> Bool {
        guard let index = self.replicas.firstIndex(where: { $0.id == id && self.awaits($0) }) else { return false }
        self.replicas[index].hasReturned = true
        self.replicas[index].tail = tail
        if tail != nil { self.changedAt = max(self.changedAt, time) }
        return true
    }

    /// The end of the leader's records that no other replica can have replaced; nil if it did not answer.
    private var agreedEnd: Offset? {
        guard let leader = self.replicas.first(where: { $0.id == self.leader }), let log = leader.answer else {
            return nil
        }
        // One epoch had no leader. In any other, a leader may have acknowledged other records above the high watermark.
        let hasMissedEpochs = Int64(log.lastEpoch.rawValue) + 2 < Int64(self.leaderEpoch.rawValue)
        return hasMissedEpochs && !leader.wasInSync ? log.highWatermark : log.endOffset
    }

    /// The leader's last offsets, if a replica that may have had other records there has removed them before its return.
    private var unconfirmed: Range<Offset>? {
        guard let start = self.agreedEnd, let end = self.endOffset, start < end,
            self.replicas.contains(where: { $0.answer == nil && $0.tail?.firstOffset ?? end > end })
        else { return nil }
        return start..<end
    }

    /// For each replica with records that the leader lacks, their offsets and how far they are known to be acknowledged.
    private var surpluses: [(offsets: Range<Offset>, highWatermark: Offset)] {
        self.replicas.compactMap { replica in
            if let tail = replica.tail, tail.firstOffset < tail.endOffset {
                // The replica may have compacted or deleted the first records that the leader lacks.
                let lacking = self.isTiered ? nil : replica.answer?.divergence ?? self.endOffset
                let first = min(tail.firstOffset, lacking ?? tail.firstOffset)
                guard tail.highWatermark >= 0 else { return (first..<tail.endOffset, 0) }
                return (first..<tail.endOffset, max(tail.highWatermark, replica.answer?.highWatermark ?? 0))
            }
            guard let answer = replica.answer, let first = answer.divergence, first < answer.endOffset else {
                return nil
            }
            return (first..<answer.endOffset, self.isTiered ? 0 : answer.highWatermark)
        }
    }

    /// Whether a replica may have had records that no statement shows.
    private func mayHaveHadMore(_ replica: Replica) -> Bool {
        if replica.hasLostLog || replica.answer?.divergence == nil && !replica.hasReturned { return true }
        guard replica.tail == nil else { return false }
        // A move or a new disk may have replaced the log since the election. Even a replica that was not in sync may have
        // had the last copy of a record, because a crash removes a replica from the ELR.
        guard let answer = replica.answer else { return true }
        // A replica that was in sync and has less than the leader may have lost its disk.
        return replica.wasInSync && answer.endOffset < self.endOffset ?? 0
    }
}
