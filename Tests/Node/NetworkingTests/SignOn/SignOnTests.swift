import Core
import Networking
import Testing

@Suite struct SignOnTests {
    private let rules = SignOnRules(issuer: "https://id", clientID: "apus", userClaim: "sub", groupsClaim: "groups")
    private let key = SignOnKey(secret: "secret", issuer: "https://id")
    private let now = Timestamp(1_000_000)
    private let ann = SignOnGrant(subject: "ann", user: "sso:ann", groups: ["ops"], expiry: Timestamp(2_000_000))

    private func members(_ text: String) -> [JSONValue.Member] {
        if case .object(let members)? = JSONValue(Array("{\(text)}".utf8)) { return members }
        Issue.record("not JSON: \(text)")
        return []
    }

    /// Ann's claims with some members replaced. Null removes a member.
    private func claims(_ changes: String = "") -> JSONValue {
        var all = self.members(
            #""iss":"https://id","aud":"apus","sub":"ann","iat":900,"exp":2000,"nonce":"n","groups":["ops"]"#)
        for member in self.members(changes) {
            all.removeAll { $0.name == member.name }
            if member.value != JSONValue.null { all.append(member) }
        }
        return JSONValue.object(all)
    }

    private func grant(_ changes: String, profile: String? = nil, by rules: SignOnRules? = nil) -> SignOnGrant? {
        let asked: JSONValue? = profile.map { self.claims($0) }
        return try? (rules ?? self.rules).grant(self.claims(changes), profile: asked, nonce: "n", now: self.now)
    }

    private func renewed(_ old: SignOnGrant, claims: JSONValue? = nil, profile: JSONValue? = nil) -> SignOnGrant? {
        try? self.rules.renewed(old, claims: claims, profile: profile, lifetime: .integer(4000), now: self.now)
    }

    @Test("an ID token counts only from the issuer, for this client and this login, and in its time")
    func tokens() {
        for good in ["", #""aud":["apus"]"#, #""aud":["x","apus"],"azp":"apus""#, #""nbf":1060"#] {
            #expect(self.grant(good) == self.ann, "\(good)")
        }
        let changes: [String] = [
            #""iss":"https://id/""#, #""iss":null"#, #""aud":"x""#, #""aud":null"#, #""aud":["x","apus"]"#,
            #""azp":"x""#, #""aud":"x","azp":"apus""#, #""nonce":"m""#, #""nonce":null"#, #""exp":1000"#,
            #""exp":null"#, #""exp":1e300"#, #""iat":null"#, #""nbf":1061"#, #""nbf":"x""#, #""sub":"""#, #""sub":1"#,
            #""groups":[1]"#, #""groups":null,"_claim_names":{"groups":"a"}"#,
        ]
        for bad in changes { #expect(self.grant(bad) == nil, "\(bad)") }
    }

    @Test("the userinfo supplies missing groups, if it is about the same user")
    func profile() {
        let bare = #""groups":null"#
        #expect(self.grant(bare, profile: "") == self.ann)
        #expect(self.grant(bare, profile: bare)?.groups == [])
        #expect(self.grant(bare, profile: #""sub":"bob""#) == nil)
    }

    @Test("an email address names a user only if that very address is verified")
    func email() {
        let rules = SignOnRules(issuer: "https://id", clientID: "apus", userClaim: "email", groupsClaim: nil)
        let verified = #""email":"a@b.c","email_verified":true"#
        let grants: [SignOnGrant?] = [
            self.grant(verified, by: rules), self.grant(#""email":"x@b.c""#, profile: verified, by: rules),
            self.grant(#""email":"a@b.c""#, by: rules),
            self.grant(#""email":"a@b.c","email_verified":false"#, by: rules),
        ]
        let users: [String?] = grants.map { $0?.user }
        #expect(users == ["sso:a@b%2Ec", "sso:a@b%2Ec", nil, nil])
    }

    @Test("no spelling gives a user the account of another")
    func names() {
        let claims: [String] = [
            "ann", "Ann", "ann ", "ann.lee", "ann%2Elee", "sso:ann", "\u{E9}", "e\u{301}", "\u{301}",
        ]
        let names: [String] = claims.map { SignOnName.name(of: $0) }
        let accounts: Set<Account> = Set((names + ["ann", "sso"]).map { Account(of: $0) })
        #expect(accounts.count == claims.count + 2)
        for name in names { #expect(SignOnName.isReserved(name)) }
    }

    @Test("a new ID token changes the groups and the expiry, but not the user")
    func renewalWithToken() {
        let expected = SignOnGrant(subject: "ann", user: "sso:ann", groups: ["dev"], expiry: Timestamp(3_000_000))
        #expect(self.renewed(self.ann, claims: self.claims(#""groups":"dev","exp":3000,"nonce":null"#)) == expected)
        #expect(self.renewed(self.ann, claims: self.claims(#""sub":"bob""#)) == nil)
    }

    @Test("a new ID token without the claim ends a login with groups, unless the userinfo has it")
    func renewalWithoutGroups() {
        let bare = self.claims(#""groups":null"#)
        #expect(self.renewed(self.ann, claims: bare) == nil)
        #expect(self.renewed(self.ann, claims: bare, profile: bare) == nil)
        #expect(self.renewed(self.ann, claims: bare, profile: self.claims("")) == self.ann)
        var ungrouped = self.ann
        ungrouped.groups = []
        #expect(self.renewed(ungrouped, claims: bare) == ungrouped)
    }

    @Test("without a new ID token, a login with groups ends unless the userinfo has the claim")
    func renewalWithoutToken() {
        let bare = self.claims(#""groups":null"#)
        let expected = SignOnGrant(subject: "ann", user: "sso:ann", groups: [], expiry: Timestamp(5_000_000))
        #expect(self.renewed(self.ann, profile: self.claims(#""groups":[]"#)) == expected)
        #expect(self.renewed(self.ann, profile: bare) == nil)
        #expect(self.renewed(self.ann, profile: self.claims(#""sub":"bob""#)) == nil)
        var ungrouped = self.ann
        ungrouped.groups = []
        #expect(self.renewed(ungrouped, profile: bare) == expected)
        #expect(self.renewed(ungrouped) == nil)
    }

    @Test("a login is renewed before it expires, at most once a second, and not afterwards")
    func delays() {
        var grant = self.ann
        #expect(grant.renewalDelay(every: .seconds(300), now: self.now) == nil)
        grant.refreshToken = "r"
        let times: [Timestamp] = [1_000_000, 1_700_000, 1_999_000, 2_000_000]
        let delays: [Int64?] = times.map { grant.renewalDelay(every: .seconds(300), now: $0)?.milliseconds }
        #expect(delays == [300_000, 150_000, 1000, nil])
    }

    @Test("a refusal of the provider differs from its failure")
    func failures() {
        let cases: [(Int, String, SignOnError.Code)] = [
            (400, "", .refused), (400, "invalid_grant", .refused), (401, "invalid_client", .refused),
            (400, "authorization_pending", .pending), (400, "slow_down", .slowDown), (429, "", .unavailable),
            (400, "temporarily_unavailable", .unavailable), (502, "", .unavailable), (302, "", .unavailable),
        ]
        for (status, word, code) in cases {
            let body = JSONValue.object(["error": .string(word)])
            #expect(SignOnRules.failure(status: status, body: body).code == code)
        }
    }

    @Test("a command line's token counts only with its key, until its expiry, and for a name of single sign-on")
    func loginTokens() {
        func login(_ user: String, by key: SignOnKey, at now: Timestamp) -> LoggedIn? {
            let token = key.token(user: user, groups: ["ops"], expiry: self.ann.expiry) ?? ""
            return self.key.login(token: Array(token.utf8)[...], now: now)
        }
        var expected = LoggedIn(name: "sso:ann", expiry: self.ann.expiry, groups: ["ops"])
        expected.isSignedOn = true
        #expect(login("sso:ann", by: self.key, at: self.now) == expected)
        #expect(login("sso:ann", by: self.key, at: self.ann.expiry) == nil)
        #expect(login("admin", by: self.key, at: self.now) == nil)
        #expect(login("sso:ann", by: SignOnKey(secret: "other", issuer: "https://id"), at: self.now) == nil)
        #expect(login("sso:ann", by: SignOnKey(secret: "secret", issuer: "https://other"), at: self.now) == nil)
    }

    @Test("a renewal holds the whole grant, and does not pass as a token")
    func renewals() {
        var grant = self.ann
        grant.refreshToken = "r"
        let renewal = grant.renewal(signedWith: self.key) ?? ""
        #expect(SignOnGrant(renewal: renewal, key: self.key) == grant)
        let claims = self.key.claims(of: Array(renewal.utf8)[...], for: .login)
        #expect(claims == nil)
    }
}
