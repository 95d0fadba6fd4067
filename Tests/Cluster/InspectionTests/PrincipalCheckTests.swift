import Core
import Inspection
import Messages
import Testing

@testable import Metadata

@Suite struct PrincipalCheckTests {
    @Test("tells names that can match from those that cannot")
    func names() {
        let right: [String] = ["User:*", "User:a.b", "User:sso:a%2Eb@c_-%25", "Group:sso:a.b", "Role:a.b"]
        let wrong: [String] = ["ops", "group:ops", "Group:*", "Role:a b", "Group:Group:a", "User:sso:5%"]
        for name in right { #expect(PrincipalCheck.advice(for: name) == nil) }
        for name in wrong { #expect(PrincipalCheck.advice(for: name) != nil) }
        #expect(PrincipalCheck.advice(for: "User:sso:a%2eb.c") == "for single sign-on, use User:sso:a%2Eb%2Ec")
        #expect(PrincipalCheck.advice(for: "User:sso:a.b", hasSignOn: false) == nil)
    }

    @Test("reports ACLs, members, quotas and passwords, once roles or sign-on are in use")
    func places() throws {
        var image = MetadataImage()
        func reported(after record: MetadataRecord) throws -> [String] {
            try image.apply(record, at: image.lastOffset + 1, epoch: 1)
            let pace = Pace(interval: .seconds(60))
            let view = ClusterView(image: image, events: MetadataEvents(pace: pace), time: 0, minInsyncReplicas: 2)
            let seen = ClusterChecks(view, pace: pace).results.observations.first { $0.check == "principals" }
            let lines: [String] = seen?.consequences ?? []
            let namesQuota: Bool = lines.contains { $0.hasPrefix("User:Group:ops") }
            #expect(!namesQuota)
            return lines
        }
        let entry = AccessControlEntry(
            resourceType: .topic, resourceName: "t", patternType: .literal, principal: "group:ops", host: "*",
            operation: .read, permission: .deny)
        let member = RoleMember(role: "ops", member: Principal(type: "User", name: "sso:a.b"))
        var broker = BrokerRegistration(id: 1, epoch: 1, incarnationID: .zero, features: [:])
        broker.features[RoleFeature.signOnName] = RoleFeature.range
        let quota = ClientQuotaEntity([ClientQuotaEntity.Part(type: "user", name: "Group:ops")])
        let password = ScramCredential(salt: [1], storedKey: [1], serverKey: [1], iterations: 4096)
        let records: [MetadataRecord] = [
            .accessControlEntry(entry.record(id: KafkaUUID(high: 1, low: 1))), .config(member.record(origin: "")),
            .registerBroker(broker.record), .clientQuota(quota.record(key: "producer_byte_rate", value: 1)),
            .userScramCredential(password.record(key: ScramCredential.Key(user: "sso:bob", mechanism: 1))),
        ]
        let counts: [Int] = try records.map { try reported(after: $0).count }
        #expect(counts == [0, 1, 2, 3, 4])
        for role in ["a", "b", "c"] {
            let lines = try reported(after: .config(RoleMember(role: role, member: member.member).record(origin: "")))
            #expect(lines.count == 5)
            #expect(lines.first == "1 name in quotas: see 'apus quotas list'")
        }
    }
}
