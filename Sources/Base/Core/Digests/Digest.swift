import COpenSSL

/// A hash that OpenSSL has computed.
package struct Digest {
    package let bytes: [UInt8]

    package static func sha256(_ parts: [ByteSlice]) -> Digest? { Self.digest(EVP_sha256(), of: parts) }

    /// Nil where OpenSSL forbids MD5, as in FIPS mode.
    package static func md5(_ parts: [ByteSlice]) -> Digest? { Self.digest(EVP_md5(), of: parts) }

    package static func hmac(key: [UInt8], _ text: String) -> Digest {
        var result = [UInt8](repeating: 0, count: 32)
        HMAC(EVP_sha256(), key, Int32(clamping: key.count), Array(text.utf8), text.utf8.count, &result, nil)
        return Digest(bytes: result)
    }

    package var hexadecimal: String { String(hexadecimalOf: self.bytes) }

    package var base64: String { String(decoding: Base64.encode(self.bytes), as: UTF8.self) }

    private static func digest(_ kind: OpaquePointer?, of parts: [ByteSlice]) -> Digest? {
        guard let context = EVP_MD_CTX_new() else { return nil }
        defer { EVP_MD_CTX_free(context) }
        var result = [UInt8](repeating: 0, count: Int(EVP_MAX_MD_SIZE))
        var count: UInt32 = 0
        guard EVP_DigestInit_ex(context, kind, nil) == 1,
            parts.allSatisfy({ $0.withUnsafeBytes { EVP_DigestUpdate(context, $0.baseAddress, $0.count) == 1 } }),
            EVP_DigestFinal_ex(context, &result, &count) == 1
        else {
            ERR_clear_error()
            return nil
        }
        return Digest(bytes: Array(result[..<Int(count)]))
    }
}
