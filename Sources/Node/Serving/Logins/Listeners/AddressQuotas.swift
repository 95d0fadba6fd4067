package import Core
package import Metadata
import Networking

/// The quotas of client addresses in connections per second. An update costs what has changed since the last one.
package struct AddressQuotas: Sendable {
    /// The quotas of numeric addresses, in the form in which the system writes them.
    package private(set) var numeric = PersistentDictionary<String, Double>()
    /// The default quota, and those of host names. Only Kafka's controller accepts names.
    package private(set) var others: [ClientQuotaEntity: Double] = [:]
    /// The quotas for each spelling of an address in `numeric`. The last one in the order of the entities applies.
    private var spellings: [String: [ClientQuotaEntity: Double]] = [:]
    private var applied = ClientQuotas()

    package init() {}

    /// Takes the quotas of new metadata.
    package mutating func update(to quotas: ClientQuotas) {
        for entity in quotas.changedKeys(from: self.applied) where entity.isAddress {
            let rate = quotas[entity]?[ClientQuotaEntity.connectionRateKey]
            guard let name = entity.parts[0].name, let host = SocketAddress(host: name, port: 0)?.canonicalHost else {
                self.others[entity] = rate
                continue
            }
            self.spellings[host, default: [:]][entity] = rate
            let last = self.spellings[host]?.max { $0.key < $1.key }
            if last == nil { self.spellings[host] = nil }
            self.numeric[host] = last?.value
        }
        self.applied = quotas
    }
}
