import Core
import Metadata
import Testing

struct RecentDecisionsTests {
    @Test("A cached decision is valid only until an ACL changes")
    func changedList() {
        var entries = EntryList(allow("alice", .read, "orders"))
        var recent = RecentDecisions()
        recent.remember([], on: .topic, "payments", under: entries.list.stamp)
        #expect(recent.operations(on: .topic, "payments", under: entries.list.stamp) == [])
        entries.add(allow("alice", .read, "payments"))
        #expect(recent.operations(on: .topic, "payments", under: entries.list.stamp) == nil)
    }
}
