import ByteSlices
import COpenSSL

/// The hashes of S3 requests.
struct Digest {
    let bytes: [UInt8]

    static func sha256(_ parts: [ByteSlice]) -> Digest? { Self.digest(EVP_sha256(), of: parts) }

    /// Nil where OpenSSL forbids MD5, as in FIPS mode.
    static func md5(_ parts: [ByteSlice]) -> Digest? { Self.digest(EVP_md5(), of: parts) }

    static func hmac(key: [UInt8], _ text: String) -> Digest {
        var result = [UInt8](repeating: 0, count: 32)
        HMAC(EVP_sha256(), key, Int32(clamping: key.count), Array(text.utf8), text.utf8.count, &result, nil)
        return Digest(bytes: result)
    }

    var hexadecimal: String { self.bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined() }

    var base64: String {
        var text = [UInt8](repeating: 0, count: self.bytes.count * 2 + 4)
        let count = EVP_EncodeBlock(&text, self.bytes, Int32(self.bytes.count))
        return String(decoding: text[..<Int(count)], as: UTF8.self)
    }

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
