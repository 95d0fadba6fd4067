import Configuration
package import Core
package import Inspection
import Metadata
import Networking
import Serving
import Synchronization
import System
import Wire

/// What other services and the API ask of inspection. All of it works on any broker and checks no ACLs.
extension InspectorService {
    private static let callTimeout = Interval.seconds(6)

    /// Calls the inspector, and again while it moves. `completion` is called on the service loop. Thread-safe.
    ///
    /// - Parameter patience: no attempt begins after this time.
    package func call(
        _ call: InspectorCall, patience: Interval = .seconds(4),
        completion: @escaping @Sendable (Result<JSONValue, InspectorError>) -> Void
    ) {
        let deadline = self.parts.loop.clock.monotonic + patience
        if !self.parts.loop.execute({ self.attempt(call, until: deadline, completion: completion) }) {
            completion(.failure(Self.stopped))
        }
    }

    private static let stopped = InspectorError(.unavailable, "this broker is shutting down")

    private func attempt(
        _ call: InspectorCall, until deadline: Instant,
        completion: @escaping @Sendable (Result<JSONValue, InspectorError>) -> Void
    ) {
        let loop = self.parts.loop
        @Sendable func finish(_ result: Result<JSONValue, InspectorError>) {
            guard case .failure(let error) = result, error.code == .unavailable, loop.now < deadline else {
                return completion(result)
            }
            _ = loop.schedule(after: .milliseconds(100)) { self.attempt(call, until: deadline, completion: completion) }
        }
        guard let inspector = self.inspectorID else {
            return finish(
                .failure(
                    InspectorError(.unavailable, "there is no inspector: \(self.obstacle ?? "it is being elected")")))
        }
        let (kind, timeout): (NodeCallKind, Interval) =
            switch call {
            case .state, .notes, .connectors: (.inspectorRead, max(.milliseconds(500), deadline - loop.now))
            case .setNote, .addRule, .removeRule, .addSilence, .removeSilence, .lockConnector:
                (.inspectorWrite, Self.callTimeout)
            }
        self.parts.calls.call(kind, ByteSlice(call.stored), to: inspector, timeout: timeout) { result in
            loop.execute {
                switch result.map({ JSONValue(stored: $0.array) ?? .null }) {
                case .success(let answer):
                    finish(answer.value("error").map { .failure($0) } ?? .success(answer["value"] ?? .null))
                case .failure(.unsupported):
                    let cause = HelpCall.Cause(leaderWithoutInspection: inspector)
                    let message = "there is no inspector: \(cause.reason). \(cause.remedy)"
                    completion(.failure(InspectorError(.unavailable, message)))
                case .failure(let error):
                    finish(.failure(InspectorError(.unavailable, "the inspector does not answer: \(error)")))
                }
            }
        }
    }

    /// Runs `work` on the service loop, and waits for its result.
    private func perform<Value: Sendable>(
        _ work: @escaping @Sendable (@escaping @Sendable (Result<Value, InspectorError>) -> Void) -> Void
    ) async throws(InspectorError) -> Value {
        try await awaitCompletion(ifDropped: Result<Value, InspectorError>.failure(Self.stopped)) { completion in
            self.parts.loop.execute { work(completion) }
        }.get()
    }

    /// A change has been committed when this returns.
    @discardableResult
    package func call(_ call: InspectorCall, patience: Interval = .seconds(4)) async throws(InspectorError) -> JSONValue
    {
        try await self.perform { self.call(call, patience: patience, completion: $0) }
    }

    package func state(patience: Interval = .seconds(4)) async throws(InspectorError) -> InspectorState {
        guard let state = InspectorState(json: try await self.call(.state, patience: patience)) else {
            throw InspectorError(.unavailable, "the inspector runs a release whose answer this broker cannot read")
        }
        return state
    }

    /// This broker's finding that the cluster cannot inspect itself; nil while it can.
    package func callForHelp() async throws(InspectorError) -> Finding? {
        try await self.perform { $0(.success(self.caller.help.finding)) }
    }

    // MARK: - Notes

    /// Fails within a second if there is no inspector, so that lists of topics can do without their notes.
    ///
    /// - Parameter ids: nil for all topics.
    package func notes(of ids: [TopicID]?) async throws(InspectorError) -> [TopicID: TopicNote] {
        let stored = [StoredNote](json: try await self.call(.notes(ids), patience: .zero)) ?? []
        return Dictionary(stored.map { ($0.topic, $0.note) }) { $1 }
    }

