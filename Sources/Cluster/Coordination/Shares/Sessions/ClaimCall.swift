/// Tells another broker that a claim on the `MemberGate` of a member lasts or has ended.
package struct ClaimCall: Equatable, Sendable {
    package let member: ShareSessions.Key
    package let claim: MemberGate.Claim
    package let hasEnded: Bool

    package init(member: ShareSessions.Key, claim: MemberGate.Claim, hasEnded: Bool) {
        self.member = member
        self.claim = claim
        self.hasEnded = hasEnded
    }
}
