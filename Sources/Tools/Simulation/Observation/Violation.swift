/// A violated invariant.
package struct Violation: Error, Hashable, Sendable, CustomStringConvertible {
    package var invariant: Invariant
    /// Details with nodes, partitions, epochs and offsets.
    package var detail: String

    package init(_ invariant: Invariant, _ detail: String) {
        self.invariant = invariant
        self.detail = detail
    }

    package var description: String { "\(self.invariant.rawValue): \(self.detail)" }
}

/// The invariants. Their raw values are the names in reports.
package enum Invariant: String, Hashable, Sendable, CaseIterable {
    /// There is one quorum leader in each epoch, and all nodes agree on it.
    case oneQuorumLeader = "one-quorum-leader"
    /// The quorum epoch of a node never decreases, also after a restart.
    case monotonicQuorumEpoch = "monotonic-quorum-epoch"
    /// A node votes once in each epoch and never forgets its vote.
    case oneVote = "one-vote"
    /// All nodes have the same committed metadata records.
    case sameMetadata = "same-metadata"
    /// The quorum leader has all committed records.
    case completeQuorumLeader = "complete-quorum-leader"
    /// A node uses the latest voter set of its log, and does not stand for election once it knows that it was removed.
    case voterSet = "voter-set"
    /// A leader changes one voter at a time, after the previous change and a record of its own epoch are committed.
    case oneVoterChange = "one-voter-change"
    /// Committed metadata is durable in the directories of a majority of the current voters.
    case majorityCommits = "majority-commits"
    /// A leader adds only controllers as voters, at their own address and with a directory of theirs.
    case usableVoters = "usable-voters"
    /// When all nodes are ready, stopping one loses neither the quorum nor a partition with several replicas.
    case safeWhenReady = "safe-when-ready"
    /// There is one partition leader in each leader epoch, and it was elected by the controller.
    case onePartitionLeader = "one-partition-leader"
    /// The controller elects no fenced broker.
    case servingLeader = "serving-leader"
    /// An unclean election has a report, and chooses the replica with the highest epoch and the longest log.
    case reportedRecovery = "reported-recovery"
    /// The loss reports name each committed record that an unclean election has given up.
    case reportedLoss = "reported-loss"
    /// The epochs of a replica do not decrease while its process runs.
    case monotonicEpochs = "monotonic-epochs"
    /// The ISR of a leader was committed by the controller with the same partition epoch.
    case committedISR = "committed-isr"
    /// The high watermark of a leader does not decrease, and no follower has a higher one than all leaders.
    case monotonicHighWatermark = "monotonic-high-watermark"
    /// All replicas have the same records below their high watermarks.
    case samePrefix = "same-prefix"
    /// Every member of the committed ISR has all committed records.
    case completeISR = "complete-isr"
    /// So has every running member of the ELR, once the controller has accepted its shutdown as clean.
    case completeELR = "complete-elr"
    /// A new leader has all committed records.
    case completeLeader = "complete-leader"
    /// A compacted log has the newest record of each key.
    case keptNewest = "kept-newest"
    /// A log loses only records that have expired or that a client has deleted.
    case retainedRecords = "retained-records"
    /// DeleteRecords is acknowledged only after all in-sync replicas have deleted the records.
    case deletedRecords = "deleted-records"
    /// A connection does not transfer more than the quota of its client allows.
    case enforcedQuotas = "enforced-quotas"
    /// Clients fetch only committed records, and always the same ones at an offset.
    case servedCommitted = "served-committed"
    /// Records acknowledged with `acks=all` are committed at the returned offset.
    case acknowledgedCommitted = "acknowledged-committed"
    /// In each generation of a group, a partition is assigned to one member.
    case oneOwner = "one-owner"
    /// A group member that follows the protocol gets no fatal error.
    case keptMembers = "kept-members"
    /// No task of a streams group runs twice: once a member has it, the earlier owner can no longer commit for it.
    case oneRunner = "one-runner"
    /// Committed offsets of groups stay until they are replaced by later ones.
    case keptCommits = "kept-commits"
    /// `read_committed` consumers and groups see all records of a committed transaction and none of other transactions.
    case atomicTransactions = "atomic-transactions"
    /// A transactional producer that has kept its epoch and did nothing wrong gets no fatal error from a coordinator.
    case noFalseFatalError = "no-false-fatal-error"
    /// Within a leader epoch, a record of a share group is held by one member at a time.
    case oneHolder = "one-holder"
    /// The leader does not deliver a record to a share group after its acknowledgement was answered.
    case keptAcknowledgements = "kept-acknowledgements"
    /// No record of a share group is given up for another one: a member with a last attempt holds nothing else.
    case onlyPoison = "only-poison"
    /// In a group with dead letters, no job is finished without an acceptance or a committed letter.
    case keptJobs = "kept-jobs"
    /// A dead letter names a job that was rejected or has reached its limit, and its copy equals the job.
    case trueLetters = "true-letters"
    /// A leader does not deliver a released job before the end of its pause.
    case keptPause = "kept-pause"
    /// Redrives send a job back unchanged, and at most once for each letter unless the operator allows duplicates.
    case oneRedrive = "one-redrive"
    /// An id of the schema registry never means two schemas.
    case oneSchema = "one-schema"
    /// A read of the registry finds each id that was acknowledged before.
    case keptSchemas = "kept-schemas"
    /// Each batch that a mirror commits is committed at its source, with the same offsets, and none is left out.
    case sameCopy = "same-copy"
    /// A mirror topic fails only if its source has lost records, has deleted it, or may have removed tombstones.
    case trueMirrorFailure = "true-mirror-failure"
    /// A promoted topic has all records and group offsets that its source had when the promotion began.
    case wholePromotion = "whole-promotion"
    /// After a cutover, a transaction of the source is committed in all its partitions or in none.
    case wholeCommits = "whole-commits"
    /// A topic is writable at both sites only between a failover or a promotion and the failback.
    case oneWritableSite = "one-writable-site"
    /// A reversal hands over all records, and cuts and deletes nothing.
    case wholeReversal = "whole-reversal"
    /// After all turns, each acknowledged record is at both sites or in an aside topic, and no aborted one can be read.
    case turnedRecords = "turned-records"
    /// No turn leaves a group beyond the end of a log, or beyond a record that it has not consumed.
    case turnedGroups = "turned-groups"
    /// An append table has one row for each committed record below its positions, and no other.
    case sameRows = "same-rows"
    /// A table with upserts has the newest record of each key below its positions, unless that is a tombstone.
    case newestRows = "newest-rows"
    /// All files of a table's current snapshot exist and can be read.
    case wholeTable = "whole-table"
    /// Readers get a rebuilt table only when it has reached the positions of the former one.
    case keptTable = "kept-table"
    /// No topic is deleted while it is protected against deletion.
    case protectedTopics = "protected-topics"
    /// `apply` deletes a topic or a role only with `--prune`, and a topic only if the same set has created it.
    case ownPruning = "own-pruning"
    /// The controller enforces all acknowledged ACLs. A broker that has enforced one does so until it is deleted.
    case enforcedACLs = "enforced-acls"
    /// The balancer keeps the replication factor, and new partitions avoid decommissioned brokers.
    case safeMoves = "safe-moves"
    /// Without faults, each reassignment and decommission ends, or its status names an obstacle that exists.
    case namedObstacles = "named-obstacles"
    /// The faults explain the subject, cause and remedy of each finding.
    case trueFindings = "true-findings"
    /// The finding of a rule states no more than the true lag, and its remedy fits the group.
    case trueLag = "true-lag"
    /// A receiver hears of the start of each finding before its end, and a repeated message is the same.
    case keptNotifications = "kept-notifications"
    /// The ledger never has more bytes than were committed or sent.
    case trueLedger = "true-ledger"
    /// No broker serves more than the ceiling of its cluster.
    case keptCeiling = "kept-ceiling"
    /// An account at its limits leaves others room for their rules and silences.
    case keptShares = "kept-shares"
    /// The restarts of a failing connector keep their back-off, also when the inspector moves.
    case keptBackOff = "kept-back-off"
    /// Scaling changes only `tasks.max`, within bounds and partitions, and a paused connector gets no request.
    case boundedConnectors = "bounded-connectors"
    /// A node can start again after any fault.
    case startsAgain = "starts-again"
    /// A node never touches foreign files, keeps records that it cannot explain, and refuses to start with two copies.
    case keptFiles = "kept-files"
    /// A replica changes its log directory only after the committed metadata has named the new one.
    case agreedDirectories = "agreed-directories"
    /// The current manifest of a cloud partition and its write-ahead log have every committed record.
    case durableRecords = "durable-records"
    /// The segments of the current manifest exist, cover its range and have only committed records. No key is overwritten.
    case wholeManifest = "whole-manifest"
    /// The leader epochs and producers of a manifest describe its end offset.
    case exactSnapshot = "exact-snapshot"
    /// An object or a local segment is deleted only if the store has its records elsewhere, or they have expired.
    case justifiedDeletion = "justified-deletion"
    /// A node makes no file call on an event loop other than `storage`, or with the lock of a partition.
    case noFileCallOnLoop = "no-file-call-on-loop"
    /// No broker is suspected unless a fault can have delayed it.
    case noFalseVerdict = "no-false-verdict"
    /// Simultaneous verdicts cover one zone at most, or without zones less than half of the brokers.
    case boundedVerdicts = "bounded-verdicts"
    /// Through recoveries of the quorum, each acknowledged record stays on a disk, and is served, a stray, or reported as lost.
    case lastCopy = "last-copy"
    /// Two quorums that reach each other do not both serve, and a recovered node that starts ends no healthy one.
    case oneQuorum = "one-quorum"
    /// The cluster recovers in time after all faults have ended.
    case convergence = "convergence"
    /// The history of the clients has no anomalies.
    case history = "history"
}
