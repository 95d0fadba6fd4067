package import Core
import Networking
import System
package import Wire

extension ClusterClient {
    /// Passes the committed records of a partition to `add`, up to its end. The client must have no other consumer.
    ///
    /// - Throws: `timedOut` if the end is not reached in time, and `malformed` if `add` throws.
    package func fold<Value: Sendable>(
        _ partition: TopicPartition, from start: StartPosition = .earliest, into value: Value, timeout: Interval,
        _ add: @escaping @Sendable (inout Value, Record) throws -> Void
    ) async throws(ClientError) -> Value {
        let ended = Result<Value, ClientError>.failure(ClientError(.closed, "the client's thread has ended"))
        return try await awaitCompletion(ifDropped: ended) { completion in
            self.loop.execute {
                PartitionFold(value, add, completion).read(partition, from: start, self, timeout: timeout)
            }
        }.get()
    }
}

/// Reads one partition to its end.
private final class PartitionFold<Value: Sendable>: ConsumerHandler, @unchecked Sendable {
    // Unchecked: created and used on the loop only.

    private let add: (inout Value, Record) throws -> Void
    private let scratch = CompressionScratch()
    private var value: Value
    private var completion: ((Result<Value, ClientError>) -> Void)?
    private var consumer: Consumer?
    private var cancelTimer = {}

    init(
        _ value: Value, _ add: @escaping (inout Value, Record) throws -> Void,
        _ completion: @escaping (Result<Value, ClientError>) -> Void
    ) {
        self.value = value
        self.add = add
        self.completion = completion
    }

    func read(_ partition: TopicPartition, from start: StartPosition, _ cluster: ClusterClient, timeout: Interval) {
        var configuration = ConsumerConfiguration()
        configuration.readsCommitted = true
        configuration.endsAtStableOffset = true
        configuration.waitMax = .milliseconds(20)
        // The timer keeps this object alive.
        let timer = cluster.loop.schedule(after: timeout) {
            self.cancelTimer = {}
            self.finish(ClientError(.timedOut, "\(partition) was not read to its end in time"))
        }
        self.cancelTimer = { [loop = cluster.loop] in loop.cancel(timer) }
        self.consumer = Consumer(configuration, cluster: cluster, handler: self)
        self.consumer?.assign([partition: start])
    }

    func received(_ batch: FetchedBatch) {
        guard !batch.batch.header.isControl, self.completion != nil else { return }
        do {
            var records = try RecordIterator(batch.batch, scratch: self.scratch)
            while let record = try records.next() {
                if record.offset >= batch.firstOffset { try self.add(&self.value, record) }
            }
        } catch {
            self.finish(ClientError(.malformed, "the batch at offset \(batch.firstOffset) cannot be read: \(error)"))
        }
    }

    func noticed(_ event: ConsumerEvent, topic: String, partition: PartitionIndex) {
        switch event {
        case .began, .reset, .truncated: break
        case .reachedEnd: self.finish(nil)
        case .outOfRange(let offset):
            self.finish(.refused(.offsetOutOfRange, nil, "reading offset \(offset) of \(topic)"))
        case .failed(let error): self.finish(error)
        }
    }

    private func finish(_ error: ClientError?) {
        guard let completion = self.completion.take() else { return }
        self.consumer?.close()
        completion(error.map { .failure($0) } ?? .success(self.value))
        self.cancelTimer()
    }
}
