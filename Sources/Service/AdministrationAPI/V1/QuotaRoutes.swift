package import API
package import Administration
import Client
import Core

/// The quotas of users, client ids and addresses.
package enum QuotaRoutes {
    static let all = [Self.list, Self.change]

    private static let defaultsSummary = "The parts that stand for all without a quota of their own."

    /// A number, or a whole number as a string. The controller limits each key, so every listed quota can be sent back.
    private static let amount: Input<Double> = {
        let number = Input<Double>.double(0...Double.greatestFiniteMagnitude)
        let whole = Input<Int64>.int64(0...Int64.max)
        guard case .plain(let first) = number.schema, case .plain(let second) = whole.schema else { return number }
        return Input(schema: .plain(.object(["anyOf": .array([first, second])]))) { reader throws(APIError) in
            let bytes = try reader.raw()
            return bytes.first == UInt8(ascii: "\"") ? Double(try whole.value(of: bytes)) : try number.value(of: bytes)
        }
    }()

    /// The members that name an entity, in the API and in `apus quotas --json`.
    package static let entity = Output<[String: String?]>.object("QuotaEntity") { o in
        for (field, type) in ClientQuota.parts { o.field(field, .string.orNull) { $0[type] ?? nil } }
        let keys = ClientQuota.parts.map(\.key)
        o.field("defaults", .oneOf(keys).list, Self.defaultsSummary) { ClientQuota.defaults(of: $0) }
    }

    /// A quota in the API and in `apus quotas list --json`.
    package static let quota = Output<ClientQuota>.object("Quota") { o in
        o.include(Self.entity) { $0.entity }
        o.field("values", .double.dictionary) { $0.values }
    }

    private static let list = V1.route(.get, "/quotas", id: "listQuotas", tag: "Access", "List the quotas.") { r in
        r.returns(Self.quota.data("QuotaList")) { call in
            func order(_ quota: ClientQuota) -> [String] {
                ClientQuota.parts.map { type in quota.entity[type.value].map { $0.map { "1" + $0 } ?? "0" } ?? "2" }
            }
            return try await call.admin.clientQuotas().map { (order($0), $0) }
                .sorted { $0.0.lexicographicallyPrecedes($1.0) }.map(\.1)
        }
    }

    private static let change = V1.route(.patch, "/quotas", id: "changeQuotas", tag: "Access", "Set or remove quotas.")
    { r in
        let names = ClientQuota.parts.map { (type: $0, name: r.field($0.key, optional: Inputs.name)) }
        let defaults = r.field(
            "defaults", Input.among(ClientQuota.parts).list(0...ClientQuota.parts.count), default: [],
            Self.defaultsSummary)
        let values = r.field(
            "values", Self.amount.orNull.dictionary(max: 16), "Such as producer_byte_rate. Null removes a quota.")
        r.blame("body", for: .invalidRequest)
        return r.returnsNothing { call in
            var entity: [String: String?] = [:]
            for type in call[defaults] { entity[type] = .some(nil) }
            for (type, name) in names where call[name] != nil {
                guard entity.updateValue(call[name], forKey: type.value) == nil else {
                    throw APIError.invalid("is also in defaults", field: type.key)
                }
            }
            guard !entity.isEmpty else {
                throw APIError.invalid("user, client_id, ip or defaults is required", field: "body")
            }
            try await call.admin.alterClientQuotas(of: entity, to: call[values])
        }
    }
}
