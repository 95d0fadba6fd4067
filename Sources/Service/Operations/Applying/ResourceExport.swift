package import Administration
import Client
import Configuration
import Core
import Metadata

/// The resources of a cluster as YAML.
package struct ResourceExport: Sendable {
    /// One text for each kind that has resources.
    package private(set) var files: [(name: String, text: String)] = []
    /// What was left out.
    package private(set) var notes: [String] = []
    private var keys: Set<ResourceKey> = []

    /// Leaves out the kinds that the cluster does not support.
    ///
    /// - Throws: if another kind cannot be read, for example for lack of rights.
    package init(_ kinds: [ResourceKind], from admin: Admin) async throws {
        for kind in kinds {
            do {
                let resources = try await self.resources(of: kind, admin).sorted { $0.key < $1.key }
                self.keys.formUnion(resources.map { $0.key })
                let name = kind == .alertRule ? "alert-rule" : kind.rawValue.lowercased()
                if !resources.isEmpty {
                    self.files.append(("\(name)s.yaml", resources.map { Self.text(of: $0) }.joined()))
                }
            } catch {
                guard Self.isUnsupported(error) else {
                    throw ApplyError("cannot export the kind \(kind.rawValue): \(error); select the others with --kind")
                }
                self.notes.append("the kind \(kind.rawValue) is left out: the cluster lacks it or has it switched off")
            }
        }
    }

    /// The place and name of the first resource of `files` that is also exported.
    package func firstRepetition(of files: ResourceFiles) -> String? {
        files.resources.first { self.keys.contains($0.key) }?.label
    }

    /// A document that `ResourceFiles` reads as the same resource. A password becomes a reference to a variable.
    package static func text(of resource: Resource) -> String {
        var lines = ["---", "kind: \(resource.key.kind.rawValue)"]
        var fields = resource.fields
        if let acl = resource.acl {
            let words: [String: String] = [
                "principal": acl.principal, "name": acl.resourceName, "host": acl.host,
                "resource": "\(acl.resourceType)".lowercased(), "pattern": "\(acl.patternType)".lowercased(),
                "permission": "\(acl.permission)".lowercased(),
            ]
            fields = words.mapValues { JSONValue.string($0) }
            fields["operations"] = JSONValue(words: ["\(acl.operation)".lowercased()])
        } else if resource.key.kind == .connector {
            lines.append("name: \(Self.scalar(resource.key.connector.name))")
            fields["cluster"] = .string(resource.key.connector.cluster)
            // Without the key, a later run leaves a pause alone.
            if fields["state"]?.string == "running" { fields["state"] = nil }
        } else if resource.key.kind != .quota {
            lines.append("name: \(Self.scalar(resource.key.name))")
        }
        for field in ResourceField.all(of: resource.key.kind) {
            guard let value = fields[field.name], value != field.fallback else { continue }
            lines.append(field.name == "versions" ? "versions:" : "\(field.name): \(Self.flow(value))")
        }
        lines += resource.versions.map { "  - \(Self.flow($0))" }
        if resource.key.kind == .user {
            lines.append("password: {env: PASSWORD_\(Self.variable([resource.key.name])), optional: true}")
        }
        if !resource.configs.isEmpty { lines.append("config:") }
        lines += resource.configs.sorted { $0.key < $1.key }.map {
            "  \(Self.scalar($0.key)): \(Self.configValue($0.value))"
        }
        for key in resource.secrets.keys.sorted() {
            let name = Self.variable([resource.key.connector.cluster, resource.key.connector.name, key])
            lines.append("  \(Self.scalar(key)): {env: SECRET_\(name), optional: true}")
        }
        return lines.joined(separator: "\n") + "\n"
    }

    /// Different words never give the same name.
    private static func variable(_ words: [String]) -> String {
        let encoded: String = words.map { $0.percentEncoded(keeping: "") }.joined(separator: "__")
        return String(encoded.map { $0 == "%" ? Character("_") : $0 })
    }

    private static func isUnsupported(_ error: any Error) -> Bool {
        if let refusal = error as? RouteRefusal { return refusal.status == 404 }
        let code = (error as? ClientError)?.code
        return code == .unsupported || code == .refused(.securityDisabled)
    }

    private mutating func resources(of kind: ResourceKind, _ admin: Admin) async throws -> [Resource] {
        if kind == .schema { return try await self.schemas(admin) }
        if kind == .connector { return try await self.connectors(admin) }
        var reader = ClusterReader(admin: admin)
        try await reader.read(kind, nil)
        for name in reader.deniedTopics {
            self.notes.append("Topic \(name) is left out: your user lacks DescribeConfigs on it")
        }
        let ofFailback = reader.state.resources.filter { key, resource in
            let isAside: Bool = kind == .topic && key.name.hasPrefix(AsideTopic.prefix)
            return isAside || resource.acl.map { $0.permission == .allow && ApplyPlan.isFromFailback($0) } == true
        }
        for key in ofFailback.keys.sorted() {
            reader.state.resources[key] = nil
            self.notes.append("\(key) is left out: it belongs to a failback")
        }
        guard kind == .topic else { return Array(reader.state.resources.values) }
        try await reader.readCopies()
        for key in reader.state.copies.keys.sorted() {
            reader.state.resources[key] = nil
            self.notes.append("\(key) is left out: a mirror manages it")
        }
        var topics: [Resource] = []
        for var topic in reader.state.resources.values.sorted(by: { $0.key < $1.key }) {
            for name in TopicRules.throttles { topic.configs[name] = nil }
            for (name, value) in topic.configs.sorted(by: { $0.key < $1.key }) {
                guard let problem = ConfigTable.topic.problem(of: name, value) else { continue }
                topic.configs[name] = nil
                self.notes.append("\(topic.key): a config is left out: \(problem)")
            }
            topics.append(topic)
        }
        return topics
    }

    private mutating func connectors(_ admin: Admin) async throws -> [Resource] {
        var connectors: [Resource] = []
        for row in try await admin.route("GET", "/apus/v1/connect")["data"]?.array ?? [] {
            let cluster = row["name"]?.string ?? ""
            for name in try await admin.route("GET", "/connect/\(cluster.segment)/connectors").strings ?? [] {
                do {
                    let call = ConnectorCall(admin, cluster: cluster, name: name)
                    if let connector = try await call.resource() { connectors.append(connector) }
                } catch let refusal as RouteRefusal where refusal.status == 400 {
                    // Workers accept more names than the broker does.
                    self.notes.append("Connector \(cluster)/\(name) is left out: \(refusal)")
                }
            }
        }
        return connectors
    }

    private mutating func schemas(_ admin: Admin) async throws -> [Resource] {
        var schemas: [Resource] = []
        for subject in try await admin.route("GET", "/subjects").strings ?? [] {
            var schema = Resource(.schema, subject)
            let path = "/subjects/\(schema.key.segment)/versions"
            var versions: [JSONValue] = []
            var isExact = true
            for number in try await admin.find("GET", path)?.array ?? [] {
                guard let version = try await admin.find("GET", "\(path)/\(number.text)") else { continue }
                versions.append(
                    JSONValue(fields: [
                        "type": version["schemaType"] ?? .null, "schema": version["schema"] ?? .null,
                        "references": version["references"] ?? .null,
                    ]))
                if number.integer != Int64(versions.count) || (version["metadata"] ?? version["ruleSet"]) != nil {
                    isExact = false
                }
            }
            if !isExact {
                self.notes.append(
                    "\(schema.key): version numbers, metadata or rules are left out; see 'apus schemas export'")
            }
            schema.fields["versions"] = .array(versions)
            schema.fields["compatibility"] = try await admin.find("GET", "/config/\(schema.key.segment)")?[
                "compatibilityLevel"]
            if !versions.isEmpty { schemas.append(schema) }
        }
        return schemas
    }

    private static func flow(_ value: JSONValue) -> String {
        switch value {
        case .string(let text): Self.scalar(text)
        case .array(let items): "[\(items.map { Self.flow($0) }.joined(separator: ", "))]"
        case .object(let members): "{\(members.map { "\($0.name): \(Self.flow($0.value))" }.joined(separator: ", "))}"
        case .null, .boolean, .integer, .double: value.text
        }
    }

    private static func configValue(_ text: String) -> String {
        let isDecimal: Bool = Double(text)?.description == text && !text.contains(where: \.isLetter)
        return isDecimal || Int64(text)?.description == text || Bool(text) != nil ? text : Self.scalar(text)
    }

    /// Only visible ASCII, which neither YAML nor a terminal changes.
    private static func scalar(_ text: String) -> String {
        // Other readers take these words for flags or null, and much that begins without a letter for numbers or dates.
        let keywords: [String] = ["null", "true", "false", "yes", "no", "on", "off", "y", "n"]
        let isWord: Bool = text.first?.isLetter == true && text.percentEncoded(keeping: "-._") == text
        if isWord, !keywords.contains(text.lowercased()) { return text }
        if text.utf8.allSatisfy({ (0x20..<0x7F).contains($0) && $0 != UInt8(ascii: "'") }) { return "'\(text)'" }
        let escaped: [String] = text.unicodeScalars.map { scalar in
            switch scalar {
            case "\"", "\\": "\\\(scalar)"
            case "\n": "\\n"
            case " "..."~": String(scalar)
            default: "\\U" + scalar.value.padded(to: 8, radix: 16)
            }
        }
        return "\"\(escaped.joined())\""
    }
}
