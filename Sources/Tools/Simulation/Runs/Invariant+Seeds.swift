extension Invariant {
    /// Whether a simulation checks it at all.
    ///
    /// - Parameter workloads: the names of its workloads and kinds of topics.
    func applies(to workloads: Set<String>, checks: [any Check]) -> Bool {
        func has(_ names: String...) -> Bool { !workloads.isDisjoint(with: names) }
        return switch self {
        case .oneQuorumLeader, .monotonicQuorumEpoch, .oneVote, .sameMetadata, .completeQuorumLeader,
            .onePartitionLeader, .servingLeader, .reportedRecovery, .reportedLoss, .monotonicEpochs, .committedISR,
            .monotonicHighWatermark, .samePrefix, .completeISR, .completeELR, .completeLeader, .servedCommitted,
            .acknowledgedCommitted, .startsAgain, .keptFiles, .noFileCallOnLoop, .convergence, .history:
            true
        case .noFalseVerdict, .boundedVerdicts: checks.contains { $0 is VerdictCheck }
        case .voterSet, .oneVoterChange, .majorityCommits, .usableVoters: has("voters", "rolling")
        case .lastCopy, .oneQuorum: has(RecoveryRun.name)
        case .safeWhenReady: has("rolling")
        case .keptNewest: has("compaction")
        case .retainedRecords, .deletedRecords: has("retention")
        case .enforcedQuotas: has("quotas")
        case .oneOwner: has("groups")
        case .keptMembers: has("changing-groups")
        case .oneRunner: has("streams-groups")
        case .keptCommits: has("groups", "streams-groups")
        case .atomicTransactions, .noFalseFatalError: has("transactions")
        case .oneHolder, .keptAcknowledgements, .onlyPoison: has("shares", "dead-letters")
        case .keptJobs, .trueLetters, .keptPause, .oneRedrive: has("dead-letters")
        case .oneSchema, .keptSchemas: has("schemas")
        case .sameCopy, .trueMirrorFailure: has("mirror", "failback")
        case .wholePromotion: has("mirror")
        case .wholeCommits: has("mirror") && has("transactions")
        case .oneWritableSite, .wholeReversal, .turnedRecords, .turnedGroups: has("failback")
        case .protectedTopics, .ownPruning: has("apply")
        case .sameRows, .newestRows, .wholeTable, .keptTable: has("tables")
        case .enforcedACLs: has("access")
        case .safeMoves: has("balancing")
        case .namedObstacles: has("moves")
        case .trueFindings, .keptNotifications: has("inspection")
        case .trueLag: has("inspection") && !has("throughput")
        case .trueLedger: has("throughput")
        case .keptCeiling: has("throughput", "tenant-traffic")
        case .keptShares: has("tenant-alerts")
        case .keptBackOff, .boundedConnectors: has("connectors")
        case .agreedDirectories: has("log directories", "disk swaps")
        case .durableRecords: has("cloud")
        case .wholeManifest, .exactSnapshot, .justifiedDeletion: has("store")
        }
    }
}
