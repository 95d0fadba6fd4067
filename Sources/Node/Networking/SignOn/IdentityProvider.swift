package import Core
import Synchronization
package import System
import Wire

/// Sends the requests of OpenID Connect. Thread-safe. Every method blocks on the network, so do not call one on a loop.
package final class IdentityProvider: Sendable {
    package let settings: SignOnSettings
    private let clock: NodeClock
    private let known = Mutex<Discovery?>(nil)

    /// The provider's description of itself (OpenID Connect Discovery 1.0), and its keys.
    private struct Discovery: Sendable {
        let document: JSONValue
        let keys: VerificationKeySet
        let time: Instant
    }

    /// For each request.
    private static let timeout = Interval.seconds(10)
    /// Begins a device code of the form `apus-pkce.VERIFIER.CODE`, which any broker can redeem.
    private static let proofMark = "apus-pkce"

    package init(_ settings: SignOnSettings, clock: NodeClock) {
        self.settings = settings
        self.clock = clock
    }

    // MARK: Browsers

    /// Where a browser logs in. It adds `redirect_uri`, `state`, `nonce` and `code_challenge`.
    package func authorizationURL() throws(SignOnError) -> String {
        // A browser must not be sent to a provider that is down.
        let document = try self.discover(ageMax: .zero).document
        let url = try self.url("authorization_endpoint", in: document)
        let query = Self.encoded([
            "response_type": "code", "client_id": self.settings.rules.clientID, "scope": self.settings.scope,
            "code_challenge_method": "S256",
        ])
        return url.utf8.contains(UInt8(ascii: "?")) ? "\(url)&\(query)" : "\(url)?\(query)"
    }

    /// The user who got an authorization code (RFC 6749, section 4.1.3; RFC 7636).
    package func redeem(
        code: String, verifier: String, nonce: String, redirectURL: String
    ) throws(SignOnError) -> SignOnGrant {
        let form = [
            "grant_type": "authorization_code", "code": code, "code_verifier": verifier, "redirect_uri": redirectURL,
        ]
        return try self.redeem(form, nonce: nonce)
    }

    // MARK: Devices

    /// The checked members of a device authorization response (RFC 8628, section 3.2).
    package func beginDeviceLogin() throws(SignOnError) -> JSONValue {
        let (response, prefix) = try self.authorizeDevice()
        guard let deviceCode = response["device_code"]?.string, let userCode = response["user_code"]?.string else {
            throw SignOnError(.unavailable, "The identity provider has sent no device code. Enable its device flow.")
        }
        // Google uses the name from a draft of the RFC.
        let isDraft = response["verification_uri"]?.string == nil && response["verification_url"] != nil
        let page = try self.url(isDraft ? "verification_url" : "verification_uri", in: response)
        var complete = JSONValue.null
        if response["verification_uri_complete"]?.string?.isEmpty == false {
            complete = .string(try self.url("verification_uri_complete", in: response))
        }
        func seconds(_ name: String, or usual: Int64) -> JSONValue {
            let text: String = response[name]?.string ?? ""
            let count: Int64 = response[name]?.integer ?? Int64(text) ?? usual
            return JSONValue.integer(min(max(count, 1), 3600))
        }
        let code: String = prefix + deviceCode
        return JSONValue.object([
            "device_code": .string(code), "user_code": .string(userCode), "verification_uri": .string(page),
            "verification_uri_complete": complete, "expires_in": seconds("expires_in", or: 600),
            "interval": seconds("interval", or: 5),
        ])
    }

    /// The provider's response, and the text to put before its device code.
    private func authorizeDevice() throws(SignOnError) -> (response: JSONValue, prefix: String) {
        var form = ["client_id": self.settings.rules.clientID, "scope": self.settings.scope]
        do throws(SignOnError) {
            let response = try self.post(form, to: "device_authorization_endpoint")
            return (response, "")
        } catch {
            guard error.code == .refused else { throw error }
        }
        // RFC 8628 has no PKCE, but Keycloak demands it here too if the client must use it in browsers.
        let key = ProofKey()
        form["code_challenge"] = key.challenge
        form["code_challenge_method"] = "S256"
        let proven = try self.post(form, to: "device_authorization_endpoint")
        return (proven, "\(Self.proofMark).\(key.verifier).")
    }

    /// The user who approved a device. Throws `pending` or `slowDown` until then.
    package func redeem(deviceCode: String) throws(SignOnError) -> SignOnGrant {
        var form = ["grant_type": "urn:ietf:params:oauth:grant-type:device_code", "device_code": deviceCode]
        let parts: [Substring] = deviceCode.split(separator: ".", maxSplits: 2, omittingEmptySubsequences: false)
        if parts.count == 3, String(parts[0]) == Self.proofMark {
            form["code_verifier"] = String(parts[1])
            form["device_code"] = String(parts[2])
        }
        return try self.redeem(form, nonce: nil)
    }

    // MARK: Existing logins

    /// Asks for the user's current groups. Keep the returned grant also after a failure, because the provider may have
    /// replaced its refresh token.
    package func renew(_ old: SignOnGrant) -> (grant: SignOnGrant, failure: SignOnError?) {
        guard let token = old.refreshToken else { return (old, nil) }
        var grant = old
        do throws(SignOnError) {
            let response = try self.post(["grant_type": "refresh_token", "refresh_token": token], to: "token_endpoint")
            grant.refreshToken = response["refresh_token"]?.string ?? token
            let (claims, profile) = try self.identity(in: response)
            grant = try self.settings.rules.renewed(
                grant, claims: claims, profile: profile, lifetime: response["expires_in"], now: self.clock.wall)
            return (grant, nil)
        } catch {
            return (grant, error)
        }
    }

    /// Revokes the refresh token (RFC 7009). Returns false if there is none, or if the provider does not offer that.
    package func revoke(_ grant: SignOnGrant) throws(SignOnError) -> Bool {
        guard let token = grant.refreshToken else { return false }
        let document = try self.discover().document
        guard document["revocation_endpoint"]?.string != nil else { return false }
        _ = try self.post(["token": token, "token_type_hint": "refresh_token"], to: "revocation_endpoint")
        return true
    }

    // MARK: Tokens

    private func redeem(_ form: [String: String], nonce: String?) throws(SignOnError) -> SignOnGrant {
        let response = try self.post(form, to: "token_endpoint")
        let (claims, profile) = try self.identity(in: response)
        guard let claims else { throw SignOnRules.invalid("is missing. Allow the scope openid for this client") }
        var grant = try self.settings.rules.grant(claims, profile: profile, nonce: nonce, now: self.clock.wall)
        grant.refreshToken = response["refresh_token"]?.string
        return grant
    }

    /// The claims of the ID token in a token response, and the userinfo if they do not suffice.
    private func identity(in response: JSONValue) throws(SignOnError) -> (claims: JSONValue?, profile: JSONValue?) {
        guard let access = response["access_token"]?.string, access.isVisibleASCII else {
            throw SignOnError(.unavailable, "The identity provider has sent no valid access token. Try again later.")
        }
        var claims: JSONValue?
        if let token = response["id_token"]?.string {
            claims = try self.discover().keys.claims(of: token)
            // The provider may have a new key.
            if claims == nil { claims = try self.discover(ageMax: .zero).keys.claims(of: token) }
            if claims == nil {
                throw SignOnRules.invalid("lacks the signature of a published key. Let it sign with RS256 or ES256")
            }
        }
        guard try self.settings.rules.needsProfile(besides: claims) else { return (claims, nil) }
        let document = try self.discover().document
        guard document["userinfo_endpoint"]?.string != nil else { return (claims, nil) }
        var request = WebRequest(url: try self.url("userinfo_endpoint", in: document))
        request.headers["authorization"] = "Bearer \(access)"
        let profile = try self.read(request, "userinfo", remedy: "Put the user and the groups into the ID token")
        return (claims, profile)
    }

    // MARK: Requests

    private func discover(ageMax: Interval = .seconds(300)) throws(SignOnError) -> Discovery {
        let now = self.clock.monotonic
        if let known = self.known.withLock({ $0 }), ageMax > .zero, now < known.time + ageMax { return known }
        let issuer = self.settings.rules.issuer
        let root = issuer.hasSuffix("/") ? issuer : "\(issuer)/"
        let remedy = "Check apus.oidc.issuer"
        let document = try self.read(
            WebRequest(url: "\(root).well-known/openid-configuration"), "discovery document", remedy: remedy)
        guard SignOnRules.matches(document["issuer"], issuer) else {
            let other: String = document["issuer"]?.string ?? ""
            throw SignOnError(
                .unavailable, "The identity provider calls itself '\(other.excerpt.inOneLine)'. \(remedy).")
        }
        let request = WebRequest(url: try self.url("jwks_uri", in: document))
        let published = try self.read(request, "key set", remedy: "Try again later")
        guard let keys = VerificationKeySet(Array(published.text.utf8)) else {
            throw SignOnError(.unavailable, "The identity provider publishes no keys. Give it an RSA or EC key.")
        }
        let discovery = Discovery(document: document, keys: keys, time: now)
        self.known.withLock { $0 = discovery }
        return discovery
    }

    /// A URL that the provider names. Only a provider on this machine may do without TLS.
    private func url(_ name: String, in document: JSONValue) throws(SignOnError) -> String {
        let isLocal = WebAddress(self.settings.rules.issuer)?.isLoopback == true
        guard let url = document[name]?.string, url.isVisibleASCII, let address = WebAddress(url),
            address.isSecure || (isLocal && address.isLoopback)
        else { throw SignOnError(.unavailable, "The identity provider names no \(name) with https. Enable it there.") }
        return url
    }

    private func read(_ request: WebRequest, _ what: String, remedy: String) throws(SignOnError) -> JSONValue {
        let response = try self.send(request)
        if response.status == 200, let document = JSONValue(response.body.array) { return document }
        let problem = response.status == 200 ? "is not JSON" : "has the status \(response.status)"
        throw SignOnError(.unavailable, "The identity provider's \(what) \(problem). \(remedy), or use a password.")
    }

    /// Sends a form with the client's credentials (RFC 6749, section 2.3.1). Returns null for a success without JSON.
    private func post(_ form: [String: String], to endpoint: String) throws(SignOnError) -> JSONValue {
        let document = try self.discover().document
        var request = WebRequest("POST", url: try self.url(endpoint, in: document))
        var form = form
        let methods: [String] = document["token_endpoint_auth_methods_supported"]?.strings ?? []
        let takesHeader = methods.contains("client_secret_basic") || !methods.contains("client_secret_post")
        if let secret = self.settings.clientSecret, takesHeader {
            let login = "\(Self.escaped(self.settings.rules.clientID)):\(Self.escaped(secret))"
            request.headers["authorization"] = Base64.basicAuthorization(login)
        } else {
            form["client_id"] = self.settings.rules.clientID
            form["client_secret"] = self.settings.clientSecret
        }
        request.headers["content-type"] = "application/x-www-form-urlencoded"
        request.body = [ByteSlice(Array(Self.encoded(form).utf8))]
        let response = try self.send(request)
        let body = JSONValue(response.body.array)
        let code: String = body?["error"]?.string ?? ""
        if response.status == 200, code.isEmpty { return body ?? JSONValue.null }
        // Some providers send their errors with the status 200.
        let failure = SignOnRules.failure(status: response.status == 200 ? 400 : response.status, body: body)
        guard takesHeader, self.settings.clientSecret != nil, code == "invalid_client" || code == "unauthorized_client"
        else { throw failure }
        // Glewlwyd does not decode the header. A second attempt without escapes cannot save a renewal there.
        let advice = "Some providers need a client id and a secret of only letters and digits."
        throw SignOnError(failure.code, "\(failure.message) \(advice)")
    }

    private func send(_ request: WebRequest) throws(SignOnError) -> WebResponse {
        var request = request
        request.timeout = Self.timeout
        request.headers["accept"] = "application/json"
        if let address = WebAddress(request.url) { request.proxy = WebProxy(for: address) }
        if let path = self.settings.authoritiesFile { request.authorities = .file(path) }
        do throws(TransferError) {
            return try request.sendAndWait()
        } catch {
            let remedy = error.concernsAuthorities ? "; put its authority into apus.oidc.ca.file" : ""
            throw SignOnError(
                .unavailable, "The broker cannot reach the identity provider, and has logged why. Use a password.",
                cause: "cannot reach the identity provider: \(error.reason)\(remedy)")
        }
    }

    private static func encoded(_ form: [String: String]) -> String {
        let fields: [String] = form.map { "\($0.key)=\(Self.escaped($0.value))" }
        return fields.sorted().joined(separator: "&")
    }

    private static func escaped(_ text: String) -> String { text.percentEncoded(keeping: String.unreservedPunctuation) }
}
