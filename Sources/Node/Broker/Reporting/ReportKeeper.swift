package import Core
package import Metadata
import Networking
package import Serving
import Synchronization
package import System
import Wire

/// Collects the reports of all brokers while they are asked for, and keeps the last ones. Thread-safe.
///
/// There are two kinds of rounds. One asks for totals, costs next to nothing and shows who responds. The other asks for
/// all partitions, groups and lags, and makes a `ClusterReport`. A caller starts a round if the last one is too old, and
/// waits for it only if the last one is useless.
package final class ReportKeeper: NodeComponent {
    /// A round that has begun. `settled` opens at its end, `patience` then or after a short time.
    private struct Round {
        let began: Instant
        let settled = Gate()
        let patience = Gate()
    }

    private struct State {
        var brokers: [NodeID: BrokerFigures] = [:]
        var totalsRound: Round?
        var reportRound: Round?
        /// The last report, when its round began, and when the next one is due.
        var last: (report: ClusterReport, began: Instant, due: Instant)?
        /// Reports that began before this time lack a change that a caller has made.
        var outdatedAt: Instant?
        var clients: (began: Instant, task: Task<[NodeID: ClientsReport], Never>)?
        /// Nil while nothing is kept.
        var askedAt: Instant?
    }

    let metadata: PublishedMetadata
    let listings = ListingCache()
    private let polling: BrokerPolling
    private let loop: EventLoop
    private let state = Mutex(State())

    private static let totalsInterval = Interval.milliseconds(500)
    private static let totalsTimeout = Interval.seconds(1)
    private static let totalsPatience = Interval.milliseconds(200)
    private static let reportPatience = Interval.seconds(4)
    /// A report that is overdue by more than this is not shown.
    private static let overdueMax = Interval.seconds(5)
    private static let clientsAgeMax = Interval.seconds(2)
    /// Longer than the interval of the inspection, whose rates and times without lag need the previous report.
    private static let idleMax = Interval.seconds(180)

    package init(metadata: PublishedMetadata, calls: NodeCalls, loop: EventLoop) {
        self.metadata = metadata
        self.polling = BrokerPolling(calls: calls)
        self.loop = loop
    }

    /// The last figures. Waits for at most some seconds if there are no recent ones.
    package func figures() async -> ClusterFigures {
        await self.totalsRound().patience.wait()
        await self.awaitReport()
        return self.current
    }

    /// The figures of a report that begins after the call.
    package func collect() async -> ClusterFigures {
        await self.totalsRound().settled.wait()
        await self.state.withLock { $0.reportRound }?.settled.wait()
        await self.state.withLock { self.beginReport(&$0) }.settled.wait()
        return self.current
    }

    /// The caller has changed a group. The next figures contain that change.
    package func invalidate() { self.state.withLock { $0.outdatedAt = self.loop.clock.monotonic } }

    /// Asks the leaders for the lag of a group. The result has an entry for each offset.
    package func lags(of offsets: [TopicPartition: Offset], group: String) async -> [TopicPartition: MeasuredLag] {
        let image = self.metadata.current.image
        var places: [TopicPartition: LogPlace] = [:]
        for (name, offset) in offsets {
            // Without a committed offset, only the ends of the log are of interest.
            places[name] = LogPlace(name, offset: offset >= 0 ? offset : Offset(.max), in: image)
        }
        let logs = await self.polling.logs(at: Set(places.values), image, among: Set(await self.respondingBrokers()))
        let caughtUp = self.state.withLock { $0.last?.report }?.caughtUpTimes(of: group) ?? [:]
        let now = self.loop.clock.wall
        var lags: [TopicPartition: MeasuredLag] = [:]
        for (name, offset) in offsets {
            let log = places[name].flatMap { logs[$0] }
            lags[name] = MeasuredLag(
                log: log, lag: PartitionLag(committed: offset, log: log, now: now, caughtUpAt: caughtUp[name]))
        }
        return lags
    }

    /// Asks the leaders what they are delivering to a share group. The partitions of those that do not respond are missing.
    package func deliveries(to group: String, of names: [TopicPartition]) async -> [TopicPartition: QueueDelivery] {
        let image = self.metadata.current.image
        let ids = names.map { LogPlace($0, offset: 0, in: image)?.partition }
        let found = await self.polling.deliveries(
            to: group, of: ids.compactMap(\.self), image, among: Set(await self.respondingBrokers()))
        return Dictionary(zip(names, ids).compactMap { name, id in id.flatMap { found[$0] }.map { (name, $0) } }) { $1 }
    }

    /// Why a streams group is NotReady; nil if it is ready, or if its coordinator does not tell.
    package func obstacle(ofStreamsGroup group: String, coordinator: NodeID) async -> String? {
        switch await self.polling.ask(.obstacle, group.payload, of: coordinator) as Result<String?, _> {
        case .success(let obstacle): obstacle
        case .failure: nil
        }
    }

    /// The latest rebalances of a group, the oldest first; nil if its coordinator does not report them.
    package func rebalances(of group: String, coordinator: NodeID) async -> [Rebalance]? {
        switch await self.polling.ask(.rebalances, group.payload, of: coordinator) as Result<[Rebalance], _> {
        case .success(let rebalances): rebalances
        case .failure: nil
        }
    }

    /// The connections of all brokers that respond, as of at most two seconds ago.
    package func clients() async -> [NodeID: ClientsReport] {
        let brokers = await self.respondingBrokers()
        let now = self.loop.clock.monotonic
        return await self.state.withLock { state in
            if let clients = state.clients, now - clients.began < Self.clientsAgeMax { return clients.task }
            let task = Task { await self.polling.ask(.clients, of: brokers) as [NodeID: ClientsReport] }
            state.clients = (now, task)
            return task
        }.value
    }

    /// The connections of one broker; nil if it does not respond. The other brokers are not asked.
    package func clients(of broker: NodeID) async -> ClientsReport? {
        (await self.polling.ask(.clients, of: [broker]) as [NodeID: ClientsReport])[broker]
    }

    /// The clients that push metrics to the brokers that respond: those with an instance id and their series, or else all
    /// without their series.
    package func pushingClients(instanceID: KafkaUUID?) async -> [NodeID: [PushingClient]] {
        let question: String? = instanceID?.description
        return await self.polling.ask(.pushingClients, question.payload, of: await self.respondingBrokers())
    }

    package func replicasUpdated(_ publication: MetadataPublication) { self.listings.metadataChanged(publication) }

    private var current: ClusterFigures {
        let (report, brokers) = self.state.withLock { ($0.last?.report, $0.brokers) }
        let image = self.metadata.current.image
        return ClusterFigures(
            report: report
                ?? ClusterReport(ClusterReport.Answers(), image: image, time: self.loop.clock.wall, previous: nil),
            brokers: Dictionary(uniqueKeysWithValues: image.brokerIDs.map { ($0, brokers[$0] ?? BrokerFigures()) }))
    }

    // MARK: - Totals

    /// The current round of totals. Begins a new one if it is due.
    private func totalsRound() -> Round {
        let now = self.loop.clock.monotonic
        return self.state.withLock { state in
            if state.askedAt == nil { self.after(Self.idleMax) { self.forgetIfIdle() } }
            state.askedAt = now
            if let round = state.totalsRound, now - round.began < Self.totalsInterval { return round }
            let round = self.begin(patience: Self.totalsPatience) {
                _ = await self.metadata.current.image.brokerIDs.concurrentMap { await self.ping($0) }
            }
            state.totalsRound = round
            return round
        }
    }

    private func ping(_ broker: NodeID) async {
        let result: Result<BrokerTotals, NodeCallError> = await self.polling.ask(
            .totals, of: broker, timeout: Self.totalsTimeout)
        self.state.withLock { state in
            var figures = state.brokers[broker] ?? BrokerFigures()
            switch result {
            case .success(let totals): figures.responded(totals)
            case .failure(.unsupported): figures.failed(.notInspected)
            case .failure(let error): figures.failed(.silent(error.description))
            }
            state.brokers[broker] = figures
        }
    }

    /// The brokers whose last totals have arrived. Waits for the outcome of the first call to each.
    private func respondingBrokers() async -> [NodeID] {
        let (round, brokers) = (self.totalsRound(), self.metadata.current.image.brokerIDs)
        let areKnown = self.state.withLock { state in brokers.allSatisfy { state.brokers[$0] != nil } }
        await (areKnown ? round.patience : round.settled).wait()
        return self.state.withLock { state in brokers.filter { state.brokers[$0]?.status == .reporting } }
    }

    // MARK: - Reports

    private func awaitReport() async {
        // The first round may have begun before the change of a caller.
        for _ in 0..<2 {
            let now = self.loop.clock.monotonic
            let awaited = self.state.withLock { state -> Round? in
                guard let last = state.last, state.outdatedAt.map({ $0 < last.began }) ?? true,
                    now < last.due + Self.overdueMax
                else { return self.beginReport(&state) }
                if now >= last.due { _ = self.beginReport(&state) }
                return nil
            }
            guard let awaited else { return }
            await awaited.patience.wait()
        }
    }

    /// The running round of reports, or else a new one.
    private func beginReport(_ state: inout State) -> Round {
        if let round = state.reportRound, !round.settled.isOpen { return round }
        let began = self.loop.clock.monotonic
        let round = self.begin(patience: Self.reportPatience) {
            let brokers = await self.respondingBrokers()
            let image = self.metadata.current.image
            let answers = await self.polling.answers(of: brokers, image)
            let previous = self.state.withLock { $0.last?.report }
            let report = ClusterReport(answers, image: image, time: self.loop.clock.wall, previous: previous)
            let due = self.loop.clock.monotonic + report.pause
            self.state.withLock { $0.last = (report, began, due) }
        }
        state.reportRound = round
        return round
    }

    /// Starts the task of a round. It ends by itself, because each of its calls has a timeout.
    private func begin(patience: Interval, _ work: @escaping @Sendable () async -> Void) -> Round {
        let round = Round(began: self.loop.clock.monotonic)
        self.after(patience) { round.patience.open() }
        Task {
            await work()
            round.settled.open()
            round.patience.open()
        }
        return round
    }

    private func forgetIfIdle() {
        let now = self.loop.clock.monotonic
        let isIdle = self.state.withLock { state in
            guard let askedAt = state.askedAt, now - askedAt < Self.idleMax else {
                state = State()
                return true
            }
            return false
        }
        if isIdle { self.listings.removeAll() } else { self.after(Self.idleMax) { self.forgetIfIdle() } }
    }

    private func after(_ interval: Interval, _ action: @escaping @Sendable () -> Void) {
        self.loop.execute { _ = self.loop.schedule(after: interval, action) }
    }
}

/// The lag of a group in one partition, with what the leader has reported.
package struct MeasuredLag: Hashable, Sendable {
    /// Nil if the leader did not respond.
    package var log: UnreadLog?
    package var lag: PartitionLag
}
