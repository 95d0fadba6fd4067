import Broker

extension Node {
    /// Whether a member of a share group holds records of this broker. For tests that check invariants. Thread-safe.
    package func hasLocks(ofMember member: String, in group: String) -> Bool {
        self.parts.broker?.shares.hasLocks(ofMember: member, in: group) == true
    }
}
