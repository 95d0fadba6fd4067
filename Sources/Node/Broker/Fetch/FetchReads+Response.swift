import Configuration
import Core
import Log
import Messages
import Metadata
import Networking
import Replicas
import Replication
import Serving
import Synchronization
import System
import Wire

extension FetchReads {
    /// Responds with what was read, and updates the fetch session.
    func respond(to request: Request, in context: FetchContext) {
        if request.throttle != nil {
            let wait = request.fetched(self.answerSize)
            guard wait == .zero else { return self.answerNothing(to: request, in: context, wait) }
        }
        self.countThrottled()
        var answers = self.replies.indices.map { self.sessionAnswer($0) }
        var response = FetchResponse()
        switch context {
        case .refused, .sessionless:
            break
        case .full:
            response.sessionId = self.source.loops.fetchSessions.withLock {
                $0.open(
                    self.reader.session, partitions: self.partitions.map(\.request), answers: answers,
                    now: self.loop.now)
            }
        case .incremental(let turn):
            self.source.loops.fetchSessions.withLock {
                response.errorCode = $0.finish(turn, answers: &answers)
                response.sessionId = $0.sessionID(after: turn)
            }
            if response.errorCode == .noError { self.awaitChanges(of: answers, turn) }
        }
        if response.errorCode == .noError {
            self.fill(&response, answers, for: request)
            response.throttleTimeMs = Int32(clamping: self.account(for: request).milliseconds)
        }
        request.respond(response)
    }

    /// The approximate size of the response.
    private var answerSize: Int { self.replies.reduce(16) { $0 + 48 + $1.byteCount } }

    /// Responds without records because the client is throttled. Its fetch session is unchanged, so the next response
    /// contains everything.
    private func answerNothing(to request: Request, in context: FetchContext, _ wait: Interval) {
        var response = FetchResponse()
        response.throttleTimeMs = Int32(clamping: wait.milliseconds)
        if case .incremental(let turn) = context {
            var answers: [FetchPartitionAnswer] = []
            response.errorCode = self.source.loops.fetchSessions.withLock { $0.finish(turn, answers: &answers) }
            response.sessionId = turn.sessionID
        }
        request.respond(response)
    }

    private func sessionAnswer(_ index: Int) -> FetchPartitionAnswer {
        let reply = self.replies[index]
        return FetchPartitionAnswer(
            slot: self.partitions[index].slot, highWatermark: reply.highWatermark,
            logStartOffset: reply.logStartOffset, recordsSize: reply.byteCount, error: reply.error,
            hasRedirection: reply.divergence != nil || reply.preferredReadReplica != .none,
            isUpToDate: self.reader.isFollower && reply.error == .noError && reply.byteCount == 0
                && reply.divergence == nil && reply.highWatermark == reply.endOffset
                && self.partitions[index].request.fetchOffset == reply.endOffset)
    }

    /// Settles the partitions that the follower has read completely. Later requests do not read them until they change.
    private func awaitChanges(of answers: [FetchPartitionAnswer], _ turn: FetchSessionTurn) {
        var changed = SmallArray<FetchSessionSlot>()
        for (index, answer) in answers.enumerated() where answer.isUpToDate {
            let slot = FetchSessionSlot(sessionID: turn.sessionID, slot: answer.slot)
            guard case .here(let replica) = self.replicas[index] else { continue }
            if !replica.awaitChange(slot, of: self.reader.replicaID, since: self.replies[index]) {
                changed.append(slot)
            }
        }
        // No request of the session is waiting now.
        if !changed.isEmpty { _ = self.source.loops.fetchSessions.withLock { $0.partitionsChanged(changed) } }
    }

    private func fill(_ response: inout FetchResponse, _ answers: [FetchPartitionAnswer], for request: Request) {
        var leaders: [NodeID] = []
        var topicKey: FetchPartitionKey?
        for (index, answer) in answers.enumerated() where answer.isIncluded {
            let key = self.partitions[index].request.key
            let data = self.partitionData(index, key)
            if data.currentLeader.leaderId != .none { leaders.append(data.currentLeader.leaderId) }
            if topicKey?.isOfSameTopic(as: key) == true {
                response.responses[response.responses.count - 1].partitions.append(data)
            } else {
                topicKey = key
                var topic = FetchResponse.FetchableTopicResponse()
                topic.topic = key.topic
                topic.topicId = key.topicID
                topic.partitions.reserveCapacity(
                    self.partitions[index...].prefix { $0.request.key.isOfSameTopic(as: key) }.count)
                topic.partitions.append(data)
                response.responses.append(topic)
            }
        }
        guard self.reader.version >= 16, !leaders.isEmpty else { return }
        response.nodeEndpoints = self.source.metadata.endpoints(
            of: leaders, listener: request.connection.listenerName
        ).map { .init($0) }
    }

    private func partitionData(_ index: Int, _ key: FetchPartitionKey) -> FetchResponse.PartitionData {
        let reply = self.replies[index]
        var data = FetchResponse.PartitionData()
        data.partitionIndex = key.partition
        // Older clients do not know this error code and would not refresh their metadata.
        let isUnknown = reply.error == .kafkaStorageError && self.reader.version <= 5
        data.errorCode = isUnknown ? .notLeaderOrFollower : reply.error
        data.highWatermark = reply.highWatermark
        data.lastStableOffset = reply.lastStableOffset
        data.logStartOffset = reply.logStartOffset
        data.preferredReadReplica = reply.preferredReadReplica
        switch reply.records {
        case .file(let region):
            data.records = .file(region)
            if !region.owner.isInMemory, case .here(let replica) = self.replicas[index] {
                data.records = .file(self.queue(of: replica).adopt(region, share: self.memoryShare))
            }
        case .bytes(let bytes): data.records = .bytes(bytes)
        case .none, .unchecked, .pending: data.records = .bytes(.empty)
        }
        data.abortedTransactions = reply.abortedTransactions?.map { aborted in
            var transaction = FetchResponse.AbortedTransaction()
            transaction.producerId = aborted.producerID
            transaction.firstOffset = aborted.firstOffset
            return transaction
        }
        if let divergence = reply.divergence {
            data.divergingEpoch.epoch = divergence.leaderEpoch
            data.divergingEpoch.endOffset = divergence.endOffset
        }
        if reply.error == .notLeaderOrFollower || reply.error == .fencedLeaderEpoch, let leader = reply.leader {
            data.currentLeader.leaderId = leader.id
            data.currentLeader.leaderEpoch = leader.epoch
        }
        return data
    }
}

extension FetchResponse.NodeEndpoint: NodeEndpointMessage {}