    /// An empty note deletes.
    package func setNote(_ note: TopicNote, of id: TopicID) async throws(InspectorError) {
        try note.check()
        let image = self.parts.image
        guard image.topic(id: id) != nil else { throw InspectorError(.notFound, "the topic no longer exists") }
        try await self.call(.setNote(StoredNote(topic: id, note: note, existedAt: image.lastOffset)))
    }

    // MARK: - Connectors

    /// By the name of the connector. Fails within a second if there is no inspector.
    package func connectorHistories(of cluster: String) async throws(InspectorError) -> [String: ConnectorHistory] {
        let response = try await self.call(.connectors(cluster: cluster), patience: .zero)
        return [String: ConnectorHistory](json: response) ?? [:]
    }

    // MARK: - History

    /// Appends records in their order. After a failure, the first of them may be committed. Only on the service loop.
    package func append(_ records: [HistoryRecord], completion: @escaping (_ isCommitted: Bool) -> Void) {
        self.history.append(records) { if case .success = $0 { completion(true) } else { completion(false) } }
    }

    /// Visits every version of the records of a kind with a time in `span`, on the service loop.
    package func read(
        _ kind: HistoryKind, _ span: Range<Timestamp>, visit: @escaping @Sendable (HistoryRecord) -> Void
    ) async throws(InspectorError) {
        _ = try await self.perform {
            self.history.read(
                kind.partition, from: .time(span.lowerBound), isWanted: { $0 == kind && span.contains($1) },
                visit: visit,
                completion: $0)
        }
    }

    /// The records of a kind with a time in `from..<to`, by time and key. It reads all that was appended since `from`.
    package func scan(_ kind: HistoryKind, from: Timestamp, to: Timestamp) async throws(InspectorError)
        -> [HistoryRecord]
    {
        try await self.perform { self.history.scan(kind, from..<max(from, to), completion: $0) }
    }

    /// The reports of those days on which the cluster inspected itself, in ascending order. Today's is not complete.
    package func reports(from first: CivilDate, through last: CivilDate, _ state: InspectorState)
        async throws(InspectorError) -> [DailyReport]
    {
        let (calendar, target) = (self.calendar, self.availabilityTarget)
        let today = calendar.date(at: self.now)
        guard first <= min(last, today) else { return [] }
        // The days of another time zone, which was configured earlier, begin at other times.
        let records = try await self.scan(
            .report, from: calendar.start(of: first.adding(days: -2)), to: calendar.start(of: last.adding(days: 2)))
        // A clock that was ahead may have stored reports of days that were not over.
        let closed = state.progress.lastReportedDay(before: today)
        let stored = records.compactMap { DailyReport(json: $0.value) }.filter { report in
            closed.map { report.date <= $0 } ?? false
        }
        var reports = Dictionary(stored.map { ($0.date, $0) }) { $1 }
        let origin = state.progress.origins.cluster.map(calendar.date) ?? today
        let unreported = max(origin, closed?.adding(days: 1) ?? origin)
        var date = max(first, min(unreported, today), today.adding(days: -100))
        while date <= min(last, today) {
            if reports[date] == nil {
                reports[date] = try await self.perform { [date] in
                    self.reports.make(date, state: state, target: target, completion: $0)
                }
            }
            date = date.adding(days: 1)
        }
        return reports.values.filter { (first...last).contains($0.date) }.sorted { $0.date < $1.date }
    }

    // MARK: - Receivers

    /// By name.
    package var destinations: [Destination] { Destination.all(in: self.parts.image) }

    /// Refuses a receiver to which this broker could send nothing.
    package func check(_ destination: Destination) throws(InspectorError) {
        try destination.check(allowed: self.parts.configuration.inspection.allowedURLs)
    }

    /// Sends a made-up finding from this broker, once and past the receiver's queue.
    ///
    /// - Throws: if a test of this receiver is under way, because each takes a thread.
    package func test(_ destination: Destination, by principal: String) async throws(InspectorError) -> PostOutcome {
        let name = destination.receiver.name
        guard self.tested.withLock({ $0.insert(name).inserted }) else {
            throw InspectorError(.conflict, "a test of this receiver is under way; wait for its end")
        }
        defer { self.tested.withLock { _ = $0.remove(name) } }
        let seen = Observation(
            check: "test", subject: "receiver \(destination.receiver.name)", severity: .warning,
            value: "this is a test",
            cause: "\(principal) has asked for it.", remedy: "Nothing. The receiver works.")
        let notification = Notification(
            receiver: destination.receiver.name, findings: [Finding(seen, since: self.now)], createdAt: self.now)
        return await awaitCompletion(ifDropped: PostOutcome.failed(reason: Self.stopped.message)) {
            self.parts.environment.post(notification, destination, $0)
        }
    }
}
