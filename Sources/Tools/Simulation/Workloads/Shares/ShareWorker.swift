import Client
import Coordination
import Core
import System

/// A member of a share group that accepts most records, releases, rejects, renews or forgets others, and is sometimes slow.
final class ShareWorker: ShareConsumerHandler, @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    private struct Sent {
        let lock: ShareLedger.Lock
        let delivery: ShareDelivery
        let sentAt: Instant
        /// Whether no other acknowledgement can have made its request fail.
        let isAlone: Bool
    }

    private let client: SimulatedClient
    private let group: SharingGroup
    private var random: SeededRandom
    private var consumer: ShareConsumer?
    private var clusters: [ClusterClient] = []
    /// The acknowledgements without an answer, in the order in which they were queued.
    private var sent: [TopicPartition: [Sent]] = [:]
    private var jobs: HeldJobs?
    private var life = 0
    private var isHurried = false
    /// It closes in good order because of poison, and acknowledges nothing more.
    private var isDying = false
    var isWinding = false

    init(_ client: SimulatedClient, of group: SharingGroup, random: SeededRandom) {
        self.client = client
        self.group = group
        self.random = random
    }

    /// Starts a process, after killing the previous one. Must not be called within an iteration of its loop.
    func start() {
        self.noteTurnover()
        if self.life > 0 { self.client.restart() }
        self.life += 1
        self.consumer = nil
        self.clusters = []
        self.client.run { self.join() }
    }

    /// Leaves the group in good order, and joins it again.
    func rejoin() {
        self.noteTurnover()
        self.client.run { self.consumer?.leave() }
    }

    /// Joins again, and from then on takes whole batches.
    func hurry() {
        self.isHurried = true
        self.rejoin()
    }

    private func noteTurnover() { self.group.poison.turnoverAt = self.group.context.world.now }

    private func join() {
        self.noteTurnover()
        for cluster in self.clusters { cluster.close() }
        self.sent = [:]
        self.isDying = false
        var configuration = ShareConsumerConfiguration(group: self.group.id, topics: self.group.topics.map(\.name))
        configuration.recordCountMax = [1, 5, 500][Int.random(in: 0..<3, using: &self.random)]
        if self.isHurried { configuration.recordCountMax = 500 }
        configuration.isExact = Bool.random(using: &self.random)
        configuration.waitMax = .milliseconds(Bool.random(using: &self.random) ? 200 : 1000)
        configuration.bytesMax = Bool.random(using: &self.random) ? 300 : 1 << 20
        self.clusters = [self.client.makeCluster(), self.client.makeCluster()]
        let id = KafkaUUID.random(using: &self.random)
        self.jobs = HeldJobs(member: id.description, of: self.group)
        self.consumer = ShareConsumer(
            configuration, memberID: id, coordination: self.clusters[0],
            fetching: self.clusters[1],
            handler: self)
        self.consumer?.start()
    }

    // MARK: - ShareConsumerHandler

    func received(_ deliveries: [ShareDelivery], from node: NodeID) {
        let held = deliveries.map {
            ($0, self.group.locks(of: $0, requestedAt: self.client.host.clock.world(at: $0.requestedAt)))
        }
        for (delivery, locks) in held {
            let offsets = locks.prefix(10).map { "\($0.offset)#\($0.deliveryCount)" }.joined(separator: " ")
            self.group.context.world.note(
                .client, host: self.client.host.number, "\(delivery.partition) delivers \(offsets)")
        }
        let jobs: [HeldJobs.Job] = held.flatMap { delivery, locks in locks.map { (delivery.partition, $0) } }
        self.jobs?.received(jobs, from: node)
        for job in jobs where job.lock.deliveryCount >= self.group.deliveryCountMax {
            self.group.poison.noteLastAttempt(job.lock, of: job.partition, isAcceptedInTime: false)
        }
        let pauses: [Int64] = self.isWinding ? [0] : [0, 0, 0, 0, 0, 0, 5, 50, 300, 1500]
        let pause = Interval.milliseconds(pauses[Int.random(in: pauses.indices, using: &self.random)])
        _ = self.client.loop.schedule(after: pause) { [weak self, weak consumer = self.consumer] in
            guard let self, let consumer, consumer === self.consumer else { return }
            guard !self.isDying else { return consumer.proceed(at: node) }
            if !self.isWinding, jobs.contains(where: { self.group.poison.isPoison($0.lock.offset, of: $0.partition) }) {
                return self.die(at: node)
            }
            self.jobs?.finished(node)
            for (delivery, locks) in held {
                for lock in locks {
                    if let kind = self.chooseKind(for: lock) { self.send(kind, for: lock, of: delivery) }
                }
            }
            consumer.proceed(at: node)
        }
    }

    private func die(at node: NodeID) {
        self.noteTurnover()
        if Bool.random(using: &self.random) {
            self.isDying = true
            self.consumer?.leave()
            self.consumer?.proceed(at: node)
            return
        }
        self.group.context.world.schedule(after: .zero, .client, label: "a worker dies of poison") {
            [weak self, life = self.life] in
            if self?.life == life { self?.start() }
        }
    }

    private func chooseKind(for lock: ShareLedger.Lock) -> ShareAcknowledgement.Kind? {
        // These jobs fail at each delivery.
        if self.group.jobs != nil, !self.isWinding, lock.offset.rawValue % 7 == 3 { return .release }
        if self.isWinding || lock.deliveryCount >= self.group.deliveryCountMax { return .accept }
        return switch Int.random(in: 0..<40, using: &self.random) {
        case 0 where !self.group.failsOnlyOfPoison: nil
        case 1...4: .release
        case 5, 6: .reject
        case 7: .renew
        default: .accept
        }
    }

    private func send(_ kind: ShareAcknowledgement.Kind, for lock: ShareLedger.Lock, of delivery: ShareDelivery) {
        // A request cannot acknowledge two deliveries of an offset.
        guard self.sent[delivery.partition]?.contains(where: { $0.lock.offset == lock.offset }) != true else { return }
        self.group.note(lock.record, of: delivery.partition) { $0.sent(kind, for: lock) }
        self.group.jobs?.noteSent(kind, for: lock.offset, of: delivery.partition.partition)
        let isAlone = self.sent[delivery.partition]?.isEmpty ?? true
        self.sent[delivery.partition, default: []].append(
            Sent(lock: lock, delivery: delivery, sentAt: self.group.context.world.now, isAlone: isAlone))
        self.consumer?.acknowledge([ShareAcknowledgement(lock.offset, lock.offset, kind)], of: delivery)
    }

    func answered(_ acknowledgements: [ShareAcknowledgement], of partition: TopicPartition, error: ErrorCode?) {
        for acknowledgement in acknowledgements {
            guard
                let index = self.sent[partition]?.firstIndex(where: { $0.lock.offset == acknowledgement.firstOffset }),
                let sent = self.sent[partition]?.remove(at: index), let error
            else { continue }
            self.group.note(sent.lock.record, of: partition) { ledger throws(Violation) in
                try ledger.answered(
                    acknowledgement.kind, for: sent.lock, sentAt: sent.sentAt, error: error,
                    now: self.group.context.world.now)
            }
            if sent.isAlone, sent.lock.deliveryCount == self.group.deliveryCountMax,
                [ErrorCode.noError, .invalidRecordState, .invalidRequest].contains(error),
                sent.sentAt - sent.lock.requestedAt < ShareLedger.lockDurationMin
            {
                self.group.poison.noteLastAttempt(sent.lock, of: partition, isAcceptedInTime: true)
            }
            if acknowledgement.kind == .renew, error == .noError {
                self.send(.accept, for: sent.lock, of: sent.delivery)
            }
        }
    }

    func ended(_ error: ClientError?) {
        self.noteTurnover()
        self.group.context.world.note(
            .client, host: self.client.host.number, "the share consumer ended: \(error?.message ?? "")")
        _ = self.client.loop.schedule(after: .milliseconds(50)) { [weak self] in self?.join() }
    }
}
