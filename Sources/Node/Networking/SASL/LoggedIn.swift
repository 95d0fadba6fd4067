package import Core

/// An authenticated client.
package struct LoggedIn: Hashable, Sendable {
    package var name: String
    /// When the credentials expire; nil if they do not.
    package var expiry: Timestamp?
    /// The id of the user's delegation token with which the client authenticated; nil without one.
    package var tokenID: String?
    /// The groups that its token names.
    package var groups: [String]
    /// Whether its token stems from a single sign-on.
    package var isSignedOn = false

    package init(name: String, expiry: Timestamp? = nil, tokenID: String? = nil, groups: [String] = []) {
        self.name = name
        self.expiry = expiry
        self.tokenID = tokenID
        self.groups = groups
    }
}
