package import Core

/// The latest rebalances of the groups of a broker. It is kept in memory only, so it begins anew with each coordinator.
package struct RebalanceHistory: Sendable {
    package struct Entry: Equatable, Sendable {
        package var time: Timestamp
        /// The generation or the group epoch that the rebalance leads to.
        package var epoch: Int32
        package var cause: RebalanceCause
        /// Names the member, if one caused the rebalance.
        package var reason: String
        /// In milliseconds; nil while it lasts, and for consumer groups, whose members move on one by one.
        package var duration: Int64?
    }

    /// Two generations of groups. When `recent` is full, it replaces `older`.
    private var recent: [GroupID: [Entry]] = [:]
    private var older: [GroupID: [Entry]] = [:]

    /// Together they limit the memory to about 20 MB, apart from the ids of the groups.
    package static let entriesMax = 20
    package static let groupsMax = 1000
    private static let reasonBytesMax = 400

    package init() {}

    /// The rebalances of a group, the oldest first.
    package subscript(group: GroupID) -> [Entry] { self.recent[group] ?? self.older[group] ?? [] }

    package mutating func note(_ event: GroupEvent, at time: Timestamp) {
        switch event {
        case .rebalanceStarted(let group, let generation, let cause, let reason):
            self.add(Entry(time: time, epoch: generation &+ 1, cause: cause, reason: reason), to: group)
        case .epochBegan(let group, _, let epoch, let cause, let member):
            let reason = member.map { "Member \($0)" } ?? ""
            self.add(Entry(time: time, epoch: epoch, cause: cause, reason: reason), to: group)
        case .rebalanceCompleted(let group, let generation, _):
            var entries = self[group]
            guard let last = entries.last, last.epoch == generation, last.duration == nil else { return }
            entries[entries.count - 1].duration = max(0, time - last.time)
            self.store(entries, of: group)
        case .memberExpired: break
        }
    }

    private mutating func add(_ entry: Entry, to group: GroupID) {
        var entry = entry
        entry.reason = String(decoding: entry.reason.utf8.prefix(Self.reasonBytesMax), as: UTF8.self)
        // An epoch that does not grow belongs to a new group with the same id.
        let earlier = self[group].last.map { $0.epoch > entry.epoch } == true ? [] : self[group]
        self.store(earlier.suffix(Self.entriesMax - 1) + [entry], of: group)
    }

    private mutating func store(_ entries: [Entry], of group: GroupID) {
        if self.recent[group] == nil, self.recent.count >= Self.groupsMax {
            self.older = self.recent
            self.recent = [:]
        }
        self.recent[group] = entries
    }
}
