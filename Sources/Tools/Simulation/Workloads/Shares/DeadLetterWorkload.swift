import Administration
import Chaos
import Client
import Core
import Messages
import Metadata
import RecordsAPI
import Wire

/// A job queue with dead letters and delayed retries. It must be the only share group of its cluster.
///
/// An operator sets it up, makes the dead-letter topic refuse letters for a while, and sends dead jobs back. Two redrives may
/// run at once, and some are killed. In the end, each job must be finished, and each dead one must have been sent back.
package final class DeadLetterWorkload: Workload, @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it, also in its tasks.

    /// Why the dead-letter topic takes no letters.
    package enum Obstacle: Sendable {
        case disabled, tooSmall
    }

    package let name = "dead-letters"
    /// What the operator makes of the dead-letter topic.
    package var obstacle: Obstacle?
    /// The jobs that the producer has still to send.
    package var jobCountLeft = 150
    private let context: WorkloadContext
    private let isScripted: Bool
    let topics: [WorkloadTopic]
    private let ledger: JobLedger
    private let workers: ShareWorkload
    private let requests: RandomRequests
    private var random: SeededRandom
    /// The processes that wait for their next redrive.
    private var idle: [(client: SimulatedClient, admin: Admin)] = []
    /// The processes whose redrive has not returned. That of a killed process may never return.
    private var busy: [SimulatedClient] = []
    /// Each kill needs another machine.
    private var killCountLeft = 6
    private var lastRedrive = "none has ended"
    /// Whether a redrive has reported that it cannot tell whether jobs were sent, and none has ended well since.
    private var isRedriveInDoubt = false
    private var isSetUp = false
    private var isWinding = false

    /// - Parameter settings: the configs of both topics.
    /// - Parameter isScripted: true turns copies and pauses on, and leaves `obstacle` to the caller.
    package init(
        _ context: WorkloadContext, memberCount: Int, settings: [String: String] = [:], isScripted: Bool = false
    ) {
        var random = context.random("dead letters")
        let replication = Int16(min(3, context.cluster.shape.brokers.count))
        let topics: [WorkloadTopic] = [JobLedger.jobTopic, JobLedger.letterTopic].map {
            WorkloadTopic(
                name: $0, partitionCount: isScripted ? 1 : Int32.random(in: 1...3, using: &random),
                replicationFactor: replication, settings: settings, discipline: .idempotent)
        }
        let backoff: Int64 = isScripted ? 100 : [0, 100, 200, 1000][Int.random(in: 0..<4, using: &random)]
        let limit: Int16 = isScripted ? 3 : Int16.random(in: 2...5, using: &random)
        let ledger = JobLedger(
            context, deliveryCountMax: limit, backoff: .milliseconds(backoff),
            copiesRecords: Bool.random(using: &random) || isScripted)
        self.context = context
        self.isScripted = isScripted
        self.topics = topics
        self.ledger = ledger
        self.workers = ShareWorkload(
            context, topics: [topics[0]], memberCount: memberCount, forcesPoison: false, jobs: ledger)
        self.requests = RandomRequests(
            context, of: "queue-operator", purpose: "queue operator", pause: .milliseconds(100))
        self.random = random
        context.watch.add(ledger)
    }

    package func begin() {
        // The operator never winds down, because a late request can bring an obstacle back.
        self.requests.begin { [weak self] in self?.operate($0) }
        self.tick()
    }

    package func windDown() {
        self.isWinding = true
        self.obstacle = nil
        self.workers.windDown()
    }

    /// Whether the stored state has had a job that waits for its letter.
    package var hasStoredWait: Bool { self.ledger.hasStoredWait }

    /// The number of jobs with a letter.
    package var deadCount: Int { self.ledger.deadCount }

    package var isQuiet: Bool { self.complaint == nil }

    package var unfinished: String { self.complaint ?? "" }

    package var blindSpots: Set<Invariant> {
        var spots = self.workers.blindSpots
        if !spots.isEmpty { spots.insert(.keptPause) }
        if !self.ledger.update() { spots.formUnion([.keptJobs, .trueLetters, .oneRedrive]) }
        if self.ledger.hasLostProgress { spots.insert(.oneRedrive) }
        return spots
    }

    private var image: MetadataImage { self.context.watch.memory.metadata }

    private var complaint: String? {
        let needed: [String] = [JobLedger.jobTopic, JobLedger.letterTopic, InternalTopic.shares, InternalTopic.offsets]
        guard self.workers.hasBegun, self.workers.blindSpots.isEmpty, self.ledger.update(),
            !needed.contains(where: self.context.isOutOfService)
        else { return nil }
        if let job = self.ledger.firstUnfinished { return "\(job) is not finished" }
        guard self.ledger.needsRedrive, !self.ledger.hasLostProgress,
            !self.context.isOutOfService(InternalTopic.transactions)
        else { return nil }
        return "a dead job is not sent back; the last redrive: \(self.lastRedrive)"
    }

    private func tick() {
        if self.workers.hasBegun, !self.isWinding, Int.random(in: 0..<15, using: &self.random) == 0 { self.produce() }
        // Two redrives could keep fencing each other. One that allows duplicates must not meet the attempt of a later one.
        let countMax = self.isWinding || self.isRedriveInDoubt ? 1 : 2
        self.busy.removeAll { !$0.host.isAlive }
        if self.busy.count < countMax, Int.random(in: 0..<40, using: &self.random) == 0, self.ledger.needsRedrive {
            self.beginRedrive()
        }
        self.context.world.schedule(outsideOfHosts: { [weak self] in self?.tick() }, after: .milliseconds(10))
    }

    /// Sends one batch, and never repeats it. The key of a job equals its value.
    private func produce() {
        guard self.jobCountLeft > 0, let partition = self.topics[0].partitions.randomElement(using: &self.random),
            let state = self.image.partition(partition), state.hasLeader
        else { return }
        let time = self.requests.client.host.wallClock
        var builder = RecordBatchBuilder(RecordBatchBuilder.Options())
        for _ in 0..<Int.random(in: 1...min(5, self.jobCountLeft), using: &self.random) {
            let value = ByteSlice(Array("job \(self.context.makeValue().rawValue)".utf8))
            builder.append(timestamp: time, key: value, value: value)
            self.jobCountLeft -= 1
        }
        let request = ProduceRequest(builder, to: partition)
        DirectCall(request, newest: ProduceRequest.versionWithNames, from: self.requests.client) { _ in }
            .send(to: state.leader)
    }

    // MARK: - The operator

    /// Requests the first thing that the committed metadata lacks.
    private func operate(_ admin: AdminClient) {
        guard self.isSetUp || !self.isWinding else { return }
        guard self.image.features["share.version"] == 2 else {
            return admin.upgrade("share.version", to: 2, self.requests.start("upgrading share.version"))
        }
        if let topic = self.topics.first(where: { self.image.topic(named: $0.name) == nil }) {
            return admin.create(topic, self.requests.start("creating \(topic.name)"))
        }
        if !self.isSetUp { self.workers.begin() }
        self.isSetUp = true
        if !self.isScripted, !self.isWinding, Int.random(in: 0..<15, using: &self.random) == 0 {
            let choices: [Obstacle?] = [nil, nil, nil, .disabled, .tooSmall]
            self.obstacle = choices[Int.random(in: choices.indices, using: &self.random)]
        }
        let changes = [
            SettingChange(.set, DeadLetterConfigKey.isEnabled, self.obstacle == .disabled ? "false" : "true"),
            SettingChange(.set, "max.message.bytes", self.obstacle == .tooSmall ? "100" : "100000"),
        ]
        let current = self.image.configuration(of: .topic(JobLedger.letterTopic))
        guard changes.contains(where: { current[$0.name] != $0.value }) else { return }
        admin.change(changes, of: .topic(JobLedger.letterTopic), self.requests.start("changing the dead-letter topic"))
    }

    private func beginRedrive() {
        if self.idle.isEmpty {
            let client = self.context.makeClient("redrive")
            self.idle.append((client, Admin(client.makeCluster(), timeout: .seconds(10))))
        }
        let allowsDuplicates: Bool = self.isRedriveInDoubt && self.ledger.update()
        if allowsDuplicates { self.ledger.allowDuplicates() }
        Task { await self.redrive(allowsDuplicates: allowsDuplicates) }
    }

    private func redrive(allowsDuplicates: Bool) async {
        guard let process = self.idle.popLast() else { return }
        self.busy.append(process.client)
        defer { self.busy.removeAll { $0 === process.client } }
        let isKilled = Bool.random(using: &self.random) && self.killCountLeft > 0 && !self.isWinding
        if isKilled {
            self.killCountLeft -= 1
            let life = Interval.microseconds(Int64.random(in: 1...150_000, using: &self.random))
            self.context.world.schedule(after: life, .client, label: "a redrive is killed") { process.client.end() }
        }
        let queue = DeadLetterQueue(group: JobLedger.group, admin: process.admin)
        var order = RedriveOrder()
        order.allowsDuplicates = allowsDuplicates
        // After a jump of a clock, a job can seem newer than its letter.
        order.trustsLetters = !self.isScripted && self.isWinding
        do {
            repeat {
                let result = try await queue.redrive(order)
                self.lastRedrive = "\(result.doneCount) done, \(result.failedCount) failed"
                if let first = result.failures.first { self.lastRedrive += ", such as \(first.id) (\(first.reason))" }
                order.cursor = result.next
            } while order.cursor != nil
            self.isRedriveInDoubt = false
        } catch {
            self.lastRedrive = "\(error)"
            let isInDoubt = Array(self.lastRedrive.utf8).firstRange(of: Array("cannot tell whether".utf8)) != nil
            if isInDoubt, !self.isScripted { self.isRedriveInDoubt = true }
        }
        if !isKilled { self.idle.append(process) }
    }
}
