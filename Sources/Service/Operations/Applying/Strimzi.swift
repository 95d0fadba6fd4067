import Configuration
import Core

/// Translates Strimzi's KafkaTopic and KafkaUser into resources of our own format, which keep the lines of the file.
///
/// A field that has no effect here gets a note. An unknown one is an error where a misspelling could widen an ACL or drop
/// a config. Source: Strimzi's custom resource definitions, `v1alpha1` to `v1`.
struct Strimzi {
    private var resources: [YAMLNode] = []
    private var notes: [YAMLError] = []
    /// Whether the current object may be changed. If not, it is still declared, so that it is not pruned.
    private var isManaged = true
    private var isKept = false
    /// The label `strimzi.io/cluster` of the earlier objects of a list.
    private var cluster: String?

    private static let group = "kafka.strimzi.io/"
    private static let versions = ["v1alpha1", "v1beta1", "v1beta2", "v1"]
    private static let otherKinds = [
        "Kafka", "KafkaNodePool", "KafkaConnect", "KafkaConnector", "KafkaBridge", "KafkaMirrorMaker",
        "KafkaMirrorMaker2", "KafkaRebalance",
    ]
    private static let quotas = [
        "producerByteRate": "producer_byte_rate", "consumerByteRate": "consumer_byte_rate",
        "requestPercentage": "request_percentage", "controllerMutationRate": "controller_mutation_rate",
    ]
    /// The annotations and labels with which GitOps tools keep an object that has left their files, in lower case.
    private static let keepMarks: [String: [String]] = [
        "argocd.argoproj.io/sync-options": ["prune=false", "prune=confirm", "delete=false", "delete=confirm"],
        "helm.sh/resource-policy": ["keep"], "kustomize.toolkit.fluxcd.io/prune": ["disabled"],
        "kustomize.toolkit.fluxcd.io/reconcile": ["disabled"], "kapp.k14s.io/delete-strategy": ["orphan"],
        "cli-utils.sigs.k8s.io/on-remove": ["keep"], "client.lifecycle.config.k8s.io/deletion": ["detach"],
        "configmanagement.gke.io/managed": ["disabled"],
    ]
    /// The topic configs that Kafka 4.0 has removed.
    private static let removedConfigs = [
        "message.format.version": "all records have the current format",
        "message.downconversion.enable": "all records have the current format",
        "message.timestamp.difference.max.ms": "use message.timestamp.before.max.ms and message.timestamp.after.max.ms",
    ]

    /// Translates a Kubernetes object, or a list as `kubectl get -o yaml` prints it.
    ///
    /// - Throws: the error of the first invalid object. Those of later objects become notes.
    static func translate(_ document: YAMLNode, notes: inout [YAMLError]) throws(YAMLError) -> [YAMLNode] {
        var objects = [document]
        if ["List", "KafkaTopicList", "KafkaUserList"].contains(document["kind"]?.scalar ?? "") {
            objects = try document.elements(of: "items")
        }
        var reader = Strimzi()
        var errors: [YAMLError] = []
        for object in objects {
            do throws(YAMLError) {
                try reader.read(object)
            } catch {
                errors.append(error)
            }
        }
        notes += reader.notes
        notes += errors.dropFirst()
        if let error = errors.first { throw error }
        return reader.resources
    }

    private mutating func read(_ object: YAMLNode) throws(YAMLError) {
        let kind = try object.word(of: "kind")
        guard kind == "KafkaTopic" || kind == "KafkaUser" else {
            // If a misspelt resource were skipped, it would be pruned.
            let isStrimzi = try object.word(of: "apiVersion").hasPrefix(Self.group)
            // Kubernetes and its operators have kinds with these names too.
            let isShared: Bool = ["Role", "Connector"].contains(kind) && object["metadata"] != nil
            let isForeign: Bool = isShared || ResourceKind(rawValue: kind) == nil
            guard isStrimzi ? Self.otherKinds.contains(kind) : isForeign else {
                throw YAMLError(line: object.line, "with 'apiVersion', 'kind' must be KafkaTopic or KafkaUser")
            }
            return self.ignore("kind \(kind.excerpt)", object.line, "only KafkaTopic and KafkaUser are read")
        }
        _ = try object.word(of: "apiVersion", among: Self.versions.map { Self.group + $0 })
        try object.allowOnly(["apiVersion", "kind", "metadata", "spec", "status"])
        let metadata = try object.child("metadata")
        if let label = metadata["labels"]?["strimzi.io/cluster"] {
            guard self.cluster == nil || self.cluster == label.scalar else {
                let remedy = "choose one with 'kubectl get -l strimzi.io/cluster=NAME'"
                throw YAMLError(line: label.line, "the list has resources of several clusters; \(remedy)")
            }
            self.cluster = label.scalar
        }
        self.isKept = Self.keepMarks.contains { key, marks in
            let texts = ["annotations", "labels"].compactMap { metadata[$0]?[key]?.scalar?.lowercased() }
            return texts.flatMap { ConfigValue.entries($0) }.contains(where: marks.contains)
        }
        self.isManaged = true
        for entry in try metadata["annotations"]?.pairs() ?? [] where entry.key.hasPrefix("strimzi.io/") {
            let value = entry.value.scalar?.lowercased()
            if entry.key == "strimzi.io/pause-reconciliation" {
                if value == "true" { self.isManaged = false }
            } else if entry.key == "strimzi.io/managed", kind == "KafkaTopic" {
                if value == "false" { self.isManaged = false }
            } else {
                self.ignore("annotation \(entry.key.excerpt)", entry.line, "only Strimzi's operator acts on it")
            }
        }
        let spec = object["spec"] ?? YAMLNode(.map([]), line: object.line)
        if kind == "KafkaTopic" { try self.readTopic(spec, metadata) } else { try self.readUser(spec, metadata) }
    }

