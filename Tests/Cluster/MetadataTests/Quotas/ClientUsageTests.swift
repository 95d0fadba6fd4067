import Core
import Metadata
import Testing

extension ClientQuotaLimits {
    /// Quotas by entity (user, client id). "*" is the default entity, and nil means that the part is missing.
    init(_ key: ClientQuotaKey, _ quotas: [(user: String?, client: String?, rate: Double)]) {
        self.init()
        for quota in quotas {
            self.set(quota.rate, of: key.rawValue, for: .test(user: quota.user, client: quota.client))
        }
    }
}

extension ClientQuotaEntity {
    static func test(user: String?, client: String?) -> ClientQuotaEntity {
        let parts = [(Self.userType, user), (Self.clientType, client)]
        return ClientQuotaEntity(
            parts.compactMap { type, name in name.map { .init(type: type, name: $0 == "*" ? nil : $0) } })
    }
}

/// The expected values were computed with the classes of Kafka 4.3.1.
@Suite struct ClientUsageTests {
    private static let start = Instant(nanoseconds: 5_000_000_000)
    private static let bob = QuotaClient(user: "bob", id: "app")

    private static func usage(_ key: ClientQuotaKey, _ rate: Double) -> ClientUsage {
        var usage = ClientUsage(windows: .standard)
        usage.limits = ClientQuotaLimits(key, [("bob", nil, rate)])
        return usage
    }

    @Test("Ten seconds of a quota are free at once")
    func tenSecondsOfAQuotaAreFreeAtOnce() {
        var usage = Self.usage(.producerByteRate, 1000)
        #expect(usage.produced(10_000, by: Self.bob, now: Self.start) == .zero)
        #expect(usage.produced(1, by: Self.bob, now: Self.start) == .milliseconds(1))
    }

    @Test("Usage above the quota is throttled")
    func usageAboveTheQuotaIsThrottled() {
        var usage = Self.usage(.producerByteRate, 1000)
        #expect(usage.produced(20_000, by: Self.bob, now: Self.start) == .milliseconds(10_000))
        #expect(usage.produced(0, by: Self.bob, now: Self.start + .milliseconds(500)) == .milliseconds(9_500))
    }

    @Test("Use is forgotten after eleven seconds")
    func useIsForgottenAfterElevenSeconds() {
        var usage = Self.usage(.producerByteRate, 1000)
        #expect(usage.produced(20_000, by: Self.bob, now: Self.start) == .milliseconds(10_000))
        #expect(usage.produced(0, by: Self.bob, now: Self.start + .milliseconds(10_999)) > .zero)
        #expect(usage.produced(10_000, by: Self.bob, now: Self.start + .seconds(22)) == .zero)
    }

    @Test("A throttled fetch does not count, but the earlier ones still do")
    func aThrottledFetchDoesNotCount() {
        var usage = Self.usage(.consumerByteRate, 1000)
        #expect(usage.fetchBytesMax(of: Self.bob) == 10_000)
        #expect(usage.fetched(9_000, by: Self.bob, now: Self.start) == .zero)
        #expect(usage.fetched(3_000, by: Self.bob, now: Self.start) == .milliseconds(2_000))
        #expect(usage.fetched(1_000, by: Self.bob, now: Self.start) == .zero)
        #expect(usage.fetched(1, by: Self.bob, now: Self.start) == .milliseconds(1))
    }

    @Test("A batch larger than the quota allows passes after a pause")
    func aBatchLargerThanTheQuotaAllowsPassesAfterAPause() {
        var usage = Self.usage(.consumerByteRate, 1000)
        #expect(usage.fetched(50, by: Self.bob, now: Self.start) == .zero)
        #expect(usage.fetched(50_000, by: Self.bob, now: Self.start) == .milliseconds(40_050))
        let later = Self.start + .seconds(11)
        #expect(usage.fetched(50_000, by: Self.bob, now: later) == .zero)
        #expect(usage.fetched(50, by: Self.bob, now: later) == .milliseconds(40_050))
    }

