import Core
import Metadata
import Serving
import Testing

@Suite struct AddressQuotasTests {
    private static func address(_ name: String?) -> ClientQuotaEntity {
        ClientQuotaEntity([.init(type: ClientQuotaEntity.addressType, name: name)])
    }

    @Test("An address keeps a quota until all of its spellings are removed")
    func spellings() {
        var addresses = AddressQuotas()
        var quotas = ClientQuotas()
        func set(_ name: String?, _ rate: Double?) {
            quotas[Self.address(name)] = rate.map { ["connection_creation_rate": $0] }
            addresses.update(to: quotas)
        }
        set("0:0:0:0:0:0:0:1", 1)
        set("::1", 2)
        set(nil, 3)
        set("localhost", 4)
        #expect(addresses.numeric == ["::1": 2])
        #expect(addresses.others == [Self.address(nil): 3, Self.address("localhost"): 4])
        set("::1", nil)
        set("localhost", nil)
        #expect(addresses.numeric == ["::1": 1])
        #expect(addresses.others == [Self.address(nil): 3])
        set("0:0:0:0:0:0:0:1", nil)
        #expect(addresses.numeric.isEmpty)
    }
}
