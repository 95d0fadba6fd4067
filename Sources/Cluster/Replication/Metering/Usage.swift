package import Core

/// Amounts of record batches, as they are stored and sent. Sums stop at the largest number.
package struct Usage: Hashable, Sendable {
    /// Acknowledged to producers.
    package var bytesIn: Int64
    /// Sent to consumers.
    package var bytesOut: Int64
    /// Sent to consumers and followers in other zones.
    package var bytesAcrossZones: Int64
    /// The size of the leaders' logs, multiplied by the time.
    package var storedByteHours: Int64

    package init(bytesIn: Int64 = 0, bytesOut: Int64 = 0, bytesAcrossZones: Int64 = 0, storedByteHours: Int64 = 0) {
        (self.bytesIn, self.bytesOut) = (bytesIn, bytesOut)
        (self.bytesAcrossZones, self.storedByteHours) = (bytesAcrossZones, storedByteHours)
    }

    package static func += (sum: inout Usage, more: Usage) {
        sum.bytesIn = sum.bytesIn.addingClamped(more.bytesIn)
        sum.bytesOut = sum.bytesOut.addingClamped(more.bytesOut)
        sum.bytesAcrossZones = sum.bytesAcrossZones.addingClamped(more.bytesAcrossZones)
        sum.storedByteHours = sum.storedByteHours.addingClamped(more.storedByteHours)
    }
}

/// What usage is counted for.
package struct UsageKey: Hashable, Sendable {
    /// The name of a principal of type User; nil for replication and storage.
    package var user: ExactText?
    /// Zero for the topics beyond the limit of keys.
    package var topicID: TopicID

    /// Of one broker in one hour. Beyond it and `assuredCount`, further topics of a user count together.
    package static let countMax = 10_000
    /// So many of each account are kept apart also beyond `countMax`.
    package static let assuredCount = 100

    package init(user: String?, topicID: TopicID) { (self.user, self.topicID) = (user.map(ExactText.init), topicID) }
}

/// Usage by user and topic, with a limit of keys.
package struct UsageCounts: Equatable, Sendable {
    package private(set) var entries: [UsageKey: Entry] = [:]
    private var countByAccount: [Account?: Int] = [:]

    package struct Entry: Equatable, Sendable {
        /// The name of the topic, which may be gone when the entry is read; nil for the topics beyond the limit.
        package var topic: String?
        package var usage: Usage
    }

    package init() {}

    /// Returns the key under which it was counted.
    @discardableResult
    package mutating func add(_ usage: Usage, to key: UsageKey, topic: String?) -> UsageKey {
        guard topic == nil || self.entries.index(forKey: key) != nil || self.admit(key) else {
            return self.add(usage, to: UsageKey(user: key.user?.text, topicID: TopicID(.zero)), topic: nil)
        }
        self.entries[key, default: Entry(topic: topic, usage: Usage())].usage += usage
        return key
    }

    private mutating func admit(_ key: UsageKey) -> Bool {
        let account = key.user.map { Account(of: $0.text) }
        let count = self.countByAccount[account, default: 0]
        guard self.entries.count < UsageKey.countMax || count < UsageKey.assuredCount else { return false }
        self.countByAccount[account] = count + 1
        return true
    }
}
