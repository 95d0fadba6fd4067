import Core

/// Why there are no credentials. It never contains a secret.
package struct CredentialError: Error, Equatable, Sendable {
    package var reason: String

    package init(_ reason: String) { self.reason = reason }
}

/// Finds credentials where AWS's libraries do: config, environment, web identity, profile, container, instance.
///
/// The first source that is set up decides. If it fails, later ones are not asked, because they are another identity.
package struct CredentialChain: Sendable {
    /// Sends a request and waits for its outcome.
    package typealias Fetch = @Sendable (WebRequest) -> Result<WebResponse, TransferError>

    private static let tokenBytesMax = 64 << 10
    /// The agents of ECS and EKS, which may be asked without TLS.
    private static let containerHosts = ["169.254.170.2", "169.254.170.23", "[fd00:ec2::23]"]

    private let configured: Credentials?
    private let environment: [String: String]
    /// The default URL of STS.
    private let tokenService: String
    private let fetch: Fetch

    /// - Parameter environment: without empty values.
    package init(configured: Credentials?, environment: [String: String], tokenService: String, fetch: @escaping Fetch)
    {
        self.configured = configured
        self.environment = environment
        self.tokenService = tokenService
        self.fetch = fetch
    }

    /// Blocks on files and on the network.
    package func resolve() throws(CredentialError) -> Credentials {
        var found = self.configured
        if found == nil { found = try self.ofEnvironment() }
        if found == nil { found = try self.ofWebIdentity() }
        if found == nil { found = try self.ofProfile() }
        if found == nil { found = try self.ofContainer() }
        if found == nil { found = try self.ofInstance() }
        guard var found else { throw CredentialError("no credentials are configured") }
        // A variable that was filled from a file often ends with a line break.
        (found.keyID, found.secret, found.token) = (found.keyID.trimmed, found.secret.trimmed, found.token?.trimmed)
        guard found.keyID.isVisibleASCII, found.token?.isVisibleASCII ?? true,
            !found.keyID.hasPrefix("\""), !found.keyID.hasPrefix("'")
        else {
            throw CredentialError(
                "the access key or token from \(found.source) has quotes, a comment, spaces or characters that are not ASCII"
            )
        }
        return found
    }

    private func ofEnvironment() throws(CredentialError) -> Credentials? {
        try Self.entries(in: "the environment") { self.environment[$0] }
    }

    /// The environment and profiles have the same names, apart from their case. Nil without an access key.
    private static func entries(in source: String, value: (String) -> String?) throws(CredentialError) -> Credentials? {
        guard let keyID = value("AWS_ACCESS_KEY_ID") else { return nil }
        guard let secret = value("AWS_SECRET_ACCESS_KEY") else {
            throw CredentialError("\(source) has AWS_ACCESS_KEY_ID, but no AWS_SECRET_ACCESS_KEY")
        }
        var found = Credentials(keyID: keyID, secret: secret, token: value("AWS_SESSION_TOKEN"))
        found.source = source
        return found
    }

    private func ofWebIdentity() throws(CredentialError) -> Credentials? {
        guard let path = self.environment["AWS_WEB_IDENTITY_TOKEN_FILE"], let role = self.environment["AWS_ROLE_ARN"]
        else { return nil }
        let url = self.environment["AWS_ENDPOINT_URL_STS"] ?? self.environment["AWS_ENDPOINT_URL"] ?? self.tokenService
        guard let address = WebAddress(url) else { throw CredentialError("the endpoint of STS is not a valid URL") }
        let form = RequestSigner.query([
            "Action": "AssumeRoleWithWebIdentity", "Version": "2011-06-15", "RoleArn": role,
            "RoleSessionName": self.environment["AWS_ROLE_SESSION_NAME"] ?? "apus",
            "WebIdentityToken": try Self.token(in: path),
        ])
        var request = WebRequest("POST", url: url)
        request.headers = ["content-type": "application/x-www-form-urlencoded"]
        request.body = [ByteSlice(Array(form.utf8))]
        request.proxy = WebProxy(for: address, environment: self.environment)
        let document = XMLText(try self.response(to: request, from: "STS", timeout: .seconds(10)))
        return try Self.temporary(from: "STS", token: "SessionToken") { document[$0] }
    }

    private func ofProfile() throws(CredentialError) -> Credentials? {
        let profile = try Profile(environment: self.environment)
        if let key = ["role_arn", "credential_process", "sso_session", "sso_start_url"].first(where: {
            profile[$0] != nil
        }) {
            throw CredentialError("the profile \(profile.name) uses \(key), which is not supported")
        }
        let source = "the profile \(profile.name)"
        let found = try Self.entries(in: source) { profile[$0.lowercased()] }
        guard found == nil, self.environment["AWS_PROFILE"] != nil else { return found }
        throw CredentialError(
            profile.exists ? "\(source) has no access key" : "\(source) of AWS_PROFILE does not exist")
    }

    private func ofContainer() throws(CredentialError) -> Credentials? {
        let relative = self.environment["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"]
        guard
            let url = relative.map({ "http://\(Self.containerHosts[0])\($0)" })
                ?? self.environment["AWS_CONTAINER_CREDENTIALS_FULL_URI"]
        else { return nil }
        guard let address = WebAddress(url),
            address.isSecure || address.isLoopback || Self.containerHosts.contains(address.host)
        else {
            throw CredentialError(
                "the URL of the container's credentials must use HTTPS, or name this machine or its agent")
        }
        var token = self.environment["AWS_CONTAINER_AUTHORIZATION_TOKEN"]
        if let path = self.environment["AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"] { token = try Self.token(in: path) }
        guard token?.filter({ $0 != " " }).isVisibleASCII ?? true else {
            throw CredentialError("the container's authorization token contains control characters")
        }
        var request = WebRequest(url: url)
        request.headers["authorization"] = token
        return try self.temporary(request, from: "the container's agent")
    }

    /// Version 2 of the instance metadata service, which needs a session.
    private func ofInstance() throws(CredentialError) -> Credentials? {
        guard self.environment["AWS_EC2_METADATA_DISABLED"]?.lowercased() != "true" else { return nil }
        let source = "the instance metadata service"
        guard
            let address = WebAddress(self.environment["AWS_EC2_METADATA_SERVICE_ENDPOINT"] ?? "http://169.254.169.254")
        else { throw CredentialError("AWS_EC2_METADATA_SERVICE_ENDPOINT is not a valid URL") }
        var session = WebRequest("PUT", url: "\(address.origin)/latest/api/token")
        session.headers = ["x-aws-ec2-metadata-token-ttl-seconds": "60"]
        session.body = []
        let token = try self.response(to: session, from: source).text.trimmed
        guard token.isVisibleASCII else { throw CredentialError("\(source) has sent an invalid token") }
        var request = WebRequest(url: "\(address.origin)/latest/meta-data/iam/security-credentials/")
        request.headers = ["x-aws-ec2-metadata-token": token]
        let role = try self.response(to: request, from: source).text.trimmed
        request.url += role.percentEncoded(keeping: .unreservedPunctuation)
        return try self.temporary(request, from: source)
    }

    private func temporary(_ request: WebRequest, from source: String) throws(CredentialError) -> Credentials {
        let document = JSONValue(try self.response(to: request, from: source).body.array)
        return try Self.temporary(from: source, token: "Token") { document?[$0]?.string }
    }

    private static func temporary(
        from source: String, token: String, field: (String) -> String?
    ) throws(CredentialError) -> Credentials {
        guard let keyID = field("AccessKeyId"), let secret = field("SecretAccessKey") else {
            throw CredentialError("the response of \(source) has no credentials")
        }
        let expiry = field("Expiration").flatMap(InternetTime.timestamp(ofISO8601:))
        var found = Credentials(keyID: keyID, secret: secret, token: field(token), expiry: expiry)
        found.source = source
        return found
    }

    private func response(
        to request: WebRequest, from source: String, timeout: Interval = .seconds(2)
    ) throws(CredentialError) -> WebResponse {
        var request = request
        request.timeout = timeout
        request.authorities = self.environment["AWS_CA_BUNDLE"].map { .file($0) } ?? .system
        switch self.fetch(request) {
        case .success(let response) where response.status == 200: return response
        case .success(let response):
            let code = XMLText(response).errorCode.map { " \($0)" } ?? ""
            throw CredentialError("\(source) has responded with \(response.status)\(code)")
        case .failure(let error): throw CredentialError("\(source) cannot be reached: \(error.reasonWithRemedy)")
        }
    }

    /// It is read every time, because the platform replaces it.
    private static func token(in path: String) throws(CredentialError) -> String {
        do throws(SystemError) {
            return String(decoding: try InputFile.contents(of: path, bytesMax: Self.tokenBytesMax), as: UTF8.self)
                .trimmed
        } catch {
            throw CredentialError("\(error)")
        }
    }
}
