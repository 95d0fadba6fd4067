import Core
import Glibc

/// The server side of SCRAM (RFC 5802, RFC 7677), without channel binding.
///
/// Transitions: waiting for the first message -> waiting for the proof -> ended.
///
/// **The nonce.** The client must repeat the nonce that the server sent, which consists of the client's and the
/// server's part. librdkafka before 2.6.1 sends its own part twice. This form is also accepted, but no other. It is
/// safe, because the proof covers the client's last message as received and the server's first message as sent, which
/// contains the server's new nonce. A proof from another authentication is therefore invalid in both forms. An attacker
/// cannot convert one form into the other either, because the proof would no longer match. Kafka before 3.9.1 compared
/// only the end of the nonce, so that a client could omit its own part (CVE-2024-56128).
package struct ScramServer: Sendable {
    private enum State {
        case waitingForFirst
        indirect case waitingForProof(ScramMessage.ClientFirst, Challenge)
        case ended
    }

    private struct Challenge {
        let nonce: [UInt8]
        let bytes: [UInt8]
    }

    private enum Credential {
        case user(ScramKeys)
        case token(TokenLogin)

        var salt: [UInt8] {
            switch self {
            case .user(let keys): keys.salt
            case .token(let login): login.credential.salt
            }
        }

        var iterations: Int32 {
            switch self {
            case .user(let keys): keys.iterations
            case .token: ScramKeys.iterationsMin
            }
        }
    }

    private let function: ScramFunction
    private let keys: @Sendable (_ user: String) -> ScramKeys?
    private let tokens: @Sendable (_ id: String) -> TokenLogin?
    private let nonce: [UInt8]
    private var state = State.waitingForFirst

    /// - Parameters:
    ///   - nonce: unique and unpredictable; visible ASCII without commas.
    ///   - tokens: returns a delegation token.
    ///   - keys: returns the credentials of a user.
    package init(
        _ function: ScramFunction, nonce: [UInt8] = ScramNonce.random(),
        tokens: @escaping @Sendable (_ id: String) -> TokenLogin? = { _ in nil },
        keys: @escaping @Sendable (_ user: String) -> ScramKeys?
    ) {
        self.function = function
        self.nonce = nonce
        self.tokens = tokens
        self.keys = keys
    }

    mutating func receive(_ token: [UInt8]) -> ServerStep {
        let state = self.state
        self.state = .ended
        switch state {
        case .waitingForFirst: return self.begin(token)
        case .waitingForProof(let first, let asked): return self.finish(token, first, asked)
        case .ended: preconditionFailure("the exchange has ended")
        }
    }

    private mutating func begin(_ token: [UInt8]) -> ServerStep {
        guard let first = ScramMessage.ClientFirst(token) else {
            return .failure(LoginFailure("invalid first SCRAM message"))
        }
        if let other = first.authorizationID, other != first.user {
            let text = "Authentication failed: Client requested an authorization id that is different from username"
            return .failure(LoginFailure(text, answer: text))
        }
        let credential = self.credential(first)
        // An unknown user also receives a challenge, so that the response does not reveal which users exist.
        let asked = ScramMessage.ServerFirst(
            nonce: first.nonce + self.nonce, salt: credential?.salt ?? ScramNonce.salt(forUnknown: first.user),
            iterations: credential?.iterations ?? ScramKeys.iterationsMin)
        let challenge = Challenge(nonce: asked.nonce, bytes: asked.bytes)
        self.state = .waitingForProof(first, challenge)
        return .challenge(challenge.bytes)
    }

    /// Java clients announce a token with `tokenauth=true`. Other clients cannot, so a name that is not that of a user
    /// may also be a token. Kafka rejects them.
    private func credential(_ first: ScramMessage.ClientFirst) -> Credential? {
        let isToken = first.extensions["tokenauth"]?.lowercased() == "true"
        if !isToken, let keys = self.keys(first.user) { return .user(keys) }
        return self.tokens(first.user).map { .token($0) }
    }

    private func finish(_ token: [UInt8], _ first: ScramMessage.ClientFirst, _ asked: Challenge) -> ServerStep {
        guard let final = ScramMessage.ClientFinal(token) else {
            return .failure(LoginFailure("invalid last SCRAM message"))
        }
        guard final.nonce == asked.nonce || final.nonce == first.nonce + asked.nonce else {
            return .failure(LoginFailure("wrong nonce in the last SCRAM message"))
        }
        guard final.binding == first.header || final.binding == Array("n,,".utf8) else {
            return .failure(LoginFailure("the SCRAM messages have different channel bindings"))
        }
        var message = first.bare
        message.reserveCapacity(first.bare.count + asked.bytes.count + token.count)
        for part in [asked.bytes, final.withoutProof] {
            message.append(UInt8(ascii: ","))
            message += part
        }
        let wrong = LoginFailure("the user is unknown or the password is wrong")
        let (keys, login): (ScramKeys, LoggedIn)
        // The credential may have been deleted since the challenge.
        switch self.credential(first) {
        case .user(let known)?: (keys, login) = (known, LoggedIn(name: first.user))
        case .token(let known)?:
            keys = known.credential.keys
            login = LoggedIn(name: known.owner, expiry: known.expiry, tokenID: first.user)
        case nil: return .failure(wrong)
        }
        let signature = self.function.authenticationCode(key: keys.storedKey, message)
        guard final.proof.count == signature.count else { return .failure(wrong) }
        let clientKey = signature.indices.map { final.proof[$0] ^ signature[$0] }
        guard areEqualSecrets(self.function.hash(clientKey), keys.storedKey) else { return .failure(wrong) }
        let answer = self.function.authenticationCode(key: keys.serverKey, message)
        return .success(login, Array("v=".utf8) + Base64.encode(answer))
    }
}

/// Random values for SCRAM.
package enum ScramNonce {
    /// 192 random bits as text. They come from the system's generator, not from the node's seed, because they must be
    /// unpredictable.
    package static func random() -> [UInt8] { Base64.encode(self.randomBytes()) }

    static func randomBytes() -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: 24)
        let result = getentropy(&bytes, bytes.count)
        precondition(result == 0, "the system has no random numbers")
        return bytes
    }

    /// Known only to this process.
    private static let secret = Self.random()
    private static let letters = Array("0123456789abcdefghijklmnopqrstuvwxyz".utf8)
    /// The salt length of Kafka's tools.
    private static let saltCount = 26

    /// A salt for an unknown user, which is always the same for the same name. Other nodes, and this node after a
    /// restart, return another one, so an attacker who queries several nodes can detect unknown users.
    static func salt(forUnknown user: String) -> [UInt8] {
        ScramFunction.sha256.authenticationCode(key: self.secret, Array(user.utf8)).prefix(self.saltCount)
            .map { self.letters[Int($0) % self.letters.count] }
    }
}
