import ApusCore
import KafkaProtocol
import Mirroring
import Replication
import RequestChannels

/// The partitions that one broker of the source leads, with one request in flight. Only on the mirror's loop.
final class SourceLine {
    let node: NodeID
    var copies: [TopicPartition: CopiedPartition] = [:]
    var session = SourceSession()
    /// Those that wait for the source's first offset.
    var locating: Set<TopicPartition> = []
    /// Those for which the source may end in a gap.
    var stalled: Set<TopicPartition> = []
    /// Batches with holes from the last fetch, which wait for the `delete.retention.ms` of this broker.
    var held: [TopicPartition: MirroredBatches] = [:]
    var isBusy = false
    /// Since when it waits for its connection; nil once that is open.
    var closedSince: Instant?
    /// The number of its connection; see `SchemaWatch`.
    var connection = 0
    /// The end of the source's throttle time.
    var quietUntil = Instant(nanoseconds: 0)
    var answeredAt: Timestamp?
    /// When the first offsets of all partitions were last asked for, from a source whose fetches lack them.
    var startsAskedAt: Instant?
    /// The topics of the session by their ids at the source.
    private var names: [TopicID: String] = [:]
    private var ids: [String: TopicID] = [:]
    private var usesIDs = true

    private static let responseBytesMax = 16 << 20
    private static let partitionBytesMax = 4 << 20
    /// Before version 3, a request has no limit of its own.
    private static let oldResponseBytesMax = 64 << 20
    private static let partitionBytesMin = 1024

    init(_ node: NodeID, now: Instant) { (self.node, self.closedSince) = (node, now) }

    func add(_ copy: CopiedPartition, topicID: TopicID) {
        self.copies[copy.name] = copy
        (self.names[topicID], self.ids[copy.name.topic]) = (copy.name.topic, topicID)
        guard topicID == .zero, self.usesIDs else { return }
        self.usesIDs = false
        self.session.reset()
    }

    func remove(_ name: TopicPartition) {
        self.copies[name] = nil
        self.session.set(nil, of: name)
        self.locating.remove(name)
        self.stalled.remove(name)
        self.held[name] = nil
    }

    func name(of topic: FetchResponse.FetchableTopicResponse) -> String? {
        topic.topic.isEmpty ? self.names[topic.topicId] : topic.topic
    }

    /// The version of its fetches; nil if the source has none of ours.
    func version(on channel: RequestChannel) -> Int16? {
        channel.version(
            of: .fetch, newest: self.usesIDs ? FetchRequest.validVersions.upperBound : FetchRequest.newestByName)
    }

    /// - Parameter throttle: a response should take a fraction of a second of it.
    func nextFetch(version: Int16, wait: Interval, throttle: Int64?) -> FetchRequest {
        let next = self.session.nextRequest()
        let limit = Int(min((throttle ?? .max) / 4, Int64(Self.responseBytesMax)))
        let share = min(Self.oldResponseBytesMax, limit * 4) / max(1, self.session.count)
        let bytesMax = max(min(Self.partitionBytesMax, version < 3 ? share : .max), Self.partitionBytesMin)
        var request = FetchRequest()
        (request.maxWaitMs, request.minBytes) = (next.isHurried ? 0 : Int32(clamping: wait.milliseconds), 1)
        request.maxBytes = Int32(max(limit, Self.partitionBytesMin))
        (request.sessionId, request.sessionEpoch) = (next.session.sessionID, next.session.epoch)
        for (name, position) in next.partitions {
            request.add(
                name, id: self.ids[name.topic] ?? .zero, from: position.offset, leaderEpoch: position.leaderEpoch,
                bytesMax: max(bytesMax, position.fragmentSize))
        }
        request.forgottenTopicsData = next.forgotten.map { name in
            var topic = FetchRequest.ForgottenTopic()
            (topic.topic, topic.topicId, topic.partitions) = (
                name.topic, self.ids[name.topic] ?? .zero, [name.partition]
            )
            return topic
        }
        if max(self.names.count, self.ids.count) > 2 * self.copies.count { self.forgetRemovedTopics() }
        return request
    }

    /// Only after a request, because the one that takes a partition out of the session needs the id of its topic.
    private func forgetRemovedTopics() {
        let topics = Set(self.copies.keys.lazy.map(\.topic))
        self.ids = self.ids.filter { topics.contains($0.key) }
        self.names = self.names.filter { self.ids[$0.value] == $0.key }
    }
}
