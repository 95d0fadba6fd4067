// Goal 5.
extension Layout {
    /// Replicas up to this size do not matter for disks, and cost the same to move.
    static let negligibleBytes = 65_536.0
    /// Differences of less than twice this are never evened out, however small the cluster is.
    private static let slackBytesMin = 524_288.0
    /// After this many brokers had nothing to trade with one, the others are not asked.
    private static let refusalsMax = 8

    /// The bytes at which the brokers of a zone count as even.
    struct Band {
        let mean: Double
        /// How far from the mean a broker may be: 5%. Evening out starts at twice that.
        let slack: Double
    }

    /// A replica goes from a fuller broker to an emptier one, perhaps in exchange for a smaller one of its topic.
    private struct Trade {
        let given: Int
        let returned: Int?
        /// The bytes by which both brokers change.
        let bytes: Double
        /// The bytes that the plan copies in addition.
        let cost: Double
    }

    func band(of group: [Int]) -> Band {
        let mean = group.reduce(0) { $0 + self.brokers[$1].bytes } / Double(group.count)
        return Band(mean: mean, slack: max(mean / 20, Self.slackBytesMin))
    }

    /// - Parameter free: the replicas of these brokers that may move.
    func evenDisks(of group: [Int], with free: [Int]) {
        let band = self.band(of: group)
        func excess(_ broker: Int) -> Double { self.brokers[broker].bytes - band.mean }
        func farthestFirst(_ brokers: [Int]) -> [Int] {
            brokers.sorted { (abs(excess($1)), $0) < (abs(excess($0)), $1) }
        }
        guard group.contains(where: { abs(excess($0)) > 2 * band.slack }) else { return }
        var held = Dictionary(grouping: free) { self.replicas[$0].broker }
        for subject in farthestFirst(group) {
            var refusals = 0
            for partner in farthestFirst(group) where excess(partner) * excess(subject) < 0 {
                guard abs(excess(subject)) > band.slack, refusals < Self.refusalsMax else { break }
                let (full, empty) = excess(subject) > 0 ? (subject, partner) : (partner, subject)
                let trades = self.trades(from: full, held[full] ?? [], to: empty, held[empty] ?? [])
                guard self.make(trades, from: full, to: empty, for: subject, band) else {
                    refusals += 1
                    continue
                }
                let both = (held[full] ?? []) + (held[empty] ?? [])
                for broker in [full, empty] { held[broker] = both.filter { self.replicas[$0].broker == broker } }
            }
        }
    }

    /// Makes the trades that bring `subject` no further than to the mean. If there is none and it is far from the mean,
    /// the smallest one may overshoot. Returns whether there was a trade.
    private func make(_ trades: [Trade], from full: Int, to empty: Int, for subject: Int, _ band: Band) -> Bool {
        func distance(_ broker: Int) -> Double { abs(self.brokers[broker].bytes - band.mean) }
        let before = self.changeCount
        let partner = subject == full ? empty : full
        for trade in trades {
            guard distance(subject) > band.slack, self.brokers[full].bytes > band.mean,
                self.brokers[empty].bytes < band.mean
            else { break }
            if trade.bytes <= min(distance(subject), distance(partner) + band.slack) {
                self.make(trade, from: full, to: empty)
            }
        }
        if self.changeCount == before, distance(subject) > 2 * band.slack {
            for trade in trades.sorted(by: { ($0.bytes, $0.given) < ($1.bytes, $1.given) })
            where self.changeCount == before {
                self.make(trade, from: full, to: empty)
            }
        }
        return self.changeCount > before
    }

    private func make(_ trade: Trade, from full: Int, to empty: Int) {
        guard trade.bytes <= self.tradeBytesMax(full, empty), self.replicas[trade.given].broker == full,
            self.may(trade.given, moveTo: empty)
        else { return }
        if let returned = trade.returned {
            guard self.replicas[returned].broker == empty, self.may(returned, moveTo: full) else { return }
            self.move(returned, to: full, .diskUsage)
        } else if !self.keepsTopicEven(trade.given, movingTo: empty) {
            return
        }
        self.move(trade.given, to: empty, .diskUsage)
    }

    /// A larger trade would leave the two brokers almost as far apart, the other way round.
    private func tradeBytesMax(_ full: Int, _ empty: Int) -> Double {
        (self.brokers[full].bytes - self.brokers[empty].bytes) * 0.75
    }

    /// The possible trades with the greatest gain for each copied byte first, and then the largest.
    private func trades(from full: Int, _ offered: [Int], to empty: Int, _ wanted: [Int]) -> [Trade] {
        func size(_ replica: Int) -> Double { self.partition(of: replica).bytes }
        func topic(_ replica: Int) -> Int { self.partition(of: replica).topic }
        func cost(_ replica: Int, _ from: Int, _ to: Int) -> Double {
            let partition = self.partition(of: replica)
            return (self.held(to, partition) ? 0 : partition.bytes) - (self.held(from, partition) ? 0 : partition.bytes)
        }
        let most = self.tradeBytesMax(full, empty)
        let large = offered.filter { size($0) > Self.negligibleBytes && self.may($0, moveTo: empty) }
            .sorted { (topic($0), size($1), $0) < (topic($1), size($0), $1) }
        let small = wanted.filter { self.may($0, moveTo: full) }
            .sorted { (topic($0), size($0), $0) < (topic($1), size($1), $1) }
        var trades = large.filter { size($0) <= most && self.keepsTopicEven($0, movingTo: empty) }
            .map { Trade(given: $0, returned: nil, bytes: size($0), cost: cost($0, full, empty)) }
        var rest = small[...]
        for given in large {
            rest = rest.drop { topic($0) < topic(given) }
            guard let returned = rest.first, topic(returned) == topic(given) else { continue }
            let bytes = size(given) - size(returned)
            guard bytes > Self.negligibleBytes, bytes <= most else { continue }
            rest.removeFirst()
            let copied = cost(given, full, empty) + cost(returned, empty, full)
            // Exchanging two replicas of almost the same size is not worth the copies.
            if copied <= 4 * bytes {
                trades.append(Trade(given: given, returned: returned, bytes: bytes, cost: copied))
            }
        }
        return trades.sorted { ($0.cost / $0.bytes, $1.bytes, $0.given) < ($1.cost / $1.bytes, $0.bytes, $1.given) }
    }
}
