import Testing

@testable import Operations

struct StrimziTests {
    private static func read(_ text: String) -> ResourceFiles {
        let secrets = ["./.secrets/app/password": "one", "./.secrets/vault/key": "two"]
        var files = ResourceFiles(variables: [:], load: { secrets[$0] })
        files.read(text, file: "f")
        return files
    }

    /// Its spec is in line 4.
    private static func object(_ kind: String, _ spec: String, metadata: String = "name: app") -> String {
        "apiVersion: kafka.strimzi.io/v1\nkind: \(kind)\nmetadata: {\(metadata)}\nspec: {\(spec)}\n"
    }

    private static func expect(_ text: String, means own: String, notes: [String] = []) {
        let both = [Self.read(text), Self.read(own)]
        var lists: [[Resource]] = []
        for files in both {
            #expect(files.errors.isEmpty, "\(files.errors)")
            var resources = files.resources
            for index in resources.indices {
                resources[index].origin = ""
                resources[index].declaresPrincipal = false
            }
            lists.append(resources)
        }
        #expect(lists[0] == lists[1])
        #expect(both[0].notes == notes)
    }

    @Test("A list from kubectl gives its topics, and names what has no effect")
    func list() {
        let text = """
            apiVersion: v1
            items:
            - apiVersion: kafka.strimzi.io/v1beta2
              kind: KafkaTopic
              metadata:
                annotations:
                  kubectl.kubernetes.io/last-applied-configuration: |
                    {"kind":"KafkaTopic"}
                finalizers:
                - strimzi.io/topic-operator
                name: orders
              spec:
                config:
                  cleanup.policy: [compact, delete]
                  message.format.version: 3.0-IV1
                partitions: 6
                replicas: 3
                topicName: Orders_1
              status:
                conditions:
                - message: a long text that kubectl
                    folds
                  status: "True"
            - {apiVersion: kafka.strimzi.io/v1, kind: KafkaTopic, metadata: {name: bare}}
            - {apiVersion: kafka.strimzi.io/v1, kind: KafkaTopic, metadata: {name: __consumer_offsets}}
            - {apiVersion: v1, kind: Secret, stringData: {password: hidden}}
            kind: List
            metadata:
              resourceVersion: ""
            """
        let own = """
            - {kind: Topic, name: Orders_1, partitions: 6, replicas: 3, config: {cleanup.policy: "compact,delete"}}
            - {kind: Topic, name: bare}
            """
        let notes = [
            "f:15: config message.format.version is ignored: all records have the current format",
            "f:25: topic __consumer_offsets is ignored: the cluster manages its internal topics",
            "f:26: kind Secret is ignored: only KafkaTopic and KafkaUser are read",
        ]
        Self.expect(text, means: own, notes: notes)
    }

    @Test("A config that brokers ignore is named")
    func ignoredConfig() {
        Self.expect(
            Self.object("KafkaTopic", "config: {preallocate: true}"),
            means: "- {kind: Topic, name: app, config: {preallocate: true}}",
            notes: ["f:4: config preallocate is ignored: files are not preallocated"])
    }

    @Test("The ACLs and quotas of a user with a certificate are those of its subject")
    func certificate() {
        let text = """
            apiVersion: kafka.strimzi.io/v1beta2
            kind: KafkaUser
            metadata: {name: app}
            spec:
              authentication: {type: tls}
              template: {secret: {}}
              quotas: {producerByteRate: 1, consumerByteRate: 2, requestPercentage: 3, controllerMutationRate: 0.5}
              authorization:
                type: simple
                acls:
                - {resource: {type: topic, name: o, patternType: prefix}, operations: [Read, DescribeConfigs]}
                - {resource: {type: transactionalId, name: t}, operation: Write, type: deny, host: 127.0.0.2}
                - {resource: {type: cluster}, operations: [IdempotentWrite]}
            """
        let acl = "kind: ACL, principal: 'User:CN=app'"
        let own = """
            - {\(acl), resource: topic, name: o, pattern: prefixed, operations: [read, describe_configs]}
            - {\(acl), resource: transactional_id, name: t, operations: write, permission: deny, host: 127.0.0.2}
            - {\(acl), resource: cluster, operations: idempotent_write}
            - kind: Quota
              user: CN=app
              producer_byte_rate: 1
              consumer_byte_rate: 2
              request_percentage: 3
              controller_mutation_rate: 0.5
            """
        let notes = [
            "f:5: authentication.type tls issues no certificate; the user needs one with the subject CN=app",
            "f:6: template is ignored: no Secret is created",
        ]
        Self.expect(text, means: own, notes: notes)
    }

