import Core
import Metadata

/// Reports the recent `LogIncident`s of a broker, with one finding for each kind.
enum IncidentCheck {
    static func observations(of incidents: [LogIncident], on node: String, at time: Timestamp, pace: Pace)
        -> [Observation]
    {
        let start: Timestamp = time - pace.minutes(LossCheck.minutes).milliseconds
        return LogIncident.Kind.allCases.compactMap { kind -> Observation? in
            let recent = incidents.filter { $0.kind == kind && $0.time > start }
            guard !recent.isEmpty else { return nil }
            let ofUsers = recent.filter { !InternalTopic.isInternal($0.partition.topic) }
            let others = recent.filter { InternalTopic.isInternal($0.partition.topic) }
            let shown = (ofUsers + others).prefix(LossCheck.consequencesMax)
            let bound = recent.count >= LogIncidents.countMax ? "at least " : ""
            let texts = Self.texts(of: kind)
            var seen = Observation(
                check: LossCheck.name, subject: "\(node) \(kind.rawValue)", severity: .warning,
                value: "\(texts.value) in \(bound)\(Wording.count(recent.count, "partition"))",
                cause: "\(texts.cause) The broker's log has the details.", remedy: texts.remedy)
            seen.consequences = shown.map { "\(Wording.partition($0.partition)): from offset \($0.offset)" }
            seen.topics = Set(shown.map(\.partition.topic)).sorted()
            return seen
        }
    }

    private static func texts(of kind: LogIncident.Kind) -> (value: String, cause: String, remedy: String) {
        switch kind {
        case .lostEnd:
            return (
                "acknowledged records may be lost",
                "The only replica lacks records that it had. New records reuse the lost offsets.",
                "Reset the groups that had read beyond these offsets, or they skip new records. Add replicas."
            )
        case .missingRecords:
            return (
                "records are missing",
                "At the start, a segment was gone or too short, on the disk or in the object store.",
                "Restore the records from a backup or a stray directory, or copy the partition from another replica."
            )
        case .shorterLeader:
            return (
                "the leader has lost committed records",
                "This follower had records that its leader lacks, and no loss report names them. The leader may run on "
                    + "an older copy of its disk, or the metadata had no room for the report of an unclean election.",
                "Print one follower's *.log.tail_*.set-aside files with 'apus dump-log --records'. Produce the "
                    + "records that you need again, except those that a failback has removed. "
                    + "Reset the groups that had read beyond these offsets."
            )
        case .repeatedBatch:
            return (
                "consumers may get records twice",
                "An earlier leader deleted records before this replica copied them. An unknown producer then sent "
                    + "a batch from that time, which may be a retry.",
                "Check for repeats from these offsets on. Keep records for longer than delivery.timeout.ms."
            )
        case .undeletedRecords:
            return (
                "deleted records are visible again", "The checkpoint of the log directory lacked their deletion.",
                "Delete the records again."
            )
        case .lostSnapshot:
            return (
                "retries may be stored twice, and aborted records may be read as committed",
                "The first producer snapshot of a tiered log was lost, and had no spare.",
                "If the topic has transactions, copy the partition from another replica."
            )
        case .doubtfulRetry:
            return (
                "acknowledged batches may have been dropped as retries",
                "They had the sequence numbers of stored batches, but had other timestamps or came much later.",
                "If nodes were started from older disks, check that these offsets have the producers' records."
            )
        }
    }
}
