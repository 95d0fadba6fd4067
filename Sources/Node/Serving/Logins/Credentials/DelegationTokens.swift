package import Configuration
package import Core
package import Metadata
import Networking
import Synchronization
package import System

/// The secrets of the delegation tokens in the cluster metadata: their HMACs, and their credentials for logins.
///
/// The metadata contains no secrets. Every node computes them with the same `delegation.token.secret.key`.
package final class DelegationTokens: Sendable {
    private let key: TokenKey
    private let metadata: PublishedMetadata
    private let pool: BlockingPool
    private let state = Mutex(State())

    private struct State {
        /// The ids of the tokens in `indexed` by HMAC.
        var ids: [[UInt8]: String] = [:]
        var indexed = PersistentDictionary<String, DelegationToken>()
        var credentials: [CredentialKey: TokenCredential] = [:]
    }

    private struct CredentialKey: Hashable {
        let id: String
        let function: ScramFunction
    }

    /// Returns nil without `delegation.token.secret.key`.
    package init?(_ configuration: BrokerConfiguration, metadata: PublishedMetadata, pool: BlockingPool) {
        guard let key = configuration.settings.string("delegation.token.secret.key"), !key.isEmpty else { return nil }
        self.key = TokenKey(key)
        self.metadata = metadata
        self.pool = pool
    }

    package func hmac(of id: String) -> [UInt8] { self.key.hmac(of: id) }

    /// The id of the token with this HMAC; nil if there is none among `tokens`.
    package func id(of hmac: [UInt8], among tokens: PersistentDictionary<String, DelegationToken>) -> String? {
        self.state.withLock { state in
            for id in tokens.changedKeys(from: state.indexed) {
                state.ids[self.hmac(of: id)] = tokens[id] == nil ? nil : id
            }
            state.indexed = tokens
            return state.ids[hmac]
        }
    }

    /// The token with which a client authenticates; nil if there is none. An expired token remains until the controller
    /// removes it.
    func login(_ id: String, _ function: ScramFunction) -> TokenLogin? {
        let tokens = self.metadata.current.image.delegationTokens
        guard let token = tokens[id], let owner = Principal(token.owner) else { return nil }
        let key = CredentialKey(id: id, function: function)
        let (credential, isNew) = self.state.withLock { state in
            if let known = state.credentials[key] { return (known, false) }
            if state.credentials.count > 2 * ScramFunction.allCases.count * tokens.count {
                state.credentials = state.credentials.filter { tokens[$0.key.id] != nil }
            }
            let credential = TokenCredential(function, id: id, key: self.key)
            state.credentials[key] = credential
            return (credential, true)
        }
        // If the pool is busy, the login derives the keys itself.
        if isNew { self.pool.submit { _ = credential.keys } }
        return TokenLogin(owner: owner.name, expiry: token.expirationTimestamp, credential: credential)
    }
}
