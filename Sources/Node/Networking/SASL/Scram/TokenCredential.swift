package import Core
import Synchronization

/// The secret key of the cluster's delegation tokens: `delegation.token.secret.key`.
package struct TokenKey: Sendable, CustomStringConvertible {
    private let bytes: [UInt8]

    package init(_ text: String) {
        self.bytes = Array(text.utf8)
    }

    /// The HMAC of a token, which is its password in Base64.
    package func hmac(of id: String) -> [UInt8] {
        ScramFunction.sha512.authenticationCode(key: self.bytes, Array(id.utf8))
    }

    package var description: String { "TokenKey([hidden])" }
}

/// A delegation token with which a client authenticates by SCRAM. The user name is the id of the token.
package struct TokenLogin: Sendable {
    /// The name of the owner, who becomes the principal of the client.
    package var owner: String
    package var expiry: Timestamp
    package var credential: TokenCredential

    package init(owner: String, expiry: Timestamp, credential: TokenCredential) {
        self.owner = owner
        self.expiry = expiry
        self.credential = credential
    }
}

/// The SCRAM credential of a delegation token.
///
/// Deriving its keys takes milliseconds. That is done once, on another thread, while the client derives its own after
/// the challenge.
package final class TokenCredential: Sendable, CustomStringConvertible {
    private let function: ScramFunction
    private let password: String
    /// Made like the salt of an unknown user, so that the challenge does not reveal which tokens exist.
    let salt: [UInt8]
    private let derived = Mutex<ScramKeys?>(nil)

    package init(_ function: ScramFunction, id: String, key: TokenKey) {
        self.function = function
        self.password = String(decoding: Base64.encode(key.hmac(of: id)), as: UTF8.self)
        self.salt = ScramNonce.salt(forUnknown: id)
    }

    /// The keys. The first call derives them; calls in the meantime wait for it.
    package var keys: ScramKeys {
        self.derived.withLock { derived in
            if let derived { return derived }
            let iterations = ScramKeys.iterationsMin
            let salted = self.function.saltedPassword(self.password, salt: self.salt, iterations: iterations)
            let keys = ScramKeys(self.function, saltedPassword: salted, salt: self.salt, iterations: iterations)
            derived = keys
            return keys
        }
    }

    package var description: String { "TokenCredential([hidden])" }
}
