package import Core
import Synchronization
package import System

/// An object store in memory and in virtual time, whose delays and failures come from a seed.
///
/// A request travels, takes effect at one instant, and its response travels back. A listing takes two steps, as one with
/// pages does, so it can miss a key that is put behind its position.
package final class SimulatedObjectStore: Sendable {
    /// Runs work after a delay, in the event queue of the simulation.
    package typealias Schedule = @Sendable (Interval, @escaping @Sendable () -> Void) -> Void

    /// Returns true to hold a request back until it calls `send`.
    package typealias Interceptor =
        @Sendable (
            ObjectRequest, _ client: Int, _ send: @escaping @Sendable () -> Void
        ) -> Bool

    /// How the store misbehaves. Rates are shares of all requests, from 0 to 1.
    package struct Faults: Equatable, Sendable {
        /// The time of a request with its response.
        package var delay: ClosedRange<Interval> = .milliseconds(1) ... .milliseconds(5)
        /// The request fails without effect.
        package var errorRate = 0.0
        /// The request takes effect, but its caller gets an error.
        package var lostResponseRate = 0.0
        /// The caller gets an error, and the request takes effect up to `lateDelay` later.
        package var lateEffectRate = 0.0
        package var lateDelay = Interval.seconds(5)
        /// Every request fails without effect.
        package var isDown = false

        package init() {}

        package static let none = Faults()

        /// A store that is fast or slow, and has each kind of failure or not.
        package static func random(using random: inout SeededRandom) -> Faults {
            func rate() -> Double { Bool.random(using: &random) ? 0 : Double.random(in: 0...0.1, using: &random) }
            var faults = Faults()
            (faults.errorRate, faults.lostResponseRate, faults.lateEffectRate) = (rate(), rate(), rate())
            faults.delay = .milliseconds(1) ... .milliseconds([5, 30, 30, 300].randomElement(using: &random) ?? 5)
            faults.lateDelay = .milliseconds(Int64.random(in: 100...20_000, using: &random))
            return faults
        }
    }

    /// What a store promises about an object whose put has completed.
    package enum Promise: CaseIterable, Hashable, Sendable {
        case listed, readable, unaltered
    }

    /// A request that has changed the store.
    package enum Change: Equatable, Sendable {
        case put(key: String, client: Int)
        case deleted(key: String, client: Int)
        /// A key has got other bytes than it had, which no client may cause.
        case overwritten(key: String, client: Int)
    }

    private enum Behavior { case works, fails, losesResponse, isLate(Interval) }

    private struct State {
        var random: SeededRandom
        var faults = Faults.none
        var objects: [String: ByteSlice] = [:]
        /// The keys of `objects` in ascending order.
        var keys: [String] = []
        var breach: (promise: Promise, prefix: String)?
        /// The objects that the breach affects, with the clients that have put them.
        var writers: [String: Set<Int>] = [:]
        var unreachable: Set<Int> = []
        var interceptors: [Interceptor] = []
        var observers: [@Sendable (Change) -> Void] = []

        /// The position of the first key that is not less than `key`.
        func position(of key: String) -> Int {
            self.keys.partitioningIndex { $0 >= key }
        }

        func entries(prefix: String, after: String) -> [ObjectEntry] {
            self.keys[self.position(of: max(prefix, after))...].prefix { $0.utf8.starts(with: prefix.utf8) }
                .filter { $0 != after }.map { ObjectEntry(key: $0, size: self.objects[$0]?.count ?? 0) }
        }

        func breaks(_ promise: Promise, of key: String, for client: Int) -> Bool {
            self.breach?.promise == promise && self.writers[key]?.contains(client) == false
        }

        func listing(prefix: String, after: String, for client: Int) -> [ObjectEntry] {
            self.entries(prefix: prefix, after: after).filter { !self.breaks(.listed, of: $0.key, for: client) }
        }

        /// - Returns: the bytes that the key had.
        mutating func set(_ key: String, to bytes: ByteSlice?) -> ByteSlice? {
            let old = self.objects[key]
            self.objects[key] = bytes
            if old == nil, bytes != nil { self.keys.insert(key, at: self.position(of: key)) }
            if old != nil, bytes == nil { self.keys.remove(at: self.position(of: key)) }
            return old
        }
    }

    private struct Connection: ObjectStoreBackend {
        let store: SimulatedObjectStore
        let client: Int

        func perform(_ request: ObjectRequest, lane: ObjectLane, completion: @escaping Completion) {
            let send: @Sendable () -> Void = { self.store.send(request, from: self.client) { completion($0, 1) } }
            let interceptors = self.store.state.withLock { $0.interceptors }
            if !interceptors.contains(where: { $0(request, self.client, send) }) { send() }
        }

        func stop() {}
    }

    private typealias Outcome = Result<ObjectResponse, ObjectStoreError>

    private let state: Mutex<State>
    private let schedule: Schedule

    package init(seed: UInt64, schedule: @escaping Schedule) {
        self.state = Mutex(State(random: SeededRandom(seed: seed)))
        self.schedule = schedule
    }

    /// A change applies to the requests that begin after it.
    package var faults: Faults {
        get { self.state.withLock { $0.faults } }
        set { self.state.withLock { $0.faults = newValue } }
    }

    /// The store as one process sees it. Its requests in flight take effect even after it has died.
    ///
    /// - Parameter client: names the process in changes and in `setReachable`.
    package func connect(client: Int = 0) -> ObjectStore {
        ObjectStore(name: "simulated", backend: Connection(store: self, client: client))
    }

    package func setReachable(_ isReachable: Bool, client: Int) {
        self.state.withLock { state in
            if isReachable { state.unreachable.remove(client) } else { state.unreachable.insert(client) }
        }
    }

    /// Keeps a promise about new objects below `prefix` only to their writers, as if each client had a gateway with a cache.
    /// Nil ends that.
    package func breakPromise(_ promise: Promise?, prefix: String = "") {
        self.state.withLock { state in
            state.breach = promise.map { ($0, prefix) }
            state.writers = state.writers.filter { promise != nil && $0.key.hasPrefix(prefix) }
        }
    }

    /// Shows each request to `interceptor` before it is sent.
    package func intercept(_ interceptor: @escaping Interceptor) {
        self.state.withLock { $0.interceptors.append(interceptor) }
    }

    /// Calls `observer` after each change. It may read the store.
    package func observe(_ observer: @escaping @Sendable (Change) -> Void) {
        self.state.withLock { $0.observers.append(observer) }
    }

    package func object(_ key: String) -> ByteSlice? { self.state.withLock { $0.objects[key] } }

    /// In ascending order.
    package func keys(prefix: String) -> [String] {
        self.state.withLock { $0.entries(prefix: prefix, after: "") }.map(\.key)
    }

    /// Plants, damages or removes an object, without telling the observers.
    package func set(_ key: String, to bytes: ByteSlice?) { self.state.withLock { _ = $0.set(key, to: bytes) } }

    private func send(_ request: ObjectRequest, from client: Int, completion: @escaping @Sendable (Outcome) -> Void) {
        let (behavior, there, back) = self.state.withLock { state in
            let delay = state.faults.delay
            let total = Int64.random(
                in: delay.lowerBound.nanoseconds...delay.upperBound.nanoseconds, using: &state.random)
            let there = Int64.random(in: 0...total, using: &state.random)
            return (
                Self.behavior(of: client, &state), Interval(nanoseconds: there), Interval(nanoseconds: total - there)
            )
        }
        let failure = Outcome.failure(ObjectStoreError(.retriable, key: request.subject, "the store did not respond"))
        switch behavior {
        case .works:
            return self.schedule(there) { self.respond(to: request, from: client, after: back, completion) }
        case .fails: break
        case .losesResponse: self.schedule(there) { _ = self.apply(request, from: client) }
        case .isLate(let delay): self.schedule(there + back + delay) { _ = self.apply(request, from: client) }
        }
        self.schedule(there + back) { completion(failure) }
    }

    private static func behavior(of client: Int, _ state: inout State) -> Behavior {
        let faults = state.faults
        if faults.isDown || state.unreachable.contains(client) { return .fails }
        let draw = Double.random(in: 0..<1, using: &state.random)
        if draw < faults.errorRate { return .fails }
        if draw < faults.errorRate + faults.lostResponseRate { return .losesResponse }
        guard draw < faults.errorRate + faults.lostResponseRate + faults.lateEffectRate else { return .works }
        return .isLate(Interval(nanoseconds: .random(in: 0...faults.lateDelay.nanoseconds, using: &state.random)))
    }

    private func respond(
        to request: ObjectRequest, from client: Int, after delay: Interval,
        _ completion: @escaping @Sendable (Outcome) -> Void
    ) {
        let outcome = self.apply(request, from: client)
        guard case .list(let prefix, _, let countMin) = request, case .success(let response) = outcome,
            response.entries.count > 1
        else { return self.schedule(delay) { completion(outcome) } }
        let page = Array(response.entries.prefix(response.entries.count / 2))
        self.schedule(delay) {
            let rest = self.state.withLock { $0.listing(prefix: prefix, after: page[page.count - 1].key, for: client) }
            completion(.success(ObjectResponse(entries: Array((page + rest).prefix(countMin)))))
        }
    }

    private func apply(_ request: ObjectRequest, from client: Int) -> Outcome {
        switch request {
        case .put(let key, let parts):
            // A copy, because the parts may keep much larger buffers alive.
            let bytes = ByteSlice(parts.reduce(into: []) { all, part in part.withUnsafeBytes { all += $0 } })
            let old = self.state.withLock { state in
                if let breach = state.breach, key.hasPrefix(breach.prefix), state.objects[key] == nil {
                    state.writers[key] = []
                }
                state.writers[key]?.insert(client)
                return state.set(key, to: bytes)
            }
            if old != bytes {
                self.notify(old == nil ? .put(key: key, client: client) : .overwritten(key: key, client: client))
            }
        case .get(let key, let range):
            guard var bytes = self.object(key), !self.state.withLock({ $0.breaks(.readable, of: key, for: client) })
            else { return .failure(.missing(key)) }
            if self.state.withLock({ $0.breaks(.unaltered, of: key, for: client) }) {
                bytes = bytes[0..<bytes.count / 2]
            }
            return .success(ObjectResponse(bytes: range.map { bytes[$0.clamped(to: 0..<bytes.count)] } ?? bytes))
        case .list(let prefix, let after, let countMin):
            let entries = self.state.withLock { $0.listing(prefix: prefix, after: after ?? "", for: client) }
            return .success(ObjectResponse(entries: Array(entries.prefix(countMin))))
        case .folders(let prefix):
            let entries = self.state.withLock { $0.listing(prefix: prefix, after: "", for: client) }
            let folders = entries.map(\.key).compactMap { key in
                key.dropFirst(prefix.count).firstIndex(of: "/").map { String(key[...$0]) }
            }
            return .success(ObjectResponse(entries: Set(folders).sorted().map { ObjectEntry(key: $0, size: 0) }))
        case .delete(let keys):
            // A store deletes the keys of one request in any order.
            for key in self.state.withLock({ keys.shuffled(using: &$0.random) }) {
                if self.state.withLock({ $0.set(key, to: nil) }) != nil {
                    self.notify(.deleted(key: key, client: client))
                }
            }
        }
        return .success(ObjectResponse())
    }

    private func notify(_ change: Change) {
        for observer in self.state.withLock({ $0.observers }) { observer(change) }
    }
}