    @Test("The time of requests makes a client wait one window at most")
    func theTimeOfRequestsMakesAClientWaitOneWindowAtMost() {
        var usage = Self.usage(.requestPercentage, 1)
        usage.worked(for: .milliseconds(100), on: Self.bob, now: Self.start)
        #expect(usage.waitForTime(of: Self.bob, now: Self.start) == .zero)
        usage.worked(for: .milliseconds(5), on: Self.bob, now: Self.start)
        #expect(usage.waitForTime(of: Self.bob, now: Self.start) == .milliseconds(500))
        usage.worked(for: .seconds(3), on: Self.bob, now: Self.start)
        #expect(usage.waitForTime(of: Self.bob, now: Self.start) == .seconds(1))
    }

    @Test("Extreme quotas do not overflow")
    func extremeQuotasDoNotOverflow() {
        for rate in [0, -1, Double.nan, .infinity, .leastNonzeroMagnitude, .greatestFiniteMagnitude] {
            var usage = Self.usage(.producerByteRate, rate)
            let wait = usage.produced(1, by: Self.bob, now: Self.start)
            #expect(wait == (rate == 0 || rate == .leastNonzeroMagnitude ? .milliseconds(Int64(Int32.max)) : .zero))
            usage.limits = ClientQuotaLimits(.consumerByteRate, [("bob", nil, rate)])
            #expect((usage.fetchBytesMax(of: Self.bob) ?? 0) >= 0)
        }
    }

    @Test(
        "The most specific quota counts",
        arguments: [
            // For each row, the existing quotas. The first one applies.
            [("bob", "app"), ("bob", "*")], [("bob", "*"), ("bob", nil)], [("bob", nil), ("*", "app")],
            [("*", "app"), ("*", "*")], [("*", "*"), ("*", nil)], [("*", nil), (nil, "app")],
            [(nil, "app"), (nil, "*")],
        ] as [[(String?, String?)]])
    func theMostSpecificQuotaCounts(entities: [(String?, String?)]) {
        var usage = ClientUsage(windows: .standard)
        usage.limits = ClientQuotaLimits(
            .consumerByteRate, entities.enumerated().map { ($1.0, $1.1, Double($0 + 1) * 100) })
        #expect(usage.fetchBytesMax(of: Self.bob) == 1000)
    }

    @Test("Clients that share a quota share its usage")
    func clientsThatShareAQuotaShareItsUsage() {
        let other = QuotaClient(user: "bob", id: "other")
        let eve = QuotaClient(user: "eve", id: "app")
        for (user, client, shares) in [
            ("bob", nil, [other]), (nil, "app", [eve]), ("*", nil, [other]), (nil, "*", [eve]), ("*", "*", []),
        ] as [(String?, String?, [QuotaClient])] {
            var usage = ClientUsage(windows: .standard)
            usage.limits = ClientQuotaLimits(.producerByteRate, [(user, client, 1000)])
            #expect(usage.produced(10_000, by: Self.bob, now: Self.start) == .zero)
            for candidate in [other, eve] {
                let wait = usage.produced(1000, by: candidate, now: Self.start)
                #expect(wait == (shares.contains(candidate) ? .seconds(1) : .zero), "\(candidate) under \(user as Any)")
            }
        }
    }

    @Test("A removed quota throttles no client")
    func aRemovedQuotaThrottlesNoClient() {
        var limits = ClientQuotaLimits(.producerByteRate, [("bob", nil, 1000)])
        limits.set(1, of: "connection_creation_rate", for: ClientQuotaEntity([.init(type: "ip", name: nil)]))
        limits.set(nil, of: "producer_byte_rate", for: .test(user: "bob", client: nil))
        #expect(limits == ClientQuotaLimits() && limits.isEmpty)
    }

    @Test("Invented client ids share a quota when there are too many, until they are forgotten")
    func inventedClientIDs() {
        var usage = ClientUsage(windows: .standard)
        usage.limits = ClientQuotaLimits(.producerByteRate, [(nil, "*", 1000)])
        func isThrottled(_ id: String, after time: Interval = .zero) -> Bool {
            usage.produced(10_000, by: QuotaClient(user: "bob", id: id), now: Self.start + time) > .zero
        }
        #expect(!(0...ClientUsage.ratesMax).contains { isThrottled("\($0)") })
        #expect(isThrottled("another"))
        let long = String(repeating: "x", count: 1000)
        #expect(
            ["a", "b", long + "a", long + "b"].map { isThrottled($0, after: .seconds(60)) } == [
                false, false, false, true,
            ])
    }
}
