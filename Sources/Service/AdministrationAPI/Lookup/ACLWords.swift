package import API
package import Metadata

/// The parts of ACLs as inputs and outputs, with the names of Kafka's enums.
package enum ACLWords {
    /// The named codes from `first` on. Those before are UNKNOWN and the wildcards of filters.
    private static func choices<Code: RawRepresentable<Int8> & CustomStringConvertible & Sendable>(
        from first: Code
    ) -> Input<Code> {
        let codes = (first.rawValue...Int8.max).compactMap(Code.init).prefix { $0.description != "UNKNOWN" }
        return .among(codes.map { ($0.description, $0) }, ignoresCase: true)
    }

    static let resourceType = Self.choices(from: ResourceType.topic)
    static let operation = Self.choices(from: AccessOperation.read)

    /// Declares the members of an ACL.
    ///
    /// - Parameter hasDefaults: whether the pattern type, the host and the permission may be left out.
    static func entry(_ name: String, hasDefaults: Bool) -> Input<AccessControlEntry> {
        .object(name) { o in
            func field<Value>(_ name: String, _ input: Input<Value>, _ value: Value) -> Parameter<Value> {
                hasDefaults ? o.field(name, input, default: value, "Default: \(value).") : o.field(name, input)
            }
            let pattern = field("pattern_type", Self.choices(from: PatternType.literal), .literal)
            let host = field("host", Inputs.name, AccessControlEntry.wildcard)
            let permission = field("permission", Self.choices(from: AccessPermission.deny), .allow)
            let type = o.field("resource_type", Self.resourceType)
            let name = o.field("resource_name", Inputs.name, "The name of the cluster is kafka-cluster.")
            let principal = o.field("principal", Inputs.principal, "Such as User:bob.")
            let operation = o.field("operation", Self.choices(from: AccessOperation.all))
            return { v in
                AccessControlEntry(
                    resourceType: v[type], resourceName: v[name], patternType: v[pattern],
                    principal: v[principal].description, host: v[host], operation: v[operation],
                    permission: v[permission])
            }
        }
    }

    /// Declares the parameters of a filter. One that is absent matches everything.
    ///
    /// - Parameter deletes: refuses an empty text, which may be an unset variable. Otherwise that matches everything.
    static func filter(
        _ r: inout RouteDeclaration, requiring required: Set<String> = [], deletes: Bool = false
    ) -> @Sendable (Call) -> AccessControlFilter {
        func code<Code: RawRepresentable<Int8> & CustomStringConvertible & Sendable>(
            _ name: String, _ any: Code
        ) -> Parameter<Code> {
            let input = Self.choices(from: any)
            return required.contains(name) ? r.query(name, input) : r.query(name, input, default: any)
        }
        let (type, pattern) = (code("resource_type", ResourceType.any), code("pattern_type", PatternType.any))
        let (operation, permission) = (code("operation", AccessOperation.any), code("permission", AccessPermission.any))
        let text: Input<String?> = Input<String>.string.map { text throws(APIError) in
            if deletes, text.isEmpty {
                throw APIError.invalid("is empty; leave it out to remove the ACLs with any value")
            }
            return text.isEmpty ? nil : text
        }
        let name = r.query("resource_name", text, default: nil)
        let (principal, host) = (r.query("principal", text, default: nil), r.query("host", text, default: nil))
        return { call in
            AccessControlFilter(
                resourceType: call[type], resourceName: call[name], patternType: call[pattern],
                principal: call[principal], host: call[host], operation: call[operation], permission: call[permission])
        }
    }

    /// An ACL in the API and in `apus acls --json`.
    package static let output = Output<AccessControlEntry>.object("Acl") { o in
        o.field("resource_type", .string) { $0.resourceType.description }
        o.field("resource_name", .string) { $0.resourceName }
        o.field("pattern_type", .string) { $0.patternType.description }
        o.field("principal", .string) { $0.principal }
        o.field("host", .string) { $0.host }
        o.field("operation", .string) { $0.operation.description }
        o.field("permission", .string) { $0.permission.description }
    }
}
