package import Coordination
package import Core
import Messages
import Networking
import System
import Wire

/// A member of a share group (KIP-932). It acquires records from the leaders of its partitions, and sends the acknowledgements
/// of its handler with the next fetch. Records that are not acknowledged when it ends go to other members.
///
/// All methods are called on the loop of its clusters.
package final class ShareConsumer: ClusterObserver, @unchecked Sendable {
    // Unchecked: all state is accessed on the loop.
    private let configuration: ShareConsumerConfiguration
    private let cluster: ClusterClient
    private let member: ShareMember
    private let wake: WakeTimer
    private weak var handler: (any ShareConsumerHandler)?
    private var links: [NodeID: ShareLink] = [:]
    /// The last time that a broker could not read a partition.
    private var failedReads: [TopicPartition: (error: ClientError, at: Instant)] = [:]
    private var linkCount = 0
    private var fetchCount = 0
    /// The brokers with a failed request. They may only be slow, and each further short timeout would cost a delivery.
    private var failed: Set<NodeID> = []
    /// How many more records the handler takes; nil for any number. It lowers this before it proceeds. The fetches to all
    /// brokers together ask for no more, because a record that is acquired in vain loses one of its deliveries.
    package var recordsLeft: Int?
    /// The sessions with records that the handler holds after it has proceeded.
    private var heldSessions: Set<Int> = []
    /// Set when the consumer ends: why, and when it stops waiting for its sessions to close.
    private var ending: (error: ClientError?, by: Instant)?
    private var isLeaving = false
    /// When the leaders first and last said that the group has no state for a partition.
    private var stateless: [TopicPartition: (first: Instant, last: Instant)] = [:]

    private static let readErrorTime = Interval.seconds(2)
    private static let retryPause = Interval.milliseconds(50)
    /// How long a broker without records keeps a part of `recordsLeft` from the others.
    private static let turnMax = Interval.milliseconds(50)
    /// The same for a broker that does not answer.
    private static let turnTimeout = Interval.seconds(2)
    private static let closeMax = Interval.seconds(5)
    private static let statelessMax = Interval.seconds(10)

    /// - Parameters:
    ///   - coordination: must not be shared with other clients.
    ///   - fetching: must not be shared with other clients, and must have the same loop.
    package init(
        _ configuration: ShareConsumerConfiguration, memberID: KafkaUUID, coordination: ClusterClient,
        fetching: ClusterClient, handler: any ShareConsumerHandler
    ) {
        precondition(coordination.loop === fetching.loop, "both clients of a member must have the same loop")
        self.configuration = configuration
        self.cluster = fetching
        self.member = ShareMember(configuration, id: memberID.description, cluster: coordination)
        self.wake = WakeTimer(loop: fetching.loop)
        self.handler = handler
    }

    /// Joins the group.
    package func start() {
        self.cluster.observe(self)
        for topic in self.configuration.topics { self.cluster.track(topic) }
        self.member.assigned = { [weak self] in self?.advance() }
        self.member.ended = { [weak self] error in
            guard let self else { return }
            self.abandonSessions()
            self.wake.cancel()
            self.handler?.ended(self.ending?.error ?? error)
        }
        self.member.start()
    }

    /// Queues acknowledgements for the next request to the broker of a delivery.
    package func acknowledge(_ acknowledgements: [ShareAcknowledgement], of delivery: ShareDelivery) {
        guard self.hasSession(of: delivery) else {
            self.handler?.answered(acknowledgements, of: delivery.partition, error: nil)
            return
        }
        self.links[delivery.node]?.add(acknowledgements, of: delivery.id)
    }

    /// Whether the session that has acquired a delivery is still open.
    package func hasSession(of delivery: ShareDelivery) -> Bool {
        self.links[delivery.node]?.number == delivery.session
    }

    /// Why the group cannot work, if its coordinator has named a cause.
    package var obstacle: String? { self.member.obstacle }

    /// See `Consumer.readErrors`. A response may leave out a partition that has recovered, so only recent errors count.
    package var readErrors: [ClientError] {
        let now = self.cluster.loop.now
        let recent = self.failedReads.filter { now - $0.value.at < Self.readErrorTime }
        return recent.sorted { $0.key < $1.key }.map { $0.value.error }
    }

    /// Names all deliveries that the handler still works on, and sends the queued acknowledgements. While there are any,
    /// their sessions stay open and no fetch begins.
    package func hold(_ deliveries: [ShareDelivery]) {
        self.heldSessions = Set(deliveries.map(\.session))
        self.advance()
    }

    /// The handler is ready for more records of a broker.
    package func proceed(at node: NodeID) {
        self.links[node]?.isBusy = false
        self.links[node]?.reserved = 0
        self.advance()
    }

    /// Sends the queued acknowledgements, releases all other records, and leaves the group. The handler still gets the records
    /// of fetches in flight. The last call is `ended`.
    package func leave() { self.end(nil) }

    package func clusterChanged() { self.advance() }

    private func end(_ error: ClientError?) {
        self.ending = self.ending ?? (error, self.cluster.loop.now + Self.closeMax)
        // The handler may be taking a response.
        self.cluster.loop.execute { self.advance() }
    }

    // MARK: - Requests

    private func advance() {
        guard !self.isLeaving else { return }
        let now = self.cluster.loop.now
        let wanted = self.partitionsByLeader()
        let turns = Set(wanted.keys).union(self.links.keys).map { (self.links[$0]?.turn ?? 0, $0) }
        for (_, node) in turns.sorted(by: { $0 < $1 }) {
            self.advance(node, wanted[node] ?? [], self.nextFetch(brokerCount: wanted.count), now: now)
        }
        if let ending = self.ending, self.links.isEmpty || now >= ending.by {
            self.abandonSessions()
            return self.member.leave()
        }
        let due = self.links.values.lazy.map(\.retryAt).filter { $0 > now } + [self.ending?.by].compactMap(\.self)
        self.wake.schedule(due.min()) { [weak self] in self?.advance() }
    }

    /// The configuration with one broker's share of the records that are left.
    private func nextFetch(brokerCount: Int) -> ShareConsumerConfiguration {
        var fetch = self.configuration
        if !self.heldSessions.isEmpty { fetch.recordCountMax = 0 }
        guard let left = self.recordsLeft else { return fetch }
        let free = left - self.links.values.reduce(0) { $0 + $1.reserved }
        let share = max(0, min(free, max(1, left / max(1, brokerCount))))
        if share < fetch.recordCountMax, brokerCount > 1 { fetch.waitMax = min(fetch.waitMax, Self.turnMax) }
        fetch.recordCountMax = min(fetch.recordCountMax, Int32(clamping: share))
        fetch.isExact = true
        return fetch
    }

    private func partitionsByLeader() -> [NodeID: [TopicIDPartition]] {
        guard self.ending == nil else { return [:] }
        var wanted = Dictionary(grouping: self.member.assignment) { id in
            self.name(of: id).flatMap { self.cluster.metadata.partition($0.topic, $0.partition)?.leader } ?? .none
        }
        if wanted.removeValue(forKey: .none) != nil { self.cluster.requestRefresh() }
        return wanted
    }

    private func name(of id: TopicIDPartition) -> TopicPartition? {
        self.cluster.metadata.name(of: id.topicID).map { TopicPartition(topic: $0, partition: id.partition) }
    }

    private func advance(
        _ node: NodeID, _ wanted: [TopicIDPartition], _ fetch: ShareConsumerConfiguration, now: Instant
    ) {
        if let link = self.links[node], link.isBusy || link.retryAt > now { return }
        let isHeld = self.links[node].map { self.heldSessions.contains($0.number) } ?? false
        self.links[node]?.isHeld = isHeld
        let closes = wanted.isEmpty && !isHeld
        guard fetch.recordCountMax > 0 || closes || self.links[node]?.hasUnsent == true else { return }
        guard let channel = self.cluster.channel(to: node) else { return self.drop(node) }
        if self.links[node] == nil { self.links[node] = self.makeLink() }
        let acknowledges = self.links[node]?.hasUnsent == true
        guard let step = self.links[node]?.next(wanted, fetch, member: self.member.id) else {
            return self.drop(node)
        }
        self.links[node]?.isBusy = true
        switch step {
        case .fetch(let request):
            self.fetchCount += 1
            self.links[node]?.turn = self.fetchCount
            self.links[node]?.reserved = Int(request.maxRecords)
            let isRationed = fetch.waitMax < self.configuration.waitMax
            let isBrief = isRationed && !acknowledges && !self.failed.contains(node)
            self.send(request, channel, isBrief: isBrief) { consumer, response in
                consumer.take(response, from: node, requestedAt: now)
            }
        case .acknowledge(let request):
            self.send(request, channel) { consumer, response in
                consumer.report(response.responses.entries(\.errorCode), of: node)
                if consumer.links[node]?.isClosing == true { consumer.drop(node) }
                consumer.proceed(at: node)
            }
        }
    }

    private func makeLink() -> ShareLink {
        self.linkCount += 1
        return ShareLink(number: self.linkCount)
    }

    private func send<Message: KafkaRequest>(
        _ message: Message, _ channel: RequestChannel, isBrief: Bool = false,
        _ take: @escaping (ShareConsumer, Message.Response) -> Void
    ) where Message.Response: ShareResponse {
        let node = channel.peer
        let timeout =
            isBrief ? Self.turnTimeout : self.configuration.waitMax + self.cluster.configuration.requestTimeout
        channel.send(message, timeout: timeout) { [weak self] result in
            guard let self, !self.isLeaving else { return }
            switch result {
            case .success(let response) where response.errorCode == .noError: return take(self, response)
            case .success(let response):
                if !response.errorCode.isRetriable || response.errorCode == .shareSessionLimitReached {
                    self.end(.refused(response.errorCode, response.errorMessage, "reading as a share group"))
                }
                // Only the end of the connection releases the records of a session that is out of step.
                channel.reset("the share session has ended")
            case .failure(.disconnected): self.cluster.requestRefresh()
            case .failure(let error): self.end(ClientError(error, from: "broker \(node)"))
            }
            self.report([], of: node)
            self.drop(node)
            self.failed.insert(node)
            self.links[node] = self.makeLink()
            self.links[node]?.turn = self.fetchCount
            self.links[node]?.retryAt = self.cluster.loop.now + Self.retryPause
            self.advance()
        }
    }

    // MARK: - Responses

    /// Tells the handler of all acknowledgements that will have no answer.
    private func abandonSessions() {
        self.isLeaving = true
        for node in self.links.keys.sorted() {
            self.report([], of: node)
            self.drop(node)
        }
    }

    /// Forgets a session.
    private func drop(_ node: NodeID) {
        for (id, acknowledgements) in self.links.removeValue(forKey: node)?.unsent ?? [] {
            if let name = self.name(of: id) { self.handler?.answered(acknowledgements, of: name, error: nil) }
        }
    }

    /// Tells the handler the results for the acknowledgements of the last request.
    private func report(_ results: [(partition: TopicIDPartition, value: ErrorCode)], of node: NodeID) {
        let errors = Dictionary(results.lazy.map { ($0, $1) }) { first, _ in first }
        for (id, acknowledgements) in self.links[node]?.takeSent() ?? [] {
            if let name = self.name(of: id) { self.handler?.answered(acknowledgements, of: name, error: errors[id]) }
        }
    }

    private func take(_ response: ShareFetchResponse, from node: NodeID, requestedAt: Instant) {
        let results = response.responses.entries(\.self)
        self.report(results.map { ($0, $1.acknowledgeErrorCode) }, of: node)
        self.cluster.learn(
            response.nodeEndpoints.map { BrokerEndpoint(node: $0.nodeId, host: $0.host, port: $0.port, rack: $0.rack) })
        var deliveries: [ShareDelivery] = []
        for (id, data) in results {
            guard let name = self.name(of: id), let session = self.links[node]?.number else { continue }
            if data.errorCode != .noError { self.note(data, of: name, at: node) }
            guard case .bytes(let bytes) = data.records, !data.acquiredRecords.isEmpty else { continue }
            self.stateless[name] = nil
            self.failedReads[name] = nil
            let sequence = RecordBatchSequence(bytes)
            guard sequence.completeByteCount == bytes.count, sequence.allSatisfy(\.hasValidChecksum) else {
                self.end(ClientError(.malformed, "\(name) has a batch that is damaged, or has a format before 2"))
                continue
            }
            let acquired = data.acquiredRecords.map {
                AcquiredRange($0.firstOffset, $0.lastOffset, deliveryCount: $0.deliveryCount)
            }
            deliveries.append(
                ShareDelivery(
                    partition: name, batches: Array(sequence), acquired: acquired, node: node, requestedAt: requestedAt,
                    lockDuration: .milliseconds(Int64(max(1000, response.acquisitionLockTimeoutMs))), id: id,
                    session: session))
        }
        guard !deliveries.isEmpty, self.ending?.error == nil, let handler = self.handler else {
            return self.proceed(at: node)
        }
        handler.received(deliveries, from: node)
    }

    /// Only the refusal of a partition without state has a message. An assigned partition gets none by waiting.
    private func hasLostState(_ data: ShareFetchResponse.PartitionData, of name: TopicPartition) -> Bool {
        guard data.errorCode == .unknownTopicOrPartition, data.errorMessage != nil else { return false }
        let now = self.cluster.loop.now
        let first = self.stateless[name].flatMap { now - $0.last < Self.statelessMax ? $0.first : nil } ?? now
        self.stateless[name] = (first, now)
        return now - first >= Self.statelessMax
    }

    private func note(_ data: ShareFetchResponse.PartitionData, of name: TopicPartition, at node: NodeID) {
        guard data.errorCode.isRetriable && data.errorCode != .corruptMessage || data.errorCode == .unknownServerError,
            !self.hasLostState(data, of: name)
        else {
            return self.end(.refused(data.errorCode, data.errorMessage, "reading \(name)"))
        }
        if data.errorCode == .kafkaStorageError || data.errorCode == .unknownServerError {
            let error = ClientError.refused(data.errorCode, data.errorMessage, "reading \(name)")
            self.failedReads[name] = (error, self.cluster.loop.now)
        }
        let leader = data.currentLeader
        if data.errorCode == .notLeaderOrFollower, leader.leaderId != .none,
            self.cluster.learn(leader: leader.leaderId, epoch: leader.leaderEpoch, of: name.topic, name.partition)
        {
            return
        }
        self.cluster.requestRefresh()
        self.links[node]?.retryAt = self.cluster.loop.now + Self.retryPause
    }
}

private protocol ShareResponse: WholeErrorResponse {
    var errorMessage: String? { get }
}

extension ShareFetchResponse: ShareResponse {}
extension ShareAcknowledgeResponse: ShareResponse {}
