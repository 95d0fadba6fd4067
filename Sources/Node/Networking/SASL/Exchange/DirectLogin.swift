import Core

// Logins of protocols such as HTTP, whose clients send the secret itself instead of taking part in an exchange.

extension PlainPasswords {
    /// The user with this name and password; nil if there is none.
    package func login(user: String, password: String) -> LoggedIn? {
        guard !user.utf8.contains(0), !password.utf8.contains(0),
            case .success(let login, _) = self.check([0] + user.utf8 + [0] + password.utf8)
        else { return nil }
        return login
    }
}

extension ScramKeys {
    /// Whether the keys were derived from this password. Takes milliseconds.
    package func match(password: String, _ function: ScramFunction) -> Bool {
        // HMAC pads its key with zeros, so a password followed by zeros has the same keys.
        guard self.iterations > 0, !password.utf8.contains(0) else { return false }
        let salted = function.saltedPassword(password, salt: self.salt, iterations: self.iterations)
        return areEqualSecrets(function.hash(function.clientKey(saltedPassword: salted)), self.storedKey)
    }
}

/// Stands for a secret as the key of a table. Neither the table nor the time of a lookup reveals the secret.
package struct SecretDigest: Hashable, Sendable {
    private let bytes: [UInt8]

    /// Known only to this process.
    private static let key = ScramNonce.random()

    package init(_ secret: String) {
        self.bytes = ScramFunction.sha256.authenticationCode(key: Self.key, Array(secret.utf8))
    }

    /// A new secret with 192 random bits, in letters, digits, `-` and `_`.
    package static func randomSecret() -> String {
        String(decoding: Base64.encode(url: ScramNonce.randomBytes()), as: UTF8.self)
    }
}
