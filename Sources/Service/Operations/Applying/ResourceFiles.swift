import Administration
import Client
import Configuration
import Core
import Inspection
import Metadata

/// Collects the resources of YAML files. Each message begins with file and line.
package struct ResourceFiles {
    /// In the order of the files. Incomplete if there are errors.
    package private(set) var resources: [Resource] = []
    package private(set) var errors: [String] = []
    /// What the files ask for in vain.
    package private(set) var notes: [String] = []
    private let variables: [String: String]
    private let load: (String) throws -> String?
    private var origins: [ResourceKey: String] = [:]
    private var file = ""
    private var readsSecrets = true

    /// Only for finding out which resources are declared. It needs neither secrets nor the files of schemas.
    package static var withoutReferences: ResourceFiles {
        var files = ResourceFiles(variables: [:]) { _ in "unread" }
        files.readsSecrets = false
        return files
    }

    /// - Parameter load: the text of a file that a resource refers to; nil if there is no such file.
    package init(variables: [String: String], load: @escaping (String) throws -> String?) {
        self.variables = variables
        self.load = load
    }

    /// Adds the resources of a file. Each document is a resource or a list of resources.
    package mutating func read(_ text: String, file: String) {
        self.file = file
        do throws(YAMLError) {
            for document in try YAMLReader.documents(text) where !document.isNull {
                let nodes: [YAMLNode] = if case .list(let items) = document.content { items } else { [document] }
                for node in nodes { self.add(node) }
            }
        } catch {
            self.errors.append(self.located(error))
        }
    }

    private func located(_ error: YAMLError) -> String { "\(self.file):\(error.line): \(error.message)" }

    private mutating func add(_ document: YAMLNode) {
        var notes: [YAMLError] = []
        do throws(YAMLError) {
            let nodes = document["apiVersion"] == nil ? [document] : try Strimzi.translate(document, notes: &notes)
            for node in nodes {
                for var resource in try self.parse(node) {
                    resource.origin = "\(self.file):\(node.line)"
                    resource.isManaged = node["managed"]?.scalar?.lowercased() != "false"
                    resource.isKept = !resource.isManaged || node["keep"]?.scalar?.lowercased() == "true"
                    resource.declaresPrincipal = resource.acl != nil && document["apiVersion"] != nil
                    if let first = self.origins[resource.key] {
                        if resource.acl != nil { continue }
                        throw YAMLError(line: node.line, "\(resource.key) is already declared at \(first)")
                    }
                    self.origins[resource.key] = resource.origin
                    self.resources.append(resource)
                }
            }
        } catch {
            self.errors.append(self.located(error))
        }
        for note in notes { self.notes.append(self.located(note)) }
    }

    private func parse(_ node: YAMLNode) throws(YAMLError) -> [Resource] {
        guard let kind = ResourceKind(rawValue: node["kind"]?.scalar ?? "") else {
            let kinds = ResourceKind.allCases.map(\.rawValue).joined(separator: ", ")
            throw YAMLError(line: (node["kind"] ?? node).line, "'kind' must be one of \(kinds)")
        }
        let isNamed = kind != .quota && kind != .acl
        let hasConfig = kind == .topic || kind == .connector
        let others: [String] = hasConfig ? ["kind", "config"] : kind == .user ? ["kind", "password"] : ["kind"]
        let naming: [ResourceField] = isNamed ? [ResourceField("name", or: nil)] : []
        var fields = try ResourceField.read(
            naming + ResourceField.all(of: kind) + [ResourceField("managed", .flag), ResourceField("keep", .flag)],
            in: node, others: others)
        fields["managed"] = nil
        fields["keep"] = nil
        let name = fields.removeValue(forKey: "name")?.string ?? ""
        try node.require(!isNamed || !name.isEmpty, "name", "is empty")
        for list in ["mechanisms", "versions", "operations", "topics"] {
            try node.require(fields[list] != JSONValue.array([]), list, "is empty")
        }
        var resource = Resource(kind, name, fields)
        switch kind {
        case .topic:
            let isLegal =
                name.utf8.count <= TopicPartition.topicLengthMax && name.percentEncoded(keeping: "-._") == name
            try node.require(isLegal, "name", "must have at most 249 ASCII letters, digits, '.', '_' and '-'")
            try node.require(!TopicRules.isReserved(name), "name", "is that of an internal topic")
            if let configs = node["config"] { resource.configs = try Self.configs(configs) }
        case .user:
            resource.fields["mechanisms"] = JSONValue(words: Set(resource.strings("mechanisms")).sorted())
            if let password = node["password"] { resource.password = try self.password(password) }
        case .quota:
            resource = Resource(quota: fields)
            try node.require(!resource.key.name.isEmpty, "user", "is missing; give it, client_id, ip or defaults")
            let types = resource.quotaEntity.keys
            try node.require(types.count == 1 || !types.contains("ip"), "ip", "cannot go with user or client_id")
            try node.require(
                resource.strings("defaults").allSatisfy { fields[$0] == nil }, "defaults",
                "lists a key that also has a name")
            try node.require(
                ResourceField.quotaRates.contains { fields[$0] != nil }, "producer_byte_rate",
                "or another limit is required")
        case .schema:
            var versions: [JSONValue] = []
            for version in resource.versions { versions.append(try self.version(version, in: node)) }
            resource.fields["versions"] = .array(versions)
        case .alertRule:
            let isOnTopic: Bool = fields["measure"]?.string == AlertRule.Measure.silent.rawValue
            try node.require(
                isOnTopic || (fields["group"] == nil) != (fields["group_prefix"] == nil), "group",
                "or 'group_prefix' is required, but not both")
            try Self.checkRule(resource, in: node)
        case .mirror:
            if let start = fields["start"]?.string, let time = InternetTime.timestamp(ofISO8601: start) {
                resource.fields["start"] = .string("\(time.rawValue)")
            }
        case .role: return try Self.role(resource, in: node)
        case .connector: resource = try self.connector(resource, in: node)
        case .acl: return try Self.acls(resource, in: node)
        }
        return [resource]
    }

    /// The route that adds a rule has no dry run, so its check of the values runs here.
    private static func checkRule(_ resource: Resource, in node: YAMLNode) throws(YAMLError) {
        let prefix = resource.fields["group_prefix"]?.string
        let group: String = prefix ?? resource.fields["group"]?.string ?? ""
        let measure = AlertRule.Measure(rawValue: resource.fields["measure"]?.string ?? "") ?? .records
        var rule = AlertRule(
            name: resource.key.name, owner: AlertRule.Owner(principal: "", host: []), group: group, measure: measure,
            threshold: resource.fields["threshold"]?.integer)
        rule.isPrefix = prefix != nil
        rule.topic = resource.fields["topic"]?.string
        rule.receivers = resource.strings("receivers")
        do throws(InspectorError) {
            try rule.check()
        } catch {
            try node.require(false, error.field ?? "name", error.message)
        }
    }

    private static func configs(_ node: YAMLNode) throws(YAMLError) -> [String: String] {
        guard case .map(let entries) = node.content else {
            throw YAMLError(line: node.line, "'config' must be a map, such as {retention.ms: 86400000}")
        }
        var configs: [String: String] = [:]
        for entry in entries {
            guard let key = ConfigTable.topic[entry.key] else {
                let nearest = NearestName.of(entry.key, among: ConfigTable.topic.keys.map(\.name))
                let hint = nearest.map { "; did you mean \($0)?" } ?? ""
                throw YAMLError(line: entry.line, "topics have no config '\(entry.key.excerpt)'\(hint)")
            }
            var text = try Self.configText(entry)
            if key.type == .long || key.type == .int, let number = ResourceField.integer(text) { text = "\(number)" }
            if let problem = ConfigTable.topic.problem(of: entry.key, text) {
                throw YAMLError(line: entry.line, problem)
            }
            configs[entry.key] = TopicRules.normalized(entry.key, text)
        }
        return configs
    }

    private static func acls(_ group: Resource, in node: YAMLNode) throws(YAMLError) -> [Resource] {
        func text(_ field: String) -> String { group.fields[field]?.string ?? "" }
        let type = ResourceType(name: text("resource")) ?? .unknown
        let name = type == .cluster && group.key.name.isEmpty ? ResourceType.clusterName : group.key.name
        try node.require(!name.isEmpty, "name", "is missing")
        try node.require(
            type != .cluster || name == ResourceType.clusterName, "name", "must be left out for the cluster")
        try node.require(Principal(text("principal")) != nil, "principal", "must be like User:alice")
        var acls: [Resource] = []
        for word in group.strings("operations") {
            let entry = AccessControlEntry(
                resourceType: type, resourceName: name, patternType: PatternType(name: text("pattern")) ?? .unknown,
                principal: text("principal"), host: text("host"), operation: AccessOperation(name: word) ?? .unknown,
                permission: AccessPermission(name: text("permission")) ?? .unknown)
            try node.require(
                entry.isKnown && entry.isConcrete, "operations",
                "has '\(word.excerpt)', which is not an operation such as read or write")
            acls.append(Resource(entry))
        }
        return acls
    }

    /// The role with its members, and the ACLs of its preset.
    private static func role(_ declared: Resource, in node: YAMLNode) throws(YAMLError) -> [Resource] {
        let name = declared.key.name
        try node.require(
            declared.members.count == declared.strings("members").count, "members",
            "must be like User:alice or Group:ops")
        let members: [RoleMember] = Set(declared.members).map { RoleMember(role: name, member: $0) }.sorted()
        let problems: [String] = members.compactMap { $0.problem }
        if let problem = RoleMember.problem(withRole: name) ?? problems.first {
            throw YAMLError(line: node.line, problem)
        }
        var role = Resource(.role, name, ["members": JSONValue(words: members.map { $0.member.description })])
        let prefix = declared.fields["prefix"]?.string
        guard let preset = RolePreset(rawValue: declared.fields["preset"]?.string ?? "") else {
            try node.require(prefix == nil, "prefix", "needs 'preset: developer'")
            return [role]
        }
        do throws(ClientError) {
            let entries = try preset.entries(ofRole: name, prefix: prefix)
            let acls: [Resource] = entries.map { Resource($0) }
            role.presetACLs = acls.map(\.key)
            return [role] + acls
        } catch {
            throw YAMLError(line: node.line, error.message)
        }
    }

    private func connector(_ declared: Resource, in node: YAMLNode) throws(YAMLError) -> Resource {
        let cluster = declared.fields["cluster"]?.string ?? ""
        try node.require(ConnectCluster.isValid(name: cluster), "cluster", "must be the name of a Connect cluster")
        var connector = Resource(connector: declared.key.name, of: cluster)
        connector.fields["state"] = declared.fields["state"]
        guard let config = node["config"], case .map(let entries) = config.content,
            config["connector.class"]?.scalar != nil
        else { throw YAMLError(line: node.line, "'config' must be a map with connector.class") }
        for entry in entries {
            if entry.key == "name" {
                try config.require(entry.value.scalar == declared.key.name, "name", "must be that of the connector")
            } else if case .map = entry.value.content {
                let secret = try self.password(entry.value, key: entry.key.excerpt, isOneLine: false)
                connector.secrets.updateValue(secret, forKey: entry.key)
            } else {
                connector.configs[entry.key] = try Self.configText(entry)
            }
        }
        return connector
    }

    private static func configText(_ entry: YAMLNode.Entry) throws(YAMLError) -> String {
        let items: [YAMLNode] = if case .list(let items) = entry.value.content { items } else { [entry.value] }
        guard items.allSatisfy({ $0.scalar != nil && !$0.isNull }) else {
            throw YAMLError(line: entry.line, "'\(entry.key)' needs a value; leave it out to get the default")
        }
        return items.compactMap(\.scalar).joined(separator: ",")
    }

    private func password(_ node: YAMLNode, key: String = "password", isOneLine: Bool = true) throws(YAMLError)
        -> Password?
    {
        try node.require(
            (node["env"] == nil) != (node["file"] == nil), key, "must be {env: VARIABLE} or {file: PATH}")
        let fields = try ResourceField.read(ResourceField.password, in: node)
        guard self.readsSecrets else { return nil }
        var found = fields["env"]?.string.flatMap { self.variables[$0] }
        if let path = fields["file"]?.string { found = try self.text(of: path, line: node.line) }
        guard var text = found else {
            // The name is not quoted: a template may have put the password in its place.
            let lack = fields["env"] == nil ? "a file that does not exist" : "a variable that is not set"
            try node.require(fields["optional"] == JSONValue.boolean(true), key, "refers to \(lack)")
            return nil
        }
        if text.last == "\n" || text.last == "\r\n" { text.removeLast() }
        let fits: Bool = !isOneLine || !text.utf8.contains(UInt8(ascii: "\n"))
        try node.require(
            !text.isEmpty && fits, key, isOneLine ? "must refer to one line of text" : "refers to an empty text")
        return Password(text: text)
    }

    /// A version with the text of its file.
    private func version(_ version: JSONValue, in node: YAMLNode) throws(YAMLError) -> JSONValue {
        try node.require(
            (version["schema"] == nil) != (version["file"] == nil), "versions", "need either 'schema' or 'file'")
        var text = version["schema"]?.string ?? ""
        if let path = version["file"]?.string {
            let found = try self.text(of: path, line: node.line)
            try node.require(found != nil, "versions", "refer to \(path), which does not exist")
            text = String((found ?? "").map { $0 == "\r\n" ? Character("\n") : $0 })
        }
        try node.require(!text.trimmed.isEmpty, "versions", "have an empty schema")
        return JSONValue(fields: [
            "type": version["type"] ?? .null, "schema": .string(text), "references": version["references"] ?? .null,
        ])
    }

    /// - Parameter path: relative to the file that is being read.
    private func text(of path: String, line: Int) throws(YAMLError) -> String? {
        let folder = self.file.lastIndex(of: "/").map { String(self.file[...$0]) } ?? "./"
        do {
            return try self.load(path.hasPrefix("/") ? path : folder + path)
        } catch {
            throw YAMLError(line: line, "\(error)")
        }
    }
}

extension YAMLNode {
    fileprivate func require(_ condition: Bool, _ key: String, _ fault: String) throws(YAMLError) {
        guard condition else { throw YAMLError(line: (self[key] ?? self).line, "'\(key)' \(fault)") }
    }
}
