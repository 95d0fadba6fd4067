import Controller
import Core
import Messages
import Metadata
import Testing
import Wire

@Suite("Delegation tokens")
struct DelegationTokenTests {
    private static let (alice, bob, eve) = (Self.user("alice"), Self.user("bob"), Self.user("eve"))
    private static let hour: Int64 = 3_600_000

    private static func user(_ name: String) -> Principal { Principal(type: "User", name: name) }

    /// A controller whose tokens can be renewed for 4 hours, by one hour at a time.
    private static func controller() throws -> TestController {
        try TestController {
            $0.idleIntervalMax = .zero
            $0.isLeaderBalancingEnabled = false
            $0.uncleanElectionInterval = .seconds(1_000_000)
            $0.delegationTokens = DelegationTokenLimits(
                lifetimeMax: 4 * Self.hour, renewalMax: Self.hour, sweepInterval: .seconds(60))
        }
    }

    private static func create(
        _ test: inout TestController, by requester: Principal = alice, owner: Principal? = nil,
        renewers: [Principal] = [], lifetime: Int64 = -1
    ) throws -> CreateDelegationTokenResponse {
        var request = CreateDelegationTokenRequest()
        request.ownerPrincipalType = owner?.type
        request.ownerPrincipalName = owner?.name
        request.maxLifetimeMs = lifetime
        request.renewers = renewers.map { principal in
            var renewer = CreateDelegationTokenRequest.CreatableRenewers()
            renewer.principalType = principal.type
            renewer.principalName = principal.name
            return renewer
        }
        return try test.run {
            $0.createDelegationToken(request, by: requester, context: $1) { Array("hmac of \($0)".utf8) }
        }.response
    }

    private static func renew(
        _ test: inout TestController, _ id: String?, by principal: Principal = alice, period: Int64 = -1
    ) throws -> RenewDelegationTokenResponse {
        var request = RenewDelegationTokenRequest()
        request.renewPeriodMs = period
        return try test.run { $0.renewDelegationToken(id, request, by: principal, context: $1) }.response
    }

    private static func expire(
        _ test: inout TestController, _ id: String?, by principal: Principal = alice, period: Int64 = -1
    ) throws -> ExpireDelegationTokenResponse {
        var request = ExpireDelegationTokenRequest()
        request.expiryTimePeriodMs = period
        return try test.run { $0.expireDelegationToken(id, request, by: principal, context: $1) }.response
    }

    @Test("a token has the owner, the renewers and the lifetimes of the request and of the cluster")
    func creation() throws {
        var test = try Self.controller()
        let now = test.time
        let response = try Self.create(&test, owner: Self.bob, renewers: [Self.eve])
        let token = DelegationToken(
            owner: "User:bob", requester: "User:alice", renewers: ["User:eve"], issueTimestamp: now,
            maxTimestamp: now + 4 * Self.hour, expirationTimestamp: now + Self.hour)
        #expect(test.image.delegationTokens == [response.tokenId: token])
        #expect(try test.replay().delegationTokens == test.image.delegationTokens)
        #expect(response.errorCode == .noError)
        #expect(response.principalName == "bob" && response.tokenRequesterPrincipalName == "alice")
        #expect(response.hmac.array == Array("hmac of \(response.tokenId)".utf8))
        #expect(response.maxTimestampMs == (now + 4 * Self.hour).rawValue)
        #expect(response.expiryTimestampMs == (now + Self.hour).rawValue)

        let short = try Self.create(&test, lifetime: 5)
        #expect(short.principalName == "alice")
        #expect(short.maxTimestampMs == now.rawValue + 5 && short.expiryTimestampMs == now.rawValue + 5)
        #expect(try Self.create(&test, lifetime: .max).maxTimestampMs == (now + 4 * Self.hour).rawValue)
    }

