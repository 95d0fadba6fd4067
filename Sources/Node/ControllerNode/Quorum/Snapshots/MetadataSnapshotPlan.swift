import Core
package import Log
package import Messages
import Raft

/// The parameters of a new snapshot, for a thread that may block on the disk.
package struct MetadataSnapshotPlan: Sendable {
    package let id: SnapshotID
    let place: SnapshotPlace
    /// The voter set at the end of the snapshot; nil if the voters are static.
    let voters: VoterSet?
    let lastContainedTimestamp: Timestamp
    let timestamp: Timestamp

    func begin() throws(QuorumError) -> MetadataSnapshotWriter {
        let file: SnapshotWriter
        do throws(LogError) {
            file = try self.place.begin(self.id)
        } catch {
            throw .storage(error)
        }
        return try MetadataSnapshotWriter(
            file, voters: self.voters, lastContainedTimestamp: self.lastContainedTimestamp, timestamp: self.timestamp)
    }

    /// Writes the whole snapshot. When this returns, the snapshot survives a power loss and can be passed to
    /// `snapshotFinished`.
    package func write(_ records: [MetadataRecord]) throws(QuorumError) {
        var writer = try self.begin()
        for record in records { try writer.append(record) }
        try writer.finish()
    }
}
