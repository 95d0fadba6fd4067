import Administration
import Client
import Core

/// The quotas of users, client ids and addresses.
enum QuotaRoutes {
    static let all = [Self.list, Self.change]

    /// The fields, with Kafka's entity types.
    private static let types = [
        (key: "user", value: "user"), (key: "client_id", value: "client-id"), (key: "ip", value: "ip"),
    ]

    /// A number, or a whole number as a string.
    private static let amount: Input<Double> = {
        let (number, whole) = (Input<Double>.double(0...1e18), Input<Int64>.int64(0...1_000_000_000_000_000_000))
        guard case .plain(let first) = number.schema, case .plain(let second) = whole.schema else { return number }
        return Input(schema: .plain(.object(["anyOf": .array([first, second])]))) { reader throws(APIError) in
            let bytes = try reader.raw()
            return bytes.first == UInt8(ascii: "\"") ? Double(try whole.value(of: bytes)) : try number.value(of: bytes)
        }
    }()

    private static let quota = Output<ClientQuota>.object("Quota") { o in
        for (field, type) in Self.types { o.field(field, .string.orNull) { $0.entity[type] ?? nil } }
        o.field(
            "defaults", .oneOf(Self.types.map(\.key)).list, "The parts that stand for all without a quota of their own."
        ) {
            quota in Self.types.filter { quota.entity[$0.value] == .some(nil) }.map(\.key)
        }
        o.field("values", .double.dictionary) { $0.values }
    }

    private static let list = V1.route(.get, "/quotas", id: "listQuotas", tag: "Access", "List the quotas.") { r in
        r.returns(Self.quota.data("QuotaList")) { call in
            func order(_ quota: ClientQuota) -> [String] {
                Self.types.map { type in quota.entity[type.value].map { $0.map { "1" + $0 } ?? "0" } ?? "2" }
            }
            return try await call.admin.clientQuotas().map { (order($0), $0) }
                .sorted { $0.0.lexicographicallyPrecedes($1.0) }.map(\.1)
        }
    }

    private static let change = V1.route(.patch, "/quotas", id: "changeQuotas", tag: "Access", "Set or remove quotas.")
    { r in
        let names = Self.types.map { (type: $0, name: r.field($0.key, optional: Inputs.name)) }
        let defaults = r.field(
            "defaults", Input.among(Self.types).list(0...Self.types.count), default: [],
            "The parts that stand for all without a quota of their own.")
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
