package import ApusCore

/// An authenticated client.
package struct LoggedIn: Hashable, Sendable {
    package var name: String
    /// When the credentials expire; nil if they do not.
    package var expiry: Timestamp?
    /// Whether the client authenticated with a delegation token of the user.
    package var usesToken: Bool
    /// The groups that its token names.
    package var groups: [String]
    /// Whether its token stems from a single sign-on.
    package var isSignedOn = false

    package init(name: String, expiry: Timestamp? = nil, usesToken: Bool = false, groups: [String] = []) {
        self.name = name
        self.expiry = expiry
        self.usesToken = usesToken
        self.groups = groups
    }
}
