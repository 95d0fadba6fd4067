import Configuration
import Core
import Log
import Messages
import Metadata
import Networking
import Replication
import Synchronization
import System
import Wire

/// Fetches partitions from one leader broker, over one connection with a fetch session.
///
/// `FollowerFetchState` creates the requests and interprets the responses, and `Partition` decides what can be
/// appended. Runs on one data loop with one request in flight.
final class ReplicaFetcher: RequestChannelObserver, @unchecked Sendable {
    // Unchecked: all state is accessed on the loop only; `add`, `remove` and `stop` schedule their work there.

    let loop: EventLoop
    let services: ReplicaServices
    /// Nil without an object store.
    let tier: (any ReplicaTier)?
    let log: Logger
    private(set) var channel: RequestChannel?
    var state: FollowerFetchState
    var partitions: [TopicIDPartition: Partition] = [:]
    /// Throttled partitions that lagged behind the leader in the last response.
    private var throttled: Set<TopicIDPartition> = []
    /// Replicas that are being added to this broker and wait for their turn to copy more.
    private var turns: [TopicIDPartition: CopyPace.Turn] = [:]
    /// Tiered replicas without records that have had no response yet.
    var empty: Set<TopicIDPartition> = []
    /// Replicas of local topics that have left records to the store. They fetch when it is known who has those.
    var incomplete: Set<TopicIDPartition> = []
    /// Those of them whose check begins before the next request.
    var unchecked: [TopicIDPartition] = []
    /// The partitions whose last response was dropped for lack of room. Their next response has room reserved.
    private var parked: Set<TopicIDPartition> = []
    /// Numbers each stay of a partition in this fetcher, so that disk work of an earlier stay resumes nothing.
    private(set) var stays: [TopicIDPartition: Int] = [:]
    private var stayCount = 0
    /// The suspensions that other threads have ended, and that the loop has yet to take.
    let resumed = Mutex<[Suspension]>([])
    private var request = FollowerFetchRequest()
    private var wakeUp: TimerID?
    private(set) var isStopped = false
    private var isWatching = false

    /// How long a partition is not fetched after its records were dropped for lack of disk space.
    private static let fullDiskPause = Interval.seconds(2)

    /// The request timeout: the maximum wait on the leader plus a margin.
    var answerTimeout: Interval {
        self.services.configuration.replication.socketTimeout + self.services.configuration.replication.fetchWaitMax
    }

    /// - Parameter index: distinguishes the fetchers for one leader.
    init(
        leader: NodeID, index: Int, endpoint: OutgoingConfiguration, loop: EventLoop, network: Network,
        services: ReplicaServices, tier: (any ReplicaTier)?
    ) {
        self.loop = loop
        self.services = services
        self.tier = tier
        self.log = services.log
        let replication = services.configuration.replication
        self.state = FollowerFetchState(
            leader: leader,
            policy: FollowerFetchPolicy(
                backoff: replication.fetchBackoff,
                partitionBytesMax: Int32(clamping: replication.fetchPartitionBytesMax)))
        loop.execute {
            let channel = RequestChannel(
                to: leader, endpoint, network: network, loop: loop,
                clientID: "broker-\(services.configuration.nodeID)-fetcher-\(index)",
                backoff: ReconnectBackoff(initial: .milliseconds(20), maximum: .milliseconds(500)),
                seed: UInt64(bitPattern: Int64(leader.rawValue)) &+ UInt64(index) << 32, observer: self)
            self.channel = channel
            channel.open()
        }
    }

