import Assembly
import Core
import Messages
import Metadata
import Networking
import Serving
import System
import Wire

/// Produces to one broker or fetches from it as fast as it can, and ignores throttle times. The broker must hold it to its
/// quota all the same.
final class GreedyClient: RequestChannelObserver, @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    enum Direction: String, CaseIterable {
        case produce = "producer_byte_rate"
        case fetch = "consumer_byte_rate"
    }

    let direction: Direction
    /// The number of responses with a throttle time.
    private(set) var throttledCount = 0
    private let client: SimulatedClient
    private let broker: NodeID
    private let partition: TopicPartition
    /// The length of all quota windows together.
    private let windowSeconds: Int
    private var channel: RequestChannel?
    private var timer: TimerID?
    /// The recent transfers under the quota. A new connection gets around the throttle time, so it starts without any.
    private var transfers: [(began: Instant, bytes: Int)] = []

    /// The quota in bytes per second.
    static let rate = 2000
    private static let recordBytes = 500

    init(_ client: SimulatedClient, _ direction: Direction, of partition: TopicPartition, at broker: NodeID) {
        self.client = client
        self.direction = direction
        self.partition = partition
        self.broker = broker
        self.windowSeconds = client.context.cluster.shape.properties["quota.window.num"].flatMap { Int($0) } ?? 11
    }

    func begin() {
        self.client.run {
            self.channel = self.client.makeChannel(to: self.broker, observer: self)
            self.channel?.open()
        }
    }

    func end() {
        self.client.run { self.channel?.close() }
    }

    func channelOpened(_ channel: RequestChannel) { self.transfer() }

    func channelClosed(_ channel: RequestChannel, reason: CloseReason) {
        if let timer = self.timer { self.client.loop.cancel(timer) }
        self.transfers = []
    }

    /// After a failure, the channel opens again.
    private func transfer() {
        let context = self.client.context
        let entity = ClientQuotaEntity([.init(type: ClientQuotaEntity.clientType, name: self.client.machine.name)])
        let isLimited = context.cluster.node(self.broker).node?.metadata.image.clientQuotas[entity] != nil
        let began = isLimited ? context.world.now : nil
        let (version, timeout) = (ProduceRequest.versionWithNames, Interval.seconds(15))
        switch self.direction {
        case .produce:
            var request = ProduceRequest(
                context.makeValue(), padding: Self.recordBytes, to: self.partition, at: self.client.loop.clock.wall)
            request.acks = 1
            self.channel?.send(request, newest: version, timeout: timeout) { [weak self] result in
                guard case .success(let response) = result else { return }
                let isStored = response.responses.first?.partitionResponses.first?.errorCode == .noError
                self?.transferred(isStored ? Self.recordBytes : 0, since: began, throttle: response.throttleTimeMs)
            }
        case .fetch:
            self.channel?.send(self.fetch, newest: version, timeout: timeout) { [weak self] result in
                guard case .success(let response) = result else { return }
                let bytes = response.responses.first?.partitions.first?.records.count ?? 0
                self?.transferred(bytes, since: began, throttle: response.throttleTimeMs)
            }
        }
    }

    /// Fetches the first batch.
    private var fetch: FetchRequest {
        var wanted = FetchRequest.FetchPartition()
        (wanted.partition, wanted.partitionMaxBytes) = (self.partition.partition, Int32(Self.recordBytes))
        var topic = FetchRequest.FetchTopic()
        (topic.topic, topic.partitions) = (self.partition.topic, [wanted])
        var request = FetchRequest()
        request.topics = [topic]
        return request
    }

    /// - Parameter began: nil if the broker did not know the quota yet.
    private func transferred(_ bytes: Int, since began: Instant?, throttle: Int32) {
        if throttle > 0 { self.throttledCount += 1 }
        if let began { self.transfers.append((began, bytes)) }
        let start = self.client.context.world.now - .seconds(Int64(self.windowSeconds))
        self.transfers.removeAll { $0.began < start }
        // A client may use the quota of all windows in advance, and then that of the time that passes.
        let (total, totalMax) = (self.transfers.reduce(0) { $0 + $1.bytes }, (2 * self.windowSeconds + 1) * Self.rate)
        if total > totalMax {
            self.client.context.watch.report(
                Violation(
                    .enforcedQuotas,
                    "broker \(self.broker) let a client \(self.direction) \(total) bytes in \(self.windowSeconds) s "
                        + "with a quota of \(Self.rate) bytes per second"))
        }
        let pause = Interval.milliseconds(bytes > 0 ? 20 : 500)
        self.timer = self.client.loop.schedule(after: pause) { [weak self] in self?.transfer() }
    }
}
