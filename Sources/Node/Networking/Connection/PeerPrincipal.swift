/// The principal of a peer in Kafka's format: `User:` and a name.
package struct PeerPrincipal: Hashable, Sendable, CustomStringConvertible {
    package var name: String
    /// Whether the peer authenticated with a delegation token (KIP-48).
    package var usesToken: Bool
    /// The groups that its token names.
    package var groups: [String]

    package init(name: String, usesToken: Bool = false, groups: [String] = []) {
        self.name = name
        self.usesToken = usesToken
        self.groups = groups
    }

    /// The principal of an unauthenticated peer.
    package static let anonymous = PeerPrincipal(name: "ANONYMOUS")

    package var description: String { "User:\(self.name)" }
}