    /// Starts to fetch a partition in a leader epoch. Thread-safe.
    func add(_ partition: Partition, leaderEpoch: LeaderEpoch, standing: ReplicaStanding) {
        self.loop.execute {
            let progress = partition.progress
            if self.partitions.updateValue(partition, forKey: partition.id) !== partition {
                self.stayCount += 1
                self.stays[partition.id] = self.stayCount
            }
            if progress.latestEpoch == nil, partition.storage == .tiered { self.empty.insert(partition.id) }
            let truncation = self.state.add(
                partition.id, leaderEpoch: leaderEpoch, log: progress.log, latestEpoch: progress.latestEpoch,
                highWatermark: progress.highWatermark)
            self.holdIfIncomplete(partition, standing: standing)
            // Otherwise small partitions would be copied by their first fetch, at any rate.
            self.turns[partition.id] = self.services.moveThrottle.copied(0, of: partition.id, now: self.loop.now)
            if truncation == .none { self.awaitDisk(partition, progress, leaderEpoch: leaderEpoch) }
            self.truncate(partition, truncation, leaderEpoch: leaderEpoch)
            self.fetchNext()
        }
    }

    /// Stops fetching a partition. Thread-safe.
    func remove(_ partition: TopicIDPartition) {
        self.loop.execute {
            self.state.remove(partition)
            self.partitions[partition] = nil
            self.stays[partition] = nil
            self.parked.remove(partition)
            self.throttled.remove(partition)
            self.empty.remove(partition)
            self.incomplete.remove(partition)
            self.turns[partition] = nil
        }
    }

    /// Keeps the connection in use while there is no partition to fetch. Thread-safe.
    func watch() {
        self.loop.execute {
            guard !self.isWatching else { return }
            self.isWatching = true
            self.keepAlive()
        }
    }

    /// Closes the connection permanently. Thread-safe.
    func stop() {
        self.loop.execute {
            self.isStopped = true
            self.channel?.close()
        }
    }

    // MARK: - Requests

    func fetchNext() {
        guard !self.isStopped, let channel = self.channel, channel.isOpen else { return }
        self.cancelWakeUp()
        self.holdThrottled()
        self.holdMoves()
        self.beginChecks()
        guard self.state.nextFetch(now: self.loop.now, into: &self.request) else {
            if let at = self.state.wakeUp {
                self.wakeUp = self.loop.schedule(at: at) { [weak self] in
                    self?.wakeUp = nil
                    self?.fetchNext()
                }
            }
            return
        }
        channel.send(self.message(), timeout: self.answerTimeout) { [weak self] result in
            self?.answered(result)
        }
    }

    /// A connection that the peer closes as idle would make it suspected.
    private func keepAlive() {
        guard !self.isStopped else { return }
        self.fetchNothing()
        let idleMax = self.services.configuration.network.connectionIdleMax ?? .seconds(600)
        let pause = Interval.milliseconds(min(max(idleMax.milliseconds / 2, 100), 60_000))
        _ = self.loop.schedule(after: pause) { [weak self] in self?.keepAlive() }
    }

    /// A dying broker closes the connections on which a follower has fetched before those of its clients.
    private func fetchNothing() {
        guard self.isWatching, self.partitions.isEmpty, let channel = self.channel, channel.pendingCount == 0 else {
            return
        }
        var message = FetchRequest()
        message.replicaState.replicaId = self.services.configuration.nodeID
        channel.send(message, timeout: self.answerTimeout) { _ in }
    }

    private func cancelWakeUp() {
        if let wakeUp = self.wakeUp { self.loop.cancel(wakeUp) }
        self.wakeUp = nil
    }

