package import Configuration
package import Core
import Glibc
import System

/// The checked configs `apus.oidc.*`.
package struct SignOnSettings: Sendable {
    package let rules: SignOnRules
    /// The URLs of the console to which the provider may send a browser back.
    package let redirectURLs: [String]
    /// Nil if the command line cannot log in.
    package let key: SignOnKey?
    /// How often the provider must confirm a login.
    package let refreshInterval: Interval
    let clientSecret: String?
    /// The scopes, separated by spaces.
    let scope: String
    let authoritiesFile: String?

    /// Every user has a signed token, against which a short key could be guessed offline.
    private static let keyBytesMin = 32

    /// Nil without `apus.oidc.issuer`. Blocks on the disk, and sends no request.
    package static func read(_ configuration: BrokerConfiguration) throws(StartError) -> SignOnSettings? {
        let settings = configuration.settings
        func text(_ name: String) -> String? { settings.string(name).flatMap { $0.isEmpty ? nil : $0 } }
        let redirectURLs: [String] = settings.list("apus.oidc.redirect.urls")
        let secret = text("apus.oidc.signing.key")
        guard let issuer = text("apus.oidc.issuer") else {
            if text("apus.oidc.client.id") == nil, redirectURLs.isEmpty, secret == nil { return nil }
            throw Self.problem("issuer is missing: it is the URL of the identity provider")
        }
        guard let clientID = text("apus.oidc.client.id") else {
            throw Self.problem("client.id is missing: register Apus at the identity provider to get one")
        }
        guard let userClaim = text("apus.oidc.user.claim") else { throw Self.problem("user.claim is empty; use sub") }
        // The text of a variable is long enough for a key, and anyone can guess it.
        for name in ["signing.key", "client.secret"] {
            let value: String = text("apus.oidc.\(name)") ?? ""
            if let start = value.firstRange(of: "${"), value[start.upperBound...].contains(where: { $0 == "}" }) {
                throw Self.problem("\(name) has a variable that was not replaced; add its provider to config.providers")
            }
        }
        if let secret, secret.utf8.count < Self.keyBytesMin {
            throw Self.problem("signing.key needs \(Self.keyBytesMin) bytes; create one with 'openssl rand -hex 32'")
        }
        let scopes: [String] = ["openid"] + settings.list("apus.oidc.scopes").filter { $0 != "openid" }
        let result = SignOnSettings(
            rules: SignOnRules(
                issuer: issuer, clientID: clientID, userClaim: userClaim, groupsClaim: text("apus.oidc.groups.claim")),
            redirectURLs: redirectURLs, key: secret.map { SignOnKey(secret: $0, issuer: issuer) },
            refreshInterval: settings.interval("apus.oidc.refresh.interval.ms"),
            clientSecret: text("apus.oidc.client.secret"), scope: scopes.joined(separator: " "),
            authoritiesFile: text("apus.oidc.ca.file"))
        try result.check(listeners: configuration.management.listeners)
        return result
    }

    private func check(listeners: [ListenerEndpoint]) throws(StartError) {
        let form = "must begin with https://, or with http:// and a loopback address, and have no '?', '#' or '@'"
        guard Self.isPlainAndProtected(self.rules.issuer) else { throw Self.problem("issuer \(form)") }
        guard self.redirectURLs.allSatisfy(Self.isPlainAndProtected) else {
            throw Self.problem("redirect.urls \(form)")
        }
        if listeners.isEmpty { return }
        guard listeners.contains(where: { $0.securityProtocol.usesSASL }) else {
            throw Self.problem("issuer needs a listener with SASL in apus.management.listeners")
        }
        if self.redirectURLs.isEmpty, self.key == nil {
            throw Self.problem(
                "issuer needs apus.oidc.redirect.urls for the console, or apus.oidc.signing.key for 'apus login'")
        }
        if let path = self.authoritiesFile, access(path, R_OK) != 0 {
            throw Self.problem("ca.file: \(path) cannot be read; check the path and its permissions")
        }
    }

    private static func isPlainAndProtected(_ url: String) -> Bool {
        guard url.isVisibleASCII, let address = WebAddress(url), address.isSecure || address.isLoopback else {
            return false
        }
        return !url.utf8.contains { (byte: UInt8) -> Bool in "?#@".utf8.contains(byte) }
    }

    private static func problem(_ text: String) -> StartError { StartError(.listener, "apus.oidc.\(text)") }
}
