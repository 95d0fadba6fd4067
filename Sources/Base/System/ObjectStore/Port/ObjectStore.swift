package import Core
import Synchronization

/// A store of immutable objects that all nodes share. Any thread may use it, and no call blocks.
///
/// Each completion runs once, on the given loop, and never within the call. None runs after `stop`. A key never gets
/// other bytes, so the caller may repeat every request, and does so for as long as it needs the result.
package final class ObjectStore: Sendable {
    package typealias Completion<Value> = @Sendable (Result<Value, ObjectStoreError>) -> Void
    /// Called on any thread, with the body of the response.
    package typealias GlueCompletion = @Sendable (Result<ByteSlice, TransferError>) -> Void
    package typealias GlueCall = @Sendable (_ action: String, _ body: ByteSlice, @escaping GlueCompletion) -> Void

    /// The most bytes that one get returns, and so the most that a put accepts. Stored formats have sizes of 31 bits.
    package static let readBytesMax = 2047 << 20

    /// The directory or `s3://bucket/prefix`, for messages.
    package let name: String
    /// Sends a request to AWS Glue with the credentials of the store; nil unless the store is a bucket.
    package let callGlue: GlueCall?
    private let backend: any ObjectStoreBackend
    private let tally = Mutex(ObjectStoreStatus())
    private let isStopped = Atomic(false)

    package init(name: String, backend: any ObjectStoreBackend, callGlue: GlueCall? = nil) {
        self.name = name
        self.callGlue = callGlue
        self.backend = backend
    }

    package var status: ObjectStoreStatus {
        var status = self.tally.withLock { $0 }
        if let time = self.backend.lastProgress { status.progressed(at: time) }
        return status
    }

    /// The pause before a request is repeated: 50 ms after attempt 0, doubling up to 2 seconds.
    package static func retryDelay(attempt: Int) -> Interval {
        .milliseconds(min(50 << Int64(min(max(attempt, 0), 6)), 2000))
    }

    /// Stores the concatenated `parts`. After a success, the whole object is visible to all nodes and survives a power
    /// loss. After a failure, the whole object exists, or appears later, or never.
    package func put(
        _ key: String, _ parts: [ByteSlice], lane: ObjectLane = .bulk, on loop: EventLoop,
        completion: @escaping Completion<Void>
    ) {
        self.perform(.put(key: key, parts: parts), lane: lane, on: loop) { completion($0.map { _ in }) }
    }

    /// Reads an object, or the bytes of `range`. A range beyond the end is shortened, possibly to nothing.
    package func get(
        _ key: String, range: Range<Int>? = nil, lane: ObjectLane = .bulk, on loop: EventLoop,
        completion: @escaping Completion<ByteSlice>
    ) {
        guard range?.isEmpty != true else { return self.deliver(.success(.empty), on: loop, to: completion) }
        self.perform(.get(key: key, range: range), lane: lane, on: loop) { completion($0.map(\.bytes)) }
    }

    /// The objects whose keys begin with `prefix` and are greater than `after`, in ascending order.
    ///
    /// It has every key that exists while the listing passes it, and may have keys that were deleted meanwhile.
    ///
    /// - Parameter countMin: the listing may end early once it has so many entries. Each takes about 200 bytes.
    package func list(
        prefix: String, after: String? = nil, countMin: Int = .max, lane: ObjectLane = .bulk, on loop: EventLoop,
        completion: @escaping Completion<[ObjectEntry]>
    ) {
        self.perform(.list(prefix: prefix, after: after, countMin: countMin), lane: lane, on: loop) {
            completion($0.map(\.entries))
        }
    }

    /// The beginnings of keys up to the first slash after `prefix`, in ascending order: `topics/a/` for `topics/`.
    /// A folder may turn out to be empty.
    package func folders(
        prefix: String, lane: ObjectLane = .bulk, on loop: EventLoop, completion: @escaping Completion<[String]>
    ) {
        self.perform(.folders(prefix: prefix), lane: lane, on: loop) { completion($0.map { $0.entries.map(\.key) }) }
    }

    /// Deletes objects in any order; a missing one counts as deleted. After a success, they stay deleted after a power
    /// loss. After a failure, any of them may be left.
    package func delete(
        _ keys: [String], lane: ObjectLane = .bulk, on loop: EventLoop, completion: @escaping Completion<Void>
    ) {
        guard !keys.isEmpty else { return self.deliver(.success(()), on: loop, to: completion) }
        self.perform(.delete(keys: keys), lane: lane, on: loop) { completion($0.map { _ in }) }
    }

    /// Ends the use of the store without waiting. Requests in flight may still take effect.
    package func stop() {
        guard !self.isStopped.exchange(true, ordering: .acquiringAndReleasing) else { return }
        self.backend.stop()
    }

    private func perform(
        _ request: ObjectRequest, lane: ObjectLane, on loop: EventLoop, completion: @escaping Completion<ObjectResponse>
    ) {
        guard !self.isStopped.load(ordering: .acquiring) else { return }
        let operation = request.operation
        let sentBytes = if case .put(_, let parts) = request { parts.reduce(0) { $0 + $1.count } } else { 0 }
        self.tally.withLock { $0.began(at: loop.clock.monotonic) }
        let done: ObjectStoreBackend.Completion = { result, requestCount in
            let (error, receivedBytes): (ObjectStoreError?, Int) =
                switch result {
                case .success(let response): (nil, response.bytes.count)
                case .failure(let error): (error, 0)
                }
            self.tally.withLock {
                $0.completed(
                    operation, error: error, requests: requestCount, bytes: sentBytes + receivedBytes,
                    at: loop.clock.monotonic)
            }
            self.deliver(result, on: loop, to: completion)
        }
        if let error = Self.refusal(of: request, sentBytes: sentBytes) { return done(.failure(error), 0) }
        self.backend.perform(request, lane: lane, completion: done)
    }

    private func deliver<Value: Sendable>(
        _ result: Result<Value, ObjectStoreError>, on loop: EventLoop, to completion: @escaping Completion<Value>
    ) {
        loop.execute { if !self.isStopped.load(ordering: .acquiring) { completion(result) } }
    }

    /// Keys and ranges may come from damaged objects, so an invalid one is an error and not a crash.
    private static func refusal(of request: ObjectRequest, sentBytes: Int) -> ObjectStoreError? {
        var invalid: String?
        switch request {
        case .put(let key, _) where sentBytes > Self.readBytesMax:
            return ObjectStoreError(
                .refused, key: key, "it has \(sentBytes) bytes, and at most \(Self.readBytesMax) can be read again")
        case .get(let key, let range?) where range.lowerBound < 0 || range.count > Self.readBytesMax:
            return ObjectStoreError(.refused, key: key, "the range \(range) cannot be read with one request")
        case .put(let key, _), .get(let key, _): invalid = ObjectKey.isValid(key) ? nil : key
        case .list(let prefix, _, _), .folders(let prefix): invalid = ObjectKey.isValid(prefix: prefix) ? nil : prefix
        case .delete(let keys): invalid = keys.first { !ObjectKey.isValid($0) }
        }
        return invalid.map { ObjectStoreError(.refused, key: $0.debugDescription, "this is not a valid key") }
    }
}
