import Administration
import Assembly
import Client
import Coordination
import Core
import Messages
import Metadata
import Serving
import System
import Wire

/// A share group that reads topics of other workloads from their beginning. Its members leave, crash, and in
/// some seeds die of poison jobs.
package final class ShareWorkload: Workload, @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    package let name = "shares"
    private let context: WorkloadContext
    private let group: SharingGroup
    private let admin: SimulatedClient
    private let workers: [ShareWorker]
    private var random: SeededRandom
    private(set) var hasBegun = false
    private var isWinding = false

    private static let resetKey = "share.auto.offset.reset"

    /// - Parameter forcesPoison: true makes poison the only cause of death; false lets the seed decide whether there is any.
    package convenience init(
        _ context: WorkloadContext, topics: [WorkloadTopic], memberCount: Int, forcesPoison: Bool = false
    ) {
        self.init(context, topics: topics, memberCount: memberCount, forcesPoison: forcesPoison, jobs: nil)
    }

    /// - Parameter jobs: nil for a group without dead letters.
    init(_ context: WorkloadContext, topics: [WorkloadTopic], memberCount: Int, forcesPoison: Bool, jobs: JobLedger?) {
        self.context = context
        self.random = context.random("shares")
        let group = SharingGroup(
            topics: topics, readsCommitted: Bool.random(using: &self.random), forcesPoison: forcesPoison,
            jobs: jobs, context: context)
        self.group = group
        self.admin = context.makeClient("share-configs")
        self.workers = (0..<memberCount).map {
            ShareWorker(context.makeClient("worker"), of: group, random: context.random("share worker", $0))
        }
    }

    package func begin() {
        var changes = [
            SettingChange(.set, Self.resetKey, "earliest"),
            SettingChange(.set, "share.delivery.count.limit", "\(self.group.deliveryCountMax)"),
        ]
        if let jobs = self.group.jobs {
            changes += [
                SettingChange(.set, DeadLetterConfigKey.topic, JobLedger.letterTopic),
                SettingChange(.set, DeadLetterConfigKey.copiesRecord, "\(jobs.copiesRecords)"),
            ]
        }
        if self.group.backoff != SharePolicy().backoff {
            changes += [
                SettingChange(.set, "apus.share.retry.backoff.ms", "\(self.group.backoff.milliseconds)"),
                SettingChange(.set, "apus.share.retry.backoff.max.ms", "\(ShareLedger.pauseMax.milliseconds)"),
            ]
        }
        if !self.group.readsCommitted {
            changes.append(SettingChange(.set, "share.isolation.level", "read_uncommitted"))
        }
        self.configure(changes)
        self.beginWhenConfigured()
        self.settleKeptJobs()
    }

    private func configure(_ changes: [SettingChange]) {
        self.admin.run { self.send(changes, with: AdminClient(cluster: self.admin.makeCluster())) }
    }

    private func send(_ changes: [SettingChange], with client: AdminClient) {
        client.change(changes, of: .group(self.group.id)) { error in
            guard error != .noError else { return client.cluster.close() }
            precondition(error != .invalidConfig, "the configs of the share group are valid")
            _ = self.admin.loop.schedule(after: .milliseconds(50)) { self.send(changes, with: client) }
        }
    }

    /// A leader that does not know the configs yet would begin at the end of its log.
    private func beginWhenConfigured() {
        self.context.world.schedule(after: .milliseconds(50), .client, label: "shares") { [weak self] in
            guard let self, !self.isWinding else { return }
            let resource = ConfigResource(kind: .group, name: self.group.id)
            let images =
                [self.context.watch.memory.metadata]
                + self.context.cluster.running.compactMap { $0.node?.metadata.image }
            guard images.allSatisfy({ $0.configuration(of: resource)[Self.resetKey] != nil }) else {
                return self.beginWhenConfigured()
            }
            self.hasBegun = true
            for worker in self.workers { worker.start() }
            if !self.group.failsOnlyOfPoison { self.scheduleRestart() }
            self.watchLeaders()
        }
    }

    private func watchLeaders() {
        self.group.watchLeaders()
        self.context.world.schedule(after: .milliseconds(10), .client, label: "shares") { [weak self] in
            if self?.isWinding == false { self?.watchLeaders() }
        }
    }

    private func scheduleRestart() {
        let time = Interval.milliseconds(Int64.random(in: 1...6000, using: &self.random))
        self.context.world.schedule(after: time, .client, label: "a share consumer ends") { [weak self] in
            guard let self, !self.isWinding, let worker = self.workers.randomElement(using: &self.random) else {
                return
            }
            if Bool.random(using: &self.random) { worker.start() } else { worker.rejoin() }
            self.scheduleRestart()
        }
    }

    package func windDown() {
        self.isWinding = true
        for worker in self.workers { worker.isWinding = true }
        // A ceiling may hold acknowledgements back until their locks have ended, and charges a whole batch for each fetch.
        if self.context.cluster.shape.hasCeilings {
            self.configure([SettingChange(.set, "share.record.lock.duration.ms", "15000")])
            for worker in self.workers { worker.hurry() }
        }
    }

    /// A kept job is a finding until an operator decides about it. The operator discards only after the faults.
    private func settleKeptJobs() {
        self.context.world.schedule(after: .seconds(1), .client, label: "kept jobs are settled") { [weak self] in
            guard let self else { return }
            self.settleKeptJobs()
            guard self.isWinding || self.group.sendsJobsBack else { return }
            for partition in self.group.topics.flatMap(\.partitions) where self.group.poison.hasGivenUp(in: partition) {
                self.admin.run { self.settle(in: partition) }
            }
        }
    }

    private func settle(in partition: TopicPartition) {
        let action = self.group.sendsJobsBack ? "send" : "discard"
        let body = JSONValue.object([
            "action": .string(action), "group": .string(self.group.id), "topic": .string(partition.topic),
            "partition": .integer(Int64(partition.partition.rawValue)), "from": .integer(0), "to": .integer(Int64.max),
        ])
        var request = CommandRequest()
        request.path = FailedJobs.commandPath
        request.body = ByteSlice(Array(body.text.utf8))
        let client = AdminClient(cluster: self.admin.makeCluster())
        client.ask(request, { _ in client.cluster.close() }, code: { $0.errorCode })
    }

    /// The records that the brokers have reported as given up.
    package var givenUpCount: Int { self.group.poison.givenUpCount }

    /// Those of them that are not poison.
    package var healthyGivenUpCount: Int { self.group.poison.healthyGivenUpCount }

    package var blindSpots: Set<Invariant> {
        self.group.hasLostAnyState ? [.oneHolder, .keptAcknowledgements, .onlyPoison] : []
    }

    package var isQuiet: Bool {
        if let violation = self.group.poison.violation(now: self.context.world.now) {
            self.context.watch.report(violation)
        }
        return !self.hasBegun || self.group.unhandled == nil
    }

    package var unfinished: String { self.group.unhandled ?? "" }
}
