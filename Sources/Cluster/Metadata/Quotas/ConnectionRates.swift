package import Core

/// The rates of new connections of one broker: in total, by listener, and by client address.
///
/// If the rate of the broker or of a listener is above the limit, the next connection is accepted later. If the rate of
/// an address is above its limit, the connection is rejected. The calculation is the same as in `ConnectionQuotas` of
/// Kafka 4.3. A wait is never longer than one window.
package struct ConnectionRates: Sendable {
    /// Limits in connections per second. A missing value means no limit.
    package struct Limits: Equatable, Sendable {
        /// `max.connection.creation.rate`
        package var total: Double?
        /// `max.connection.creation.rate` by listener name.
        package var byListener: [String: Double] = [:]
        /// The default of the quota `connection_creation_rate`.
        package var perAddress: Double?
        /// The quota `connection_creation_rate` by numeric address.
        package var byAddress = PersistentDictionary<String, Double>()

        package init() {}
    }

    /// The current limits. If they change, earlier connections still count.
    package var limits = Limits()
    private let windows: QuotaWindows
    private var total = SampledRate()
    private var byListener: [String: SampledRate] = [:]
    /// Addresses that have a limit and connected recently.
    private var byAddress: [String: SampledRate] = [:]
    /// The number of addresses at which those without recent connections are removed.
    private var addressesMax = Self.addressesLeast

    private static let addressesLeast = 1024

    package init(windows: QuotaWindows) {
        self.windows = windows
    }

    /// Counts a new connection of `listener`.
    ///
    /// - Parameter countsForAll: whether the limit of the broker applies. False for the inter-broker listener.
    /// - Returns: how long the listener must wait before it accepts the connection.
    package mutating func arrived(on listener: String, countsForAll: Bool, now: Instant) -> Interval {
        var wait = Interval.zero
        if countsForAll {
            self.total.add(1, now: now, self.windows)
            wait = self.total.wait(upTo: self.limits.total, now: now, self.windows)
        }
        var rate = self.byListener.removeValue(forKey: listener) ?? SampledRate()
        rate.add(1, now: now, self.windows)
        wait = max(wait, rate.wait(upTo: self.limits.byListener[listener], now: now, self.windows))
        self.byListener[listener] = rate
        return wait
    }

    /// Counts a new connection of `listener` for its client address.
    ///
    /// - Returns: how long the address must wait. If not zero, the connection must be rejected and is not counted.
    package mutating func arrived(
        from address: String, on listener: String, countsForAll: Bool, now: Instant
    ) -> Interval {
        guard let limit = self.limits.byAddress[address] ?? self.limits.perAddress else { return .zero }
        if self.byAddress.count >= self.addressesMax { self.forget(now) }
        var rate = self.byAddress.removeValue(forKey: address) ?? SampledRate()
        rate.add(1, now: now, self.windows)
        let wait = rate.wait(upTo: limit, now: now, self.windows)
        if wait > .zero {
            rate.add(-1, now: now, self.windows)
            self.byListener[listener]?.add(-1, now: now, self.windows)
            if countsForAll { self.total.add(-1, now: now, self.windows) }
        }
        self.byAddress[address] = rate
        return wait
    }

    /// The number of addresses with a rate in memory.
    package var addressCount: Int { self.byAddress.count }

    private mutating func forget(_ now: Instant) {
        self.byAddress = self.byAddress.filter { !$0.value.isForgotten(now: now, self.windows) }
        self.addressesMax = max(Self.addressesLeast, self.byAddress.count * 2)
    }
}

extension SampledRate {
    /// The time until the rate is down to `limit`, at most one window. Zero without a limit.
    fileprivate mutating func wait(upTo limit: Double?, now: Instant, _ windows: QuotaWindows) -> Interval {
        guard let limit else { return .zero }
        return min(self.wait(limit: limit, now: now, windows), windows.length)
    }
}

extension ClientQuotaEntity {
    /// The key of the only quota of addresses, in connections per second.
    package static let connectionRateKey = "connection_creation_rate"

    /// Whether the quota applies to an address instead of a user or client ID.
    package var isAddress: Bool { self.parts.count == 1 && self.parts[0].type == Self.addressType }
}
