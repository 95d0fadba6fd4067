package import Core

/// How the deliveries of a broker have ended, by share partition, since its start.
package struct JobTotals: Sendable {
    package struct Entry: Sendable {
        package var accepted: Int64 = 0
        /// By their consumer, or by the end of their lock or session.
        package var released: Int64 = 0
        package var rejected: Int64 = 0
        package var dead: Int64 = 0
        package var givenUp: Int64 = 0
        fileprivate var lastChange: UInt64 = 0
        fileprivate let account: Account

        fileprivate mutating func add(_ tally: ShareTally, change: UInt64) {
            self.accepted += tally.accepted
            self.released += tally.released + tally.expired
            self.rejected += tally.rejected
            self.dead += tally.dead
            self.givenUp += Int64(tally.givenUp.count)
            self.lastChange = change
        }
    }

    package private(set) var entries: [SharePartitionKey: Entry] = [:]
    private var changeCount: UInt64 = 0

    /// Limits the series of a metric. Beyond this number, the newer half stays, in equal shares for the accounts.
    private static let countMax = 10_000

    package init() {}

    package mutating func add(_ tally: ShareTally, of key: SharePartitionKey, account: Account) {
        self.changeCount += 1
        let change = self.changeCount
        self.entries[key, default: Entry(account: account)].add(tally, change: change)
        guard self.entries.count > Self.countMax else { return }
        let kept = self.entries.sorted { $0.value.lastChange > $1.value.lastChange }
            .fairlyLimited(to: Self.countMax / 2, owner: { $0.value.account })
        self.entries = Dictionary(uniqueKeysWithValues: kept.map { ($0.key, $0.value) })
    }
}