    private func message() -> FetchRequest {
        let replication = self.services.configuration.replication
        var message = FetchRequest()
        message.replicaState.replicaId = self.services.configuration.nodeID
        message.replicaState.replicaEpoch = self.services.brokerEpoch.value
        let waitMax = min(self.request.waitMax ?? replication.fetchWaitMax, replication.fetchWaitMax)
        // Rounded up, so that the response does not arrive too early.
        message.maxWaitMs = Int32(clamping: (waitMax.nanoseconds + 999_999) / 1_000_000)
        message.minBytes = Int32(clamping: replication.fetchBytesMin)
        message.maxBytes = Int32(clamping: replication.fetchResponseBytesMax)
        message.sessionId = self.request.session.sessionID
        message.sessionEpoch = self.request.session.epoch
        for (index, wanted) in self.request.partitions.enumerated() {
            var partition = FetchRequest.FetchPartition()
            partition.partition = wanted.partition.partition
            partition.currentLeaderEpoch = wanted.position.leaderEpoch
            partition.fetchOffset = wanted.position.fetchOffset
            partition.lastFetchedEpoch = wanted.position.lastFetchedEpoch ?? .unknown
            partition.logStartOffset = wanted.position.logStartOffset
            partition.partitionMaxBytes = wanted.bytesMax
            if message.topics.last?.topicId == wanted.partition.topicID {
                message.topics[message.topics.count - 1].partitions.append(partition)
            } else {
                var topic = FetchRequest.FetchTopic()
                topic.topicId = wanted.partition.topicID
                topic.partitions.reserveCapacity(
                    self.request.partitions[index...].prefix { $0.partition.topicID == topic.topicId }.count)
                topic.partitions.append(partition)
                message.topics.append(topic)
            }
        }
        for forgotten in self.request.forgotten {
            var topic = FetchRequest.ForgottenTopic()
            topic.topicId = forgotten.topicID
            topic.partitions = [forgotten.partition]
            message.forgottenTopicsData.append(topic)
        }
        return message
    }

    // MARK: - Responses

    private func answered(_ result: Result<FetchResponse, ChannelError>) {
        guard case .success(let response) = result else {
            self.state.connectionLost(now: self.loop.now)
            self.fetchNext()
            return
        }
        let count = response.responses.reduce(0) { $0 + $1.partitions.count }
        if self.state.responded(
            error: response.errorCode, sessionID: response.sessionId, partitionCount: count, now: self.loop.now)
        {
            let time = self.loop.clock.wall
            for topic in response.responses {
                for data in topic.partitions {
                    self.answered(
                        TopicIDPartition(topicID: topic.topicId, partition: data.partitionIndex), data, time: time)
                }
            }
            if self.state.awaitsDriver { self.services.delayedRequests.followerAppended(now: self.loop.now) }
        }
        self.fetchNext()
    }

    private func answered(_ id: TopicIDPartition, _ data: FetchResponse.PartitionData, time: Timestamp) {
        guard let partition = self.partitions[id] else { return }
        let hasDivergence = data.divergingEpoch.epoch >= 0
        let answer = LeaderFetchAnswer(
            partition: id, error: data.errorCode,
            divergingEpoch: hasDivergence
                ? EpochEndOffset(leaderEpoch: data.divergingEpoch.epoch, endOffset: data.divergingEpoch.endOffset) : nil
        )
        switch self.state.answered(answer, now: self.loop.now) {
        case .backOff where data.errorCode == .offsetMovedToTieredStorage:
            self.restartFromStore(partition)
        case .append(let offset, _)
        where !self.empty.isEmpty && self.empty.remove(id) != nil && data.highWatermark > offset:
            self.restartFromStore(partition)
        case .ignore, .backOff:
            break
        case .remove:
            self.partitions[id] = nil
        case .append(let offset, let leaderEpoch):
            self.append(data, to: partition, at: offset, leaderEpoch: leaderEpoch, time: time)
        case .truncate(let leaderEnd, let leaderEpoch):
            self.truncate(partition, divergingAt: leaderEnd, leaderEpoch: leaderEpoch)
        case .queryLeaderOffsets(let leaderEpoch):
            self.queryOffsets(partition, leaderEpoch: leaderEpoch)
        }
    }

