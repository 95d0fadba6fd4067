package import API
import Administration
import Client
package import Core
import Metadata
import Networking
import Serving
import Synchronization
package import System

/// The consumer instances of REST Proxy v2 on this broker. They are in memory only, and each user sees its own. Thread-safe.
package final class ConsumerInstances: NodeComponent {
    struct Name: Hashable {
        let owner: ExactText
        let group: ExactText
        let instance: ExactText

        init(_ instance: String, in group: String, _ call: Call) {
            self.owner = ExactText(call.caller.principal.description)
            self.group = ExactText(group)
            self.instance = ExactText(instance)
        }
    }

    private struct Entry {
        let instance: ConsumerInstance
        var usedAt: Instant
        var requestCount = 0
    }

    private struct State {
        var entries: [Name: Entry] = [:]
        var places: SharedBudget
        var isSweepScheduled = false
        var isShuttingDown = false
    }

    private let clients: ServiceClients
    private let control: EventLoop
    private let idleMax: Interval
    private let subscriptions = SubscriptionBudget()
    private let state: Mutex<State>

    /// - Parameters:
    ///   - countMax: of all accounts. Each may have half of what the others leave.
    ///   - idleMax: an instance without a request for this long is deleted.
    package init(
        clients: ServiceClients, control: EventLoop, countMax: Int, idleMax: Interval, metrics: MetricRegistry
    ) {
        self.clients = clients
        self.control = control
        self.idleMax = idleMax
        self.state = Mutex(State(places: SharedBudget(limit: countMax)))
        metrics.gauge("apus_rest_consumer_instances", "Consumer instances of REST Proxy v2 on this broker.") {
            [weak self] in
            Double(self?.state.withLock { $0.entries.count } ?? 0)
        }
    }

    func create(_ name: Name, _ settings: ConsumerInstance.Settings, _ call: Call) throws(APIError) {
        let account = call.caller.account
        let instance = ConsumerInstance(
            group: name.group.text, settings, account: account, clients: self.clients, budget: self.subscriptions)
        let entry = Entry(instance: instance, usedAt: call.admin.cluster.now)
        let startsSweeps = try self.state.withLock { state throws(APIError) in
            guard !state.isShuttingDown else { throw .unavailable("This broker is shutting down. Use another one.") }
            guard state.entries[name] == nil else {
                throw APIError(
                    status: 409, code: 40902, "You have an instance of that name in the group. Use or delete it.")
            }
            guard state.places.take(1, for: account) else {
                throw APIError(
                    status: 429,
                    "Your account has its share of this broker's consumer instances, \(state.places.amount(of: account)). "
                        + "Delete some, or raise apus.rest.consumer.instances.max.")
            }
            state.entries[name] = entry
            return !exchange(&state.isSweepScheduled, with: true)
        }
        if startsSweeps { self.clients.loop.execute { self.sweep() } }
    }

    /// - Throws: 404 unless the instance exists.
    func require(_ name: Name) throws(APIError) {
        guard self.state.withLock({ $0.entries[name] != nil }) else { throw Self.missing }
    }

    /// The instance does not expire while `body` runs.
    func use<Value>(_ name: Name, _ call: Call, _ body: (ConsumerInstance) async throws -> Value) async throws -> Value
    {
        let instance = self.state.withLock { state in
            state.entries[name]?.requestCount += 1
            return state.entries[name]?.instance
        }
        guard let instance else { throw Self.missing }
        defer {
            self.state.withLock { state in
                guard state.entries[name]?.instance === instance else { return }
                state.entries[name]?.requestCount -= 1
                state.entries[name]?.usedAt = call.admin.cluster.now
            }
        }
        return try await body(instance)
    }

    /// The caller closes the instance.
    func remove(_ name: Name) throws(APIError) -> ConsumerInstance {
        guard let instance = self.state.withLock({ Self.remove(name, from: &$0) }) else { throw Self.missing }
        return instance
    }

    private static let missing = APIError(
        status: 404, code: 40403,
        "Consumer instance not found. It has expired, or is on another broker; create it again, and use its base_uri.")

    private static func remove(_ name: Name, from state: inout State) -> ConsumerInstance? {
        guard let entry = state.entries.removeValue(forKey: name) else { return nil }
        state.places.add(-1, for: entry.instance.account)
        return entry.instance
    }

    private func remove(where isOver: (Entry) -> Bool) -> [ConsumerInstance] {
        self.state.withLock { state in
            state.entries.filter { isOver($0.value) }.keys.compactMap { Self.remove($0, from: &state) }
        }
    }

    /// Runs on the service loop while there are instances.
    private func sweep() {
        let now = self.clients.loop.now
        for instance in self.remove(where: { $0.requestCount == 0 && now - $0.usedAt >= self.idleMax }) {
            instance.close {}
        }
        let continues = self.state.withLock { state in
            state.isSweepScheduled = !state.entries.isEmpty
            return state.isSweepScheduled
        }
        if continues { _ = self.clients.loop.schedule(after: .seconds(1)) { [weak self] in self?.sweep() } }
    }

    /// Their groups then need not wait for the end of their sessions.
    package func prepareShutdown(completion: @escaping @Sendable () -> Void) {
        self.state.withLock { $0.isShuttingDown = true }
        let instances = self.remove { _ in true }
        guard !instances.isEmpty else { return completion() }
        let closed = CollectedParts<Void>(count: instances.count) { _ in self.control.execute(completion) }
        for (place, instance) in instances.enumerated() { instance.close { closed.add((), at: place) } }
    }

    package func abandon() { self.state.withLock { $0.entries = [:] } }
}
