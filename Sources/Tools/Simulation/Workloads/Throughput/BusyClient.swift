import Chaos
import Core
import Messages
import Metadata
import Networking
import Replication
import System
import Wire

/// Produces to one partition, or fetches from it, one batch after the other. It follows the leader, repeats a batch until it
/// is acknowledged, and ignores throttle times.
final class BusyClient: RequestChannelObserver, @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    /// One life of a broker.
    struct Process: Hashable {
        var broker: NodeID
        var start: Int
    }

    /// A batch that was acknowledged or received.
    struct Transfer {
        var direction: Direction
        var process: Process
        var began: Instant
        var isThrottled: Bool
        /// Whether an earlier request may have appended the batch.
        var isRepeated: Bool
    }

    let partition: TopicPartition
    /// An idle client only repeats its last batch, if that is not acknowledged.
    var isBusy = true
    /// Whether it opens a new connection for each batch, which escapes a broker that only stops reading.
    var reconnects = false
    /// The fetches without a response. A broker may have sent a batch for each.
    private(set) var unansweredFetches = 0
    private let client: SimulatedClient
    private let direction: Direction
    private var transferred: (Transfer) -> Void = { _ in }
    private var channels: [NodeID: RequestChannel] = [:]
    private var sequence: Int32 = 0
    private var unacknowledged: ProduceRequest?
    private var pause: TimerID?
    private var isAwaiting = false
    private var isEnded = false

    /// The size of every batch.
    static let batchBytes = request(0, to: TopicPartition(topic: "", partition: 0), at: 0)
        .topicData[0].partitionData[0].records.count
    /// Shorter than many faults, so that brokers have batches whose producer has heard nothing or an error.
    private static let timeout = Interval.seconds(3)
    private static let replicationTimeoutMs: Int32 = 500

    init(_ client: SimulatedClient, _ direction: Direction, of partition: TopicPartition) {
        (self.client, self.direction, self.partition) = (client, direction, partition)
    }

    /// Whether all its requests have had their effect.
    var isSettled: Bool { !self.isAwaiting && self.unacknowledged == nil }

    func begin(transferred: @escaping (Transfer) -> Void) {
        self.transferred = transferred
        self.client.run { self.transfer() }
    }

    /// Ends when it is settled.
    func end() { (self.isBusy, self.isEnded) = (false, true) }

    func channelOpened(_ channel: RequestChannel) {
        guard self.reconnects, let pause = self.pause.take() else { return }
        self.client.loop.cancel(pause)
        self.transfer()
    }

    func channelClosed(_ channel: RequestChannel, reason: CloseReason) {}

    private func transfer() {
        if self.isEnded, self.isSettled { return }
        let context = self.client.context
        guard self.isBusy || !self.isSettled, let state = context.watch.memory.metadata.partition(self.partition),
            state.hasLeader, let channel = self.openChannel(to: state.leader)
        else { return self.finish(nil) }
        var transfer = Transfer(
            direction: self.direction,
            process: Process(broker: state.leader, start: context.cluster.node(state.leader).starts),
            began: context.world.now, isThrottled: false, isRepeated: self.unacknowledged != nil)
        self.isAwaiting = true
        switch self.direction {
        case .produce:
            let request =
                self.unacknowledged ?? Self.request(self.sequence, to: self.partition, at: self.client.loop.clock.wall)
            self.unacknowledged = request
            channel.send(request, newest: ProduceRequest.versionWithNames, timeout: Self.timeout) { [weak self] in
                guard case .success(let response) = $0,
                    response.responses.first?.partitionResponses.first?.errorCode == .noError
                else { return self?.finish(nil) ?? () }
                self?.sequence += 1
                self?.unacknowledged = nil
                transfer.isThrottled = response.throttleTimeMs > 0
                self?.finish(transfer)
            }
        case .fetch:
            self.unansweredFetches += 1
            channel.send(self.fetch, newest: ProduceRequest.versionWithNames, timeout: Self.timeout) { [weak self] in
                guard case .success(let response) = $0 else { return self?.finish(nil) ?? () }
                self?.unansweredFetches -= 1
                transfer.isThrottled = response.throttleTimeMs > 0
                self?.finish(response.responses.first?.partitions.first?.records.count ?? 0 > 0 ? transfer : nil)
            }
        }
    }

    private func finish(_ transfer: Transfer?) {
        self.isAwaiting = false
        if let transfer { self.transferred(transfer) }
        self.pause = self.client.loop.schedule(after: .milliseconds(transfer == nil ? 200 : 10)) { [weak self] in
            self?.pause = nil
            if let transfer, self?.reconnects == true {
                self?.channels.removeValue(forKey: transfer.process.broker)?.close()
            }
            self?.transfer()
        }
    }

    /// Nil while it connects.
    private func openChannel(to broker: NodeID) -> RequestChannel? {
        if let channel = self.channels[broker] { return channel.isOpen ? channel : nil }
        self.channels[broker] = self.client.makeChannel(to: broker, observer: self)
        self.channels[broker]?.open()
        return nil
    }

    private static func request(_ sequence: Int32, to partition: TopicPartition, at time: Timestamp) -> ProduceRequest {
        var options = RecordBatchBuilder.Options()
        // No controller of a simulation gets to this id.
        (options.producerID, options.producerEpoch) = (ProducerID(1 << 40), 0)
        options.baseSequence = SequenceNumber(sequence)
        var request = ProduceRequest(
            WrittenValue(Int64(sequence)), padding: 4000, to: partition, at: time, options: options)
        request.timeoutMs = Self.replicationTimeoutMs
        return request
    }

    /// Asks for the first batch, and for no part of the next.
    private var fetch: FetchRequest {
        var wanted = FetchRequest.FetchPartition()
        (wanted.partition, wanted.partitionMaxBytes) = (self.partition.partition, 1)
        var topic = FetchRequest.FetchTopic()
        (topic.topic, topic.partitions) = (self.partition.topic, [wanted])
        var request = FetchRequest()
        request.topics = [topic]
        return request
    }
}
