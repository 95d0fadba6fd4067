import Assembly
import Coordination
import Core
import Messages
import Metadata
import Serving
import Testing
import Wire

/// A share session of the group `queue` on a connection of its own.
final class ShareTestMember {
    var peer: RawPeer?
    var epoch: Int32 = 0
    var partitions: [TopicIDPartition]
    private let id: String

    init(_ id: String, _ test: TestNode, reading partitions: TopicIDPartition...) {
        self.peer = RawPeer(test)
        self.id = id
        self.partitions = partitions
    }

    private func nextEpoch() -> Int32 {
        defer { self.epoch += 1 }
        return self.epoch
    }

    /// Sends a fetch for all partitions, with acknowledgements for the first.
    func send(_ acknowledgements: [ShareAcknowledgement] = [], _ amend: (inout ShareFetchRequest) -> Void = { _ in }) {
        var request = ShareFetchRequest()
        (request.groupId, request.memberId, request.shareSessionEpoch) = ("queue", self.id, self.nextEpoch())
        (request.maxWaitMs, request.minBytes, request.maxRecords, request.batchSize) = (1000, 1, 500, 500)
        request.topics = Array(self.partitions.map { ($0, $0 == self.partitions[0] ? acknowledgements : []) }) {
            $0.acknowledgementBatches = $1.map { .init($0) }
        }
        amend(&request)
        self.peer?.send(.shareFetch, 2) { request.encode(into: &$0, version: 2) }
    }

    func response<Response: KafkaResponse>(_: Response.Type, within limit: Interval = .seconds(10)) throws -> Response?
    {
        try self.peer?.answer(within: limit).map { try Response(decoding: $0[5..<$0.count], version: 2) }
    }

    /// The error of the response, or for each partition its errors, acquired ranges and the base offsets of its batches.
    func received(within limit: Interval = .seconds(10)) throws -> String? {
        guard let response = try self.response(ShareFetchResponse.self, within: limit) else { return nil }
        guard response.errorCode == .noError else { return "refused \(response.errorCode.rawValue)" }
        return response.responses.flatMap(\.partitions).map { data in
            var words = [("error", data.errorCode), ("ack", data.acknowledgeErrorCode)].filter { $1 != .noError }
                .map { "\($0) \($1.rawValue)" }
            words += data.acquiredRecords.map { "\($0.firstOffset)-\($0.lastOffset)x\($0.deliveryCount)" }
            if case .bytes(let bytes) = data.records, !bytes.isEmpty {
                words.append("\(RecordBatchSequence(bytes).map(\.header.baseOffset))")
            }
            return words.joined(separator: " ")
        }.joined(separator: "; ")
    }

    func fetch(_ acknowledgements: [ShareAcknowledgement] = [], _ amend: (inout ShareFetchRequest) -> Void = { _ in })
        throws
        -> String?
    {
        self.send(acknowledgements, amend)
        return try self.received()
    }

    /// The error of the response, or of its partition.
    func acknowledge(_ acknowledgements: ShareAcknowledgement..., closes: Bool = false) throws -> ErrorCode? {
        var request = ShareAcknowledgeRequest()
        (request.groupId, request.memberId, request.shareSessionEpoch) = (
            "queue", self.id, closes ? -1 : self.nextEpoch()
        )
        request.isRenewAck = acknowledgements.contains { $0.kind == .renew }
        request.topics = Array([(self.partitions[0], acknowledgements)]) {
            $0.acknowledgementBatches = $1.map { .init($0) }
        }
        self.peer?.send(.shareAcknowledge, 2) { request.encode(into: &$0, version: 2) }
        return try self.response(ShareAcknowledgeResponse.self).map {
            $0.responses.first?.partitions.first?.errorCode ?? $0.errorCode
        }
    }
}

extension TestNode {
    static func sharing(seed: UInt64, _ properties: [String: String] = [:]) throws -> TestNode {
        let usual = ["offsets.topic.replication.factor": "1", "share.coordinator.state.topic.num.partitions": "2"]
        let test = try TestNode(seed: seed, properties: usual.merging(properties) { $1 })
        try test.start()
        #expect(test.runUntilServing())
        return test
    }

    /// Creates a topic with records in batches of one, and its share partition.
    func queue(_ topic: String, records count: Int, start: Offset = 0) throws -> TopicIDPartition {
        #expect(try self.createTopic(topic, [:]) == .noError)
        try self.put((0..<count).map { ("k", "\($0)") }, to: topic)
        let id = TopicIDPartition(
            topicID: try #require(self.node?.metadata.image.topic(named: topic)?.id), partition: 0)
        try self.initializeShare(id, ShareState(stateEpoch: 1, startOffset: start))
        return id
    }

    func initializeShare(_ id: TopicIDPartition, _ state: ShareState) throws {
        var find = FindCoordinatorRequest()
        find.keyType = 2
        find.coordinatorKeys = [SharePartitionKey(group: ExactText("queue"), partition: id).coordinatorKey]
        var request = InitializeShareGroupStateRequest()
        request.groupId = "queue"
        request.arguments = [(id, state)]
        for _ in 0..<100 {
            _ = try self.ask(find)
            if try self.ask(request).results.first?.partitions.first?.errorCode == .noError { return }
            _ = self.machine.run(for: .milliseconds(50)) { false }
        }
        Issue.record("the share partition was not initialized")
    }
}