    private func append(
        _ data: FetchResponse.PartitionData, to partition: Partition, at offset: Offset, leaderEpoch: LeaderEpoch,
        time: Timestamp
    ) {
        var records = ByteSlice.empty
        if case .bytes(let slice) = data.records { records = slice }
        if !records.isEmpty, partition.writer?.space.hasRoom(for: partition.useOfCopies) == false {
            // The rest of the response still counts, because the leader's log start offset can free the disk.
            records = .empty
            self.state.hold(partition.id, until: self.loop.now + Self.fullDiskPause)
        }
        if !records.isEmpty, let writer = partition.writer,
            self.parked.remove(partition.id) == nil ? !writer.hasRoom(for: records.count) : writer.isFull
        {
            // Keeping the records would take memory for each partition of a slow disk, so they are fetched again.
            self.parked.insert(partition.id)
            let suspension = self.suspend(partition.id, at: offset, latestEpoch: nil, leaderEpoch: leaderEpoch)
            return writer.awaitRoom(for: records.count) { self.resume(suspension) }
        }
        let fetched = FetchedRecords(
            leaderEpoch: leaderEpoch, fetchOffset: offset, records: records, highWatermark: data.highWatermark,
            logStartOffset: data.logStartOffset)
        let progress = partition.append(fetched, time: time)
        guard let base = progress.restartOffset else { return self.appended(fetched, to: partition, progress) }
        self.log.info(
            "restarting log, because the leader has deleted all earlier records",
            ["partition": LogValue(partition.topicPartition), "offset": LogValue(base)])
        // The restart waits for the disk. The partition is left out of the fetches meanwhile, as during a flush.
        self.state.flushing(partition.id, leaderEpoch: leaderEpoch)
        self.performOffLoop(on: partition) {
            var result = partition.truncate(.restart(at: base), endOffset: offset, leaderEpoch: leaderEpoch, time: time)
            if result.error == .noError {
                self.warn(of: result.tail, in: partition)
                var whole = fetched
                whole.fetchOffset = base
                result = partition.append(whole, time: time)
            }
            if result.error == .noError, result.log.endOffset < offset { result.error = .offsetOutOfRange }
            return result
        } then: { result in
            self.state.flushed(
                partition.id, leaderEpoch: leaderEpoch, endOffset: offset, latestEpoch: progress.latestEpoch)
            self.appended(fetched, to: partition, result)
            self.fetchNext()
        }
    }

    private func appended(_ data: FetchedRecords, to partition: Partition, _ progress: FollowerProgress) {
        let leaderEpoch = data.leaderEpoch
        self.count(data.records.count, of: partition, isBehind: progress.log.endOffset < data.highWatermark)
        let storageWork = self.services.storageWork
        if progress.mustFlush { storageWork.flush(partition) }
        if progress.mustWriteOut { storageWork.writeOut(partition) }
        // The leader responds to DeleteRecords when its followers have advanced their log start offsets.
        self.state.logStartAdvanced(partition.id, to: progress.log.startOffset)
        if progress.error == .noError {
            guard !self.awaitDisk(partition, progress, leaderEpoch: leaderEpoch) else { return }
            self.state.appended(
                partition.id, leaderEpoch: leaderEpoch, endOffset: progress.log.endOffset,
                latestEpoch: progress.latestEpoch)
        } else {
            self.log.warn(
                "cannot append fetched records",
                ["partition": LogValue(partition.topicPartition), "error": LogValue(progress.error)])
            self.state.appendFailed(
                partition.id, leaderEpoch: leaderEpoch, log: progress.log, latestEpoch: progress.latestEpoch,
                now: self.loop.now)
            self.awaitDisk(partition, progress, leaderEpoch: leaderEpoch)
        }
    }

    // MARK: - Throttling

    /// The longest delay of a partition before the rate is checked again, because the limit may change.
    private static let throttleMax = Interval.seconds(1)

    /// Counts the bytes fetched for a throttled partition, and remembers whether it lags behind the leader.
    private func count(_ bytes: Int, of partition: Partition, isBehind: Bool) {
        // A replica that has caught up does not wait: its next fetch lets it join the ISR.
        if let turn = self.services.moveThrottle.copied(bytes, of: partition.id, now: self.loop.now), isBehind {
            self.turns[partition.id] = turn
        }
        guard let throttle = self.services.followerThrottle.whereNeeded, partition.isThrottledAsFollower else {
            if !self.throttled.isEmpty { self.throttled.remove(partition.id) }
            return
        }
        if bytes > 0 { throttle.copied(bytes, now: self.loop.now) }
        if isBehind {
            self.throttled.insert(partition.id)
        } else {
            self.throttled.remove(partition.id)
        }
    }

