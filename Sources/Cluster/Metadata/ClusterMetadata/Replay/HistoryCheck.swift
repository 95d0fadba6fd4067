package import Core

/// Decides whom the leader of one epoch refuses, because its metadata lacks what the node has seen.
///
/// A node in a later epoch may only know a successor of this leader. The leader rules that out by committing a record that it
/// has appended after the node's first fetch.
package struct HistoryCheck: Sendable {
    private let epoch: LeaderEpoch
    /// The end of the log when a node in a later epoch has first named the position.
    private var doubts: [MetadataPosition: Offset] = [:]

    /// A node that does not follow stays at one position, and few clusters have more nodes.
    private static let doubtsMax = 4096

    package init(epoch: LeaderEpoch) { self.epoch = epoch }

    /// - Parameter image: has all records below `endOffset`, also those that are not committed.
    package mutating func refuses(
        _ position: MetadataPosition, in epoch: LeaderEpoch, image: MetadataImage, endOffset: Offset,
        highWatermark: Offset
    ) -> Bool {
        guard epoch >= self.epoch, !image.contains(position, before: endOffset) else { return false }
        guard epoch > self.epoch else { return true }
        if let since = self.doubts[position] { return highWatermark > since }
        if self.doubts.count < Self.doubtsMax { self.doubts[position] = endOffset }
        return false
    }
}
