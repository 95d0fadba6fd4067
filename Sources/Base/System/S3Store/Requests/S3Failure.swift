import Core

/// Why one attempt of a request has failed, and what may help.
struct S3Failure: Error {
    enum Kind: Equatable {
        case missing
        /// A pause may help.
        case temporary
        /// There are too many requests, perhaps only for this key.
        case throttled
        /// A retention rule of the bucket forbids to replace or delete the object.
        case locked
        /// Other credentials may help.
        case credentials
        /// The clocks differ; the server has this time.
        case clock(Timestamp)
        /// The server lacks the operation, or does not understand the request.
        case unsupported
        case refused
    }

    private static let temporaryCodes: Set = [
        "SlowDown", "InternalError", "RequestTimeout", "BadDigest", "IncompleteBody", "XAmzContentSHA256Mismatch",
        "OperationAborted", "ConditionalRequestConflict", "ServiceUnavailable", "ClientDisconnect",
        "ClientDisconnected", "RequestCanceled",
    ]
    /// Besides 5xx. MinIO and nginx send 499 for a request that was cut off, and Amazon's load balancers 460.
    private static let temporaryStatuses: Set = [307, 408, 409, 421, 423, 425, 460, 499]
    private static let credentialCodes: Set = [
        "ExpiredToken", "InvalidToken", "TokenRefreshRequired", "InvalidAccessKeyId", "InvalidClientTokenId",
        "SignatureDoesNotMatch", "SecurityTokenExpired", "InvalidSecurityToken", "InvalidTokenId", "InvalidSecurity",
    ]
    private static let clockCodes: Set = ["RequestTimeTooSkewed", "ExpiredRequest"]
    /// Those of Google, R2 and OSS. Amazon's Object Lock protects versions, and so refuses neither puts nor deletes.
    private static let lockCodes: Set = [
        "RetentionPolicyNotMet", "ObjectUnderActiveHold", "ObjectLockedByBucketPolicy", "FileImmutable",
    ]
    private static let lockRemedy = "remove the retention policy, lock or hold of the bucket"
    /// The refusals that their status does not explain.
    private static let remedies = [
        "NoSuchBucket": "create the bucket or correct apus.cloud.store",
        "InvalidBucketName": "create the bucket or correct apus.cloud.store",
        "SecondLevelDomainForbidden": "set apus.cloud.s3.addressing=host",
        "InvalidRegionName": "set apus.cloud.s3.region=auto",
        "InvalidObjectState": "restore the object, and give the bucket no lifecycle rule that archives objects",
        "MaxVersionsExceeded": "give the bucket a lifecycle rule that expires noncurrent versions",
    ]

    let kind: Kind
    let reason: String

    init(_ kind: Kind, _ reason: String) {
        self.kind = kind
        self.reason = reason
    }

    /// Classifies a response that is not a success.
    init(_ response: WebResponse, region: String) {
        let (status, code) = (response.status, XMLText(response).errorCode ?? "")
        let text = "the server has responded with \(status) \(code)".trimmed
        if status == 404, code == "NoSuchKey" {
            self.init(.missing, text)
        } else if Self.clockCodes.contains(code),
            let date = response.headers["date"].flatMap(UTCTime.init(httpDate:))?.timestamp
        {
            self.init(.clock(date), "\(text); set the clock of this machine")
        } else if status == 401 || Self.credentialCodes.contains(code) {
            self.init(.credentials, "\(text); check the credentials")
        } else if Self.lockCodes.contains(code) {
            self.init(.locked, "\(text); \(Self.lockRemedy)")
        } else if status == 429 {
            self.init(.throttled, text)
        } else if status == 507 || code.hasSuffix("QuotaExceeded") {
            self.init(.refused, "\(text); the store is full, so add space or raise its quota")
        } else if status == 501 || status == 405 || code == "NotImplemented" {
            self.init(.unsupported, text)
        } else if status >= 500 || status < 300 || Self.temporaryStatuses.contains(status)
            || Self.temporaryCodes.contains(code)
        {
            self.init(.temporary, text)
        } else if let other = response.headers["x-amz-bucket-region"], other != region, S3Bucket.isRegion(other) {
            self.init(.refused, "\(text); the bucket is in the region \(other), so set apus.cloud.s3.region to it")
        } else if let remedy = Self.remedies[code] {
            self.init(.refused, "\(text); \(remedy)")
        } else if status == 407 {
            self.init(.refused, "\(text); the proxy wants a user and a password, which belong in the URL in http_proxy")
        } else if status == 403 {
            self.init(.refused, "\(text); allow s3:GetObject, s3:PutObject, s3:DeleteObject and s3:ListBucket")
        } else {
            // Some servers without DeleteObjects respond to it with 400 or 404.
            self.init(.unsupported, "\(text); check apus.cloud.s3.endpoint and apus.cloud.s3.region")
        }
    }

    /// The error of one key in a response to DeleteObjects.
    static func notDeleted(code: String) -> S3Failure {
        let text = "the server has not deleted a key: \(code)"
        if Self.lockCodes.contains(code) { return S3Failure(.locked, "\(text); \(Self.lockRemedy)") }
        return code == "AccessDenied"
            ? S3Failure(.refused, "\(text); allow s3:DeleteObject") : S3Failure(.temporary, text)
    }

    /// A response that claims success, but is cut off or makes no sense.
    static func damaged(_ what: String) -> S3Failure { S3Failure(.temporary, "the server has sent \(what)") }

    func error(of operation: ObjectOperation, key: String) -> ObjectStoreError {
        switch self.kind {
        case .missing where operation == .get: .missing(key)
        // The server has taken the bucket for a key. To call such a listing empty would break the fence.
        case .missing:
            ObjectStoreError(
                .refused, key: key, "\(self.reason); check that apus.cloud.s3.endpoint does not include the bucket")
        case .temporary, .throttled: ObjectStoreError(.retriable, key: key, self.reason)
        case .credentials, .clock, .locked, .unsupported, .refused: ObjectStoreError(.refused, key: key, self.reason)
        }
    }
}