    /// Excludes throttled partitions that lag behind from the next request if the rate is above the limit.
    private func holdThrottled() {
        guard !self.throttled.isEmpty, let throttle = self.services.followerThrottle.whereNeeded else { return }
        let now = self.loop.now
        let wait = throttle.wait(now: now)
        guard wait > .zero else { return }
        for partition in self.throttled.sorted() {
            self.state.hold(partition, until: now + min(wait, Self.throttleMax))
        }
    }

    /// Excludes added replicas from the next request until their turn has come.
    private func holdMoves() {
        guard !self.turns.isEmpty else { return }
        let now = self.loop.now
        for (partition, turn) in self.turns.sorted(by: { $0.key < $1.key }) {
            let wait = self.services.moveThrottle.wait(for: turn, of: partition, now: now)
            if wait > .zero {
                self.state.hold(partition, until: now + min(wait, Self.throttleMax))
            } else {
                self.turns[partition] = nil
            }
        }
    }

    // MARK: - Truncation

    private func truncate(_ partition: Partition, _ truncation: FollowerTruncation, leaderEpoch: LeaderEpoch) {
        guard truncation != .none else { return }
        self.log.info(
            "truncating log",
            ["partition": LogValue(partition.topicPartition), "how": LogValue("\(truncation)")])
        let end = partition.progress.log.endOffset
        let election = self.services.lossReports.withLock { $0.lastElection(of: partition.id) }
        self.performTruncation(partition, leaderEpoch: leaderEpoch) {
            partition.truncate(
                truncation, endOffset: end, leaderEpoch: leaderEpoch, election: election, time: self.services.clock.wall
            )
        }
    }

    /// Truncates the log on a thread that may block on the disk, and reports the result.
    func performTruncation(
        _ partition: Partition, leaderEpoch: LeaderEpoch,
        _ truncate: @escaping @Sendable () -> FollowerProgress
    ) {
        let before = partition.progress
        self.performOffLoop(on: partition) {
            guard let store = self.services.store.withLock({ $0 }) else { return truncate() }
            return store.truncate(partition, failures: self.services.storageWork.failures, truncate)
        } then: { progress in
            if progress.error == .noError {
                self.log.info(
                    "truncated log",
                    [
                        "partition": LogValue(partition.topicPartition), "old_end": LogValue(before.log.endOffset),
                        "new_end": LogValue(progress.log.endOffset), "bytes": LogValue(progress.removedByteCount),
                    ])
                self.warn(of: progress.tail, in: partition)
                if progress.tail == nil, progress.removedByteCount > 0, progress.log.endOffset < before.highWatermark {
                    self.log.warn(
                        "removed committed records that the leader lacks; compaction explains that, unless the leader "
                            + "was started from an older disk",
                        ["partition": LogValue(partition.topicPartition), "from": LogValue(progress.log.endOffset)])
                }
                if let offset = progress.unreportedLoss {
                    self.services.report(.shorterLeader, in: partition, from: offset)
                }
                self.state.truncated(
                    partition.id, leaderEpoch: leaderEpoch, log: progress.log, latestEpoch: progress.latestEpoch)
                self.awaitDisk(partition, progress, leaderEpoch: leaderEpoch)
            } else if let failure = progress.failure {
                self.log.error(
                    "cannot truncate log",
                    ["partition": LogValue(partition.topicPartition), "error": LogValue(failure.message)])
            }
            self.fetchNext()
        }
    }

    /// From any thread.
    private func warn(of tail: TailMark?, in partition: Partition) {
        guard let tail else { return }
        self.log.warn(
            "set aside records that the leader lacks",
            ["partition": LogValue(partition.topicPartition), "files": LogValue("*" + tail.suffix)])
    }

