import Core
package import Metadata

/// The progress of writing the markers of a transaction.
struct MarkerProgress: Sendable {
    let producer: TransactionalProducer
    /// The partitions whose markers are not written yet.
    var outstanding: Set<TopicPartition>
    /// The partitions whose markers must be sent again at the next retry.
    var failed: Set<TopicPartition>
    /// The number of retries.
    var attempts = 0
    var isRetryScheduled = false

    init(of transaction: Transaction) {
        self.producer = transaction.producer
        self.outstanding = Set(transaction.partitions)
        self.failed = []
    }
}

/// The coordinator writes a marker to every partition of the transaction and retries indefinitely. Only then can the
/// transactional id start another transaction. After a coordinator change, all markers are written again, which has no
/// effect on partitions that already have them.
extension TransactionCoordinator {
    /// The delay of the first retry. It doubles with each further retry.
    private static let retryInterval = Interval.milliseconds(20)
    /// The maximum number of doublings: the delay is at most 640 ms.
    private static let doublingsMax = 5

    /// Handles the results of markers. The response is `done`. When the last marker is written, the transaction is
    /// complete.
    package mutating func markersAnswered(
        _ call: CallID, _ results: [MarkerResult], _ context: MachineContext
    ) -> Decision {
        var decision = Decision(records: [], response: [.answer(call, .done)], isAtomic: false)
        for result in results where result.coordinatorEpoch == context.leaderEpoch {
            let id = result.transactionalID
            // Mutate in place. Removing one of thousands of partitions from a copy would copy all others.
            guard self.markers[id]?.producer == result.producer,
                self.markers[id]?.outstanding.contains(result.partition) == true
            else { continue }
            switch Self.consequence(of: result.outcome) {
            case .done:
                self.markers[id]?.outstanding.remove(result.partition)
                self.markers[id]?.failed.remove(result.partition)
                if self.markers[id]?.outstanding.isEmpty == true { self.complete(id, into: &decision, context) }
            case .retry:
                self.markers[id]?.failed.insert(result.partition)
                self.retryMarkers(of: id, context)
            case .giveUp(let error):
                self.markers[id] = nil
                decision.response.append(.reportStuck(transactionalID: id, result.partition, error))
            }
        }
        return decision
    }

    private enum Consequence {
        case done
        case retry
        case giveUp(ErrorCode)
    }

    private static func consequence(of outcome: MarkerResult.Outcome) -> Consequence {
        switch outcome {
        case .partitionDeleted, .answered(.noError): .done
        // Another coordinator or a newer producer epoch was there first, so this coordinator must not end the
        // transaction.
        case .answered(.transactionCoordinatorFenced): .giveUp(.transactionCoordinatorFenced)
        case .answered(.invalidProducerEpoch): .giveUp(.invalidProducerEpoch)
        case .answered, .unreachable: .retry
        }
    }

    /// Sends the markers that must be sent again, or completes the transaction if all are written.
    mutating func resume(_ id: String, into decision: inout Decision, _ context: MachineContext) {
        guard let progress = self.markers[id], let transaction = self[id] else { return }
        precondition(progress.failed.count <= progress.outstanding.count, "a written marker counts as failed")
        self.markers[id]?.isRetryScheduled = false
        guard !progress.outstanding.isEmpty else {
            self.complete(id, into: &decision, context)
            return
        }
        // Nothing has been sent at the first call after loading.
        let partitions = progress.attempts == 0 ? progress.outstanding : progress.failed
        self.markers[id]?.failed = []
        decision.response.append(.writeMarkers(transaction.markers(id, of: partitions.sorted(), context)))
    }

    mutating func retryMarkers(of id: String, _ context: MachineContext) {
        guard let progress = self.markers[id], !progress.isRetryScheduled else { return }
        let doublings = min(progress.attempts, Self.doublingsMax)
        self.markers[id]?.attempts = doublings + 1
        self.markers[id]?.isRetryScheduled = true
        self.retries.insert(id, at: context.now + Interval(nanoseconds: Self.retryInterval.nanoseconds << doublings))
    }

    private mutating func complete(_ id: String, into decision: inout Decision, _ context: MachineContext) {
        guard let transaction = self[id], transaction.isEnding else { return }
        let completed = transaction.completed(at: context.time)
        decision.records.append(self.record(id, completed))
        guard let waiting = self.waitingCommits[id] else { return }
        precondition(completed.state == .completeCommit, "a commit waits for an abort")
        self.waitingCommits[id] = nil
        decision.response.append(.answer(waiting.call, .producer(completed.producer)))
    }
}

extension Transaction {
    func markers(_ id: String, of partitions: [TopicPartition], _ context: MachineContext) -> TransactionMarkers {
        TransactionMarkers(
            transactionalID: id, producer: self.producer, isCommit: self.state == .prepareCommit,
            coordinatorEpoch: context.leaderEpoch, transactionVersion: self.clientVersion, partitions: partitions,
            committedAt: self.state == .prepareCommit ? self.updatedAt : nil,
            startedAt: self.state == .prepareCommit ? self.startedAt : nil)
    }
}
