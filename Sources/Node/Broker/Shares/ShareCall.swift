import Coordination
import Core
import Messages
import Wire

/// A ShareFetch or a ShareAcknowledge, in one form.
struct ShareCall {
    /// What a fetch asks for.
    struct Limits {
        var maxWait: Interval
        var minBytes: Int
        var maxBytes: Int
        var demand: ShareDemand
    }

    let group: String?
    let member: String?
    let epoch: Int32
    /// The partitions that the request names, each once. The acknowledgements of a partition may be empty.
    private(set) var partitions:
        [(id: TopicIDPartition, acknowledgements: Result<[ShareAcknowledgement], ShareRefusal>)] =
            []
    private(set) var forgotten: [TopicIDPartition] = []
    /// Nil for a ShareAcknowledge.
    private(set) var limits: Limits?
    /// Why the request is invalid as a whole.
    private(set) var refusal: ShareRefusal?

    /// The length of a UUID with hyphens.
    private static let memberLengthMax = 36

    init(_ message: ShareAcknowledgeRequest) {
        self.group = message.groupId
        self.member = message.memberId
        self.epoch = message.shareSessionEpoch
        self.add(message.topics.entries(\.acknowledgementBatches), mayRenew: message.isRenewAck)
        if self.epoch == ShareSessions.openingEpoch {
            self.refusal =
                self.refusal ?? ShareRefusal(.invalidShareSessionEpoch, "only a ShareFetch opens a share session")
        }
    }

    init(_ message: ShareFetchRequest) {
        self.group = message.groupId
        self.member = message.memberId
        self.epoch = message.shareSessionEpoch
        let entries = message.topics.entries(\.acknowledgementBatches)
        self.add(entries, mayRenew: message.isRenewAck)
        self.forgotten = message.forgottenTopicsData.flatMap { topic in
            topic.partitions.map { TopicIDPartition(topicID: topic.topicId, partition: $0) }
        }
        self.limits = Limits(
            maxWait: min(.milliseconds(Int64(max(0, message.maxWaitMs))), FetchReader.waitMax),
            minBytes: Int(max(0, message.minBytes)),
            maxBytes: Int(max(0, message.maxBytes)),
            demand: ShareDemand(
                recordCount: Int64(message.maxRecords), isExact: message.shareAcquireMode == 1,
                rangeLength: Int64(max(1, message.batchSize))))
        if !(0...1).contains(message.shareAcquireMode) {
            self.refuse("the acquire mode must be 0 (whole batches) or 1 (record limit)")
        } else if message.maxRecords < 0 {
            self.refuse("MaxRecords must not be negative; send 0 to acquire no records")
        } else if self.epoch == ShareSessions.openingEpoch, entries.contains(where: { !$0.value.isEmpty }) {
            self.refuse("the request that opens a share session cannot acknowledge records")
        } else if message.isRenewAck, message.maxWaitMs | message.minBytes | message.maxBytes | message.maxRecords != 0
        {
            self.refuse("a ShareFetch that renews locks must have MaxWaitMs, MinBytes, MaxBytes and MaxRecords 0")
        }
    }

    private mutating func add(
        _ entries: [(partition: TopicIDPartition, value: [some AcknowledgementMessage])], mayRenew: Bool
    ) {
        if !(1...Self.memberLengthMax).contains(self.member?.utf8.count ?? 0) {
            self.refuse("the member id must have 1 to \(Self.memberLengthMax) characters")
        }
        var places: [TopicIDPartition: Int] = [:]
        for (id, batches) in entries {
            let place = places[id] ?? self.partitions.count
            if place == self.partitions.count {
                if entries.count > 1 { places[id] = place }
                self.partitions.append((id, .success([])))
            }
            guard case .success(var list) = self.partitions[place].acknowledgements else { continue }
            self.partitions[place].acknowledgements = .success([])
            do throws(ShareRefusal) {
                for batch in batches {
                    try list.append(
                        from: batch.firstOffset, through: batch.lastOffset, types: batch.acknowledgeTypes,
                        mayRenew: mayRenew)
                }
                self.partitions[place].acknowledgements = .success(list)
            } catch {
                self.partitions[place].acknowledgements = .failure(error)
            }
        }
    }

    private mutating func refuse(_ message: String) {
        self.refusal = self.refusal ?? ShareRefusal(.invalidRequest, message)
    }
}
