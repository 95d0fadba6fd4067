import Core
import Log
package import Metadata
import Synchronization
import System

/// The file `log-incidents` of each log directory, which Kafka ignores. It has the `LogIncidents`.
extension LogStore {
    struct IncidentState: Sendable {
        var incidents = LogIncidents()
        var isUnsaved = false
    }

    /// Includes those of earlier processes.
    package var incidents: [LogIncident] { self.incidentState.withLock { $0.incidents.all } }

    /// Blocks on the disk.
    func readIncidents() {
        let incidents = LogIncidents(text: self.readTexts(named: LogDirectory.incidentsName).joined(separator: "\n"))
        self.incidentState.withLock { $0.incidents = incidents }
    }

    /// Uses no file. Returns whether a call of `saveIncidents` has become due.
    @discardableResult
    func note(_ incident: LogIncident) -> Bool {
        self.incidentState.withLock { state -> Bool in
            guard state.incidents.add(incident), !state.isUnsaved else { return false }
            state.isUnsaved = true
            return true
        }
    }

    /// Blocks on the disk if there is news. In each directory that works, it survives a power loss when this returns.
    func saveIncidents() {
        guard self.incidentState.withLock({ $0.isUnsaved }) else { return }
        self.savingIncidents.withLock { _ in
            let incidents = self.incidentState.withLock { state -> LogIncidents in
                state.isUnsaved = false
                return state.incidents
            }
            self.writeText(incidents.text, named: LogDirectory.incidentsName)
        }
    }

    /// Notes that the only replica of a partition ends before records that were committed.
    func checkEnd(of partition: Partition, _ storage: TopicStorage, in place: Opened, at time: Timestamp) {
        let name = partition.topicPartition
        guard storage != .cloud, let end = partition.recoveredEnd, end < place.highWatermarks[name] ?? 0 else { return }
        self.log.warn(
            "the only replica has lost its last records; reset the groups that had read them",
            ["partition": LogValue(name), "from": LogValue(end)])
        self.note(LogIncident(.lostEnd, in: name, from: end, at: time))
    }

    /// Returns a function that logs the notices of a log's opening, and notes those that an operator must act on.
    ///
    /// - Parameter repairedFrom: the recovery point of a log that has crashed and gets its end from another replica.
    func reporter(
        of name: TopicPartition, storage: TopicStorage, repairedFrom: Offset?, at time: Timestamp
    ) -> @Sendable (RecoveryNotice) -> Void {
        let report = self.log.recoveryReporter(partition: PartitionFolder(name).name)
        return { [weak self] (notice: RecoveryNotice) in
            report(notice)
            guard let self, storage != .cloud, let offset = notice.firstOffset else { return }
            var isRepaired = repairedFrom != nil
            // Replication fills no gap between flushed segments. The notice of a missing end names no file.
            if let repairedFrom, let last = notice.lastOffset, last < repairedFrom, !notice.names.isEmpty {
                isRepaired = false
            }
            if notice.kind == .forgetsProducers {
                self.note(LogIncident(.lostSnapshot, in: name, from: offset, at: time))
            } else if notice.kind == .missesRecords, !isRepaired {
                self.note(LogIncident(.missingRecords, in: name, from: offset, at: time))
            } else if notice.kind == .showsDeletedRecords, !isRepaired {
                self.note(LogIncident(.undeletedRecords, in: name, from: offset, at: time))
            }
        }
    }
}
