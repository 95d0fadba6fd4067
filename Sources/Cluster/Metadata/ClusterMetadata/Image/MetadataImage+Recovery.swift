package import Core

extension MetadataImage {
    /// An election that is more leader epochs ago no longer concerns the replicas and readers of a partition.
    private static let electionAgeMax: Int32 = 1000

    /// The reports of a partition's recent elections after `epoch`, in ascending order. A deleted partition has none.
    package func recentLossReports(of partition: TopicIDPartition, after epoch: LeaderEpoch) -> [LossReport] {
        let reports = self.lossReports.reports(of: partition)
        guard !reports.isEmpty, let current = self.partition(partition)?.leaderEpoch, current >= 0 else { return [] }
        let recent = (current.rawValue - Self.electionAgeMax)...current.rawValue
        return reports.filter { $0.leaderEpoch > epoch && recent.contains($0.leaderEpoch.rawValue) }
    }

    /// Whether a report waits for a broker, whose log may then have the only copy of lost records.
    package func hasLossReport(awaiting broker: NodeID, for partition: TopicIDPartition) -> Bool {
        self.recentLossReports(of: partition, after: .unknown).contains { $0.awaits(broker: broker) }
    }

    /// The brokers that a report waits for. A broker no longer counts once a reassignment has removed its replica.
    package func brokers(awaitedBy report: LossReport) -> [NodeID] {
        let replicas = self.partition(report.partition)?.replicas ?? []
        return report.replicas.filter { report.awaits($0) && replicas.contains($0.id) }.map(\.id)
    }

    /// Whether a recovery may have lost the creation of topics. A restore finds the topics of the store, and begins with
    /// empty disks. Its config explains only one leap, so a second restore counts as a recovery.
    package var mayLackTopics: Bool {
        let explained: Int64 = self.firstRestoredProducerID == nil ? 1 : MetadataLeap.offsets
        return self.quorumLineage.isRecovered || MetadataLeap.separates(Offset(explained), from: self.lastOffset)
    }
}
