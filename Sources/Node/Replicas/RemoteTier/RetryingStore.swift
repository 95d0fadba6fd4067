package import Core
import Synchronization
package import System
import Wire

/// Work with the object store that may lose its purpose. After `cancel`, its requests are not repeated and never complete.
package final class CancellationScope: Sendable {
    private let cancelled = Atomic(false)
    private let parent: CancellationScope?

    /// - Parameter parent: its cancellation also cancels this scope.
    package init(within parent: CancellationScope? = nil) {
        self.parent = parent
    }

    package var isCancelled: Bool { self.cancelled.load(ordering: .relaxed) || self.parent?.isCancelled == true }

    package func cancel() { self.cancelled.store(true, ordering: .relaxed) }
}

/// Repeats requests to the object store until they succeed. Completions run on the loop.
package struct RetryingStore: Sendable {
    private let store: ObjectStore
    private let loop: EventLoop
    /// Cancelled when the broker stops.
    private let lifetime: CancellationScope

    /// More keys are deleted in several requests, so that a failure repeats little and the store shows its progress.
    private static let deleteCountMax = 1000

    init(_ store: ObjectStore, loop: EventLoop, lifetime: CancellationScope) {
        self.store = store
        self.loop = loop
        self.lifetime = lifetime
    }

    package var name: String { self.store.name }

    /// Whether requests fail the health check.
    var isFailing: Bool { self.store.status.problem(at: self.loop.clock.monotonic) != nil }

    var refusesPuts: Bool { self.store.status.refusesPuts }

    /// The object survives the loss of every broker when `completion` is called.
    package func put(
        _ key: String, _ parts: [ByteSlice], lane: ObjectLane = .bulk, for scope: CancellationScope,
        completion: @escaping @Sendable () -> Void
    ) {
        self.attempt(scope, { self.store.put(key, parts, lane: lane, on: self.loop, completion: $0) }) { completion() }
    }

    /// Puts the objects in parallel.
    package func put(
        _ objects: [(key: String, parts: [ByteSlice])], lane: ObjectLane, for scope: CancellationScope,
        completion: @escaping @Sendable () -> Void
    ) {
        guard !objects.isEmpty else { return completion() }
        let left = Atomic(objects.count)
        for (key, parts) in objects {
            self.put(key, parts, lane: lane, for: scope) {
                if left.subtract(1, ordering: .relaxed).newValue == 0 { completion() }
            }
        }
    }

    /// Completes with nil if the object does not exist.
    package func get(
        _ key: String, range: Range<Int>? = nil, lane: ObjectLane = .bulk, for scope: CancellationScope,
        completion: @escaping @Sendable (ByteSlice?) -> Void
    ) {
        self.attempt(
            scope,
            { (done: @escaping ObjectStore.Completion<ByteSlice?>) in
                self.store.get(key, range: range, lane: lane, on: self.loop) { result in
                    done(
                        result.map { Optional($0) }.flatMapError { $0.code == .missing ? .success(nil) : .failure($0) })
                }
            }, completion: completion)
    }

    /// Reads the objects in parallel.
    func get(
        _ keys: [String], lane: ObjectLane, for scope: CancellationScope,
        completion: @escaping @Sendable ([ByteSlice?]) -> Void
    ) {
        guard !keys.isEmpty else { return completion([]) }
        let found = Mutex((objects: [ByteSlice?](repeating: nil, count: keys.count), left: keys.count))
        for (index, key) in keys.enumerated() {
            self.get(key, lane: lane, for: scope) { bytes in
                let objects = found.withLock { found in
                    found.objects[index] = bytes
                    found.left -= 1
                    return found.left == 0 ? found.objects : nil
                }
                if let objects { completion(objects) }
            }
        }
    }

    /// The listing may end early once it has `countMin` entries.
    package func list(
        prefix: String, after: String? = nil, countMin: Int = .max, lane: ObjectLane = .bulk,
        for scope: CancellationScope,
        completion: @escaping @Sendable ([ObjectEntry]) -> Void
    ) {
        self.attempt(
            scope,
            {
                self.store.list(
                    prefix: prefix, after: after, countMin: countMin, lane: lane, on: self.loop, completion: $0)
            },
            completion: completion)
    }

    package func folders(
        prefix: String, for scope: CancellationScope, completion: @escaping @Sendable ([String]) -> Void
    ) {
        self.attempt(
            scope, { self.store.folders(prefix: prefix, on: self.loop, completion: $0) }, completion: completion)
    }

    package func delete(_ keys: [String], for scope: CancellationScope, completion: @escaping @Sendable () -> Void) {
        self.delete(rest: keys[...], for: scope, completion: completion)
    }

    /// Calls `action` after `delay`, unless the scope is cancelled by then.
    package func after(_ delay: Interval, for scope: CancellationScope, _ action: @escaping @Sendable () -> Void) {
        _ = self.loop.schedule(after: delay) {
            if self.isWanted(scope) { action() }
        }
    }

    func isWanted(_ scope: CancellationScope) -> Bool { !scope.isCancelled && !self.lifetime.isCancelled }

    private func delete(
        rest keys: ArraySlice<String>, for scope: CancellationScope, completion: @escaping @Sendable () -> Void
    ) {
        guard !keys.isEmpty else { return completion() }
        let group = Array(keys.prefix(Self.deleteCountMax))
        self.attempt(scope, { self.store.delete(group, on: self.loop, completion: $0) }) {
            self.delete(rest: keys.dropFirst(group.count), for: scope, completion: completion)
        }
    }

    private func attempt<Value>(
        _ scope: CancellationScope, _ request: @escaping @Sendable (@escaping ObjectStore.Completion<Value>) -> Void,
        number: Int = 0, completion: @escaping @Sendable (Value) -> Void
    ) {
        guard self.isWanted(scope) else { return }
        request { result in
            guard self.isWanted(scope) else { return }
            if case .success(let value) = result { return completion(value) }
            // The store logs its failures.
            self.after(ObjectStore.retryDelay(attempt: number), for: scope) {
                self.attempt(scope, request, number: number + 1, completion: completion)
            }
        }
    }
}