    @Test("A password comes from the file of its Secret")
    func passwords() {
        let reference = ", password: {valueFrom: {secretKeyRef: {name: vault, key: key}}}"
        let cases: [(name: String, more: String, password: String?)] = [
            ("app", "", "one"), ("app", reference, "two"), ("other", "", nil),
        ]
        for (name, more, password) in cases {
            let spec = "authentication: {type: scram-sha-512\(more)}"
            let files = Self.read(Self.object("KafkaUser", spec, metadata: "name: \(name)"))
            let found: [String?] = files.resources.map { $0.password?.text }
            #expect(found == [password])
        }
    }

    @Test("A topic that is paused or not managed is neither changed nor pruned")
    func unmanaged() {
        let topic = Resource(.topic, "app")
        var state = ObservedCluster()
        state.resources[topic.key] = topic
        state.facts = [SetFact("s", .created, topic.key)]
        var options = ApplyOptions(set: "s")
        options.prunesAll = true
        for (annotation, count) in [
            ("managed: 'false'", 0), ("pause-reconciliation: 'true'", 0), ("managed: 'true'", 1),
        ] {
            let metadata = "name: app, annotations: {strimzi.io/\(annotation)}"
            let files = Self.read(Self.object("KafkaTopic", "config: {retention.ms: 5}", metadata: metadata))
            #expect(ApplyPlan(files.resources, state: state, options: options).steps.count == count)
        }
    }

    @Test("What could lose a topic, widen a right or read another file is an error with its line")
    func refusals() {
        let rule = "{resource: {type: cluster}, operations: [All], hosts: x}"
        let login = "{type: scram-sha-512, password: {valueFrom: {secretKeyRef: {name: '..', key: k}}}}"
        let password = "authentication: {type: scram-sha-512, password:"
        let item =
            "- {apiVersion: kafka.strimzi.io/v1, kind: KafkaUser, metadata: {name: u, labels: {strimzi.io/cluster:"
        let cases: [(String, String)] = [
            (Self.object("KafkaTopics", ""), "f:1: with 'apiVersion', 'kind' must be"),
            (Self.object("KafkaTopic", "configs: {}, replica: 1"), "f:4: unknown key 'configs', 'replica';"),
            (Self.object("KafkaTopic", "partitions: 0"), "f:4: 'partitions'"),
            (Self.object("KafkaUser", "authorization: {type: simple, acls: [\(rule)]}"), "f:4: unknown key 'hosts';"),
            (Self.object("KafkaUser", "authentication: \(login)"), "f:4: 'name' must be a name"),
            (Self.object("KafkaUser", "\(password) {value: v}}"), "f:4: unknown key 'value';"),
            (Self.object("KafkaUser", "\(password) {valueFrom: {env: e}}}"), "f:4: unknown key 'env';"),
            (Self.object("KafkaUser", "", metadata: "name: '*'"), "f:3: 'name' must be a name"),
            (
                "apiVersion: v1\nkind: List\nitems:\n\(item) a}}}\n\(item) b}}}",
                "f:5: the list has resources of several"
            ),
        ]
        for (text, start) in cases {
            let errors: [String] = Self.read(text).errors.map { String($0.prefix(start.count)) }
            #expect(errors == [start])
        }
    }
}
