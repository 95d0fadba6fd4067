package import Core
import Synchronization
package import System
import Wire

/// Why work on a store has ended, for the operator.
package struct StoreFailure: Error, Equatable, Sendable, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }

    /// Turns the errors of files, logs and objects, which all describe themselves, into this one.
    static func catching<Value>(_ work: () throws -> Value) throws(StoreFailure) -> Value {
        do {
            return try work()
        } catch {
            throw StoreFailure("\(error)")
        }
    }
}

/// Requests to a store that block the caller.
package final class StoreSession: Sendable {
    private typealias Request<Value> = @Sendable (@escaping ObjectStore.Completion<Value>) -> Void

    /// An operator waits, so a store that is down is reported after a moment.
    private static let attemptCountMax = 3
    private static let parallelCountMax = 32

    package let store: ObjectStore
    private let loop: EventLoop

    package init(_ store: ObjectStore) throws(SystemError) {
        self.store = store
        self.loop = try EventLoop(name: "store")
        try self.loop.start()
    }

    deinit {
        self.store.stop()
        self.loop.stop()
    }

    /// Nil if the object is missing.
    package func get(_ key: String) throws(StoreFailure) -> ByteSlice? { try self.get([key])[0] }

    /// Reads several objects in parallel.
    package func get(_ keys: [String]) throws(StoreFailure) -> [ByteSlice?] {
        try self.perform(keys.map { key in { [store, loop] in store.get(key, lane: .read, on: loop, completion: $0) } })
    }

    package func list(_ prefix: String) throws(StoreFailure) -> [ObjectEntry] { try self.list([prefix])[0] }

    package func list(_ prefixes: [String]) throws(StoreFailure) -> [[ObjectEntry]] {
        try self.perform(
            prefixes.map { prefix in { [store, loop] in store.list(prefix: prefix, on: loop, completion: $0) } }
        )
        .map { $0 ?? [] }
    }

    package func folders(_ prefix: String) throws(StoreFailure) -> [String] {
        try self.perform([{ [store, loop] in store.folders(prefix: prefix, on: loop, completion: $0) }])[0] ?? []
    }

    /// The object survives a power loss when this returns.
    package func put(_ key: String, _ parts: [ByteSlice]) throws(StoreFailure) {
        _ = try self.perform([{ [store, loop] in store.put(key, parts, on: loop, completion: $0) }] as [Request<Void>])
    }

    private func perform<Value: Sendable>(_ requests: [Request<Value>]) throws(StoreFailure) -> [Value?] {
        var values: [Value?] = []
        for start in stride(from: 0, to: requests.count, by: Self.parallelCountMax) {
            let group = requests[start...].prefix(Self.parallelCountMax)
            let results = Mutex<[Int: Result<Value, ObjectStoreError>]>([:])
            let done = ThreadSignal()
            for index in group.indices {
                Self.send(group[index], on: self.loop) { result in
                    results.withLock { $0[index] = result }
                    done.signal()
                }
            }
            for _ in group { done.wait() }
            for (_, result) in results.withLock({ $0 }).sorted(by: { $0.key < $1.key }) {
                switch result {
                case .success(let value): values.append(value)
                case .failure(let error) where error.code == .missing: values.append(nil)
                case .failure(let error): throw StoreFailure("cannot use the store \(self.store.name): \(error)")
                }
            }
        }
        return values
    }

    private static func send<Value: Sendable>(
        _ request: @escaping Request<Value>, on loop: EventLoop, attempt: Int = 1,
        completion: @escaping ObjectStore.Completion<Value>
    ) {
        request { result in
            guard case .failure(let error) = result, error.code == .retriable, attempt < Self.attemptCountMax else {
                return completion(result)
            }
            _ = loop.schedule(after: ObjectStore.retryDelay(attempt: attempt)) {
                Self.send(request, on: loop, attempt: attempt + 1, completion: completion)
            }
        }
    }
}
