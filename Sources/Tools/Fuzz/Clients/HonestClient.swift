import Core
import Glibc
import Messages
import Wire

/// A regular client that writes to its own topic on one node and reads the records back over one connection.
final class HonestClient {
    private let node: Int
    private let topic: String
    private let connection: HonestConnection
    private var round: UInt64 = 0
    private let scratch = CompressionScratch()

    static let topicPrefix = "honest-"

    init(node: Int, port: Int) {
        self.node = node
        self.connection = HonestConnection(port: port)
        self.topic = "\(Self.topicPrefix)\(node)"
    }

    /// Creates the topic with its only replica on this node.
    func prepare() throws {
        var topic = CreateTopicsRequest.CreatableTopic()
        topic.name = self.topic
        topic.numPartitions = -1
        topic.replicationFactor = -1
        var assignment = CreateTopicsRequest.CreatableReplicaAssignment()
        assignment.partitionIndex = 0
        assignment.brokerIds = [NodeID(Int32(self.node))]
        topic.assignments = [assignment]
        topic.configs = [("min.insync.replicas", "1"), ("retention.ms", "-1")].map { .init($0, $1) }
        var request = CreateTopicsRequest()
        request.topics = [topic]
        request.timeoutMs = 10_000
        let code = try self.connection.ask(request, version: 5).topics.first?.errorCode ?? .unknownServerError
        guard code == .noError || code == .topicAlreadyExists else {
            throw HonestComplaint("cannot create \(self.topic): \(code)")
        }
        for _ in 0..<400 {
            if try self.produce([1]).errorCode == .noError { return }
            usleep(25_000)
        }
        throw HonestComplaint("cannot write to \(self.topic)")
    }

    /// Writes and reads a record and requests metadata. Returns the longest response time.
    func work() throws -> AnswerWait {
        self.connection.longestWait = AnswerWait()
        self.round += 1
        let value = Array("\(self.topic) \(self.round)".utf8)
        let written = try self.produce(value)
        guard written.errorCode == .noError else { throw HonestComplaint("produce: \(written.errorCode)") }
        try self.check(value, at: written.baseOffset)
        var wanted = MetadataRequest.MetadataRequestTopic()
        wanted.name = self.topic
        var request = MetadataRequest()
        request.topics = [wanted]
        let topic = try self.connection.ask(request, version: 9).topics.first
        guard topic?.errorCode == .noError, topic?.partitions.first?.leaderId == NodeID(Int32(self.node)) else {
            throw HonestComplaint("metadata: \(topic?.errorCode ?? .unknownServerError), or another leader")
        }
        return self.connection.longestWait
    }

    private func produce(_ value: [UInt8]) throws -> ProduceResponse.PartitionProduceResponse {
        var builder = RecordBatchBuilder(RecordBatchBuilder.Options())
        builder.append(timestamp: 1_700_000_000_000, key: nil, value: ByteSlice(value))
        var partition = ProduceRequest.PartitionProduceData()
        partition.records = .bytes(try builder.finish(scratch: self.scratch) ?? .empty)
        var topic = ProduceRequest.TopicProduceData()
        topic.name = self.topic
        topic.partitionData = [partition]
        var request = ProduceRequest()
        request.acks = -1
        request.timeoutMs = 5000
        request.topicData = [topic]
        guard let answer = try self.connection.ask(request, version: 9).responses.first?.partitionResponses.first else {
            throw HonestComplaint("an answer to a produce request without the partition")
        }
        return answer
    }

    private func check(_ value: [UInt8], at offset: Offset) throws {
        var partition = FetchRequest.FetchPartition()
        partition.fetchOffset = offset
        partition.partitionMaxBytes = 1 << 20
        var topic = FetchRequest.FetchTopic()
        topic.topic = self.topic
        topic.partitions = [partition]
        var request = FetchRequest()
        request.maxWaitMs = 100
        request.minBytes = 1
        request.maxBytes = 1 << 20
        request.sessionEpoch = -1
        request.topics = [topic]
        let answer = try self.connection.ask(request, version: 11).responses.first?.partitions.first
        guard let answer, answer.errorCode == .noError, case .bytes(let bytes) = answer.records, !bytes.isEmpty else {
            throw HonestComplaint("fetch at \(offset): \(answer?.errorCode ?? .unknownServerError), or no records")
        }
        var records = try RecordIterator(try RecordBatchView(at: bytes), scratch: self.scratch)
        guard let record = try records.next(), record.offset == offset, record.value?.array == value else {
            throw HonestComplaint("the record read at \(offset) differs from the one written")
        }
    }
}
