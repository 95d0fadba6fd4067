package import Core

/// The validation rules for OAUTHBEARER tokens, and the claim with the principal name.
package struct BearerRules: Sendable {
    package enum Signatures: Sendable {
        /// Tokens must be signed with one of these keys, which may change at runtime.
        case required(KeySource)
        /// Unsigned tokens are accepted. Only for tests, and only if configured explicitly.
        case none
        /// Only the tokens of `signOnKey` are accepted.
        case signOnOnly
    }

    package var signatures: Signatures
    /// The claim that contains the principal name.
    package var subjectClaim = "sub"
    package var scopeClaim = "scope"
    /// The scopes that a token must contain.
    package var requiredScope: [String] = []
    /// The required issuer; nil accepts any.
    package var issuer: String?
    /// The accepted audiences; empty accepts any.
    package var audiences: [String] = []
    /// The tolerance for clock differences to the issuer.
    package var clockSkew = Interval.seconds(30)
    /// Nil if users have no groups.
    package var groupsClaim: GroupsClaim?
    /// Why the cluster cannot enforce the ACLs of groups now; nil if it can.
    package var groupsRefusal: @Sendable () -> String? = { nil }
    /// `super.users`. They log in despite such a refusal, without groups, so that the nodes still reach each other.
    package var superUsers: Set<ExactText> = []
    /// The tokens that it has signed are accepted besides, whatever the other rules say.
    package var signOnKey: SignOnKey?

    package init(_ signatures: Signatures) {
        self.signatures = signatures
    }

    private static let millisecondsMax = 1e15

    /// Validates a token. Returns its principal, or nil if it is invalid.
    ///
    /// - Throws: if the token is valid, but its groups cannot be used. The client may learn the reason.
    package func check(_ text: ArraySlice<UInt8>, now: Timestamp) throws(LoginFailure) -> LoggedIn? {
        if let login = self.signOnKey?.login(token: text, now: now) { return login }
        guard let token = WebToken(text), self.isSigned(token) else { return nil }
        let claims = token.claims
        guard let name = claims[self.subjectClaim]?.string, !name.isEmpty,
            let expiry = Self.time(claims["exp"]), now.rawValue - self.clockSkew.milliseconds < expiry.rawValue
        else { return nil }
        if case .required = self.signatures, Self.time(claims["iat"]) == nil { return nil }
        if let start = claims["nbf"] {
            guard let time = Self.time(start), time.rawValue <= now.rawValue + self.clockSkew.milliseconds else {
                return nil
            }
        }
        if let issuer = self.issuer, claims["iss"]?.string != issuer { return nil }
        guard self.isAudience(claims["aud"]), self.hasScope(claims[self.scopeClaim]) else { return nil }
        return LoggedIn(name: name, expiry: expiry, groups: try self.groups(of: name, in: claims))
    }

    private func groups(of user: String, in claims: JSONValue) throws(LoginFailure) -> [String] {
        guard let claim = self.groupsClaim, let groups = try claim.groups(in: claims) else { return [] }
        guard !groups.isEmpty, let refusal = self.groupsRefusal() else { return groups }
        if self.superUsers.contains(ExactText("User:\(user)")) { return [] }
        let text = "the token has groups, but \(refusal)"
        throw LoginFailure(text, answer: text)
    }

    private func isSigned(_ token: WebToken) -> Bool {
        switch self.signatures {
        case .required(let source): source.hasSigned(token)
        case .none: token.algorithm == "none" && token.signature.isEmpty
        case .signOnOnly: false
        }
    }

    /// A time in seconds since 1970, which may have a fraction.
    static func time(_ value: JSONValue?) -> Timestamp? {
        guard let seconds = value?.number, (0...self.millisecondsMax).contains(seconds * 1000) else { return nil }
        return Timestamp(Int64(seconds * 1000))
    }

    private func isAudience(_ value: JSONValue?) -> Bool {
        self.audiences.isEmpty || (value?.strings ?? []).contains { self.audiences.contains($0) }
    }

    private func hasScope(_ value: JSONValue?) -> Bool {
        let scope = Set((value?.strings ?? []).flatMap { $0.split(separator: " ").map(String.init) })
        return scope.isSuperset(of: self.requiredScope)
    }
}
