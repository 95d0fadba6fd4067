import Core
import Messages
import Replication
import Serving

/// Authorizes a fetch: consumers need READ on each topic, followers need CLUSTER_ACTION.
struct FetchAccess {
    private enum Scope {
        case everything
        case nothing
        case permittedTopics
    }

    let account: Account
    private let scope: Scope
    /// The result for the last partition. Partitions of the same topic are usually adjacent in a request.
    private var last: (key: FetchPartitionKey, denial: ErrorCode?)?

    init(_ request: Request, isFollower: Bool) {
        self.account = request.caller.account
        if !request.caller.identity.access.isEnabled {
            self.scope = .everything
        } else if isFollower {
            self.scope = request.clusterDenial() == nil ? .everything : .nothing
        } else {
            self.scope = .permittedTopics
        }
    }

    /// Whether the caller claims to be a follower without the right to.
    var deniesAll: Bool { self.scope == .nothing }

    /// The authorization error for a partition; nil if the caller is authorized.
    mutating func denial(of key: FetchPartitionKey, for request: Request, metadata: PublishedMetadata) -> ErrorCode? {
        switch self.scope {
        case .everything: return nil
        // Kafka returns this error to followers and consumers, not CLUSTER_AUTHORIZATION_FAILED.
        case .nothing: return .topicAuthorizationFailed
        case .permittedTopics: break
        }
        if let last = self.last, last.key.topic == key.topic, last.key.topicID == key.topicID { return last.denial }
        let denial = metadata.denial(of: key.topicID, named: key.topic, request, usesIDs: 13...)
        self.last = (key, denial)
        return denial
    }
}
