import Core

/// A random verifier, and its challenge for the method S256 (PKCE, RFC 7636).
package struct ProofKey: Sendable {
    package let verifier: String
    package let challenge: String

    package init() {
        let text: [UInt8] = Base64.encode(url: ScramNonce.randomBytes() + ScramNonce.randomBytes())
        self.verifier = String(decoding: text, as: UTF8.self)
        self.challenge = String(decoding: Base64.encode(url: ScramFunction.sha256.hash(text)), as: UTF8.self)
    }
}
