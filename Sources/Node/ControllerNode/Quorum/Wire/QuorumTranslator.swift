import Core
import Messages
package import Raft

/// Converts between the messages of `RaftNode` and those of the Kafka protocol.
///
/// All messages are for partition 0 of `__cluster_metadata`. Other partitions are rejected.
package struct QuorumTranslator: Sendable {
    /// The topic of the metadata log.
    package static let topicName = "__cluster_metadata"

    /// The cluster id. Requests with another one are rejected; requests without one are accepted.
    package let clusterID: String
    /// The listener that this node connects to. The endpoints in responses belong to it.
    let listenerName: String
    /// The maximum size of a fetch response: `controller.quorum.fetch.max.bytes`.
    var fetchBytesMax = Self.bytesMax
    /// `controller.quorum.fetch.snapshot.max.bytes`
    var fetchSnapshotBytesMax = Self.bytesMax

    /// The parameters of a request that are needed for its response.
    package enum Inquiry: Hashable, Sendable {
        case vote
        case beginQuorumEpoch
        case endQuorumEpoch
        /// The maximum number of record bytes that the client accepts.
        case fetch(bytesMax: Int)
        case fetchSnapshot(bytesMax: Int)
        case addVoter
        case removeVoter
        case updateVoter
        case supportedVersions
        case upgrade
    }

    /// A decoded request.
    package enum Incoming: Equatable {
        case request(RaftRequest, Inquiry)
        /// The request is not for this quorum; this is the error response.
        case refused(QuorumResponse)
    }

    /// The maximum size of records or snapshot parts in a response, unless a single batch is larger. Both sides keep
    /// them in memory.
    package static let bytesMax = 1 << 20

    func isOfOtherCluster(_ clusterID: String?) -> Bool {
        clusterID.map { $0 != self.clusterID } ?? false
    }

    /// An endpoint from a response; nil if it is not valid.
    func endpoint(host: String, port: some BinaryInteger) -> QuorumEndpoint? {
        guard !host.isEmpty, let port = UInt16(exactly: port) else { return nil }
        return QuorumEndpoint(listenerName: self.listenerName, host: host, port: port)
    }

    /// The lowest of the limits in a request, corrected to a valid value.
    static func bytesMax(_ limits: Int32...) -> Int {
        max(0, min(Self.bytesMax, limits.map(Int.init).min() ?? 0))
    }
}
