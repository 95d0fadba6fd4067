package import Core

/// What an operator has configured. What is nil comes from the environment, as in AWS's libraries.
package struct S3Settings: Sendable {
    package var bucket: String
    /// Empty, or valid as the beginning of a key and with a slash at its end.
    package var prefix: String
    package var endpoint: String?
    package var region: String?
    /// Whether the bucket is in the host name and not in the path.
    package var isInHostName: Bool?
    package var credentials: Credentials?
    package var authoritiesPath: String?

    package init(bucket: String, prefix: String) {
        self.bucket = bucket
        self.prefix = prefix
    }
}

/// Why a store cannot be opened.
package struct S3SettingsError: Error, Equatable, Sendable, CustomStringConvertible {
    package let description: String
}

/// A request to a bucket before it is signed.
package struct S3Request: Sendable {
    package var method: String
    /// A valid key with the prefix of the store; empty for the bucket itself.
    package var key: String
    package var query: [String: String] = [:]
    package var headers: [String: String] = [:]
    package var body: [ByteSlice]?
    /// Enough for a page of 1,000 long keys, and for any error.
    package var responseBytesMax = 8 << 20
    /// False if the caller has a faster way than to wait.
    var isRepeatedIfThrottled = true

    package init(_ method: String, key: String = "") {
        self.method = method
        self.key = key
    }
}

/// Where a bucket is, and how its requests are addressed.
package struct S3Bucket: Sendable {
    let prefix: String
    let region: String
    /// The URL of the region's STS.
    let tokenService: String
    /// The URL of AWS Glue; it may be invalid.
    let glueService: String
    let address: WebAddress
    /// The URL of the server, without the bucket.
    private let endpoint: String
    /// The path of the bucket: empty or `/bucket`.
    private let path: String
    private let proxy: WebProxy
    private let authorities: WebRequest.Authorities

    /// - Parameter environment: without empty values.
    package init(_ settings: S3Settings, environment: [String: String]) throws(S3SettingsError) {
        self.prefix = settings.prefix
        let endpoint = settings.endpoint ?? environment["AWS_ENDPOINT_URL_S3"] ?? environment["AWS_ENDPOINT_URL"]
        // R2 rejects the names of Amazon's regions, which the environment may have for other services.
        let isR2 = endpoint.flatMap { WebAddress($0) }?.host.hasSuffix(".r2.cloudflarestorage.com") == true
        self.region = isR2 ? settings.region ?? "auto" : try Self.region(settings, environment: environment)
        let domain = self.region.hasPrefix("cn-") ? "amazonaws.com.cn" : "amazonaws.com"
        self.tokenService = "https://sts.\(self.region).\(domain)/"
        let regionalGlue = "https://glue.\(self.region).\(domain)"
        self.glueService = environment["AWS_ENDPOINT_URL_GLUE"] ?? environment["AWS_ENDPOINT_URL"] ?? regionalGlue
        let url = endpoint ?? "https://s3.\(self.region).\(domain)"
        guard url.isVisibleASCII, var address = WebAddress(url), address.isOnlyOrigin else {
            throw S3SettingsError(description: "the endpoint must be http://host:port or https://host:port")
        }
        self.endpoint = address.origin
        // A certificate for `*.s3.amazonaws.com` does not cover a name with dots.
        let isHostName = !settings.bucket.contains { $0 == "." || $0 == "_" || $0.isUppercase }
        let prefersHost = [".\(domain)", ".aliyuncs.com"].contains(where: address.host.hasSuffix)
        let isInHostName = settings.isInHostName ?? (prefersHost && isHostName)
        if isInHostName { address.host = "\(settings.bucket).\(address.host)" }
        self.address = address
        self.path = isInHostName ? "" : "/\(settings.bucket)"
        self.proxy = WebProxy(for: address, environment: environment)
        self.authorities = (settings.authoritiesPath ?? environment["AWS_CA_BUNDLE"]).map { .file($0) } ?? .system
    }

    private static func region(_ settings: S3Settings, environment: [String: String]) throws(S3SettingsError) -> String
    {
        var region = settings.region ?? environment["AWS_REGION"] ?? environment["AWS_DEFAULT_REGION"]
        do throws(CredentialError) {
            if region == nil { region = try Profile(environment: environment)["region"] }
        } catch {
            throw S3SettingsError(description: error.reason)
        }
        guard let region else { return "us-east-1" }
        guard Self.isRegion(region) else {
            throw S3SettingsError(
                description:
                    "the region of AWS_REGION, AWS_DEFAULT_REGION or the AWS profile is not a name such as eu-west-1")
        }
        return region
    }

    static func isRegion(_ text: String) -> Bool {
        text.utf8.count <= 64
            && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-" || $0 == "_") }
    }

    /// A request for credentials, with the authorities of the bucket if it goes to the same server, as with MinIO.
    package func trustingEndpoint(_ request: WebRequest) -> WebRequest {
        var request = request
        if WebAddress(request.url)?.origin == self.endpoint { request.authorities = self.authorities }
        return request
    }

    /// The request with a checksum of its body and a signature.
    package func signed(_ request: S3Request, with credentials: Credentials, at time: Timestamp) -> WebRequest {
        var headers = request.headers
        headers["host"] = self.address.authority
        // Object Lock and DeleteObjects need a checksum. MD5 is the only one that every server knows.
        headers["content-md5"] = request.body.flatMap { Digest.md5($0)?.base64 }
        // With TLS the MD5 protects a body, and without TLS the signature must.
        let hash = self.address.isSecure && headers["content-md5"] != nil ? nil : Digest.sha256(request.body ?? [])
        headers["x-amz-content-sha256"] = hash?.hexadecimal ?? "UNSIGNED-PAYLOAD"
        if request.body != nil, headers["content-md5"] == nil {
            headers["x-amz-sdk-checksum-algorithm"] = "SHA256"
            headers["x-amz-checksum-sha256"] = hash?.base64
        }
        let path = request.key.isEmpty && !self.path.isEmpty ? self.path : "\(self.path)/\(request.key)"
        let query = RequestSigner.query(request.query)
        var result = WebRequest(request.method, url: self.address.origin + path + (query.isEmpty ? "" : "?\(query)"))
        result.headers = RequestSigner(credentials: credentials, region: self.region)
            .sign(method: request.method, path: path, query: query, headers: headers, at: time)
        result.body = request.body
        result.responseBytesMax = request.responseBytesMax
        result.proxy = self.proxy
        result.authorities = self.authorities
        return result
    }
}
