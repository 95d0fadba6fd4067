import Core
import Networking
import System

/// A valid request below `/apus/v1/login/`.
enum SignOnCall: Sendable {
    case describe
    case redeemCode(String, verifier: String, nonce: String, redirectURL: String)
    case beginDeviceLogin
    case redeemDeviceCode(String, SignOnKey)
    case renew(SignOnGrant, SignOnKey)
    case revoke(SignOnGrant)

    enum Path: String, Sendable {
        case oidc = "/apus/v1/login/oidc"
        case device = "/apus/v1/login/device"
        case token = "/apus/v1/login/token"
        case revocation = "/apus/v1/login/revocation"
    }

    enum Outcome: Sendable {
        case respond(JSONValue)
        case beginSession(SignOnGrant)
        /// The response has a token for this user.
        case issue(JSONValue, to: SignOnGrant)
        case fail(SignOnError)
    }

    /// - Parameter body: nil for GET.
    static func parse(_ path: Path, body: JSONValue?, _ settings: SignOnSettings) throws(Refusal) -> SignOnCall {
        if path == .oidc {
            if settings.redirectURLs.isEmpty {
                throw Refusal(404, "Single sign-on is off for the console. Set apus.oidc.redirect.urls.")
            }
            if body == nil { return .describe }
            let url = try Self.text("redirect_url", in: body)
            guard settings.redirectURLs.contains(url) else {
                throw Refusal(400, "redirect_url must be one of apus.oidc.redirect.urls.")
            }
            return .redeemCode(
                try Self.text("code", in: body), verifier: try Self.text("verifier", in: body),
                nonce: try Self.text("nonce", in: body), redirectURL: url)
        }
        guard let key = settings.key else {
            throw Refusal(404, "Single sign-on is off for the command line. Set apus.oidc.signing.key on all brokers.")
        }
        if path == .device { return .beginDeviceLogin }
        if path == .token, body?["renewal"]?.string == nil {
            return .redeemDeviceCode(try Self.text("device_code", in: body), key)
        }
        guard let grant = SignOnGrant(renewal: try Self.text("renewal", in: body), key: key) else {
            throw Refusal(401, "The login is from another cluster, or apus.oidc.signing.key has changed. Log in again.")
        }
        return path == .token ? .renew(grant, key) : .revoke(grant)
    }

    /// Blocks on the provider.
    func perform(at provider: IdentityProvider, clock: NodeClock) -> Outcome {
        let settings = provider.settings
        do throws(SignOnError) {
            switch self {
            case .describe:
                let url = try provider.authorizationURL()
                return .respond(
                    .object([
                        "issuer": .string(settings.rules.issuer), "authorization_url": .string(url),
                        "redirect_urls": JSONValue(texts: settings.redirectURLs),
                    ]))
            case .redeemCode(let code, let verifier, let nonce, let url):
                return .beginSession(
                    try provider.redeem(code: code, verifier: verifier, nonce: nonce, redirectURL: url))
            case .beginDeviceLogin:
                return .respond(try provider.beginDeviceLogin())
            case .redeemDeviceCode(let code, let key):
                let grant = try provider.redeem(deviceCode: code)
                return Self.token(for: grant, key, lifetime: settings.refreshInterval, now: clock.wall)
            case .renew(let old, let key):
                let (grant, failure) = provider.renew(old)
                let now = clock.wall
                guard let failure, !grant.lasts(after: failure, now: now) else {
                    return Self.token(for: grant, key, lifetime: settings.refreshInterval, now: now)
                }
                guard failure.code != .refused, grant != old, let renewal = grant.renewal(signedWith: key) else {
                    return .fail(failure)
                }
                // The provider replaced the refresh token before it failed, so the next attempt needs the new one.
                return .respond(.object(["status": .string("pending"), "renewal": .string(renewal)]))
            case .revoke(let grant):
                let isRevoked = try provider.revoke(grant)
                return .respond(.object(["revoked": .boolean(isRevoked)]))
            }
        } catch {
            return .fail(error)
        }
    }

    private static func token(for grant: SignOnGrant, _ key: SignOnKey, lifetime: Interval, now: Timestamp) -> Outcome {
        guard now < grant.expiry else { return .fail(SignOnError(.refused, "The login has expired. Log in again.")) }
        let rest: Int64 = min(grant.expiry.rawValue - now.rawValue, lifetime.milliseconds)
        guard let token = key.token(user: grant.user, groups: grant.groups, expiry: Timestamp(now.rawValue + rest)),
            let renewal = grant.renewal(signedWith: key)
        else {
            return .fail(
                SignOnError(.refused, "The user's groups do not fit into a token. Let the provider send fewer."))
        }
        let response = JSONValue.object([
            "status": .string("done"), "token": .string(token), "expires_in_ms": .integer(rest),
            "renewal": .string(renewal), "principal": .string("User:\(grant.user)"),
            "groups": JSONValue(texts: grant.groups),
        ])
        return .issue(response, to: grant)
    }

    private static func text(_ name: String, in body: JSONValue?) throws(Refusal) -> String {
        guard let text = body?[name]?.string, !text.isEmpty else {
            throw Refusal(400, "The body must be a JSON object with a text in \(name).")
        }
        return text
    }
}

extension JSONValue {
    init(texts: [String]) { self = .array(texts.map { JSONValue.string($0) }) }
}
