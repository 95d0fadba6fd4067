import Coordination
import Core
import Messages
import Metadata
import Networking
import Replicas
import Serving
import Wire

/// A partition of a ShareFetch or a ShareAcknowledge, with its results so far.
struct SharePart {
    let id: TopicIDPartition
    /// Whether the request names it. The response then has it, also without records.
    var isNamed = false
    var acknowledgeError: ShareRefusal?
    /// The waiter for the write with its acknowledgements.
    var storing: UInt64?
    var fetchError: ShareRefusal?
    /// Set while the fetch is in its line.
    var queue: ShareQueue?
    /// The offset that the visible end of the log must pass to wake the fetch.
    var watched: Offset?
    var read: ShareRead?
    var acquired: [AcquiredRange] = []

    fileprivate var isListed: Bool { self.isNamed || self.fetchError != nil || !self.acquired.isEmpty }

    fileprivate var isMisdirected: Bool {
        self.fetchError?.code == .notLeaderOrFollower || self.acknowledgeError?.code == .notLeaderOrFollower
    }
}

extension Request {
    /// Answers a ShareFetch or a ShareAcknowledge with an error for the whole request.
    func respond(refusing refusal: ShareRefusal) {
        if self.apiKey == .shareFetch {
            var response = ShareFetchResponse(error: refusal.code)
            response.errorMessage = refusal.message
            self.respond(response)
        } else {
            var response = ShareAcknowledgeResponse(error: refusal.code)
            response.errorMessage = refusal.message
            self.respond(response)
        }
    }

    /// Answers a ShareFetch or a ShareAcknowledge.
    func respond(with parts: [SharePart], lockDuration: Interval, throttleTime: Interval, metadata: PublishedMetadata) {
        let listed = parts.filter(\.isListed).sorted { $0.id < $1.id }.map { (partition: $0.id, value: $0) }
        var leaders: [NodeID] = []
        func leader(of part: SharePart) -> (NodeID, LeaderEpoch) {
            guard part.isMisdirected else { return (0, 0) }
            guard let state = metadata.current.image.partition(part.id), state.leader != .none else {
                return (.none, .unknown)
            }
            leaders.append(state.leader)
            return (state.leader, state.leaderEpoch)
        }
        var addresses: [NodeAddress] {
            leaders.isEmpty ? [] : metadata.endpoints(of: leaders, listener: self.connection.listenerName)
        }
        guard self.apiKey == .shareFetch else {
            var response = ShareAcknowledgeResponse()
            response.acquisitionLockTimeoutMs = Int32(clamping: lockDuration.milliseconds)
            response.responses = Array(listed) { data, part in
                data.errorCode = part.acknowledgeError?.code ?? .noError
                data.errorMessage = part.acknowledgeError?.message
                (data.currentLeader.leaderId, data.currentLeader.leaderEpoch) = leader(of: part)
            }
            response.nodeEndpoints = addresses.map { .init($0) }
            return self.respond(response)
        }
        var response = ShareFetchResponse()
        response.throttleTimeMs = Int32(clamping: throttleTime.milliseconds)
        response.acquisitionLockTimeoutMs = Int32(clamping: lockDuration.milliseconds)
        response.responses = Array(listed) { data, part in
            data.fill(part)
            (data.currentLeader.leaderId, data.currentLeader.leaderEpoch) = leader(of: part)
        }
        response.nodeEndpoints = addresses.map { .init($0) }
        self.respond(response)
    }
}

extension ShareFetchResponse.PartitionData {
    fileprivate mutating func fill(_ part: SharePart) {
        self.errorCode = part.fetchError?.code ?? .noError
        self.errorMessage = part.fetchError?.message
        self.acknowledgeErrorCode = part.acknowledgeError?.code ?? .noError
        self.acknowledgeErrorMessage = part.acknowledgeError?.message
        self.records = .bytes(.empty)
        if !part.acquired.isEmpty, case .file(let region) = part.read?.reply.records { self.records = .file(region) }
        self.acquiredRecords = part.acquired.map { range in
            var acquired = ShareFetchResponse.AcquiredRecords()
            acquired.firstOffset = range.firstOffset
            acquired.lastOffset = range.lastOffset
            acquired.deliveryCount = range.deliveryCount
            return acquired
        }
    }
}

extension ShareFetchResponse.NodeEndpoint: NodeEndpointMessage {}
extension ShareAcknowledgeResponse.NodeEndpoint: NodeEndpointMessage {}
