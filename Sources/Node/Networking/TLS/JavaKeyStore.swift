import COpenSSL

/// A key store or trust store in one of Java's own formats, JKS and JCEKS.
///
/// Layout, big-endian: a magic number, the version (1 or 2), the number of entries, the entries, and a SHA-1 digest of the
/// password and all earlier bytes. An entry has a tag, an alias, a time, and either an encrypted key with its chain or a
/// trusted certificate.
package struct JavaKeyStore: Hashable, Sendable {
    /// A private key with its certificates.
    package struct KeyEntry: Hashable, Sendable {
        /// An EncryptedPrivateKeyInfo of PKCS #8.
        var encryptedKey: [UInt8]
        /// In DER, beginning with the certificate of the key.
        package var chain: [[UInt8]]
    }

    /// Why a store or a key cannot be read.
    package enum Failure: Error, Hashable, Sendable {
        case damaged
        case wrongPassword
        case wrongKeyPassword
        /// JCEKS has secret keys as serialized Java objects, whose length is unknown.
        case hasSecretKey
    }

    package private(set) var keys: [KeyEntry] = []
    /// The certificates without a key, in DER.
    package private(set) var certificates: [[UInt8]] = []

    private static let digestBytes = 20
    /// The text that the format adds to the password.
    private static let whitener = Array("Mighty Aphrodite".utf8)

    /// Whether `bytes` begin like such a store.
    package static func matches(_ bytes: [UInt8]) -> Bool {
        bytes.starts(with: [0xFE, 0xED, 0xFE, 0xED]) || bytes.starts(with: [0xCE, 0xCE, 0xCE, 0xCE])
    }

    /// Reads a store. As in Java, its digest is not checked without a password.
    package init(_ bytes: [UInt8], password: String) throws(Failure) {
        guard Self.matches(bytes) else { throw .damaged }
        var reader = StoreReader(rest: bytes.dropFirst(4))
        let version = try reader.number(4)
        guard version == 1 || version == 2 else { throw .damaged }
        func certificate() throws(Failure) -> [UInt8] {
            if version == 2, try !reader.field(2).elementsEqual("X.509".utf8) { throw .damaged }
            return Array(try reader.field(4))
        }
        for _ in 0..<(try reader.number(4)) {
            let tag = try reader.number(4)
            _ = try reader.field(2)
            _ = try reader.take(8)
            switch tag {
            case 1:
                var entry = KeyEntry(encryptedKey: Array(try reader.field(4)), chain: [])
                for _ in 0..<(try reader.number(4)) { entry.chain.append(try certificate()) }
                self.keys.append(entry)
            case 2: self.certificates.append(try certificate())
            case 3: throw .hasSecretKey
            default: throw .damaged
            }
        }
        let digest = try reader.take(Self.digestBytes)
        guard !password.isEmpty else { return }
        let expected = Self.digest(EVP_sha1(), Self.bytes(of: password) + Self.whitener + bytes[..<digest.startIndex])
        guard digest.elementsEqual(expected) else { throw .wrongPassword }
    }

    private static func bytes(of password: String) -> [UInt8] {
        password.utf16.flatMap { [UInt8(truncatingIfNeeded: $0 >> 8), UInt8(truncatingIfNeeded: $0)] }
    }

    /// Empty if OpenSSL lacks the algorithm.
    private static func digest(_ algorithm: OpaquePointer?, _ bytes: [UInt8]) -> [UInt8] {
        var digest = [UInt8](repeating: 0, count: Int(EVP_MAX_MD_SIZE))
        var count: UInt32 = 0
        guard EVP_Digest(bytes, bytes.count, &digest, &count, algorithm, nil) == 1 else { return [] }
        return Array(digest.prefix(Int(count)))
    }
}

// MARK: Keys

extension JavaKeyStore {
    /// 1.3.6.1.4.1.42.2.17.1.1, the algorithm of JKS.
    private static let digestStream: [UInt8] = [0x2B, 6, 1, 4, 1, 0x2A, 2, 17, 1, 1]
    /// 1.3.6.1.4.1.42.2.19.1, the algorithm of JCEKS.
    private static let tripleDES: [UInt8] = [0x2B, 6, 1, 4, 1, 0x2A, 2, 19, 1]

