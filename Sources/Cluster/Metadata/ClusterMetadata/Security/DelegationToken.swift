package import Core

/// A delegation token (KIP-48) in the metadata log. The owner, requester and renewers are principals as `User:name`.
package struct DelegationToken: Hashable, Sendable {
    package var owner: String
    package var requester: String
    package var renewers: [String]
    package var issueTimestamp: Timestamp
    package var maxTimestamp: Timestamp
    package var expirationTimestamp: Timestamp

    package init(
        owner: String, requester: String, renewers: [String], issueTimestamp: Timestamp, maxTimestamp: Timestamp,
        expirationTimestamp: Timestamp
    ) {
        self.owner = owner
        self.requester = requester
        self.renewers = renewers
        self.issueTimestamp = issueTimestamp
        self.maxTimestamp = maxTimestamp
        self.expirationTimestamp = expirationTimestamp
    }

    package func isExpired(at time: Timestamp) -> Bool { self.maxTimestamp < time || self.expirationTimestamp < time }

    /// Whether `principal` may see, renew and expire the token without an ACL.
    package func isManaged(by principal: Principal) -> Bool {
        self.isManaged(by: [principal])
    }

    /// Whether one of the principals may see, renew and expire the token without an ACL.
    package func isManaged(by principals: Set<Principal>) -> Bool {
        ([self.owner] + self.renewers).contains { Principal($0).map(principals.contains) ?? false }
    }
}
