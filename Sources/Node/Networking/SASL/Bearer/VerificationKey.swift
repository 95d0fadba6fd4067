import COpenSSL
import Core

/// A public key to verify signatures.
package final class VerificationKey: @unchecked Sendable {
    // Unchecked: the OpenSSL key does not change after `init` and can be read from any thread.
    private let raw: OpaquePointer
    private let family: Family
    let id: String?
    /// The algorithm of the key; nil if the key set does not specify it.
    private let algorithm: String?

    private enum Family: Hashable {
        case rsa
        /// The name in `crv`.
        case ellipticCurve(String)
    }

    private static let rsaBitsMin: Int32 = 2048
    private static let coordinateSizes = ["P-256": 32, "P-384": 48, "P-521": 66]

    /// Parses a key of a key set (RFC 7517). Returns nil if it is not for signatures or has an unsupported type.
    init?(_ value: JSONValue) {
        if let use = value["use"]?.string, use != "sig" { return nil }
        func bytes(_ name: String) -> [UInt8]? {
            // Providers also publish padded and standard Base64.
            guard let text = value[name]?.string?.utf8.prefix(while: { $0 != UInt8(ascii: "=") }) else { return nil }
            return Base64.decode(url: Array(text)) ?? Base64.decode(unpadded: Array(text))
        }
        // Providers omit or add leading zeros.
        func coordinate(_ name: String, size: Int) -> [UInt8]? {
            guard let digits = bytes(name)?.drop(while: { $0 == 0 }), digits.count <= size else { return nil }
            return [UInt8](repeating: 0, count: size - digits.count) + Array(digits)
        }
        switch value["kty"]?.string {
        case "RSA":
            guard let modulus = bytes("n"), let exponent = bytes("e"),
                let key = apus_rsa_key(
                    modulus, Int32(clamping: modulus.count), exponent, Int32(clamping: exponent.count))
            else { return nil }
            self.raw = key
            self.family = .rsa
        case "EC":
            guard let curve = value["crv"]?.string, let size = Self.coordinateSizes[curve],
                let x = coordinate("x", size: size), let y = coordinate("y", size: size),
                let key = apus_curve_key(curve, [4] + x + y, x.count * 2 + 1)
            else { return nil }
            self.raw = key
            self.family = .ellipticCurve(curve)
        default:
            return nil
        }
        self.id = value["kid"]?.string
        self.algorithm = value["alg"]?.string
        if self.family == .rsa, EVP_PKEY_get_bits(self.raw) < Self.rsaBitsMin { return nil }
    }

    deinit {
        EVP_PKEY_free(self.raw)
    }

    /// Whether the token was signed with this key. False if the algorithm does not match the key type.
    func hasSigned(_ token: WebToken) -> Bool {
        if let algorithm = self.algorithm, algorithm != token.algorithm { return false }
        let digest =
            switch token.algorithm.suffix(3) {
            case "256": EVP_sha256()
            case "384": EVP_sha384()
            case "512": EVP_sha512()
            default: nil as OpaquePointer?
            }
        guard let digest else { return false }
        switch (token.algorithm, self.family) {
        case ("RS256", .rsa), ("RS384", .rsa), ("RS512", .rsa): return self.verify(token, digest, scheme: 0)
        case ("PS256", .rsa), ("PS384", .rsa), ("PS512", .rsa): return self.verify(token, digest, scheme: 1)
        case ("ES256", .ellipticCurve("P-256")), ("ES384", .ellipticCurve("P-384")),
            ("ES512", .ellipticCurve("P-521")):
            return self.verify(token, digest, scheme: 2)
        default: return false
        }
    }

    private func verify(_ token: WebToken, _ digest: OpaquePointer, scheme: Int32) -> Bool {
        apus_verify(
            self.raw, digest, scheme, token.signature, token.signature.count, token.message, token.message.count) == 1
    }
}

/// A JSON Web Key Set (RFC 7517).
package struct VerificationKeySet: Sendable {
    private let keys: [VerificationKey]

    /// The maximum number of keys to try for a token without a key id.
    private static let triesMax = 8

    /// Returns nil if the bytes are not a key set. Keys of unsupported types are omitted.
    package init?(_ bytes: [UInt8]) {
        guard case .array(let values)? = JSONValue(bytes)?["keys"] else { return nil }
        self.keys = values.compactMap(VerificationKey.init)
    }

    package var count: Int { self.keys.count }

    /// Whether the set contains the key of the token.
    func knows(_ token: WebToken) -> Bool { token.keyID == nil || self.keys.contains { $0.id == token.keyID } }

    func hasSigned(_ token: WebToken) -> Bool {
        let candidates = token.keyID == nil ? self.keys : self.keys.filter { $0.id == token.keyID }
        return candidates.prefix(Self.triesMax).contains { $0.hasSigned(token) }
    }
}
