package import ApusCore

/// The records that a broker has given up at their limit of deliveries, by share partition, since its start.
package struct GivenUpRecords: Sendable {
    package struct Entry: Hashable, Sendable {
        package let key: SharePartitionKey
        package let count: Int64
        package let lastOffset: Offset
        package let lastAt: Instant
        let account: Account
    }

    private var entries: [SharePartitionKey: Entry] = [:]

    /// Each is a series of a metric. Beyond this number, the newer half stays, in equal shares for the accounts.
    private static let countMax = 10_000

    package init() {}

    /// In ascending order of their keys.
    package var all: [Entry] { self.entries.values.sorted { $0.key < $1.key } }

    package func all(of group: ExactText) -> [Entry] {
        self.entries.values.filter { $0.key.group == group }.sorted { $0.key < $1.key }
    }

    package mutating func add(_ offset: Offset, of key: SharePartitionKey, account: Account, now: Instant) {
        let count = (self.entries[key]?.count ?? 0) + 1
        self.entries[key] = Entry(key: key, count: count, lastOffset: offset, lastAt: now, account: account)
        guard self.entries.count > Self.countMax else { return }
        let kept = self.entries.values.sorted { ($1.lastAt, $0.key) < ($0.lastAt, $1.key) }
            .fairlyLimited(to: Self.countMax / 2, owner: { $0.account })
        self.entries = Dictionary(uniqueKeysWithValues: kept.map { ($0.key, $0) })
    }
}
