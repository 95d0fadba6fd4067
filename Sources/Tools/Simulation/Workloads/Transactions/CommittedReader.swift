import Assembly
import Chaos
import Client
import Core
import Messages
import Metadata
import Replicas
import System
import Wire

/// A `read_committed` consumer that reads the topic of the transactions from beginning to end.
final class CommittedReader: ConsumerHandler, @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    private let client: SimulatedClient
    private let table: TransactionTable
    private let scratch = CompressionScratch()
    private var cluster: ClusterClient?
    private var consumer: Consumer?
    private var ends: [TopicPartition: Offset] = [:]
    /// The committed offset of each group; nil until all were fetched.
    private(set) var offsets: [String: Offset]?
    /// Why the offsets could not be fetched yet.
    private(set) var refusal = "the committed offsets were not fetched yet"

    init(_ client: SimulatedClient, table: TransactionTable) {
        self.client = client
        self.table = table
    }

    func begin() {
        self.client.run {
            var configuration = ConsumerConfiguration()
            configuration.readsCommitted = true
            let cluster = self.client.makeCluster()
            let consumer = Consumer(configuration, cluster: cluster, handler: self)
            self.cluster = cluster
            self.consumer = consumer
            consumer.assign(Dictionary(uniqueKeysWithValues: self.table.topic.partitions.map { ($0, .earliest) }))
        }
    }

    /// Whether all records were read. No transaction is open then.
    var isDone: Bool {
        self.table.topic.partitions.allSatisfy { key in
            guard let end = self.committedEnd(of: key) else { return false }
            return end == 0 || self.ends[key, default: 0] >= end
        }
    }

    private func committedEnd(of key: TopicPartition) -> Offset? {
        let memory = self.table.context.watch.memory
        return memory.id(of: key).map(memory.committedEnd)
    }

    private func openTransactions(of key: TopicPartition) -> [String] {
        let replicas = self.table.context.cluster.running.flatMap { $0.node?.replicas ?? [] }
        let leader = replicas.first { $0.topicPartition == key && $0.figures.role == .leader }
        return leader?.openTransactions.map { open in
            "producer \(open.producer) in epoch \(open.epoch) from \(open.firstOffset) on"
        } ?? []
    }

    /// Describes the partitions that were not read completely, with their open transactions.
    var unread: [String] {
        self.table.topic.partitions.compactMap { key in
            guard let end = self.committedEnd(of: key) else { return "\(key) does not exist" }
            let offset = self.ends[key, default: 0]
            guard end > offset else { return nil }
            return "\(key) was read up to \(offset) of \(end), open transactions: \(self.openTransactions(of: key))"
        }
    }

    /// Fetches the committed offset of each group, and retries while transactions are open.
    func readOffsets(of groups: [String]) {
        self.client.run { self.readOffsets(of: groups[...], [:]) }
    }

    private func readOffsets(of groups: ArraySlice<String>, _ found: [String: Offset]) {
        guard let group = groups.first, let cluster = self.cluster else {
            self.offsets = found
            return
        }
        let again = { (reason: String) in
            self.refusal = "the offset of \(group) cannot be read: \(reason)"
            _ = self.client.loop.schedule(after: .milliseconds(50)) { self.readOffsets(of: groups, found) }
        }
        var question = FindCoordinatorRequest()
        question.coordinatorKeys = [group]
        let deadline = self.client.loop.now + .seconds(3)
        cluster.ask(question, of: .anyBroker, deadline: deadline) { result in
            guard case .success(let response) = result, let coordinator = response.coordinators.first,
                coordinator.errorCode == .noError
            else { return again("\(result)") }
            var topic = OffsetFetchRequest.OffsetFetchRequestTopics()
            topic.name = self.table.topic.name
            topic.partitionIndexes = [0]
            var wanted = OffsetFetchRequest.OffsetFetchRequestGroup()
            wanted.groupId = group
            wanted.topics = [topic]
            var request = OffsetFetchRequest()
            request.groups = [wanted]
            request.requireStable = true
            cluster.ask(request, newest: 9, of: .broker(coordinator.nodeId), deadline: deadline) { result in
                guard case .success(let response) = result, let answer = response.groups.first,
                    answer.errorCode == .noError, let partition = answer.topics.first?.partitions.first,
                    partition.errorCode == .noError
                else { return again("\(result)") }
                var found = found
                found[group] = partition.committedOffset
                self.readOffsets(of: groups.dropFirst(), found)
            }
        }
    }

    // MARK: - ConsumerHandler

    func received(_ fetched: FetchedBatch) {
        let key = TopicPartition(topic: fetched.topic, partition: fetched.partition)
        for read in StoredRecord.reads(fetched.batch, scratch: self.scratch) ?? []
        where read.offset >= fetched.firstOffset {
            self.table.note(of: self.table.ledger.owner(of: read.value)) { ledger throws(Violation) in
                try ledger.saw(read.value, at: "\(key) \(read.offset)")
            }
        }
    }

    func noticed(_ event: ConsumerEvent, topic: String, partition: PartitionIndex) {
        let key = TopicPartition(topic: topic, partition: partition)
        switch event {
        case .reachedEnd(let offset): self.ends[key] = offset
        case .began, .reset, .outOfRange, .truncated: break
        case .failed(let error):
            self.table.context.world.note(.client, host: self.client.host.number, "reading \(key) ended: \(error)")
            _ = self.client.loop.schedule(after: .milliseconds(100)) {
                self.consumer?.close()
                self.cluster?.close()
                self.begin()
            }
        }
    }
}
