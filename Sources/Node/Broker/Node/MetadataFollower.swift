import ApusCore
import ClusterMetadata
import EventLoop
import KafkaStoredMessages
import Quorum
import Replicas
import Telemetry

/// A record of the metadata log with its offset and epoch.
struct CommittedRecord {
    let record: MetadataRecord
    let offset: Offset
    let epoch: LeaderEpoch
}

/// Applies the committed metadata log of this node. Passes new images to the broker role, and commits and leader
/// changes to the controller role. Runs on the control loop.
final class MetadataFollower {
    private let log: Logger
    private var replay = MetadataReplay()
    private var leader = NodeID.none
    /// The roles of this node. Set once before the quorum starts.
    var controller: ControllerService?
    var registrar: ControllerRegistrar?
    var broker: BrokerRuntime?
    var channels: [ControllerChannel] = []
    /// Receives metadata changes that may affect the security configuration or the connection limits of this node.
    var security: ((MetadataPublication) -> Void)?

    /// Called once, when the first metadata is available.
    var firstPublished: (() -> Void)?

    private let metadata: PublishedMetadata

    init(metadata: PublishedMetadata, log: Logger) {
        self.metadata = metadata
        self.log = log
    }

    var image: MetadataImage { self.replay.image }

    /// Records were committed. `endOffset` is the offset after the last of them.
    ///
    /// - Throws: if a record contradicts the metadata. The process must exit then, because its metadata would differ from
    ///   that of the other nodes.
    func committed(_ records: [CommittedRecord], endOffset: Offset) throws(QuorumError) {
        for record in records {
            do throws(MetadataError) {
                try self.replay.apply(record.record, at: record.offset, epoch: record.epoch)
            } catch {
                throw .inconsistent(at: record.offset, reason: error.message)
            }
        }
        self.publish()
        self.controller?.committed(upTo: endOffset)
    }

    /// A snapshot replaces all earlier records. Throws if a record contradicts the ones before it.
    func loaded(_ records: [MetadataRecord], endOffset: Offset, epoch: LeaderEpoch) throws(QuorumError) {
        var image = MetadataImage()
        for record in records {
            do throws(MetadataError) {
                try image.apply(record, at: endOffset - 1, epoch: epoch)
            } catch {
                throw .inconsistent(at: endOffset, reason: error.message)
            }
        }
        self.replay.load(image)
        self.publish()
    }

    /// The quorum has a new leader, or none.
    func leaderChanged(to leader: NodeID) {
        self.leader = leader
        self.log.info("quorum leader changed", ["leader": LogValue(leader)])
        for channel in self.channels { channel.leaderChanged(to: leader) }
    }

    /// This node is leader, and everything that earlier leaders committed is applied.
    func established(leaderHeardAt: Instant?) {
        self.controller?.activate(
            image: self.replay.image, openTransactionOffset: self.replay.openTransactionOffset,
            leaderHeardAt: leaderHeardAt)
    }

    func resigned() {
        self.controller?.resign()
    }

    /// Releases the roles, which refer to the quorum that refers to this object.
    func abandon() {
        self.controller?.abandon()
        self.controller = nil
        self.firstPublished = nil
        self.broker = nil
        self.channels = []
        self.metadata.abandon()
        self.registrar = nil
        self.security = nil
    }

    private func publish() {
        guard let publication = self.replay.publish() else { return }
        self.metadata.replayedEndOffset = publication.image.lastOffset + 1
        self.registrar?.metadataApplied(publication.image)
        self.security?(publication)
        if let broker = self.broker {
            broker.apply(publication, controller: self.leader)
        } else {
            // Without the broker role, there are no replicas to update first.
            self.metadata.publish(
                PublishedMetadata.Snapshot(
                    image: publication.image, endOffset: publication.image.lastOffset + 1, controller: self.leader))
        }
        self.firstPublished?()
        self.firstPublished = nil
    }
}
