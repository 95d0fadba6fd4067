import Core
import Messages
package import Metadata
import Raft
import System

/// Keeps a node from following a copy of its quorum. Raft would join two logs whose epochs and offsets happen to match.
///
/// A fetch names the committed `MetadataPosition` of its node as the rack, which a quorum does not use otherwise. A leader
/// that lacks the position responds with `POSITION_OUT_OF_RANGE`, before the node has changed its log.
extension QuorumRuntime {
    /// Takes the position of the log directories before the start. It proves that the metadata log is committed so far. A
    /// shorter log may also have forgotten the epoch, and could meet a deposed leader.
    package func noteStored(_ position: MetadataPosition) {
        if position.offset < self.endOffset { self.storedPosition = position }
    }

    /// The position of the log directories, while this node has not replayed as much.
    private var awaitedPosition: MetadataPosition? {
        self.storedPosition.flatMap { $0.offset > self.follower.image.lastOffset ? $0 : nil }
    }

    /// A voter that searches for its leader names no position, so that a copy beside a healthy majority cannot end it.
    func namingPosition(_ request: QuorumRequest) -> QuorumRequest {
        let state = self.driver.state
        guard case .fetch(var fetch) = request, state.leaderID != nil || !state.isVoter else { return request }
        let position = self.awaitedPosition ?? self.follower.image.position
        if position.term != nil { fetch.rackId = position.text }
        return .fetch(fetch)
    }

    /// The response to a node that has seen what this leader lacks; nil for all other requests.
    func historyRefusal(of message: QuorumRequest) -> QuorumResponse? {
        guard case .fetch(let fetch) = message, let position = MetadataPosition(text: fetch.rackId),
            let epoch = fetch.topics.first?.partitions.first?.currentLeaderEpoch, let image = self.follower.activeImage,
            self.historyCheck.refuses(
                position, in: epoch, image: image, endOffset: self.endOffset,
                highWatermark: self.driver.state.highWatermark ?? 0)
        else { return nil }
        return message.refusal(.positionOutOfRange)
    }

    /// Ends the process, which would otherwise serve with metadata that never changes again.
    func endForLostMetadata(from offset: Offset? = nil) {
        let offset = offset ?? self.awaitedPosition?.offset ?? self.follower.image.lastOffset
        self.log.error(
            "shutting down because the leader lacks committed metadata, as after controllers got a backup or empty disks",
            ["offset": LogValue(offset), "remedy": LogValue(MetadataPosition.remedy)])
        // A restart forgets what was committed, so it could truncate the log, unless the log directories still know.
        let needsMark = self.awaitedPosition == nil && self.driver.state.leaderID != nil
        self.end { if needsMark { self.markReplaced() } }
    }
}

extension QuorumResponse {
    /// Whether the leader lacks the position that a fetch has named.
    var refusesHistory: Bool {
        if case .fetch(let response) = self { response.errorCode == .positionOutOfRange } else { false }
    }
}
