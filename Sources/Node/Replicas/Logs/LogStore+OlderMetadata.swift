import ApusCore
import ClusterMetadata
import LogStorage
import Telemetry

extension LogStore {
    /// Whether the broker must not start, because the controllers have lost metadata that it has applied. Logs the cause
    /// and changes no log. The refusal survives a power loss if the disk works: older metadata keeps growing, so a
    /// later start could not recognize it.
    ///
    /// - Parameter image: has the registration of this process, which follows all that was committed before the start.
    func refuseIfOlder(_ image: MetadataImage) -> Bool {
        let used = self.directories.filter { !$0.logs.isEmpty && $0.origin(image) == .same }
        let marked = used.first(where: { $0.hasRefused(image) })
        guard let place = marked ?? used.first(where: { $0.hasApplied(beyond: image) }) else { return false }
        let path = MetadataPosition.File.refused.path(in: place.directory.path)
        do throws(LogError) {
            if marked == nil { try place.directory.setMetadataPosition(image.position, .refused) }
        } catch {
            self.log.error("cannot keep this node from starting again", ["error": LogValue(error)])
        }
        let remedy: String =
            "stop all nodes. If the controllers' newest disks exist, put them back and delete \(path). Otherwise use "
            + "'apus quorum recover', which also works with only the older metadata"
        self.log.error(
            "shutting down because the cluster's metadata is older than this broker's logs, as after controllers got "
                + "a backup or empty disks; no log was changed",
            ["directory": LogValue(place.directory.path), "remedy": LogValue(remedy)])
        return true
    }
}

extension LogStore.Opened {
    /// Unlike `isAhead`, this is proof. Broker and leader epochs are not: they may be damaged, or come from another cluster.
    fileprivate func hasApplied(beyond image: MetadataImage) -> Bool {
        guard let applied = self.appliedMetadata, applied.plan == image.position.plan else { return false }
        return applied.offset >= image.lastOffset
    }

    /// Whether an earlier start has refused this metadata, which was neither recovered nor restored since.
    fileprivate func hasRefused(_ image: MetadataImage) -> Bool {
        guard let refused = self.refusedMetadata, refused.plan == image.position.plan else { return false }
        return !MetadataLeap.separates(refused.offset, from: image.lastOffset)
    }
}

extension MetadataImage {
    var position: MetadataPosition { MetadataPosition(offset: self.lastOffset, plan: self.quorumLineage.plans.last) }
}
