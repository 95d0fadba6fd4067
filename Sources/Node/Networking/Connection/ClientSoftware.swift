/// The name and the version of a client's library, from its ApiVersions request (KIP-511).
package struct ClientSoftware: Hashable, Sendable {
    package let name: String
    package let version: String

    /// Longer texts are cut, because a peer sends them before its login.
    private static let lengthMax = 100

    package init(name: String, version: String) {
        self.name = String(name.prefix(Self.lengthMax))
        self.version = String(version.prefix(Self.lengthMax))
    }
}
