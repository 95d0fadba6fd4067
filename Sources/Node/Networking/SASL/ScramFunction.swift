import COpenSSL

/// The hash function of a SCRAM mechanism and the key derivation of RFC 5802. The raw value is Kafka's id of the
/// mechanism.
package enum ScramFunction: Int8, Hashable, Sendable, CaseIterable {
    case sha256 = 1
    case sha512 = 2

    package var mechanism: Mechanism {
        switch self {
        case .sha256: .scramSHA256
        case .sha512: .scramSHA512
        }
    }

    /// The size of a hash and of the derived keys.
    package var byteCount: Int {
        switch self {
        case .sha256: 32
        case .sha512: 64
        }
    }

    // Unsafe: OpenSSL's algorithms are immutable, and these are never freed.
    private nonisolated(unsafe) static let digests = (
        sha256: EVP_MD_fetch(nil, "SHA256", nil), sha512: EVP_MD_fetch(nil, "SHA512", nil)
    )

    private var digest: OpaquePointer? {
        switch self {
        case .sha256: Self.digests.sha256
        case .sha512: Self.digests.sha512
        }
    }

    /// The size of the blocks that the hash function reads.
    private var blockBytes: Int { 2 * self.byteCount }

    func hash(_ bytes: [UInt8]) -> [UInt8] {
        [UInt8](unsafeUninitializedCapacity: self.byteCount) { result, count in
            let isDone = EVP_Digest(bytes, bytes.count, result.baseAddress, nil, self.digest, nil)
            precondition(isDone == 1, "OpenSSL does not support \(self)")
            count = self.byteCount
        }
    }

    /// HMAC (RFC 2104). OpenSSL's function looks up its algorithms by name in each call, which takes longer than hashing.
    package func authenticationCode(key: [UInt8], _ message: [UInt8]) -> [UInt8] {
        let key = key.count > self.blockBytes ? self.hash(key) : key
        func hash(padding: UInt8, _ text: [UInt8]) -> [UInt8] {
            var input = [UInt8](repeating: padding, count: self.blockBytes + text.count)
            for index in key.indices { input[index] ^= key[index] }
            input.replaceSubrange(self.blockBytes..., with: text)
            return self.hash(input)
        }
        return hash(padding: 0x5C, hash(padding: 0x36, message))
    }

    /// Takes about a millisecond for 4096 iterations.
    package func saltedPassword(_ password: String, salt: [UInt8], iterations: Int32) -> [UInt8] {
        precondition(iterations > 0, "the number of iterations must be positive")
        let password = Array(password.utf8)
        return [UInt8](unsafeUninitializedCapacity: self.byteCount) { result, count in
            let isDone = password.withUnsafeBytes { password in
                PKCS5_PBKDF2_HMAC(
                    password.baseAddress?.assumingMemoryBound(to: CChar.self), Int32(clamping: password.count), salt,
                    Int32(clamping: salt.count), iterations, self.digest, Int32(self.byteCount), result.baseAddress)
            }
            precondition(isDone == 1, "OpenSSL does not support \(self)")
            count = self.byteCount
        }
    }

    func clientKey(saltedPassword: [UInt8]) -> [UInt8] {
        self.authenticationCode(key: saltedPassword, Array("Client Key".utf8))
    }

    /// Proves that the client knows the password, for the messages of one authentication.
    package func clientProof(saltedPassword: [UInt8], message: [UInt8]) -> [UInt8] {
        let clientKey = self.clientKey(saltedPassword: saltedPassword)
        return zip(clientKey, self.authenticationCode(key: self.hash(clientKey), message)).map { $0 ^ $1 }
    }

    func serverKey(saltedPassword: [UInt8]) -> [UInt8] {
        self.authenticationCode(key: saltedPassword, Array("Server Key".utf8))
    }
}