    private mutating func readTopic(_ spec: YAMLNode, _ metadata: YAMLNode) throws(YAMLError) {
        try spec.allowOnly(["topicName", "partitions", "replicas", "config"])
        let objectName = try metadata.child("name")
        let name = spec["topicName"] ?? objectName
        if let text = name.scalar, TopicRules.isReserved(text) {
            return self.ignore("topic \(text.excerpt)", name.line, "the cluster manages its internal topics")
        }
        guard self.isManaged else { return self.add(.topic, at: name, ["name": name]) }
        var configs: [YAMLNode.Entry] = []
        for entry in try spec["config"]?.pairs() ?? [] {
            if let reason = Self.removedConfigs[entry.key] {
                self.ignore("config \(entry.key)", entry.line, reason)
                continue
            }
            if let key = ConfigTable.topic[entry.key], case .meaningless(let reason) = ConfigTreatment.of(key) {
                self.ignore("config \(entry.key)", entry.line, reason)
            }
            configs.append(entry)
        }
        let config = YAMLNode(.map(configs), line: spec.line)
        self.add(
            .topic, at: name,
            ["name": name, "partitions": spec["partitions"], "replicas": spec["replicas"], "config": config])
    }

    private mutating func readUser(_ spec: YAMLNode, _ metadata: YAMLNode) throws(YAMLError) {
        try spec.allowOnly(["authentication", "authorization", "quotas", "template"])
        var user = try metadata.objectName(of: "name")
        if let login = spec["authentication"] {
            let type = try login.word(of: "type", among: ["scram-sha-512", "tls", "tls-external"])
            let hasPassword = type == "scram-sha-512"
            for entry in try login.pairs() where entry.key != "type" && !(hasPassword && entry.key == "password") {
                self.ignore("authentication.\(entry.key.excerpt)", entry.line, "it has no meaning for \(type) in Apus")
            }
            if hasPassword { try self.readPassword(login, of: user) } else { user = "CN=\(user)" }
            if type == "tls" {
                let message =
                    "authentication.type tls issues no certificate; the user needs one with the subject \(user)"
                self.notes.append(YAMLError(line: login.line, message))
            }
        }
        if let access = spec["authorization"] {
            try access.allowOnly(["type", "acls"])
            _ = try access.word(of: "type", among: ["simple"])
            for rule in try access.elements(of: "acls") { try self.readRule(rule, of: user) }
        }
        if let quotas = spec["quotas"] {
            try quotas.allowOnly(Self.quotas.keys.sorted())
            var fields: [String: YAMLNode?] = ["user": quotas.replaced(by: user)]
            for (theirs, ours) in Self.quotas {
                if let rate = quotas[theirs] { fields[ours] = rate }
            }
            if fields.count > 1 { self.add(.quota, at: quotas, fields) }
        }
        if let template = spec["template"] { self.ignore("template", template.line, "no Secret is created") }
    }

    /// A Secret is a folder with a file for each key, as in a pod. Strimzi's own Secret has the name of its user.
    private mutating func readPassword(_ login: YAMLNode, of user: String) throws(YAMLError) {
        let name = login.replaced(by: user)
        guard self.isManaged else { return self.add(.user, at: login, ["name": name]) }
        var path = ".secrets/\(user)/password"
        var isOptional: YAMLNode? = login.replaced(by: "true")
        var lack = "authentication.type scram-sha-512 generates no password"
        if let password = login["password"] {
            try password.allowOnly(["valueFrom"])
            let source = try password.child("valueFrom")
            try source.allowOnly(["secretKeyRef"])
            let reference = try source.child("secretKeyRef")
            try reference.allowOnly(["name", "key", "optional"])
            let secret = try reference.objectName(of: "name")
            let key = try reference.objectName(of: "key")
            path = ".secrets/\(secret)/\(key)"
            isOptional = reference["optional"]
            lack = "secretKeyRef is not looked up in Kubernetes"
        }
        self.notes.append(YAMLError(line: login.line, "\(lack); it is read from \(path) beside this file"))
        let password = login.replaced(byMap: ["file": login.replaced(by: path), "optional": isOptional])
        self.add(
            .user, at: login, ["name": name, "password": password, "mechanisms": login.replaced(by: "SCRAM-SHA-512")])
    }

