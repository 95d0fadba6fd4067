import COpenSSL

/// Compares two secrets in a time that depends only on their lengths.
package func areEqualSecrets(_ one: [UInt8], _ other: [UInt8]) -> Bool {
    one.count == other.count && CRYPTO_memcmp(one, other, one.count) == 0
}
