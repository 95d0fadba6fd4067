import API
import Core
import Networking
import Serving
import Testing

@Suite struct SessionRenewalTests {
    private enum End: CaseIterable {
        case revoked, outage, unnamedGroups, loggedOut, idle, tooOld
    }

    /// An identity provider with one user.
    private struct Provider {
        let sendsIDToken: Bool
        let hasGroupsInProfile: Bool
        let omitsEmptyClaim: Bool
        let lifetimeSeconds: Int64
        var groups: [String] = ["ops"]
        var isDown = false
        var isRevoked = false

        var namesGroups: Bool {
            if self.groups.isEmpty, self.omitsEmptyClaim { return false }
            return self.sendsIDToken || self.hasGroupsInProfile
        }

        mutating func change(using random: inout SeededRandom) {
            let choices: [[String]] = [[], ["ops"], ["dev"], ["dev", "ops"]]
            if Int.random(in: 0..<5, using: &random) == 0 {
                self.groups = choices[Int.random(in: 0..<4, using: &random)]
            }
            if Int.random(in: 0..<(self.isDown ? 4 : 20), using: &random) == 0 { self.isDown.toggle() }
            if Int.random(in: 0..<200, using: &random) == 0 { self.isRevoked = true }
        }

        func renew(_ old: SignOnGrant, now: Timestamp) -> (grant: SignOnGrant, failure: SignOnError?) {
            if self.isDown { return (old, SignOnRules.failure(status: 503, body: nil)) }
            if self.isRevoked { return (old, SignOnRules.failure(status: 400, body: nil)) }
            let groups = JSONValue.array(self.groups.map { JSONValue.string($0) })
            let claim: String = self.namesGroups ? "groups" : "other"
            let expiry: Int64 = now.rawValue / 1000 + self.lifetimeSeconds
            let claims = JSONValue.object([
                "iss": .string("id"), "aud": .string("apus"), "sub": .string("ann"), "iat": .integer(0),
                "exp": .integer(expiry), claim: groups,
            ])
            let rules = SignOnRules(issuer: "id", clientID: "apus", userClaim: "sub", groupsClaim: "groups")
            do throws(SignOnError) {
                let new = try rules.renewed(
                    old, claims: self.sendsIDToken ? claims : nil, profile: claims,
                    lifetime: JSONValue.integer(self.lifetimeSeconds), now: now)
                return (new, nil)
            } catch {
                return (old, error)
            }
        }
    }

    /// Renews a session as `SignOnRequests` does, and checks it after each attempt. Times are in milliseconds.
    private func history(seed: UInt64) -> End? {
        func instant(_ time: Int64) -> Instant { Instant(nanoseconds: time * 1_000_000) }
        var random = SeededRandom(seed: seed)
        var provider = Provider(
            sendsIDToken: Bool.random(using: &random), hasGroupsInProfile: Bool.random(using: &random),
            omitsEmptyClaim: Bool.random(using: &random), lifetimeSeconds: Int64.random(in: 60...3600, using: &random))
        let lifetime: Int64 = provider.lifetimeSeconds * 1000
        var grant = SignOnGrant(
            subject: "ann", user: "sso:ann", groups: ["ops"], expiry: Timestamp(lifetime), refreshToken: "r")
        var confirmed: (time: Int64, groups: [String]) = (0, ["ops"])
        var now: Int64 = 0
        var used: Int64 = 0
        let secret = SecretDigest("secret")
        var table = LoginTable.sessions
        _ = table.add(WebLogin(grant), for: secret, now: instant(0))
        while let delay = grant.renewalDelay(every: .seconds(300), now: Timestamp(now)) {
            now += delay.milliseconds
            provider.change(using: &random)
            let result = provider.renew(grant, now: Timestamp(now))
            grant = result.grant
            var end: End?
            if provider.isDown {
                if Timestamp(now) >= grant.expiry { end = .outage }
            } else if provider.isRevoked {
                end = .revoked
            } else if !provider.namesGroups, !confirmed.groups.isEmpty {
                end = .unnamedGroups
            } else {
                confirmed = (now, provider.groups)
            }
            if now - used >= 1_800_000 { end = .idle }
            if now >= 43_200_000 { end = .tooOld }
            // The user logs out while the provider is asked.
            if Int.random(in: 0..<200, using: &random) == 0 {
                table.remove(secret)
                end = .loggedOut
            }
            if !grant.lasts(after: result.failure, now: Timestamp(now)) { table.remove(secret) }
            table.update(secret, to: WebLogin(grant))

            // An ID token has whole seconds.
            let shortfall: Int64 = confirmed.time + lifetime - grant.expiry.rawValue
            #expect(shortfall >= 0 && shortfall < 1000, "seed \(seed): only a confirmation extends a login")
            var copy = table
            let groups: [String]? = copy.use(secret, now: instant(now))?.principal.groups
            let expected: [String]? = end == nil ? confirmed.groups : nil
            #expect(groups == expected, "seed \(seed): a session has the confirmed groups until it has a cause to end")
            if let end { return end }
            if Int.random(in: 0..<3, using: &random) > 0 {
                table = copy
                used = now
            }
        }
        Issue.record("seed \(seed): a session that lasts is not renewed")
        return nil
    }

    @Test("a session follows random changes, outages and revocations at providers of every kind")
    func randomHistories() {
        var ends: Set<End> = []
        for seed in UInt64(0)..<300 {
            if let end = self.history(seed: seed) { ends.insert(end) }
        }
        #expect(ends == Set(End.allCases))
    }
}
