package import Core
import Log
import Replication

/// The numbers of replicas on this broker by state.
package struct PartitionCensus: Equatable, Sendable {
    package var replicas = 0
    package var leaders = 0
    /// Leader partitions whose ISR is smaller than the replica assignment.
    package var underReplicated = 0
    /// Leader partitions that reject `acks=all`.
    package var underMinISR = 0
    /// Leader partitions with a pending ISR change.
    package var pendingISRChanges = 0
    package var logBytes: Int64 = 0
    package var segments = 0
    /// Leader partitions whose oldest open transaction exceeds the maximum timeout.
    package var lateTransactions = 0
    /// Replicas whose log rejects all changes after an I/O error.
    package var failedLogs = 0

    package init() {}

    /// - Parameter transactionTimeoutMax: `transaction.max.timeout.ms`.
    package init(_ partitions: [Partition], now: Timestamp, transactionTimeoutMax: Int64) {
        for partition in partitions {
            partition.withState { state in
                self.add(state)
                let producers = state.log.producerStates
                if state.replica.isLeader,
                    producers.hasLateTransaction(now: now, transactionTimeoutMaxMs: transactionTimeoutMax)
                {
                    self.lateTransactions += 1
                }
            }
        }
    }

    private mutating func add(_ state: borrowing Partition.State) {
        self.replicas += 1
        self.logBytes += state.log.size
        self.segments += state.log.segmentCount
        if state.log.isFailed { self.failedLogs += 1 }
        guard let leader = state.replica.leaderRole else { return }
        let assigned = leader.replicas.count + 1
        self.leaders += 1
        if leader.isr.count < assigned { self.underReplicated += 1 }
        if leader.isUnderMinISR(state.replica.policy) { self.underMinISR += 1 }
        if leader.hasPendingISRChange { self.pendingISRChanges += 1 }
    }
}