    /// Decrypts a key. Returns a PrivateKeyInfo of PKCS #8.
    ///
    /// - Parameter iterationsMax: limits the work for a key of JCEKS. The default is Java's limit.
    package static func key(
        of entry: KeyEntry, password: String, iterationsMax: Int = 5_000_000
    ) throws(Failure) -> [UInt8] {
        var whole = StoreReader(rest: entry.encryptedKey[...])
        var parts = try whole.element(0x30)
        var algorithm = try parts.element(0x30)
        let encrypted = Array(try parts.element(4).rest)
        switch Array(try algorithm.element(6).rest) {
        case Self.digestStream:
            return try Self.unmask(encrypted, password: Self.bytes(of: password))
        case Self.tripleDES:
            var parameters = try algorithm.element(0x30)
            let salt = Array(try parameters.element(4).rest)
            var number = try parameters.element(2)
            guard salt.count == 8, number.rest.count <= 4 else { throw .damaged }
            let iterations = try number.number(number.rest.count)
            guard iterations > 0, iterations <= iterationsMax else { throw .damaged }
            return try Self.decrypt(encrypted, password: Array(password.utf8), salt: salt, iterations: iterations)
        default: throw .damaged
        }
    }

    /// A salt, the key masked with a chain of digests, and a digest of the key.
    private static func unmask(_ bytes: [UInt8], password: [UInt8]) throws(Failure) -> [UInt8] {
        guard bytes.count > 2 * Self.digestBytes else { throw .damaged }
        let masked = bytes.dropFirst(Self.digestBytes).dropLast(Self.digestBytes)
        var block = Array(bytes.prefix(Self.digestBytes))
        var mask: [UInt8] = []
        for _ in stride(from: 0, to: masked.count, by: Self.digestBytes) {
            block = Self.digest(EVP_sha1(), password + block)
            mask += block
        }
        let key = zip(masked, mask).map { $0 ^ $1 }
        guard bytes.suffix(Self.digestBytes).elementsEqual(Self.digest(EVP_sha1(), password + key)) else {
            throw .wrongKeyPassword
        }
        return key
    }

    /// Triple DES in CBC mode. Each half of the salt gives half of the key and the initialization vector.
    private static func decrypt(_ bytes: [UInt8], password: [UInt8], salt: [UInt8], iterations: Int) throws(Failure)
        -> [UInt8]
    {
        var halves = [Array(salt[..<4]), Array(salt[4...])]
        if halves[0] == halves[1] { halves[0].reverse() }
        // Java accepts only ASCII in these passwords.
        guard password.allSatisfy({ $0 < 0x80 }) else { throw .wrongKeyPassword }
        let algorithm = EVP_MD_fetch(nil, "MD5", nil)
        defer { EVP_MD_free(algorithm) }
        guard algorithm != nil else { throw .damaged }
        let secret = halves.flatMap { half in
            (0..<iterations).reduce(half) { last, _ in Self.digest(algorithm, last + password) }
        }
        guard secret.count == 32, let count = Int32(exactly: bytes.count), let cipher = EVP_CIPHER_CTX_new() else {
            throw .damaged
        }
        defer { EVP_CIPHER_CTX_free(cipher) }
        var key = [UInt8](repeating: 0, count: bytes.count + 8)
        var last = [UInt8](repeating: 0, count: 8)
        var (keyCount, lastCount): (Int32, Int32) = (0, 0)
        guard EVP_DecryptInit_ex(cipher, EVP_des_ede3_cbc(), nil, Array(secret[..<24]), Array(secret[24...])) == 1,
            EVP_DecryptUpdate(cipher, &key, &keyCount, bytes, count) == 1,
            EVP_DecryptFinal_ex(cipher, &last, &lastCount) == 1,
            key.first == 0x30
        else {
            ERR_clear_error()
            throw .wrongKeyPassword
        }
        return Array(key.prefix(Int(keyCount)) + last.prefix(Int(lastCount)))
    }
}

/// Reads the fields of a store, and checks each length against the bytes that are left.
private struct StoreReader {
    var rest: ArraySlice<UInt8>

    mutating func take(_ count: Int) throws(JavaKeyStore.Failure) -> ArraySlice<UInt8> {
        guard count <= self.rest.count else { throw .damaged }
        defer { self.rest = self.rest.dropFirst(count) }
        return self.rest.prefix(count)
    }

    /// An unsigned number of at most four bytes.
    mutating func number(_ size: Int) throws(JavaKeyStore.Failure) -> Int {
        try self.take(size).reduce(0) { $0 << 8 | Int($1) }
    }

    /// Bytes after a length of `lengthSize` bytes.
    mutating func field(_ lengthSize: Int) throws(JavaKeyStore.Failure) -> ArraySlice<UInt8> {
        let count = try self.number(lengthSize)
        return try self.take(count)
    }

    /// The content of an element of DER with this tag.
    mutating func element(_ tag: Int) throws(JavaKeyStore.Failure) -> StoreReader {
        guard try self.number(1) == tag else { throw .damaged }
        let length = try self.number(1)
        guard length <= 0x84 else { throw .damaged }
        return StoreReader(rest: length < 0x80 ? try self.take(length) : try self.field(length - 0x80))
    }
}
