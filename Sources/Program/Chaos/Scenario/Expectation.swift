package import Core

/// An entry of `expect` in a scenario.
package struct Expectation: Equatable, Sendable {
    /// The measured figure.
    package enum Figure: String, Equatable, Sendable, CaseIterable {
        /// Acknowledged records that are missing at the end.
        case lost
        /// Records that are stored more than once.
        case duplicated
        /// Records that were stored or read in a different order than they were written.
        case reordered
        /// All other anomalies in the client history.
        case otherAnomalies = "other-anomalies"
        /// Errors that a client application receives.
        case clientErrors = "client-errors"
        /// The longest pause of any partition.
        case pauseMax = "pause-max"
        /// The median of the longest pauses of the partitions.
        case pauseP50 = "pause-p50"
        /// The longest time from a fault until all partitions acknowledged again.
        case recoveryMax = "recovery-max"
        /// The median of these times over all faults.
        case recoveryP50 = "recovery-p50"
        /// The longest time from the end of a fault (link restored, node started) until all partitions acknowledged
        /// again.
        case afterHealing = "recovery-after-healing"
        /// Records acknowledged.
        case acknowledged
        /// How often a partition had another leader than before.
        case leaderChanges = "leader-changes"
        /// Acknowledged records that the consumer group did not read.
        case groupSkipped = "group-skipped"
        /// Records that the group read again although it had committed them.
        case groupReadAgain = "group-read-again"
        case groupRebalances = "group-rebalances"
        /// The longest time in which the group read nothing of a partition.
        case groupPauseMax = "group-pause-max"
        /// Acknowledged records that no member of the share group has received.
        case shareSkipped = "share-skipped"
        /// Acknowledged schemas that a broker does not have at the end.
        case schemasLost = "schemas-lost"

        package var isTime: Bool {
            switch self {
            case .pauseMax, .pauseP50, .recoveryMax, .recoveryP50, .afterHealing, .groupPauseMax: true
            case .lost, .duplicated, .reordered, .otherAnomalies, .clientErrors, .acknowledged, .groupSkipped,
                .groupReadAgain, .groupRebalances, .leaderChanges, .shareSkipped, .schemasLost:
                false
            }
        }

        var isOfGroup: Bool {
            [.groupSkipped, .groupReadAgain, .groupRebalances, .groupPauseMax].contains(self)
        }
    }

    package enum Bound: Equatable, Sendable {
        case exactly(Int)
        case below(Interval)
        case atLeast(Int)
    }

    package var figure: Figure
    package var bound: Bound
    /// The expectation as written in the file.
    package var text: String
}
