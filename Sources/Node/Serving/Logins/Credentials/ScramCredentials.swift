package import Core
package import Metadata
package import Networking

/// The SCRAM credentials in the cluster metadata.
///
/// Controllers authenticate to each other before there is a quorum that knows the committed metadata. Until this node
/// has applied all metadata that was on its disk at startup, the credentials on disk are used. Otherwise a cluster
/// could not be restarted as a whole.
package final class ScramCredentials: Sendable {
    /// The credentials on the disk of a node at startup.
    package struct Stored: Sendable {
        package var credentials: PersistentDictionary<ScramCredential.Key, ScramCredential>
        package var endOffset: Offset

        package init(
            credentials: PersistentDictionary<ScramCredential.Key, ScramCredential> = [:], endOffset: Offset = 0
        ) {
            self.credentials = credentials
            self.endOffset = endOffset
        }
    }

    let metadata: PublishedMetadata
    private let stored: Stored
    /// Nil if delegation tokens are disabled.
    private let tokens: DelegationTokens?

    package init(metadata: PublishedMetadata, stored: Stored = Stored(), tokens: DelegationTokens? = nil) {
        self.metadata = metadata
        self.stored = stored
        self.tokens = tokens
    }

    /// The delegation token with this id; nil if there is none. Thread-safe.
    func token(_ id: String, _ function: ScramFunction) -> TokenLogin? { self.tokens?.login(id, function) }

    /// The SCRAM keys of a user; nil if the user does not exist. Thread-safe.
    package func keys(of user: String, _ function: ScramFunction) -> ScramKeys? {
        let snapshot = self.metadata.current
        let isCurrent = snapshot.endOffset >= self.stored.endOffset && snapshot.endOffset > 0
        let credentials = isCurrent ? snapshot.image.scramCredentials : self.stored.credentials
        return credentials[ScramCredential.Key(user: user, mechanism: function.rawValue)].map(ScramKeys.init)
    }
}

extension ScramKeys {
    fileprivate init(_ credential: ScramCredential) {
        self.init(
            salt: credential.salt, iterations: credential.iterations, storedKey: credential.storedKey,
            serverKey: credential.serverKey)
    }
}
