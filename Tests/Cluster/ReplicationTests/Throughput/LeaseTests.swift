import Core
import Replication
import Testing
import Wire

private let acme = Account(of: "acme")

struct LeaseTests {
    /// Three brokers in virtual time, with clients that send 200 kB as often as they may, up to their offered rate.
    struct Brokers {
        static let ceiling: Int64 = 60_000_000
        static let ids: [NodeID] = [0, 1, 2]
        var holders = ids.map(LeaseHolder.init)
        var buckets = ids.map { _ in LeaseBucket() }
        var division: LeaseDivision? = LeaseDivision()
        var nextSend = ids.map { _ in Instant(nanoseconds: 0) }
        var millisecond: Int64 = 0
        var longestWait = Interval.zero

        /// The share of the ceiling that each broker has served, in percent.
        mutating func run(seconds: Int64, offered: [Double]) -> [Int] {
            var served: [Int64] = [0, 0, 0]
            for _ in 0..<seconds * 1000 {
                self.millisecond += 1
                let now = Instant(nanoseconds: self.millisecond * 1_000_000)
                for index in 0..<3 {
                    if self.millisecond % 1000 == 1 + index * 300 { self.renew(index, now) }
                    guard offered[index] > 0, self.nextSend[index] <= now else { continue }
                    let bytes = 200_000
                    let wait = self.buckets[index].charge(bytes, to: acme, now: now)
                    let pace = Interval(
                        nanoseconds: Int64(Double(bytes) / (offered[index] * Double(Self.ceiling)) * 1e9))
                    (self.nextSend[index], self.longestWait) = (now + max(wait, pace), max(self.longestWait, wait))
                    served[index] += Int64(bytes)
                }
            }
            return served.map { Int($0 * 100 / (Self.ceiling * seconds)) }
        }

        private mutating func renew(_ index: Int, _ now: Instant) {
            let used = ByDirection(produce: self.buckets[index].takeUse(now: now), fetch: .init())
            let renewal = self.holders[index].renew(
                ceilings: ByDirection(produce: Self.ceiling, fetch: nil), used: used, brokers: Self.ids, now: now)
            if let renewal, let answer = self.division?.grant(renewal.request, among: Self.ids, now: now) {
                self.holders[index].granted(answer, now: now)
            }
            self.buckets[index].follow(self.holders[index].leases(at: now).produce, now: now)
        }
    }

    @Test("clients get the ceiling wherever their load falls, within four seconds after it moves")
    func movingLoad() {
        var brokers = Brokers()
        for offered in [[3, 0, 0], [0, 0, 3], [3, 3, 3], [0, 3, 0], [0.1, 3, 0]] as [[Double]] {
            _ = brokers.run(seconds: 4, offered: offered)
            let served = brokers.run(seconds: 10, offered: offered)
            #expect((94...101).contains(served.reduce(0, +)), "\(offered): \(served)")
        }
        #expect(brokers.longestWait < .seconds(1))
    }

    @Test("load below the ceiling is not throttled")
    func lightLoad() {
        var brokers = Brokers()
        _ = brokers.run(seconds: 4, offered: [0.6, 0.1, 0])
        brokers.longestWait = .zero
        _ = brokers.run(seconds: 10, offered: [0.6, 0.1, 0])
        #expect(brokers.longestWait == .zero)
    }

    @Test("every broker knows whether clients are throttled, or only near the ceiling")
    func knownThrottle() {
        var brokers = Brokers()
        let known = [3, 0.93].map { (load: Double) in
            _ = brokers.run(seconds: 12, offered: [0, load, 0])
            return brokers.holders.map(\.clusterThrottles.produce)
        }
        #expect(known == [[true, true, true], [false, false, false]])
    }

    @Test("without answers, a broker keeps its lease and has at least an equal share")
    func missingDivision() {
        var brokers = Brokers()
        _ = brokers.run(seconds: 4, offered: [3, 0, 0])
        brokers.division = nil
        _ = brokers.run(seconds: 7, offered: [3, 3, 0])
        #expect(brokers.run(seconds: 10, offered: [3, 3, 0]) == [96, 33, 0])
    }

