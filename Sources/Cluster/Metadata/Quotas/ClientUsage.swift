package import Core

/// Measures the recent usage of clients on one broker and computes their throttle times.
package struct ClientUsage: Sendable {
    /// The current quotas. Earlier usage is counted against them.
    package var limits = ClientQuotaLimits()
    /// The quotas in the metadata that `limits` has followed so far.
    private var followed = ClientQuotas()
    private let windows: QuotaWindows
    private var rates: [ClientQuotaLimits.Bucket: SampledRate] = [:]
    /// When unused rates are removed next.
    private var nextCleanup = Instant(nanoseconds: .min)

    /// With so many rates, the further client ids of a user share one.
    package static let ratesMax = 50_000
    private static let cleanupInterval = Interval.seconds(10)

    package init(windows: QuotaWindows) {
        self.windows = windows
    }

    /// Takes the quotas of new metadata, at the cost of those that have changed.
    package mutating func follow(_ quotas: ClientQuotas) {
        self.limits.update(from: self.followed, to: quotas)
        self.followed = quotas
    }

    /// Records a Produce request of `size` bytes.
    ///
    /// - Returns: the throttle time of the client.
    package mutating func produced(_ size: Int, by client: QuotaClient, now: Instant) -> Interval {
        self.use(Double(size), of: .producerByteRate, client, now)
    }

    /// Records a Fetch response of `size` bytes.
    ///
    /// A single batch may exceed the quota. It is returned if the client has received nothing for a while; otherwise
    /// the client could never read it.
    ///
    /// - Returns: the throttle time of the client. If it is above zero, the response must contain no records and is not
    ///   counted.
    package mutating func fetched(_ size: Int, by client: QuotaClient, now: Instant) -> Interval {
        let isFirst = self.hasFetchedNothing(client, now)
        let waitForBytes = self.use(Double(size), of: .consumerByteRate, client, now)
        let wait = max(isFirst ? .zero : waitForBytes, self.waitForTime(of: client, now: now))
        if wait > .zero { self.withheld(size, from: client, now: now) }
        return wait
    }

    /// Takes back bytes that `fetched` has counted.
    package mutating func withheld(_ size: Int, from client: QuotaClient, now: Instant) {
        _ = self.use(-Double(size), of: .consumerByteRate, client, now)
    }

    /// The maximum size of a Fetch response that the client can receive without being throttled; nil if there is no
    /// quota.
    package func fetchBytesMax(of client: QuotaClient) -> Int? {
        guard let limit = self.limits.limit(.consumerByteRate, of: client) else { return nil }
        let bytes = limit.rate * self.windows.ahead
        return bytes < Double(Int32.max) ? Int(max(0, bytes)) : nil
    }

    /// Records the thread time that was used for a client.
    package mutating func worked(for time: Interval, on client: QuotaClient, now: Instant) {
        _ = self.use(time.seconds * 100, of: .requestPercentage, client, now)
    }

    /// The throttle time that results from the client's request time; at most one quota window.
    package mutating func waitForTime(of client: QuotaClient, now: Instant) -> Interval {
        min(self.use(0, of: .requestPercentage, client, now), self.windows.length)
    }

    private func hasFetchedNothing(_ client: QuotaClient, _ now: Instant) -> Bool {
        guard let limit = self.limits.limit(.consumerByteRate, of: client) else { return true }
        return self.rates[self.bucket(of: limit, client)]?.isUnused(now: now, self.windows) ?? true
    }

    private mutating func use(
        _ amount: Double, of key: ClientQuotaKey, _ client: QuotaClient, _ now: Instant
    ) -> Interval {
        guard let limit = self.limits.limit(key, of: client) else { return .zero }
        if now >= self.nextCleanup { self.forget(now) }
        let bucket = self.bucket(of: limit, client)
        var rate = self.rates.removeValue(forKey: bucket) ?? SampledRate()
        rate.add(amount, now: now, self.windows)
        let wait = rate.wait(limit: limit.rate, now: now, self.windows)
        self.rates[bucket] = rate
        return wait
    }

    private func bucket(of limit: ClientQuotaLimits.Limit, _ client: QuotaClient) -> ClientQuotaLimits.Bucket {
        guard self.rates.count >= Self.ratesMax, self.rates[limit.bucket] == nil else { return limit.bucket }
        return ClientQuotaLimits.Bucket(key: limit.bucket.key, user: client.user, client: nil)
    }

    private mutating func forget(_ now: Instant) {
        self.rates = self.rates.filter { !$0.value.isForgotten(now: now, self.windows) }
        self.nextCleanup = now + Self.cleanupInterval
    }
}
