import Broker
package import Core
import Metadata

/// Shared by the transactional clients of a simulation.
final class TransactionTable {
    let context: WorkloadContext
    let topic: WorkloadTopic
    var ledger = TransactionLedger()
    /// The producer ids that each transactional id has had.
    var producers: [String: Set<ProducerID>] = [:]

    init(_ topic: WorkloadTopic, context: WorkloadContext) {
        self.topic = topic
        self.context = context
    }

    var internalTopics: [String] { [self.topic.name, "__transaction_state", "__consumer_offsets"] }

    /// Whether a log has lost records of a transactional id. A later marker then decides a transaction whose own is lost.
    func hasLostState(of id: String) -> Bool {
        let lost = self.context.lostBatches
        let producers = self.producers[id] ?? []
        return lost.concern(id, in: InternalTopic.transactions)
            || self.topic.partitions.contains { lost.concern(producers: producers, in: $0) }
    }

    /// Whether the coordinators of a transactional id may disagree on its epoch, because its state is lost, or because a
    /// former coordinator may go on alone after an unclean election.
    ///
    /// The return of the last leader after a crash of all replicas leaves no such coordinator. An earlier coordinator
    /// still needs the consent of its successor, as after a clean election.
    func excusesFatalError(of id: String) -> Bool {
        if self.hasLostState(of: id) { return true }
        let image = self.context.watch.memory.metadata
        guard let log = image.topic(named: InternalTopic.transactions), !log.partitions.isEmpty else { return false }
        let index = CoordinatorKey.partition(of: id, count: log.partitions.count)
        let reports = image.lossReports.reports(of: TopicIDPartition(topicID: log.id, partition: index))
        return reports.contains { $0.trigger != .lastLeader || $0.isAlarming }
    }

    /// Updates the ledger with what a consumer has read, and reports a violation if it is wrong.
    ///
    /// - Parameter id: the transactional id whose loss excuses the violation.
    func note(of id: String?, _ change: (inout TransactionLedger) throws(Violation) -> Void) {
        do throws(Violation) {
            try change(&self.ledger)
        } catch {
            if let id, self.hasLostState(of: id) { return }
            self.context.watch.report(error)
        }
    }
}

/// Transactional producers that write to their own topic, and a `read_committed` consumer.
package final class TransactionWorkload: Workload {
    package let name = "transactions"
    private let context: WorkloadContext
    private let table: TransactionTable
    private let making: TopicMaking
    private var clients: [TransactionalClient] = []
    private let reader: CommittedReader
    private var random: SeededRandom
    private let restartPause: Interval
    private var isWinding = false
    private var hasBegun = false
    /// The groups whose offsets are read in the end.
    private var askedGroups: [String]?
    private var isJudged = false

    /// - Parameter restartPause: the mean interval between crashes of producers.
    package init(_ context: WorkloadContext, topic: WorkloadTopic, count: Int, restartPause: Interval) {
        self.context = context
        self.random = context.random("transactions")
        self.restartPause = restartPause
        let table = TransactionTable(topic, context: context)
        self.table = table
        self.making = TopicMaking(context.makeClient("transaction-topic"), topics: [topic])
        self.reader = CommittedReader(context.makeClient("committed-reader"), table: table)
        for index in 0..<count {
            let behavior = TransactionalClient.Behavior(
                pause: .milliseconds(Int64.random(in: 5...100, using: &self.random)),
                timeout: .milliseconds([500, 2000, 5000][Int.random(in: 0..<3, using: &self.random)]),
                isModern: Bool.random(using: &self.random))
            self.clients.append(
                TransactionalClient(
                    context.makeClient("transactions"), "transactions-\(index + 1)", table: table, behavior: behavior,
                    random: context.random("transactional client", index)))
        }
    }

    package func begin() {
        self.making.begin()
        self.beginWhenMade()
        self.scheduleRestart()
    }

    private func beginWhenMade() {
        self.context.world.schedule(after: .milliseconds(50), .client, label: "transactions") { [weak self] in
            guard let self, !self.isWinding else { return }
            guard self.making.left.isEmpty else { return self.beginWhenMade() }
            self.hasBegun = true
            self.reader.begin()
            for client in self.clients { client.begin() }
        }
    }

    package func windDown() {
        self.isWinding = true
        for client in self.clients { client.windDown() }
    }

    /// Whether all transactions have ended, and all committed records were read and are correct.
    package var isQuiet: Bool {
        guard self.hasBegun, !self.isJudged else { return true }
        if self.table.internalTopics.contains(where: { self.context.isOutOfService($0) }) { return true }
        guard self.clients.allSatisfy(\.isQuiet) else { return false }
        // The reader may have passed offsets that were then used again.
        if self.context.watch.memory.hasLostRecords(of: self.table.topic.name) { return true }
        let excused = Set(self.clients.map(\.id).filter { self.table.hasLostState(of: $0) })
        // A transaction that its coordinator has lost stays open. As in Kafka, `read_committed` consumers wait until an
        // operator aborts it.
        guard self.reader.isDone else { return !excused.isEmpty }
        let groups = self.intactGroups
        guard let offsets = self.reader.offsets else {
            if let asked = self.askedGroups { return asked != groups }
            self.askedGroups = groups
            self.reader.readOffsets(of: groups)
            return false
        }
        self.isJudged = true
        let intact = offsets.filter { groups.contains($0.key) }
        self.table.note(of: nil) { ledger throws(Violation) in try ledger.check(offsets: intact, except: excused) }
        return true
    }

    /// The groups whose offsets no loss concerns.
    private var intactGroups: [String] {
        self.clients.filter {
            !self.table.hasLostState(of: $0.id)
                && !self.context.lostBatches.concern($0.group, in: InternalTopic.offsets)
        }.map(\.group)
    }

    package var blindSpots: Set<Invariant> {
        var spots: Set<Invariant> = []
        if !self.isJudged || self.intactGroups.count < self.clients.count { spots.insert(.atomicTransactions) }
        if self.clients.contains(where: { self.table.excusesFatalError(of: $0.id) }) {
            spots.insert(.noFalseFatalError)
        }
        return spots
    }

    package var unfinished: String {
        let clients = self.clients.filter { !$0.isQuiet }.map(\.id)
        guard clients.isEmpty else { return "\(clients) have not finished" }
        let unread = self.reader.unread
        return unread.isEmpty ? self.reader.refusal : unread.joined(separator: ", ")
    }

    private func scheduleRestart() {
        let time = Interval(nanoseconds: Int64.random(in: 1...(2 * self.restartPause.nanoseconds), using: &self.random))
        self.context.world.schedule(after: time, .client, label: "a transactional client crashes") { [weak self] in
            guard let self, !self.isWinding else { return }
            if self.hasBegun { self.clients.randomElement(using: &self.random)?.restart() }
            self.scheduleRestart()
        }
    }
}
