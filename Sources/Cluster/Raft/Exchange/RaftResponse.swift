package import Core

/// The response to a `RaftRequest`. Each response contains the leader and the epoch known to the sender.
package enum RaftResponse: Hashable, Sendable {
    case vote(Header, isGranted: Bool)
    case beginQuorumEpoch(Header)
    case endQuorumEpoch(Header)
    case fetch(Header, Fetched)
    case fetchSnapshot(Header, SnapshotPiece)
    /// `message` explains an error. A received response has epoch -1 unless it answers an update.
    case changeVoters(Header, message: String?)
    /// A received response has epoch -1.
    case supportedVersions(Header, KRaftVersionRange)

    package struct Header: Hashable, Sendable {
        package var error: ErrorCode
        /// The leader of `epoch`; nil if the responding replica is not in contact with one.
        package var leaderID: NodeID?
        package var epoch: LeaderEpoch
        /// Where the leader listens. In a response to be sent, the driver sets it for the listener of the request.
        package var leaderEndpoint: QuorumEndpoint?

        package init(error: ErrorCode = .noError, leaderID: NodeID?, epoch: LeaderEpoch) {
            self.error = error
            self.leaderID = leaderID
            self.epoch = epoch
        }
    }

    package struct Fetched: Hashable, Sendable {
        /// The high watermark of the leader; -1 if it is not known yet.
        package var highWatermark: Offset
        package var logStartOffset: Offset
        package var content: Content

        package init(highWatermark: Offset, logStartOffset: Offset, content: Content) {
            self.highWatermark = highWatermark
            self.logStartOffset = logStartOffset
            self.content = content
        }

        /// The content of an error response.
        package static var nothing: Fetched {
            Fetched(highWatermark: .unknown, logStartOffset: .unknown, content: .nothing)
        }
    }

    package enum Content: Hashable, Sendable {
        case nothing
        /// Records. In a response to be sent, this is the range that may be read; the driver sends as much of its
        /// beginning as fits. In a received response, it is the range of complete batches.
        case records(Range<Offset>)
        /// The log of the sender diverges from the leader's. This is the end of the largest common epoch (KIP-595).
        case divergingEpoch(OffsetAndEpoch)
        /// The requested records are no longer in the log but in this snapshot (KIP-630).
        case snapshot(OffsetAndEpoch)
    }

    /// A part of a snapshot file. In a response to be sent, the driver sets `size` and `byteCount`.
    package struct SnapshotPiece: Hashable, Sendable {
        package var snapshotID: OffsetAndEpoch
        /// The size of the whole file in bytes.
        package var size: Int64
        /// The position of this part in the file.
        package var position: Int64
        package var byteCount: Int64

        package init(snapshotID: OffsetAndEpoch, size: Int64 = 0, position: Int64, byteCount: Int64 = 0) {
            self.snapshotID = snapshotID
            self.size = size
            self.position = position
            self.byteCount = byteCount
        }
    }

    package var header: Header {
        get {
            switch self {
            case .vote(let header, _), .beginQuorumEpoch(let header), .endQuorumEpoch(let header),
                .fetch(let header, _), .fetchSnapshot(let header, _), .changeVoters(let header, _),
                .supportedVersions(let header, _):
                header
            }
        }
        set {
            switch self {
            case .vote(_, let isGranted): self = .vote(newValue, isGranted: isGranted)
            case .beginQuorumEpoch: self = .beginQuorumEpoch(newValue)
            case .endQuorumEpoch: self = .endQuorumEpoch(newValue)
            case .fetch(_, let fetched): self = .fetch(newValue, fetched)
            case .fetchSnapshot(_, let piece): self = .fetchSnapshot(newValue, piece)
            case .changeVoters(_, let message): self = .changeVoters(newValue, message: message)
            case .supportedVersions(_, let versions): self = .supportedVersions(newValue, versions)
            }
        }
    }
}
