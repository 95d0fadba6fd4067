package import Core

/// What a process has asked of its store, and whether the store works.
package struct ObjectStoreStatus: Sendable {
    /// The totals of one operation.
    package struct Totals: Equatable, Sendable {
        /// Requests as a cloud bills them, with pages and repetitions.
        package var requests = 0
        /// Requests that failed in the end. A missing object is not a failure.
        package var failures = 0
        /// The bytes of objects that were stored or read.
        package var bytes = 0
    }

    /// Failures of one operation without a success between them.
    private struct FailureRun {
        let first: Instant
        var last: Instant
        var error: ObjectStoreError
        /// The size of the last request.
        var bytes: Int
    }

    /// Single failures are normal in a cloud, so only those that go on for this long are a problem.
    private static let failingMin = Interval.seconds(2)
    /// Callers repeat what they need more often than this. An older failure says nothing about the present.
    private static let failureAgeMax = Interval.seconds(30)
    /// A store that makes no progress for this long hangs.
    private static let silenceMax = Interval.seconds(10)
    /// A full store may still take objects of this size, such as those with which brokers test it.
    private static let tinyBytesMax = 64

    /// Requests that have begun and not completed.
    package private(set) var pendingCount = 0
    private var totals: [ObjectOperation: Totals] = [:]
    /// By operation, because a full store still lists and reads.
    private var failures: [ObjectOperation: FailureRun] = [:]
    private var lastProgress = Instant(nanoseconds: 0)

    package init() {}

    package subscript(operation: ObjectOperation) -> Totals { self.totals[operation] ?? Totals() }

    /// Whether the store has refused the last put, as a full one does.
    package var refusesPuts: Bool { self.failures[.put]?.error.code == .refused }

    /// Why the store does not work; nil if it does.
    package func problem(at now: Instant) -> String? {
        for operation in ObjectOperation.allCases {
            guard let run = self.failures[operation], now - run.last < Self.failureAgeMax else { continue }
            if run.error.code == .refused || run.last - run.first >= Self.failingMin {
                return "cannot \(operation.rawValue) \(run.error)"
            }
        }
        guard self.pendingCount > 0, now - self.lastProgress >= Self.silenceMax else { return nil }
        return "it has not responded for more than \(Self.silenceMax.milliseconds / 1000) seconds"
    }

    /// Whether a request has just failed, or none has made progress for `patience`.
    package func isDoubtful(at now: Instant, patience: Interval) -> Bool {
        self.failures.values.contains { now - $0.last < patience }
            || self.pendingCount > 0 && now - self.lastProgress >= patience
    }

    package mutating func began(at now: Instant) {
        if self.pendingCount == 0 { self.lastProgress = now }
        self.pendingCount += 1
    }

    /// A long request has come closer to its completion.
    package mutating func progressed(at time: Instant) { self.lastProgress = max(self.lastProgress, time) }

    package mutating func completed(
        _ operation: ObjectOperation, error: ObjectStoreError?, requests: Int, bytes: Int, at now: Instant
    ) {
        self.pendingCount -= 1
        self.totals[operation, default: Totals()].requests += requests
        guard let error, error.code != .missing else {
            self.totals[operation, default: Totals()].bytes += bytes
            let refusedBytes = operation == .put && self.refusesPuts ? self.failures[.put]?.bytes ?? 0 : 0
            if bytes > Self.tinyBytesMax || refusedBytes <= Self.tinyBytesMax { self.failures[operation] = nil }
            self.lastProgress = now
            return
        }
        self.totals[operation, default: Totals()].failures += 1
        let earlier = self.failures[operation].flatMap { now - $0.last < Self.failureAgeMax ? $0.first : nil }
        self.failures[operation] = FailureRun(first: earlier ?? now, last: now, error: error, bytes: bytes)
    }
}
