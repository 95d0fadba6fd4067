import Core
import Log
package import Metadata
import Synchronization
import System

/// Each log directory notes the metadata under which its logs were written. They are served only under metadata that
/// contains it.
extension LogStore {
    /// The latest metadata that the logs were written under, in the quorum with this lineage.
    package func storedPosition(in lineage: QuorumLineage) -> MetadataPosition? {
        let positions = self.directories.compactMap { $0.position(in: lineage) }
        return positions.filter { $0.term != .unreachable }.max { $0.offset < $1.offset }
    }

    /// Whether the broker must not start, because the controllers have lost metadata that it has applied. Logs the cause
    /// and changes no log.
    ///
    /// - Parameter image: has the registration of this process, which follows all that was committed before the start.
    func refuseIfOlder(_ image: MetadataImage) -> Bool {
        for (index, place) in self.directories.enumerated() {
            guard var position = place.position(in: image.quorumLineage),
                !image.contains(position, before: image.lastOffset)
            else { continue }
            var remedy = MetadataPosition.remedy
            if position.term == nil || position.term == .unreachable {
                // Without a term, the older metadata would seem to contain the position once it has grown.
                position.term = .unreachable
                self.note(position, in: index)
                remedy += ". With the newest disks, also delete \(place.directory.appliedMetadataPath)"
            }
            self.log.error(
                "shutting down because the cluster's metadata is older than this broker's logs, as after controllers got "
                    + "a backup or empty disks; no log was changed",
                ["directory": LogValue(place.directory.path), "remedy": LogValue(remedy)])
            return true
        }
        return false
    }

    /// Replaces the positions of other histories, whose logs are gone or set aside. That survives a power loss before any log
    /// is opened.
    func forgetOtherHistories(than image: MetadataImage) {
        for (index, place) in self.directories.enumerated() {
            guard let position = place.appliedMetadata, !image.contains(position, before: image.lastOffset) else {
                continue
            }
            self.note(image.position, in: index)
        }
    }

    /// Notes the metadata that the replicas follow. Blocks on the disk. Calls for one log directory must not overlap.
    ///
    /// - Returns: whether that survives a power loss. Otherwise the log directory has failed, or descriptors are lacking.
    package func noteAppliedMetadata(in index: Int) -> Bool {
        self.appliedMetadata.withLock { $0 }.map { self.note($0, in: index) } ?? true
    }

    @discardableResult
    private func note(_ position: MetadataPosition, in index: Int) -> Bool {
        do throws(LogError) {
            try self.forEachInService { (other, place) throws(LogError) in
                guard other == index else { return }
                // The first term begins when all nodes run this release.
                if let term = position.term, term != .unreachable { try place.directory.excludePreviousRelease() }
                try place.directory.setAppliedMetadata(position.text, plan: position.plan)
            }
            return true
        } catch {
            self.log.error("cannot note the applied metadata", ["error": LogValue(error)])
            return false
        }
    }
}

extension LogStore.Opened {
    /// Nil without logs, and if they are from another recovery, which has its own rules.
    fileprivate func position(in lineage: QuorumLineage) -> MetadataPosition? {
        guard !self.logs.isEmpty, lineage.relation(of: self.recoveryPlan) == .same else { return nil }
        return self.appliedMetadata?.plan == lineage.plans.last ? self.appliedMetadata : nil
    }
}