    @Test(
        "small demands are met, large ones are equal, and the rest is spread",
        arguments: [
            ([1], [1000]), ([1, 0], [975, 25]), ([1, 1, 0.2, 0], [394, 394, 200, 13]), ([0.3, 0.1], [600, 400]),
        ] as [([Double], [Double])])
    func shares(demands: [Double], thousandths: [Double]) {
        #expect(LeaseDivision.shares(for: demands).map { ($0 * 1000).rounded() } == thousandths)
    }

    @Test("a large debt under a small lease is paid at the rate that the broker will get, and no wait is endless")
    func debt() {
        var bucket = LeaseBucket()
        let now = Instant(nanoseconds: 1)
        bucket.follow(Lease(rate: 1000, assuredRate: 20_000), now: now)
        let waits = [1000, 500, 40_500, 1 << 40].map { bucket.charge($0, to: acme, now: now).milliseconds }
        #expect(waits == [0, 500, 3000, 10_000])
    }

    @Test("a burst, or a ceiling that is lowered in debt, delays clients for at most 15 seconds")
    func recovery() {
        for before in [1000.0, 1e9] {
            var bucket = LeaseBucket()
            let now = Instant(nanoseconds: 1)
            bucket.follow(Lease(rate: before, assuredRate: before), now: now)
            _ = bucket.charge(1 << 40, to: acme, now: now)
            if before > 1000 { bucket.follow(Lease(rate: 1000, assuredRate: 1000), now: now) }
            #expect([14, 15].map { bucket.charge(0, to: acme, now: now + .seconds($0)) } == [.seconds(1), .zero])
        }
    }

    @Test("many consumers with a backlog get the lease and no more", arguments: [1, 30, 100, 1000])
    func manyConsumers(count: Int) {
        var (bucket, served) = (LeaseBucket(), 0)
        var due = [Instant](repeating: Instant(nanoseconds: 0), count: count)
        for step in 1...1500 as ClosedRange<Int64> {
            let now = Instant(nanoseconds: 0) + .milliseconds(100 * step)
            bucket.follow(Lease(rate: 1e7, assuredRate: 1e7), now: now)
            for index in due.indices where due[index] <= now {
                // A response has at least one batch.
                let bytes = max(bucket.responseBytesMax(for: acme) ?? 0, 16_000)
                due[index] = now + bucket.charge(bytes, to: acme, now: now)
                if step > 500 { served += bytes }
            }
        }
        #expect((90...105).contains(served / 10_000_000))
    }

    @Test("an account with many connections gets no more than one with a single connection", arguments: [1, 10, 200])
    func greedyAccount(connections: Int) {
        var bucket = LeaseBucket()
        let accounts = [Account(of: "modest")] + [Account](repeating: acme, count: connections)
        var due = accounts.map { _ in Instant(nanoseconds: 0) }
        var served: [Account: Int] = [:]
        var longestWait = Interval.zero
        for step in 1...6000 as ClosedRange<Int64> {
            let now = Instant(nanoseconds: 0) + .milliseconds(20 * step)
            if step % 50 == 1 {
                _ = bucket.takeUse(now: now)
                bucket.follow(Lease(rate: 1e6, assuredRate: 1e6), now: now)
            }
            _ = bucket.charge(100, to: Account(of: "light-\(step % 8)"), now: now)
            for index in due.indices where due[index] <= now {
                let bytes = max(bucket.responseBytesMax(for: accounts[index]) ?? 0, 16_000)
                let wait = bucket.charge(bytes, to: accounts[index], now: now)
                due[index] = now + wait
                if index == 0 { longestWait = max(longestWait, wait) }
                if step > 1000 { served[accounts[index], default: 0] += bytes }
            }
        }
        #expect(served.values.allSatisfy { (44...56).contains($0 / 1_000_000) }, "\(served)")
        #expect(longestWait < .seconds(1))
    }

    @Test("a message survives its encoding, and every beginning of it is refused")
    func message() throws {
        let message = LeaseMessage(
            broker: 7,
            ByDirection(produce: .init(share: 0.25, rate: 5), fetch: .init(share: 1, rate: 0, wasThrottled: true)))
        #expect(try LeaseMessage(message.bytes) == message)
        #expect((0..<message.bytes.count).filter { (try? LeaseMessage(message.bytes[0..<$0])) != nil }.isEmpty)
    }
}
