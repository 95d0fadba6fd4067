package import Core

/// Limits the rate of partition changes by clients (KIP-599).
///
/// A change is accepted while the token bucket is not empty, even if it needs more tokens than are left. Further
/// changes are rejected until the bucket is refilled.
package struct PartitionChangeUsage: Sendable {
    /// The current quotas.
    package var limits: ClientQuotaLimits
    private let windows: QuotaWindows
    private var buckets: [ClientQuotaLimits.Bucket: TokenBucket] = [:]
    /// The number of buckets above which full ones are removed.
    private var bucketsMax = Self.bucketsLeast

    private static let bucketsLeast = 1024

    package init(limits: ClientQuotaLimits, windows: QuotaWindows) {
        self.limits = limits
        self.windows = windows
    }

    /// The usage of one request.
    package struct Charge: Equatable, Sendable {
        /// The client; nil if no quota applies to the request.
        package var client: QuotaClient?
        /// Whether a change that exceeds the quota is rejected. Clients that do not know the error code are only
        /// throttled.
        package var isStrict: Bool
        package var now: Instant
        /// The throttle time of the request so far.
        package private(set) var wait = Interval.zero

        package init(client: QuotaClient?, isStrict: Bool, now: Instant) {
            self.client = client
            self.isStrict = isStrict
            self.now = now
        }

        fileprivate mutating func waits(_ wait: Interval) { self.wait = max(self.wait, wait) }
    }

    /// Takes the tokens for `count` partitions.
    ///
    /// - Returns: whether the change is accepted.
    package mutating func change(_ count: Int, _ charge: inout Charge) -> Bool {
        guard let client = charge.client, let limit = self.limits.limit(.controllerMutationRate, of: client) else {
            return true
        }
        if self.buckets.count >= self.bucketsMax { self.forgetFull(charge.now) }
        let burst = limit.rate * self.windows.span
        var bucket = self.buckets[limit.bucket] ?? TokenBucket(tokens: burst, now: charge.now)
        bucket.refill(rate: limit.rate, burst: burst, now: charge.now)
        let passes = !charge.isStrict || bucket.tokens >= 0
        if passes { bucket.tokens -= Double(count) }
        if !passes || !charge.isStrict { charge.waits(.waiting(seconds: -bucket.tokens / limit.rate)) }
        self.buckets[limit.bucket] = bucket
        return passes
    }

    /// Removes buckets that must be full again because they were not used for a while.
    private mutating func forgetFull(_ now: Instant) {
        self.buckets = self.buckets.filter { $0.value.tokens < 0 || (now - $0.value.time).seconds < self.windows.span }
        self.bucketsMax = max(Self.bucketsLeast, self.buckets.count * 2)
    }
}

/// A token bucket with a constant refill rate and a maximum size.
struct TokenBucket {
    var tokens: Double
    private(set) var time: Instant

    init(tokens: Double, now: Instant) {
        self.tokens = tokens
        self.time = now
    }

    mutating func refill(rate: Double, burst: Double, now: Instant) {
        self.tokens = min(burst, self.tokens + rate * (now - self.time).seconds)
        self.time = now
    }
}
