import Core
import Log
import Replication
import System
import Wire

/// Brings the records of replicas back from the store after tiering was switched off, and then tells their leaders with a
/// receipt. A leader empties the store only when it has the receipts of all replicas.
///
/// The replicas take turns. A turn reads the manifest, and downloads at most one object.
final class LogRetriever: @unchecked Sendable {
    // Unchecked: only the loop of the `RemoteTier` accesses it.
    private struct Entry {
        let partition: Partition
        var manifest: Manifest?
    }

    private var entries: [TopicIDPartition: Entry] = [:]
    /// The replicas that wait for a turn, the next one last, and those that follow them.
    private var round: [TopicIDPartition] = []
    private var nextRound: Set<TopicIDPartition> = []
    private var isRunning = false

    var partitions: some Collection<TopicIDPartition> { self.entries.keys }

    /// Watches a replica of a local topic, or starts again after its state has changed.
    func watch(_ partition: Partition, isPurged: Bool, in tier: RemoteTier) {
        self.entries[partition.id] = Entry(partition: partition)
        partition.withAgreement { $0.beginRetrieval(isPurged: isPurged) }
        self.wake(partition.id, in: tier)
    }

    func forget(_ id: TopicIDPartition, in tier: RemoteTier) {
        if self.entries.removeValue(forKey: id) != nil { tier.problems.report(nil, of: .retrieval(id)) }
    }

    func abandon() { self.entries = [:] }

    func tick(in tier: RemoteTier) {
        for (id, entry) in self.entries.sorted(by: { $0.key < $1.key }) {
            if entry.partition.withAgreement({ $0.isRetrievalDue() }) { self.wake(id, in: tier) }
        }
    }

    /// Gives a replica a turn soon.
    func wake(_ id: TopicIDPartition, in tier: RemoteTier) {
        self.nextRound.insert(id)
        if !self.isRunning { self.next(in: tier) }
    }

    private func next(in tier: RemoteTier) {
        if self.round.isEmpty {
            self.round = self.nextRound.sorted(by: >)
            self.nextRound = []
        }
        self.isRunning = !self.round.isEmpty
        guard let id = self.round.popLast() else { return }
        // The look keeps a store that is not mounted from passing for an empty one.
        tier.look(for: tier.lifetime) { _ in
            guard let entry = self.entries[id] else { return self.next(in: tier) }
            let (partition, known) = (entry.partition, entry.manifest)
            tier.readManifest(of: id, after: known, for: tier.lifetime) { result in
                switch result {
                case .success(let manifest): self.take(manifest, for: partition, in: tier)
                case .failure(let damage) where partition.hasRemoteRecords:
                    self.endTurn(of: partition, problem: "\(damage)", in: tier)
                case .failure: self.take(nil, for: partition, in: tier)
                }
            }
        }
    }

    private func take(_ manifest: Manifest?, for partition: Partition, in tier: RemoteTier) {
        guard self.entries[partition.id]?.partition === partition else { return self.next(in: tier) }
        self.entries[partition.id]?.manifest = manifest
        if let manifest, !partition.retrieving(from: manifest) { return self.next(in: tier) }
        let (stored, store) = (manifest ?? Manifest(partition: partition.id), tier.storeID)
        tier.offLoop(on: partition, for: tier.lifetime) {
            tier.changeLog(of: partition) { () throws(LogError) in
                try partition.nextRetrieval(from: stored, store: store)
            }
        } then: { step in
            switch step ?? .none {
            case .download(let ticket): self.download(ticket, for: partition, in: tier)
            case .complete: self.answer(manifest, for: partition, in: tier)
            case .stop(let cause): self.endTurn(of: partition, problem: cause, in: tier)
            case .none: self.next(in: tier)
            }
        }
    }

    private func download(_ ticket: RetrievalTicket, for partition: Partition, in tier: RemoteTier) {
        tier.objects.get(ticket.key, for: tier.lifetime) { object in
            guard let object else {
                return self.endTurn(of: partition, problem: partition.withAgreement { $0.missed(ticket.key) }, in: tier)
            }
            tier.offLoop(on: partition, for: tier.lifetime) {
                tier.changeLog(of: partition) { () throws(LogError) in try partition.retrieve(object, for: ticket) }
            } then: { outcome in
                if case .some(nil) = outcome {
                    tier.services.log.info(
                        "retrieved records from the object store",
                        ["partition": LogValue(partition.topicPartition), "object": LogValue(ticket.key)])
                    self.nextRound.insert(partition.id)
                }
                self.endTurn(of: partition, problem: outcome ?? nil, in: tier)
            }
        }
    }

    /// The log is complete and durable.
    private func answer(_ manifest: Manifest?, for partition: Partition, in tier: RemoteTier) {
        let id = partition.id
        guard self.entries[id]?.partition === partition else { return self.next(in: tier) }
        switch partition.withAgreement({ $0.retrieved(manifest) }) {
        case .putReceipt(let answered):
            let key = ObjectKeys.receipt(for: answered, of: id, from: partition.localID)
            tier.objects.put(key, ObjectEnvelope.seal(.receipt, []), for: tier.lifetime) {
                partition.withAgreement { $0.receiptStored(for: answered) }
                self.endTurn(of: partition, problem: nil, in: tier)
            }
        case .wait:
            self.endTurn(of: partition, problem: nil, in: tier)
        case .end:
            self.forget(id, in: tier)
            self.next(in: tier)
        }
    }

    private func endTurn(of partition: Partition, problem: String?, in tier: RemoteTier) {
        precondition(self.isRunning, "only a running turn ends")
        if self.entries[partition.id]?.partition === partition {
            let localStart = partition.tierFigures.localStartOffset
            let found = problem.map { Disagreement.notRetrieved(before: localStart, cause: $0) }
            let text = found.map { "partition \(partition.topicPartition): \($0.problem)" }
            tier.problems.report(text, of: .retrieval(partition.id))
        }
        self.next(in: tier)
    }
}