    private mutating func readRule(_ rule: YAMLNode, of user: String) throws(YAMLError) {
        try rule.allowOnly(["resource", "operations", "operation", "host", "type"])
        guard (rule["operations"] == nil) != (rule["operation"] == nil) else {
            throw YAMLError(line: rule.line, "a rule needs either 'operations' or 'operation'")
        }
        if rule["type"] != nil { _ = try rule.word(of: "type", among: ["allow", "deny"]) }
        let resource = try rule.child("resource")
        try resource.allowOnly(["type", "name", "patternType"])
        let type = try resource.word(of: "type", among: ["topic", "group", "cluster", "transactionalId"])
        let operations: YAMLNode? = rule["operations"] ?? rule["operation"]
        var fields: [String: YAMLNode?] = [
            "principal": rule.replaced(by: "User:\(user)"), "resource": resource["type"], "operations": operations,
            "host": rule["host"], "permission": rule["type"],
        ]
        if type == "cluster" {
            for entry in try resource.pairs() where entry.key != "type" {
                self.ignore("resource.\(entry.key)", entry.line, "the rule is for the whole cluster")
            }
        } else {
            fields["name"] = try resource.child("name")
            if resource["patternType"] != nil,
                try resource.word(of: "patternType", among: ["literal", "prefix"]) == "prefix"
            {
                fields["pattern"] = resource.replaced(by: "prefixed")
            }
        }
        self.add(.acl, at: rule, fields)
    }

    private mutating func add(_ kind: ResourceKind, at place: YAMLNode, _ fields: [String: YAMLNode?]) {
        var fields = fields
        fields["kind"] = place.replaced(by: kind.rawValue)
        if !self.isManaged { fields["managed"] = place.replaced(by: "false") }
        if self.isKept { fields["keep"] = place.replaced(by: "true") }
        self.resources.append(place.replaced(byMap: fields))
    }

    private mutating func ignore(_ what: String, _ line: Int, _ reason: String) {
        self.notes.append(YAMLError(line: line, "\(what) is ignored: \(reason)"))
    }
}

/// No error quotes a value, because it may be a misplaced secret.
extension YAMLNode {
    fileprivate func replaced(by text: String) -> YAMLNode { YAMLNode(.scalar(text), line: self.line) }

    fileprivate func replaced(byMap fields: [String: YAMLNode?]) -> YAMLNode {
        var entries: [Entry] = []
        for (key, value) in fields.sorted(by: { $0.key < $1.key }) {
            if let value { entries.append(Entry(key: key, line: value.line, value: value)) }
        }
        return YAMLNode(.map(entries), line: self.line)
    }

    fileprivate func pairs() throws(YAMLError) -> [Entry] {
        guard case .map(let entries) = self.content else { throw YAMLError(line: self.line, "expected a map") }
        return entries
    }

    fileprivate func allowOnly(_ keys: [String]) throws(YAMLError) {
        let unknown = try self.pairs().filter { !keys.contains($0.key) }
        guard let first = unknown.first else { return }
        let names = unknown.map { "'\($0.key.excerpt)'" }.joined(separator: ", ")
        throw YAMLError(line: first.line, "unknown key \(names); the keys are \(keys.joined(separator: ", "))")
    }

    fileprivate func child(_ key: String) throws(YAMLError) -> YAMLNode {
        guard let child = self[key] else { throw YAMLError(line: self.line, "'\(key)' is missing") }
        return child
    }

    fileprivate func elements(of key: String) throws(YAMLError) -> [YAMLNode] {
        let node = try self.child(key)
        guard case .list(let items) = node.content else { throw YAMLError(line: node.line, "'\(key)' must be a list") }
        return items
    }

    fileprivate func word(of key: String, among choices: [String] = []) throws(YAMLError) -> String {
        let node = try self.child(key)
        if let text = node.scalar, choices.isEmpty || choices.contains(text) { return text }
        let expected = choices.isEmpty ? "a text" : "one of \(choices.joined(separator: ", "))"
        throw YAMLError(line: node.line, "'\(key)' must be \(expected)")
    }

    /// A name that Kubernetes could accept. It can neither leave a folder nor be the wildcard of a principal.
    fileprivate func objectName(of key: String) throws(YAMLError) -> String {
        let text = try self.word(of: key)
        guard text.percentEncoded(keeping: "-._") == text, text.contains(where: { $0 != "." }) else {
            throw YAMLError(
                line: (self[key] ?? self).line, "'\(key)' must be a name of letters, digits, '-', '.' and '_'")
        }
        return text
    }
}
