package import Core
package import Networking
import Serving
import Synchronization

/// A broker has one queue of calls to the inspector and one of reads from the history. With turns, no account fills these.
package typealias AccountTurns = KeyedTurns<Account>

/// Runs a few requests with each key at a time, and the others in the order of their arrival. Thread-safe.
package final class KeyedTurns<Key: Hashable & Sendable>: Sendable {
    private struct Line {
        var runningCount = 0
        var waiting: [(id: Int, began: Instant?, request: CheckedContinuation<Bool, Never>)] = []
    }

    private let lines = Mutex<[Key: Line]>([:])
    private let lastID = Atomic(0)
    private let runningMax: Int

    /// As many as an account can have in progress on a listener.
    package static var waitingMax: Int { 256 }

    package init(runningMax: Int = 2) { self.runningMax = runningMax }

    /// How many requests with the key wait for a turn.
    package func waitingCount(of key: Key) -> Int { self.lines.withLock { $0[key]?.waiting.count ?? 0 } }

    /// - Parameter began: for a request that needs several turns. It passes the waiting requests that began later.
    /// - Throws: 429 if too many wait. A task that is cancelled leaves the line.
    package func run<Value>(for key: Key, began: Instant? = nil, _ work: () async throws -> Value)
        async throws -> Value
    {
        let id = self.lastID.add(1, ordering: .relaxed).newValue
        let isAdmitted = await withTaskCancellationHandler {
            await withCheckedContinuation { self.enter($0, id: id, for: key, began: began) }
        } onCancel: {
            self.withdraw(id, of: key)
        }
        guard isAdmitted else {
            try Task.checkCancellation()
            throw APIError(status: 429, "\(Self.waitingMax) requests already wait for their turn; send fewer at a time")
        }
        defer { self.leave(key) }
        try Task.checkCancellation()
        return try await work()
    }

    private func enter(_ request: CheckedContinuation<Bool, Never>, id: Int, for key: Key, began: Instant?) {
        let isAdmitted = self.lines.withLock { lines -> Bool? in
            var line = lines.removeValue(forKey: key) ?? Line()
            defer { lines[key] = line }
            if line.runningCount < self.runningMax {
                line.runningCount += 1
                return true
            }
            guard line.waiting.count < Self.waitingMax, !Task.isCancelled else { return false }
            let place = began.flatMap { time in line.waiting.firstIndex { ($0.began ?? time) > time } }
            line.waiting.insert((id, began, request), at: place ?? line.waiting.count)
            return nil
        }
        if let isAdmitted { request.resume(returning: isAdmitted) }
    }

    private func withdraw(_ id: Int, of key: Key) {
        let entry = self.lines.withLock { lines in
            let index = lines[key]?.waiting.firstIndex { $0.id == id }
            return index.flatMap { lines[key]?.waiting.remove(at: $0) }
        }
        entry?.request.resume(returning: false)
    }

    private func leave(_ key: Key) {
        let next = self.lines.withLock { lines -> CheckedContinuation<Bool, Never>? in
            if lines[key]?.waiting.isEmpty == false { return lines[key]?.waiting.removeFirst().request }
            lines[key]?.runningCount -= 1
            if lines[key]?.runningCount == 0 { lines[key] = nil }
            return nil
        }
        next?.resume(returning: true)
    }
}

extension RemoteCallThreads {
    /// Waits for `work` without blocking the thread of the task.
    package func result<Value: Sendable>(of work: @escaping @Sendable () throws -> Value) async throws -> Value {
        try await withCheckedThrowingContinuation { continuation in
            guard !self.submit({ continuation.resume(with: Result(catching: work)) }) else { return }
            continuation.resume(throwing: APIError.unavailable("the node has too much to compute; try again later"))
        }
    }
}

extension Call {
    /// Local to a task, so that tasks which a handler starts outside of a turn each wait for their own turn.
    private static let holdsTurn = TaskLocal<Bool>(wrappedValue: false)

    /// Runs work that may take seconds in a turn, and not on the few threads that the tasks of all requests share.
    ///
    /// The turns also limit the memory that `work` uses. They do not limit its result, so do not return a parsed schema.
    package func compute<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) async throws -> Value {
        try await self.inTurn { try await self.node.threads.result(of: work) }
    }

    /// Runs work that asks the inspector, reads the history or computes. Operators need no turn.
    ///
    /// Nested work reuses the turn, or two requests could hold both turns of an account and wait for a third.
    /// Tasks that `work` starts share its turn.
    package func inTurn<Value>(_ work: () async throws -> Value) async throws -> Value {
        if Self.holdsTurn.get() || self.isOperator { return try await work() }
        return try await self.node.turns.run(for: self.caller.account) {
            try await Self.holdsTurn.withValue(true) { try await work() }
        }
    }
}

extension Route {
    /// The route with all of its handler in a turn.
    package var inTurns: Route { self.wrapped { call, handle in try await call.inTurn { try await handle(call) } } }
}
