package import Core

/// Decides what the responses of an identity provider mean.
///
/// Source: OpenID Connect Core 1.0, sections 3.1.3.7, 5.3.2 and 12.2.
package struct SignOnRules: Sendable {
    package let issuer: String
    let clientID: String
    private let userClaim: String
    private let groupsClaim: GroupsClaim?

    private static let clockSkewMs: Int64 = 60_000
    /// The limit of `sub`. Escaped, such a name still fits into the member of a role.
    private static let nameBytesMax = 255
    /// For a renewal that names no lifetime.
    private static let defaultLifetimeMs: Int64 = 3_600_000

    /// - Parameter groupsClaim: nil if users have no groups.
    package init(issuer: String, clientID: String, userClaim: String, groupsClaim: String?) {
        self.issuer = issuer
        self.clientID = clientID
        self.userClaim = userClaim
        self.groupsClaim = groupsClaim.map { GroupsClaim($0) }
    }

    /// Whether the userinfo endpoint must be asked for a claim.
    ///
    /// - Parameter claims: those of the ID token; nil for a renewal without one.
    package func needsProfile(besides claims: JSONValue?) throws(SignOnError) -> Bool {
        guard let claims else { return self.groupsClaim != nil }
        let groups = try self.groups(in: claims)
        return groups == nil || !self.namesUser(claims)
    }

    /// The user of an ID token whose signature is valid.
    ///
    /// - Parameters:
    ///   - profile: the response of the userinfo endpoint, if it was asked.
    ///   - nonce: nil for a device and for a renewal, which send none.
    package func grant(
        _ claims: JSONValue, profile: JSONValue?, nonce: String?, now: Timestamp
    ) throws(SignOnError) -> SignOnGrant {
        try self.checkParties(claims)
        if let nonce, !Self.matches(claims["nonce"], nonce) {
            throw Self.invalid("has the nonce of another login. Log in again")
        }
        guard let subject = claims["sub"]?.string, !subject.isEmpty, Self.milliseconds(claims["iat"]) != nil,
            let expiry = Self.milliseconds(claims["exp"])
        else { throw Self.invalid("lacks a valid sub, iat or exp. Check the provider") }
        guard now.rawValue < expiry, let start = Self.milliseconds(claims["nbf"] ?? JSONValue.integer(0)),
            start <= now.rawValue + Self.clockSkewMs
        else { throw Self.invalid("has expired or is not valid yet. Check the clocks of the broker and the provider") }
        try Self.check(profile, isOf: subject)
        var groups = try self.groups(in: claims)
        if groups == nil { groups = try self.groups(in: profile) }
        let user = try self.user(in: self.namesUser(claims) ? claims : profile ?? claims)
        return SignOnGrant(subject: subject, user: user, groups: groups ?? [], expiry: Timestamp(expiry))
    }

    /// A grant after the provider has accepted its refresh token.
    ///
    /// - Parameters:
    ///   - claims: those of the new ID token; nil if the provider has sent none.
    ///   - lifetime: `expires_in` of the response.
    package func renewed(
        _ old: SignOnGrant, claims: JSONValue?, profile: JSONValue?, lifetime: JSONValue?, now: Timestamp
    ) throws(SignOnError) -> SignOnGrant {
        var new = old
        if let claims {
            new = try self.grant(claims, profile: profile, nonce: nil, now: now)
            guard ExactText(new.subject) == ExactText(old.subject), new.user == old.user else {
                throw Self.invalid("names another user than before. Log in again")
            }
            new.refreshToken = old.refreshToken
        } else {
            try Self.check(profile, isOf: old.subject)
            new.expiry = Timestamp(now.rawValue + (Self.milliseconds(lifetime) ?? Self.defaultLifetimeMs))
        }
        var groups = try self.groups(in: claims)
        if groups == nil { groups = try self.groups(in: profile) }
        // Some providers omit an empty claim, and some have groups only in the first ID token. Keeping the old groups could
        // keep a right, and dropping them could lose a denial.
        if groups == nil, (claims ?? profile) == nil || !old.groups.isEmpty {
            throw SignOnError(
                .refused,
                "The identity provider no longer names the user's groups. Log in again. If this repeats, add the groups "
                    + "to its userinfo.")
        }
        new.groups = groups ?? []
        return new
    }

    /// The meaning of an error response to a form (RFC 6749, section 5.2; RFC 8628, section 3.5).
    package static func failure(status: Int, body: JSONValue?) -> SignOnError {
        let code: String = body?["error"]?.string ?? ""
        // The description may repeat a code or a token, so it is left out.
        let isWord = (1...40).contains(code.utf8.count) && code.allSatisfy { $0 == "_" || $0.isLowercase }
        let reason = isWord ? code : "status \(status)"
        let refusal = "The identity provider refuses the login (\(reason))."
        switch code {
        case "authorization_pending": return SignOnError(.pending, "The login is not approved yet.")
        case "slow_down": return SignOnError(.slowDown, "The login is not approved yet.")
        case "invalid_client", "unauthorized_client", "unsupported_grant_type", "invalid_scope":
            return SignOnError(
                .refused, "\(refusal) Compare apus.oidc.client.* and apus.oidc.scopes with what it allows this client.")
        case "server_error", "temporarily_unavailable": break
        default: if [400, 401, 403].contains(status) { return SignOnError(.refused, "\(refusal) Log in again.") }
        }
        return SignOnError(.unavailable, "The identity provider has failed (\(reason)). Try again, or use a password.")
    }

    private func checkParties(_ claims: JSONValue) throws(SignOnError) {
        guard Self.matches(claims["iss"], self.issuer) else {
            throw Self.invalid("has another issuer. Check apus.oidc.issuer")
        }
        let audiences: [String] = claims["aud"]?.strings ?? []
        let isOwn = claims["azp"] == nil ? audiences.count == 1 : Self.matches(claims["azp"], self.clientID)
        guard isOwn, audiences.contains(self.clientID) else {
            throw Self.invalid("is for another client. Check apus.oidc.client.id")
        }
    }

    private func namesUser(_ claims: JSONValue) -> Bool {
        claims[self.userClaim] != nil && (self.userClaim != "email" || claims["email_verified"] != nil)
    }

    private func user(in claims: JSONValue) throws(SignOnError) -> String {
        guard let name = claims[self.userClaim]?.string, (1...Self.nameBytesMax).contains(name.utf8.count) else {
            throw Self.invalid(
                "needs a text of 1 to \(Self.nameBytesMax) bytes in \(self.userClaim). "
                    + "Check apus.oidc.user.claim and apus.oidc.scopes")
        }
        // Some providers send the boolean as a string.
        let verified: JSONValue = claims["email_verified"] ?? JSONValue.null
        if self.userClaim == "email", verified != JSONValue.boolean(true), verified != JSONValue.string("true") {
            throw Self.invalid("has an email address that is not verified. Verify it at the provider")
        }
        return SignOnName.name(of: name)
    }

    /// Nil if the claim is configured and absent.
    private func groups(in claims: JSONValue?) throws(SignOnError) -> [String]? {
        guard let claim = self.groupsClaim else { return [] }
        guard let claims else { return nil }
        do throws(LoginFailure) {
            return try claim.groups(in: claims)
        } catch {
            throw SignOnError(.refused, "The user's groups cannot be used: \(error.description).")
        }
    }

    private static func check(_ profile: JSONValue?, isOf subject: String) throws(SignOnError) {
        guard let profile, !Self.matches(profile["sub"], subject) else { return }
        throw Self.invalid("and the userinfo name different users. Check the provider")
    }

    static func matches(_ value: JSONValue?, _ text: String) -> Bool {
        value?.string?.utf8.elementsEqual(text.utf8) == true
    }

    /// Converts seconds; nil if they are negative or beyond the year 5000.
    private static func milliseconds(_ value: JSONValue?) -> Int64? {
        guard let seconds = value?.number, seconds >= 0, seconds < 1e11 else { return nil }
        return Int64(seconds * 1000)
    }

    static func invalid(_ problem: String) -> SignOnError {
        SignOnError(.refused, "The identity provider's ID token \(problem).")
    }
}
