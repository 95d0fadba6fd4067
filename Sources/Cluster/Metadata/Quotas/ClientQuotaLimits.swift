import Core

/// The client quota types. The raw values are Kafka's quota keys.
package enum ClientQuotaKey: String, CaseIterable, Sendable {
    /// Bytes of Produce requests per second.
    case producerByteRate = "producer_byte_rate"
    /// Bytes of Fetch responses per second.
    case consumerByteRate = "consumer_byte_rate"
    /// The share of the broker's thread time; 100 means one full thread.
    case requestPercentage = "request_percentage"
    /// Created, added and deleted partitions per second.
    case controllerMutationRate = "controller_mutation_rate"

    /// Whether the quota must be an integer.
    package var isWhole: Bool {
        switch self {
        case .producerByteRate, .consumerByteRate: true
        case .requestPercentage, .controllerMutationRate: false
        }
    }
}

/// The client that a request is counted for.
package struct QuotaClient: Hashable, Sendable {
    /// The name of the principal without its type.
    package var user: String
    /// The client id; empty if the client sent none.
    package var id: String

    package init(user: String, id: String) {
        self.user = user
        self.id = id
    }

    /// The part of the id that is kept with its usage. Clients can invent any number of ids of 32 KB.
    fileprivate var shortID: String {
        self.id.utf8.count <= Self.idBytesMax
            ? self.id : String(decoding: self.id.utf8.prefix(Self.idBytesMax), as: UTF8.self)
    }

    /// Clients choose their ids, and each rate keeps one. Ids that begin with the same bytes share a quota.
    private static let idBytesMax = 512
}

/// The client quotas of a cluster, indexed for a fast lookup of the quota that applies to a client.
package struct ClientQuotaLimits: Equatable, Sendable {
    private var rates: [ClientQuotaKey: [Scope: Double]] = [:]

    /// The user part or the client id part of a quota entity.
    private enum Part: Hashable {
        /// The entity does not contain this part.
        case absent
        /// The default entity, for all names without their own quota.
        case byDefault
        case named(String)

        init(_ part: ClientQuotaEntity.Part) {
            self = part.name.map { .named($0) } ?? .byDefault
        }
    }

    private struct Scope: Hashable {
        var user: Part = .absent
        var client: Part = .absent
    }

    /// The clients that share a quota: a user, a client id, or a combination of both.
    struct Bucket: Hashable {
        var key: ClientQuotaKey
        var user: String?
        var client: String?
    }

    struct Limit: Equatable {
        var rate: Double
        var bucket: Bucket
    }

    /// Creates an empty set of quotas.
    package init() {}

    package init(_ quotas: ClientQuotas) {
        self.update(from: ClientQuotas(), to: quotas)
    }

    /// Applies the changes between two versions of the metadata. These limits must be those of `old`.
    package mutating func update(from old: ClientQuotas, to new: ClientQuotas) {
        for entity in new.changedKeys(from: old) {
            let rates = new[entity] ?? [:]
            for key in ClientQuotaKey.allCases { self.set(rates[key.rawValue], of: key.rawValue, for: entity) }
        }
    }

    package var isEmpty: Bool { self.rates.isEmpty }

    /// Sets a quota, or removes it if `rate` is nil. Keys and entities of other quota types are ignored.
    package mutating func set(_ rate: Double?, of key: String, for entity: ClientQuotaEntity) {
        guard let key = ClientQuotaKey(rawValue: key) else { return }
        var scope = Scope()
        for part in entity.parts {
            switch part.type {
            case ClientQuotaEntity.userType: scope.user = Part(part)
            case ClientQuotaEntity.clientType: scope.client = Part(part)
            default: return
            }
        }
        guard rate != nil || self.rates[key] != nil else { return }
        self.rates[key, default: [:]][scope] = rate
        if self.rates[key]?.isEmpty == true { self.rates[key] = nil }
    }

    /// The most specific quota that applies to a client; nil if there is none.
    func limit(_ key: ClientQuotaKey, of client: QuotaClient) -> Limit? {
        guard let rates = self.rates[key] else { return nil }
        for user in [Part.named(client.user), .byDefault, .absent] {
            for id in [Part.named(client.id), .byDefault, .absent] {
                guard let rate = rates[Scope(user: user, client: id)] else { continue }
                let bucket = Bucket(
                    key: key, user: user == .absent ? nil : client.user, client: id == .absent ? nil : client.shortID)
                return Limit(rate: rate, bucket: bucket)
            }
        }
        return nil
    }
}
