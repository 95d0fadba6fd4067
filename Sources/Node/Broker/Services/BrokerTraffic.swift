package import Core
package import Metadata
import System

/// Traffic counters of this broker for all topics. Counting is atomic and possible under any lock.
package final class BrokerTraffic: Sendable {
    /// Batches, records and stored bytes that producers sent and this broker appended as leader.
    let producedBatches = Counter()
    let producedRecords = Counter()
    let producedBytes = Counter()
    /// Record bytes sent to clients.
    let consumed = FetchTraffic()
    let replicated = FetchTraffic()
    /// ISR changes of partitions with their leader on this broker.
    let isrShrinks = Counter()
    let isrExpansions = Counter()
    /// Leader changes of all partitions in the metadata.
    let leaderElections = Counter()
    let uncleanElections = Counter()

    package init() {}

    /// What clients have produced and consumed since the start.
    package var totals: (bytesIn: Int, recordsIn: Int, bytesOut: Int) {
        (Int(self.producedBytes.value), Int(self.producedRecords.value), Int(self.consumed.bytes.value))
    }

    /// Adds the changes in a metadata publication.
    func add(_ changes: LeadershipChanges) {
        self.isrShrinks.increment(by: changes.isrShrinks)
        self.isrExpansions.increment(by: changes.isrExpansions)
        self.leaderElections.increment(by: changes.leaderElections)
        self.uncleanElections.increment(by: changes.uncleanElections)
    }
}

/// The leader and ISR changes between two metadata images, for the metrics.
package struct LeadershipChanges: Equatable, Sendable {
    /// Existing partitions with a new leader.
    package var leaderElections = 0
    /// Partitions whose new leader was in neither the ISR nor the ELR.
    package var uncleanElections = 0
    /// Partitions with their leader on this broker in both images, and a smaller or larger ISR.
    package var isrShrinks = 0
    package var isrExpansions = 0

    package init() {}

    /// - Parameter old: the image before `publication`.
    package init(from old: MetadataImage, to publication: MetadataPublication, localID: NodeID) {
        for id in publication.delta.changedPartitions {
            guard let before = old.partition(id), let after = publication.image.partition(id) else { continue }
            if after.hasLeader, after.leader != before.leader { self.leaderElections += 1 }
            if after.hasLeader, after.leaderRecoveryState == .recovering {
                let wasInSync = before.isr.contains(after.leader) || before.eligibleLeaders.contains(after.leader)
                if !wasInSync || before.leaderRecoveryState != .recovering { self.uncleanElections += 1 }
            }
            guard before.leader == localID, after.leader == localID else { continue }
            if after.isr.count < before.isr.count { self.isrShrinks += 1 }
            if after.isr.count > before.isr.count { self.isrExpansions += 1 }
        }
    }
}
