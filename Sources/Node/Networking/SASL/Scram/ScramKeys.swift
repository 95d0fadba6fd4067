import Core

/// The stored SCRAM credentials of a user. They are sufficient to verify an authentication, but not to authenticate.
/// They are still secret and never logged.
package struct ScramKeys: Hashable, Sendable, CustomStringConvertible {
    package var salt: [UInt8]
    package var iterations: Int32
    package var storedKey: [UInt8]
    package var serverKey: [UInt8]

    /// The minimum number of iterations in Kafka, which is also the default of its tools.
    static let iterationsMin: Int32 = 4096
    /// The command with which a broker compares a `fingerprint`.
    package static let comparisonPath = "/passwords/compare"

    package init(salt: [UInt8], iterations: Int32, storedKey: [UInt8], serverKey: [UInt8]) {
        self.salt = salt
        self.iterations = iterations
        self.storedKey = storedKey
        self.serverKey = serverKey
    }

    /// Derives the keys from a salted password, which Kafka's tools send.
    package init(_ function: ScramFunction, saltedPassword: [UInt8], salt: [UInt8], iterations: Int32) {
        self.init(
            salt: salt, iterations: iterations,
            storedKey: function.hash(function.clientKey(saltedPassword: saltedPassword)),
            serverKey: function.serverKey(saltedPassword: saltedPassword))
    }

    /// Equal for equal keys. It reveals no more than a recorded authentication does, and is of no use in one.
    package var fingerprint: String {
        let code = ScramFunction.sha256.authenticationCode(key: self.storedKey, Array("Fingerprint".utf8))
        return String(decoding: Base64.encode(code), as: UTF8.self)
    }

    package var description: String { "ScramKeys([hidden])" }
}
