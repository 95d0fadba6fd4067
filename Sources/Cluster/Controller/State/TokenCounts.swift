import Metadata

/// The number of delegation tokens of each owner and of each requester.
struct TokenCounts: Sendable {
    private(set) var byOwner: [String: Int] = [:]
    private(set) var byRequester: [String: Int] = [:]

    /// A token was created (`old` is nil), changed, or removed (`new` is nil).
    mutating func replace(_ old: DelegationToken?, by new: DelegationToken?) {
        if let old { self.add(-1, old) }
        if let new { self.add(1, new) }
    }

    private mutating func add(_ change: Int, _ token: DelegationToken) {
        let owned = self.byOwner[token.owner, default: 0] + change
        self.byOwner[token.owner] = owned == 0 ? nil : owned
        let requested = self.byRequester[token.requester, default: 0] + change
        self.byRequester[token.requester] = requested == 0 ? nil : requested
        precondition(owned >= 0 && requested >= 0, "a removed token was never counted")
    }
}