    /// Runs `work` on a thread of the partition's disk, and then `completion` on the loop.
    func performOffLoop(
        on partition: Partition, _ work: @escaping @Sendable () -> FollowerProgress,
        then completion: @escaping @Sendable (FollowerProgress) -> Void
    ) {
        self.services.storageWork.perform(on: partition) {
            let progress = work()
            self.loop.execute { completion(progress) }
        }
    }

    /// Requests the leader's log start and end offsets after OFFSET_OUT_OF_RANGE.
    private func queryOffsets(_ partition: Partition, leaderEpoch: LeaderEpoch) {
        let timestamps = (ListOffsetsTimestamp.latest, ListOffsetsTimestamp.earliest)
        self.queryOffsets(timestamps, of: partition, leaderEpoch: leaderEpoch) { latest, earliest in
            let progress = partition.progress
            let truncation = self.state.leaderOffsetsReceived(
                partition.id, leaderEpoch: leaderEpoch, earliest: earliest, latest: latest, log: progress.log,
                latestEpoch: progress.latestEpoch)
            if truncation == .none { self.awaitDisk(partition, progress, leaderEpoch: leaderEpoch) }
            self.truncate(partition, truncation, leaderEpoch: leaderEpoch)
            self.fetchNext()
        } failed: { error in
            _ = self.state.leaderOffsetsFailed(partition.id, leaderEpoch: leaderEpoch, error: error, now: self.loop.now)
            self.fetchNext()
        }
    }

    /// Requests two offsets of the leader, one after the other.
    func queryOffsets(
        _ timestamps: (Timestamp, Timestamp), of partition: Partition, leaderEpoch: LeaderEpoch,
        then use: @escaping (Offset, Offset) -> Void, failed: @escaping (ErrorCode) -> Void
    ) {
        self.queryOffset(timestamps.0, partition, leaderEpoch, failed: failed) { first in
            self.queryOffset(timestamps.1, partition, leaderEpoch, failed: failed) { use(first, $0) }
        }
    }

    private func queryOffset(
        _ timestamp: Timestamp, _ partition: Partition, _ leaderEpoch: LeaderEpoch,
        failed: @escaping (ErrorCode) -> Void, then use: @escaping (Offset) -> Void
    ) {
        var wanted = ListOffsetsRequest.ListOffsetsPartition()
        wanted.partitionIndex = partition.id.partition
        wanted.currentLeaderEpoch = leaderEpoch
        wanted.timestamp = timestamp
        var topic = ListOffsetsRequest.ListOffsetsTopic()
        topic.name = partition.topicPartition.topic
        topic.partitions = [wanted]
        var message = ListOffsetsRequest()
        message.replicaId = self.services.configuration.nodeID
        message.topics = [topic]
        self.channel?.send(message, timeout: self.answerTimeout) { result in
            guard case .success(let response) = result, let answer = response.topics.first?.partitions.first else {
                return failed(.networkException)
            }
            guard answer.errorCode == .noError else { return failed(answer.errorCode) }
            if answer.offset >= 0 { use(answer.offset) } else { failed(.unknownServerError) }
        }
    }
}

extension ReplicaFetcher {
    func channelOpened(_ channel: RequestChannel) {
        self.services.suspicions.connected(to: channel.peer, probe: channel.closeProbe)
        self.fetchNothing()
        self.fetchNext()
    }

    func channelClosed(_ channel: RequestChannel, reason: CloseReason) {
        self.services.suspicions.connectionLost(to: channel.peer, now: self.loop.now)
        // Leaders are about to change, so the followers of this broker should be able to send new requests.
        self.services.delayedRequests.releaseFollowers()
        self.log.log(
            reason.isRefusal ? .warn : .debug, "no connection to leader",
            ["leader": LogValue(channel.peer), "reason": LogValue(reason)])
    }
}