    @Test("the owner and the renewers can renew a token until the end of its lifetime")
    func renewal() throws {
        var test = try Self.controller()
        let issued = test.time
        let id = try Self.create(&test, renewers: [Self.bob]).tokenId
        test.now = test.now + .milliseconds(Self.hour / 2)
        #expect(try Self.renew(&test, id).expiryTimestampMs == (test.time + Self.hour).rawValue)
        #expect(try Self.renew(&test, id, by: Self.bob, period: 7).expiryTimestampMs == test.time.rawValue + 7)
        #expect(try Self.renew(&test, id, by: Self.eve).errorCode == .delegationTokenOwnerMismatch)
        #expect(try Self.renew(&test, "other").errorCode == .delegationTokenNotFound)
        #expect(try Self.renew(&test, nil).errorCode == .delegationTokenNotFound)
        for _ in 0..<6 {
            #expect(try Self.renew(&test, id).errorCode == .noError)
            test.now = test.now + .milliseconds(Self.hour / 2)
        }
        #expect(try Self.renew(&test, id).expiryTimestampMs == (issued + 4 * Self.hour).rawValue)
        test.now = test.now + .milliseconds(Self.hour)
        #expect(try Self.renew(&test, id).errorCode == .delegationTokenExpired)
        #expect(try Self.renew(&test, id, by: Self.eve).errorCode == .delegationTokenExpired)
    }

    @Test("a token can be shortened, and a negative period removes it even if it has expired")
    func expiry() throws {
        var test = try Self.controller()
        let id = try Self.create(&test).tokenId
        #expect(try Self.expire(&test, id, by: Self.bob).errorCode == .delegationTokenOwnerMismatch)
        #expect(try Self.expire(&test, id, period: 7).expiryTimestampMs == test.time.rawValue + 7)
        test.now = test.now + .milliseconds(8)
        #expect(try Self.expire(&test, id, period: 7).errorCode == .delegationTokenExpired)
        #expect(try Self.expire(&test, id).expiryTimestampMs == test.time.rawValue)
        #expect(test.image.delegationTokens.isEmpty)
        #expect(try Self.expire(&test, id).errorCode == .delegationTokenNotFound)
    }

    @Test("the controller removes expired tokens periodically")
    func sweep() throws {
        var test = try Self.controller()
        let long = try Self.create(&test).tokenId
        let short = try Self.create(&test, lifetime: 5).tokenId
        #expect(try test.tick(after: .seconds(1)) == [])
        #expect(test.image.delegationTokens.count == 2)
        var removal = RemoveDelegationTokenRecord()
        removal.tokenId = short
        #expect(try test.tick(after: .seconds(60)) == [.removeDelegationToken(removal)])
        #expect(Array(test.image.delegationTokens.keys) == [long])
    }

    @Test("without a secret key there are no tokens")
    func disabled() throws {
        var test = try TestController()
        #expect(try Self.create(&test).errorCode == .delegationTokenAuthDisabled)
        #expect(try Self.renew(&test, "x").errorCode == .delegationTokenAuthDisabled)
        #expect(try Self.expire(&test, "x").errorCode == .delegationTokenAuthDisabled)
    }

    @Test("the number of renewers is limited")
    func renewers() throws {
        var test = try Self.controller()
        let renewers = (0...100).map { Self.user("\($0)") }
        #expect(try Self.create(&test, renewers: renewers).errorCode == .policyViolation)
        #expect(try Self.create(&test, renewers: Array(renewers.dropLast())).errorCode == .noError)
    }

    @Test("long names of owners and renewers are rejected, because every node keeps them in memory")
    func longNames() throws {
        var test = try Self.controller()
        let long = Self.user(String(repeating: "x", count: 5000))
        #expect(try Self.create(&test, owner: long).errorCode == .policyViolation)
        #expect(try Self.create(&test, renewers: [long]).errorCode == .policyViolation)
        #expect(try Self.create(&test, by: long).errorCode == .noError)
    }

    @Test("names that only look equal belong to different principals")
    func equivalentNames() throws {
        var test = try Self.controller()
        let id = try Self.create(&test, by: Self.user("caf\u{e9}")).tokenId
        #expect(try Self.renew(&test, id, by: Self.user("cafe\u{301}")).errorCode == .delegationTokenOwnerMismatch)
        #expect(Self.user("caf\u{e9}") != Self.user("cafe\u{301}"))
    }
}
