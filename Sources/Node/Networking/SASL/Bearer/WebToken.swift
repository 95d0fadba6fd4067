import Core

/// A parsed but unverified JSON Web Token (RFC 7515, RFC 7519).
struct WebToken {
    /// The maximum size of a token.
    static let bytesMax = 64 * 1024

    var algorithm: String
    /// The id of the key that signed the token; nil if it is not specified.
    var keyID: String?
    var claims: JSONValue
    var signature: [UInt8]
    /// The signed bytes: the first two parts of the token.
    var message: [UInt8]

    init?(_ text: ArraySlice<UInt8>) {
        guard text.count <= Self.bytesMax else { return nil }
        let parts = text.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        guard parts.count == 3, let first = Base64.decode(url: parts[0]), let header = JSONValue(first),
            let second = Base64.decode(url: parts[1]), let claims = JSONValue(second), case .object = claims,
            let signature = Base64.decode(url: parts[2]), let algorithm = header["alg"]?.string,
            // This header lists extensions that must be supported. None are.
            header["crit"] == nil
        else { return nil }
        self.algorithm = algorithm
        self.keyID = header["kid"]?.string
        self.claims = claims
        self.signature = signature
        self.message = Array(text[..<parts[1].endIndex])
    }
}
