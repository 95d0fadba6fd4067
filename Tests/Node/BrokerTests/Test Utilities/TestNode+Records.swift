import Assembly
import Client
import Core
import Messages
import Replicas
import System
import Testing
import Wire

/// Ignores all events, because the tests read the log.
private final class Deliveries: ProducerHandler, @unchecked Sendable {
    // Unchecked: one test's thread uses it.
    var failures: [String] = []

    func delivered(_ delivery: Delivery) {
        if case .stored = delivery.outcome { return }
        self.failures.append("\(delivery.outcome)")
    }

    func producerHasRoom() {}
}

extension TestNode {
    /// Creates a topic with one partition and its own configuration.
    func createTopic(_ name: String, _ settings: KeyValuePairs<String, String>) throws -> ErrorCode {
        var topic = CreateTopicsRequest.CreatableTopic()
        topic.name = name
        topic.numPartitions = 1
        topic.replicationFactor = 1
        topic.configs = settings.map { name, value in
            var config = CreateTopicsRequest.CreatableTopicConfig()
            config.name = name
            config.value = value
            return config
        }
        var request = CreateTopicsRequest()
        request.topics = [topic]
        request.timeoutMs = 5000
        return try self.ask(request).topics.first?.errorCode ?? .unknownServerError
    }

    func deleteTopic(_ name: String) throws -> ErrorCode {
        var topic = DeleteTopicsRequest.DeleteTopicState()
        topic.name = name
        var request = DeleteTopicsRequest()
        request.topics = [topic]
        request.timeoutMs = 5000
        return try self.ask(request).responses.first?.errorCode ?? .unknownServerError
    }

    /// Appends records to partition 0, each in its own batch.
    func put(_ records: [(key: String, value: String)], to topic: String) throws {
        let (cluster, deliveries) = (self.client(), Deliveries())
        let producer = try Producer(ProducerConfiguration(), cluster: cluster, handler: deliveries)
        cluster.loop.execute { producer.start() }
        for record in records {
            let done = Flag()
            cluster.loop.execute {
                let partition = producer.partition(topic, 0)
                Array(record.key.utf8).withUnsafeBytes { key in
                    Array(record.value.utf8).withUnsafeBytes { value in
                        _ = producer.append(
                            to: partition, timestamp: cluster.loop.clock.wall, key: key, value: value)
                    }
                }
                producer.flush { done.isSet = true }
            }
            #expect(self.machine.run { done.isSet })
        }
        #expect(deliveries.failures.isEmpty)
    }

    /// The stored records in partition 0 of a topic: `offset key=value`.
    func storedRecords(of topic: String) throws -> [String] {
        let replica = try #require(self.node?.replicas.first { $0.topicPartition.topic == topic })
        let figures = replica.figures
        var found: [String] = []
        var offset = figures.logStartOffset
        while offset < figures.logEndOffset {
            let stored = try replica.storedBatches(from: offset, to: figures.logEndOffset, bytesMax: 1 << 20)
            let batches = Array(RecordBatchSequence(stored))
            if batches.isEmpty { break }
            for batch in batches {
                var iterator = try RecordIterator(batch, scratch: CompressionScratch())
                while let record = try iterator.next() {
                    let (key, value) = (record.key?.array ?? [], record.value?.array ?? [])
                    found.append(
                        "\(record.offset) \(String(decoding: key, as: UTF8.self))=\(String(decoding: value, as: UTF8.self))"
                    )
                }
                offset = batch.header.nextOffset
            }
        }
        return found
    }

    /// Runs until only this number of records is left in a topic. Returns false after a timeout.
    func run(for limit: Interval, until topic: String, hasAtMost count: Int) -> Bool {
        self.machine.run(for: limit) {
            do {
                return try self.storedRecords(of: topic).count <= count
            } catch {
                Issue.record(error)
                return true
            }
        }
    }
}
