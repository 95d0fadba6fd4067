package import Core

/// The quotas of each entity, by key.
package typealias ClientQuotas = PersistentDictionary<ClientQuotaEntity, [String: Double]>

/// The entity of a client quota: parts such as (`user`, name) and (`client-id`, name), sorted by type.
package struct ClientQuotaEntity: Hashable, Sendable, Comparable, CustomStringConvertible {
    package var parts: [Part]

    package static let userType = "user"
    package static let clientType = "client-id"
    package static let addressType = "ip"
    package static let types = [userType, clientType, addressType]

    package struct Part: Hashable, Sendable {
        package var type: String
        /// The name; nil for the default.
        package var name: String?

        package init(type: String, name: String?) {
            self.type = type
            self.name = name
        }
    }

    package init(_ parts: [Part]) {
        self.parts = parts.sorted { $0.type < $1.type }
    }

    /// The format of Kafka's messages: `(user=bob, client-id=<default>)`.
    package var description: String {
        "(\(self.parts.map { "\($0.type)=\($0.name ?? "<default>")" }.joined(separator: ", ")))"
    }

    package static func < (lhs: ClientQuotaEntity, rhs: ClientQuotaEntity) -> Bool {
        for (left, right) in zip(lhs.parts, rhs.parts) where left != right {
            if left.type != right.type { return left.type < right.type }
            // The default comes before all names.
            guard let leftName = left.name else { return true }
            guard let rightName = right.name else { return false }
            return leftName < rightName
        }
        return lhs.parts.count < rhs.parts.count
    }
}
