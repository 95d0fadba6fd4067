import Core
import Metadata
import Testing

@Suite struct ClientQuotaChangesTests {
    @Test("Limits that follow the changes equal those of all quotas", arguments: UInt64(1)...5)
    func following(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        var usage = ClientUsage(windows: .standard)
        var quotas = ClientQuotas()
        for step in 0..<300 {
            let entity = ClientQuotaEntity.test(user: "\(random.next() % 40)", client: step % 2 == 0 ? nil : "*")
            let key = ClientQuotaKey.allCases[Int(random.next() % 4)].rawValue
            quotas[entity] = random.next() % 3 == 0 ? nil : [key: Double(step)]
            guard step % 7 == 0 else { continue }
            usage.follow(quotas)
            var expected = ClientQuotaLimits()
            for (entity, rates) in quotas {
                for (key, rate) in rates { expected.set(rate, of: key, for: entity) }
            }
            #expect(usage.limits == expected)
        }
        usage.follow(ClientQuotas())
        #expect(usage.limits.isEmpty)
    }
}
