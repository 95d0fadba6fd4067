package import Core
import Metadata

/// Files that a broker has stored, for one commit. The coordinator takes all of it or nothing.
package struct TableProposal: Equatable, Sendable {
    package var generation: Int64
    /// Empty for a merge.
    package var ranges: [TableRange]
    package var added: [TableFile]
    package var removed: [TableKey]
    /// The first `_kafka_error` of a round.
    package var firstError: String?
    /// Those of the records of a round, in a keyed table.
    package var keyForms: [KeyForm] = []

    package init(generation: Int64, ranges: [TableRange] = [], added: [TableFile] = [], removed: [TableKey] = []) {
        self.generation = generation
        self.ranges = ranges
        self.added = added
        self.removed = removed
    }

    /// The table's forms of keys with those of the proposal. Throws if a type would have two.
    package func keyForms(after known: [KeyForm]) throws(TableRefusal) -> [KeyForm] {
        // A custom partitioner may ignore the schema. Its table has a finding instead.
        guard !self.ranges.contains(where: { $0.hasMovedKeys }) else { return known }
        var forms = known
        for form in self.keyForms where !forms.contains(form) {
            guard !forms.contains(where: { $0.type == form.type }) else {
                throw TableRefusal.unavailable(
                    "the keys have another schema now, so their records would not replace the older rows; "
                        + "write all rows again to a new topic, best with one partition")
            }
            if forms.count < KeyForm.countMax { forms.append(form) }
        }
        return forms
    }
}

/// How far a table has the records of a partition.
package struct TablePosition: Hashable, Sendable {
    /// The next offset.
    package var offset: Offset
    /// The leader epoch of the record before `offset`; it may be unknown.
    package var epoch: LeaderEpoch
    /// The ends of a few earlier epochs in the same log, for a leader that never saw `epoch`. These have no `earlier`.
    package var earlier: [TablePosition] = []
    /// How far the table had read the lost epochs whose rows stay. Another unclean election can bring their records back.
    package var abandoned: [TablePosition] = []
    /// While `epoch` is unknown, the highest that it can be.
    package var epochMax: LeaderEpoch = .unknown
    /// In a mirror or a backfill, how far the log was compacted before the table, and at least 1. Otherwise 0.
    package var gapsEnd: Offset = 0
    /// In a mirror or a backfill, when the unread records began to wait at the earliest. Nil once the hold has lapsed.
    package var heldSince: Timestamp?
    /// `TableConfig.holdChange` at that time.
    package var holdChange: Int64 = 0
    /// The hold of the last round. It may have run out before it was raised.
    package var holdMilliseconds = Int64.max
    /// The transactions that the table has read have their markers below this offset; 0 once `offset` has reached it.
    package var markersEnd: Offset = 0
    /// The leader epoch of the record before `markersEnd`.
    package var markersEpoch: LeaderEpoch = .unknown
    /// `QuorumLineage.plans` of the leader that has read the records.
    package var plans: [String] = []
    /// That leader's epoch; unknown before the first recovery or restore.
    package var readerEpoch: LeaderEpoch = .unknown
    /// The last batch that was read, if it was written after a recovery or a restore. It may be beyond `offset`.
    package var lastBatch: TableBatch?

    /// The epochs whose ends a leader compares with its log.
    package var epochs: [LeaderEpoch] {
        let others: [TablePosition] = self.earlier + self.abandoned
        let own: [LeaderEpoch] = [self.epoch, self.epochMax, self.markersEpoch]
        return own + others.map { $0.epoch }
    }

    /// The position after those markers; nil if the table has passed them.
    package var markers: TablePosition? {
        self.markersEnd > self.offset ? TablePosition(offset: self.markersEnd, epoch: self.markersEpoch) : nil
    }

    /// The part for a `TableSummary`, whose size must be bounded. The whole position is in the table's metadata file.
    package var brief: TablePosition {
        var brief = TablePosition(offset: self.offset, epoch: self.epoch)
        brief.markersEnd = self.markersEnd
        brief.markersEpoch = self.markersEpoch
        return brief
    }

    package init(offset: Offset, epoch: LeaderEpoch) {
        self.offset = offset
        self.epoch = epoch
    }

    /// How many recoveries and restores have raised the epoch.
    package static func leapCount(of epoch: LeaderEpoch) -> Int32 { epoch.rawValue / MetadataLeap.epochs }

    /// The highest epoch that means the same records to this position and to a leader whose quorum descends from `plans`.
    /// Rival recoveries use the same epochs, so only those before their first leap count.
    package func comparableEpochMax(plans: [String], leaderEpoch: LeaderEpoch) -> LeaderEpoch {
        let count: Int = min(self.plans.count, plans.count)
        let fork: Int? = (0..<count).first { !QuorumLineage.matches(self.plans[$0], plans[$0]) }
        guard let fork else { return LeaderEpoch(Int32.max) }
        let leap = Int(MetadataLeap.epochs)
        let ownLeaps: Int = Int(self.readerEpoch.rawValue) / leap - (self.plans.count - fork)
        let otherLeaps: Int = Int(leaderEpoch.rawValue) / leap - (plans.count - fork)
        let sharedLeaps: Int = max(min(ownLeaps, otherLeaps), 0)
        let firstRival: Int = (sharedLeaps + 1) * leap
        return LeaderEpoch(Int32(clamping: firstRival - 1))
    }
}

/// Tells a batch from that of a rival log, which has the same offsets and epochs.
package struct TableBatch: Hashable, Sendable {
    /// The base offset.
    package var offset: Offset
    package var epoch: LeaderEpoch
    package var checksum: Int32

    package init(offset: Offset, epoch: LeaderEpoch, crc: UInt32) {
        self.offset = offset
        self.epoch = epoch
        self.checksum = Int32(bitPattern: crc)
    }
}

/// The records of one partition that a proposal covers.
package struct TableRange: Equatable, Sendable {
    package var partition: PartitionIndex
    /// The proposer's epoch as leader, from the metadata.
    package var leaderEpoch: LeaderEpoch
    /// The committed position; nil if the partition has none.
    package var start: TablePosition?
    /// It is before `start` only if the log has diverged.
    package var end: TablePosition
    /// The offsets that were deleted before the leader read them, or that it could not apply.
    package var skippedCount: Int64 = 0
    /// The offsets that the log has lost after the table had read them or their markers, unless a cut undoes all their effects.
    package var divergedCount: Int64 = 0
    /// Whether a keyed table has found keys that clients would now send to another partition.
    package var hasMovedKeys = false
    /// The offsets before `start` at which the log may have the records of a rival recovery. The leader cannot tell.
    package var doubtedCount: Int64 = 0
    /// Whether the proposal removes the rows of a `TableCut`.
    package var isCut = false
    /// Whether the log has no records beyond `end`.
    package var isAtLogEnd = false
    /// Whether the log has lost records up to `end` from which a former table may have rows or values.
    package var lacksRecords = false
}

/// Why a request to the coordinator has no result.
package enum TableRefusal: Error, Equatable, Sendable, CustomStringConvertible {
    /// A position, the generation, a leader or a file has changed. The proposal was not taken.
    case stale
    /// The cause of a wait. A proposal may still be committed.
    case unavailable(String)
    /// The proposal breaks a rule of tables, and was not taken.
    case invalid(String)

    package var description: String {
        switch self {
        case .stale: "the table has changed since its files were written"
        case .unavailable(let cause): cause
        case .invalid(let reason): "the coordinator refuses the files, which is a bug to report: \(reason)"
        }
    }
}
