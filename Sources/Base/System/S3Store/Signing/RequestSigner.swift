package import Core

/// An access key.
package struct Credentials: Equatable, Sendable {
    package var keyID: String
    package var secret: String
    /// Only temporary credentials have a token and an expiry.
    package var token: String?
    package var expiry: Timestamp?
    /// Where they come from, for errors.
    package var source = "apus.cloud.s3.access.key.id and its secret"

    package init(keyID: String, secret: String, token: String? = nil, expiry: Timestamp? = nil) {
        self.keyID = keyID
        self.secret = secret
        self.token = token
        self.expiry = expiry
    }
}

/// Signs requests with AWS Signature Version 4. That of libcurl 7.88 is wrong for many requests to S3.
package struct RequestSigner: Sendable {
    private let credentials: Credentials
    private let region: String
    private let service: String

    package init(credentials: Credentials, region: String, service: String = "s3") {
        self.credentials = credentials
        self.region = region
        self.service = service
    }

    /// The query as it is both sent and signed.
    package static func query(_ parameters: [String: String]) -> String {
        func encoded(_ text: String) -> String { text.percentEncoded(keeping: .unreservedPunctuation) }
        return parameters.sorted { $0.key < $1.key }.map { "\(encoded($0))=\(encoded($1))" }.joined(separator: "&")
    }

    /// The headers with date, token and signature. All of them are signed.
    ///
    /// - Parameter headers: they include `host` and `x-amz-content-sha256`.
    package func sign(
        method: String, path: String, query: String, headers: [String: String], at time: Timestamp
    ) -> [String: String] {
        let date = UTCTime(time).wholeSeconds.filter { $0 != "-" && $0 != ":" }
        var headers = headers
        headers["x-amz-date"] = date
        headers["x-amz-security-token"] = self.credentials.token
        let sorted = headers.sorted { $0.key < $1.key }
        let names = sorted.map(\.key).joined(separator: ";")
        let canonical = [
            method, path, query, sorted.map { "\($0):\($1)\n" }.joined(), names, headers["x-amz-content-sha256"] ?? "",
        ]
        let hash = Digest.sha256([ByteSlice(Array(canonical.joined(separator: "\n").utf8))])?.hexadecimal ?? ""
        let scopeParts = [String(date.prefix(8)), self.region, self.service, "aws4_request"]
        let scope = scopeParts.joined(separator: "/")
        let key = scopeParts.reduce(Array("AWS4\(self.credentials.secret)".utf8)) { Digest.hmac(key: $0, $1).bytes }
        let signature = Digest.hmac(key: key, "AWS4-HMAC-SHA256\n\(date)\n\(scope)\n\(hash)").hexadecimal
        headers["authorization"] =
            "AWS4-HMAC-SHA256 Credential=\(self.credentials.keyID)/\(scope), SignedHeaders=\(names), "
            + "Signature=\(signature)"
        return headers
    }
}
