import Core
import Metadata
import Testing

@Suite struct PartitionChangeUsageTests {
    private static let start = Instant(nanoseconds: 5_000_000_000)
    private static let bob = QuotaClient(user: "bob", id: "app")

    /// Two partitions per second, which results in a bucket of 22.
    private var usage = PartitionChangeUsage(
        limits: ClientQuotaLimits(.controllerMutationRate, [("bob", nil, 2)]), windows: .standard)

    private enum Outcome: Equatable {
        case passes(wait: Interval)
        case refused(wait: Interval)
    }

    private mutating func change(
        _ count: Int, isStrict: Bool = true, after interval: Interval = .zero
    ) -> Outcome {
        var charge = PartitionChangeUsage.Charge(client: Self.bob, isStrict: isStrict, now: Self.start + interval)
        return self.usage.change(count, &charge) ? .passes(wait: charge.wait) : .refused(wait: charge.wait)
    }

    @Test("A change passes while tokens are left however large it is")
    mutating func aChangePassesWhileTokensAreLeftHoweverLargeItIs() {
        #expect(self.change(22) == .passes(wait: .zero))
        #expect(self.change(10) == .passes(wait: .zero))
        #expect(self.change(1) == .refused(wait: .seconds(5)))
        #expect(self.change(1, after: .seconds(4)) == .refused(wait: .seconds(1)))
        #expect(self.change(1, after: .seconds(5)) == .passes(wait: .zero))
    }

    @Test("Clients that do not know the error only wait")
    mutating func clientsThatDoNotKnowTheErrorOnlyWait() {
        #expect(self.change(32, isStrict: false) == .passes(wait: .seconds(5)))
        #expect(self.change(2, isStrict: false) == .passes(wait: .seconds(6)))
    }

    @Test("A bucket fills up to eleven seconds")
    mutating func aBucketFillsUpToElevenSeconds() {
        #expect(self.change(22) == .passes(wait: .zero))
        #expect(self.change(23, after: .seconds(100)) == .passes(wait: .zero))
        #expect(self.change(1, after: .seconds(100)) == .refused(wait: .milliseconds(500)))
    }

    @Test("A client without a quota is never refused")
    mutating func aClientWithoutAQuotaIsNeverRefused() {
        var charge = PartitionChangeUsage.Charge(client: nil, isStrict: true, now: Self.start)
        #expect(self.usage.change(1_000_000, &charge) && self.usage.change(1, &charge))
        charge.client = QuotaClient(user: "eve", id: "app")
        #expect(self.usage.change(1_000_000, &charge) && self.usage.change(1, &charge))
        #expect(charge.wait == .zero)
    }
}
