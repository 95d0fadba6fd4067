package import Core

/// Signs what the brokers hand to a command line after a single sign-on, so that every broker can check it without state.
package struct SignOnKey: Sendable, CustomStringConvertible {
    /// Each purpose has its own key, so that a token cannot be used for the other one.
    package enum Purpose: String, Sendable {
        case login, renewal
    }

    private let bytes: [UInt8]

    /// - Parameter issuer: a change of it ends all tokens, because a name may then mean another person.
    package init(secret: String, issuer: String) {
        self.bytes = ScramFunction.sha256.authenticationCode(key: Array(secret.utf8), Array(issuer.utf8))
    }

    package var description: String { "SignOnKey([hidden])" }

    /// A JSON Web Token with these claims; nil if it would exceed 64 KiB.
    package func token(_ claims: JSONValue, for purpose: Purpose) -> String? {
        var text: [UInt8] = Base64.encode(url: Array(#"{"alg":"HS256"}"#.utf8))
        text.append(UInt8(ascii: "."))
        text += Base64.encode(url: Array(claims.text.utf8))
        let signature = self.signature(of: text, for: purpose)
        text.append(UInt8(ascii: "."))
        text += Base64.encode(url: signature)
        return text.count <= WebToken.bytesMax ? String(decoding: text, as: UTF8.self) : nil
    }

    /// The claims of a token; nil unless this key has signed it for `purpose`.
    package func claims(of text: ArraySlice<UInt8>, for purpose: Purpose) -> JSONValue? {
        guard let token = WebToken(text),
            areEqualSecrets(token.signature, self.signature(of: token.message, for: purpose))
        else { return nil }
        return token.claims
    }

    /// A token for `login`; nil if the groups make it too long.
    package func token(user: String, groups: [String], expiry: Timestamp) -> String? {
        let names: [JSONValue] = groups.map { JSONValue.string($0) }
        let seconds = Double(expiry.rawValue) / 1000
        return self.token(
            .object(["sub": .string(user), "groups": .array(names), "exp": .double(seconds)]), for: .login)
    }

    /// The user of a token; nil if the token is foreign or has expired.
    package func login(token: ArraySlice<UInt8>, now: Timestamp) -> LoggedIn? {
        guard let claims = self.claims(of: token, for: .login), let name = claims["sub"]?.string,
            // A leaked key must not let its holder in as a node or as another local user.
            SignOnName.isReserved(name), let groups = claims["groups"]?.strings,
            let expiry = BearerRules.time(claims["exp"]), now < expiry
        else { return nil }
        var login = LoggedIn(name: name, expiry: expiry, groups: groups)
        login.isSignedOn = true
        return login
    }

    private func signature(of message: [UInt8], for purpose: Purpose) -> [UInt8] {
        let key = ScramFunction.sha256.authenticationCode(key: self.bytes, Array(purpose.rawValue.utf8))
        return ScramFunction.sha256.authenticationCode(key: key, message)
    }
}

/// The names of an identity provider's users.
package enum SignOnName {
    private static let prefix = "sso:"

    /// Why another kind of login with such a name is refused.
    package static let refusal = "names that begin with sso: are reserved for single sign-on; use another name"

    /// Different claims get different names. No name has a dot, which would make it a sub-account.
    package static func name(of claim: String) -> String { Self.prefix + claim.percentEncoded(keeping: "_-@") }

    /// Whether `name` could be such a user, or a sub-account of one.
    package static func isReserved(_ name: String) -> Bool { name.utf8.starts(with: Self.prefix.utf8) }
}

extension VerificationKeySet {
    /// The claims of a token; nil unless one of the keys has signed it.
    package func claims(of text: String) -> JSONValue? {
        guard let token = WebToken(Array(text.utf8)[...]), self.hasSigned(token) else { return nil }
        return token.claims
    }
}
