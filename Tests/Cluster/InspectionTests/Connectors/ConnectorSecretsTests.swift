import Core
import Inspection
import Testing

struct ConnectorSecretsTests {
    private func config(_ values: [String: String?]) -> ConnectorConfig {
        var config: ConnectorConfig = ["connector.class": .string("a.Sink")]
        for (key, value) in values { config[key] = value.map { JSONValue.string($0) } ?? JSONValue.null }
        return config
    }

    /// Each plugin but `a.Unknown` defines `pin` as a password.
    private func secrets(_ values: [String: String?]) -> ConnectorSecrets {
        let config = self.config(values)
        var definitions: [ConnectorSecrets.Plugin: [JSONValue]] = [:]
        for plugin in ConnectorSecrets.plugins(of: config).values where plugin.name != "a.Unknown" {
            definitions[plugin] = [JSONValue.object(["name": .string("pin"), "type": .string("PASSWORD")])]
        }
        return ConnectorSecrets(config, definitions: definitions)
    }

    @Test("a secret is known by its type, its key or its place in a value, and is removed from messages")
    func hidden() {
        let cases: KeyValuePairs<String, String> = [
            "pin": "hunter2", "aws.Secret.key": "hunter2", "sasl.jaas.config": #"M required password="hunter2";"#,
            "url": "x://u:hunter2@h/d", "url": "x://u:hunter%32@h", "url": "jdbc:x://h:1/d?user=u&password=hunter2&a=b",
            "url": "jdbc:oracle:thin:u/hunter2@h", "url": "x://${dir:/s:user}:hunter2@h",
            "dsn": "Server=h;Pwd={hunter2}",
            "headers": "Authorization: Bearer hunter2", "json": #"{"a": 1, "private_key": "hunter2"}"#,
            "pin": "first\nhunter2", "oauth2.token.url": "https://h/t?client_secret=hunter2",
            "url": "https://hooks.example/services/T0/hunter2", "url": "https://h?k=hunter2", "dsn": "x://hunter2@h/1",
            "url": "https://hunter2:@h", "url": "https://hunter2:x-oauth-basic@h",
            "http.cookie": "hunter2", "headers": "Cookie: hunter2", "s3.sse.key": "hunter2",
            "headers": "Accept: a, X-Auth: hunter2",
        ]
        for (key, value) in cases {
            let secrets = self.secrets([key: value])
            #expect(secrets.hidden == [key], "\(value)")
            let expected = value.contains("$") ? ConnectorSecrets.withheld : "bad [hidden]!"
            #expect(secrets.shown(message: "bad hunter2!") == expected, "\(value)")
        }
    }

    @Test("references and ordinary values are shown")
    func shown() {
        let secrets = self.secrets([
            "pin": "${dir:/secrets:pin}", "url": "x://u:${dir:/s:password}@h", "table": "${topic}", "password": "",
            "server": "https://token.example:8443/,https://b", "key.converter": "a.Converter",
            "basic.auth.credentials.source": "USER_INFO", "s3.credentials.provider.class": "a.B",
            "oauth2.token.url": "https://h", "connection.url": "jdbc:x://h:1/shop?user=u",
        ])
        #expect(secrets.shown == secrets.config)
        #expect(secrets.referring == ["pin", "url"])
    }

    @Test("each plugin's definitions apply to its keys, and a plugin without definitions shows nothing")
    func plugins() {
        let nested = self.secrets([
            "transforms.a.type": "a.Mask", "transforms.a.pin": "1", "transforms.a.target.type": "Date",
            "value.converter": "a.Unknown", "value.converter.x": "2",
        ])
        #expect(nested.hidden == ["transforms.a.pin", "value.converter.x"])
        let unknown = self.secrets(["connector.class": "a.Unknown", "topics": "t", "apus.tasks.max": "2", "host": "h"])
        #expect(unknown.hidden == ["host"])
    }

    @Test("a missing plugin is named, whatever the config hides", arguments: ["a", "${dir:/s:pin}"])
    func missingPlugin(pin: String) {
        let secrets = self.secrets(["connector.class": "a.Unknown", "pin": pin])
        let trace = "a.ConnectException: Failed to find any class that implements Connector and which name matches"
        let reason = "the worker has no connector class 'a.Unknown'; install it, or see 'apus connectors plugins'"
        #expect(secrets.shown(trace: trace) == "a.ConnectException: \(reason)")
    }

    @Test("overlapping secrets leave no rest, and a message that is too costly to search is hidden")
    func overlaps() {
        #expect(self.secrets(["pin": "abcd", "token": "cdef"]).shown(message: "<abcdef>") == "<[hidden]>")
        let long = String(repeating: "a", count: 1000)
        #expect(self.secrets(["pin": long + "b"]).shown(message: long) == "[hidden]")
    }

    @Test("a trace loses known secrets, and all messages if the config has a reference")
    func traces() {
        let trace = "a.TaskException\n\tat a.B.c(B.java:1)\nCaused by: a.SQLException: bad hunter2\nagain hunter2"
        let start = "a.TaskException\n\tat a.B.c(B.java:1)\nCaused by: a.SQLException: "
        let known = self.secrets(["pin": "hunter2"]).shown(trace: trace)
        #expect(known == "\(start)bad [hidden]\nagain [hidden]")
        #expect(ConnectorSecrets.cause(in: known) == "a.SQLException: bad [hidden]")
        #expect(self.secrets(["pin": "${dir:/s:pin}"]).shown(trace: trace) == "\(start)\(ConnectorSecrets.withheld)")
    }

    @Test("the validation of one key does not show the secret of another", arguments: ["hunter2", "${dir:/s:pin}"])
    func validation(pin: String) throws {
        let plain = "Invalid value x for configuration port: Not a number of type INT"
        let text = """
            {"error_count": 3, "configs": [
              {"value": {"name": "pin", "value": "[hidden]"}},
              {"value": {"name": "url", "value": "h/hunter2", "recommended_values": ["h/hunter2"]}},
              {"value": {"name": "port", "errors": [
                "\(plain)", "no login with hunter2", "Invalid value x for configuration port: refuses hunter2"]}}]}
            """
        let response = try JSONValue(parsing: Array(text.utf8))
        let shown = self.secrets(["pin": pin, "port": "x"]).shown(validation: response)
        #expect(!shown.text.contains("hunter2"))
        #expect(shown.text.contains(plain))
        #expect(shown["error_count"]?.integer == 3)
    }

    @Test("offsets show no present, referenced or earlier secret, and cannot be stored with a mark")
    func offsets() throws {
        let text = #"[{"kafka_topic":"t","table":"b","at":7},"hunter2","x://u:old@h",{"h/hunter2":1},"log.3"]"#
        let start = #"[{"kafka_topic":"t","table":"b","at":7},"[hidden]","[hidden]","[hidden]","#
        let offsets = try JSONValue(parsing: Array(text.utf8))
        #expect(ConnectorSecrets.refusal(ofOffsets: offsets) == nil)
        for (pin, last, mayChange) in [("hunter2", "log.3", true), ("${dir:/s:pin}", "[hidden]", false)] {
            let shown = self.secrets(["pin": pin, "tables": "a, b"]).shown(offsets: offsets, mayChange: mayChange)
            #expect(shown.text == "\(start)\"\(last)\"]")
            #expect(ConnectorSecrets.refusal(ofOffsets: shown) != nil)
        }
    }

    @Test("a user who may change a connector with a reference can save and set its offsets")
    func savedOffsets() {
        let secrets = self.secrets(["pin": "${dir:/s:pin}"])
        let offsets = JSONValue.object(["file": .string("mysql-bin.000003"), "snapshot": .string("INITIAL")])
        #expect(secrets.shown(offsets: offsets, mayChange: true) == offsets)
        #expect(secrets.shown(offsets: .string("x://u:hunter2@h"), mayChange: true) == .string("[hidden]"))
    }

    @Test("with a reference, a harmless cause is shown, and a usual one is named")
    func harmlessCauses() {
        let secrets = self.secrets(["pin": "${dir:/s:pin}"])
        let harmless = [
            "org.apache.kafka.common.errors.TopicAuthorizationException: Not authorized to access topics: [shop.a]",
            "org.apache.kafka.common.errors.TimeoutException: Topic a not present in metadata after 60000 ms.",
            "javax.net.ssl.SSLHandshakeException: PKIX path building failed",
        ]
        for trace in harmless { #expect(secrets.shown(trace: trace) == trace) }
        let named = "a.SQLException: it mentions 'authentication failed'; \(ConnectorSecrets.withheld)"
        #expect(secrets.shown(trace: "a.SQLException: Authentication failed with hunter2") == named)
        #expect(!secrets.shown(trace: "java.net.ConnectException: x://u:hunter2@h").contains("hunter2"))
    }

    @Test("the cut of a line leaves no beginning of a secret")
    func cutSecret() {
        #expect(self.secrets(["pin": "hunter2"]).shown(message: "bad hunt…") == "bad [hidden]…")
    }

    @Test("a new connector gets converters with schemas, and no change switches a format by omission")
    func converters() {
        func change(_ values: [String: String?], after stored: ConnectorConfig?, adds: Bool = true) -> ConnectorChange {
            let secrets = stored.map { ConnectorSecrets($0, definitions: [:]) }
            return ConnectorChange(self.config(values), isPatch: false, stored: secrets, group: nil, addsSchemas: adds)
        }
        let new: ConnectorConfig = change([:], after: nil).config
        for side in ["key", "value"] {
            #expect(new["\(side).converter"]?.string == "org.apache.kafka.connect.json.JsonConverter")
            #expect(new["\(side).converter.schemas.enable"]?.string == "true")
        }
        #expect(new["value.converter.replace.null.with.default"]?.string == "false")
        #expect(change([:], after: nil, adds: false).config == self.config([:]))
        #expect(change([:], after: self.config([:])).changed.isEmpty)
        #expect(change([:], after: new, adds: false).changed.isEmpty)
        #expect(change(["value.converter.schemas.enable": "true"], after: nil).config == new)
        #expect(change(["value.converter": "a.Avro"], after: new).config["key.converter"] == new["key.converter"])
        let choices: [[String: String?]] = [["value.converter": "a.Avro"], ["value.converter.schemas.enable": "false"]]
        for own in choices { #expect(change(own, after: nil).config == self.config(own)) }
        let named = new.filter { !$0.key.hasSuffix(".default") }
        #expect(change([:], after: named).config == self.config([:]))
    }

    @Test("a record that the converter cannot read names the configs for plain JSON")
    func formatRemedy() {
        let frame = "\n\tat org.apache.kafka.connect.json.JsonConverter.toConnectData(JsonConverter.java:1)"
        let trace = self.secrets(["pin": "${dir:/s:pin}"]).shown(trace: "a.DataException: bad\(frame)")
        #expect(ConnectorSecrets.cause(in: trace)?.contains("value.converter.schemas.enable=false") == true)
    }

    @Test("a stored secret is kept only while nothing but the tasks changes", arguments: [false, true])
    func keeping(isPatch: Bool) {
        let stored = self.secrets(["host": "a", "pin": "1"])
        func change(_ values: [String: String?]) -> ConnectorChange {
            ConnectorChange(self.config(values), isPatch: isPatch, stored: stored, group: nil)
        }
        #expect(change(["host": "a", "pin": nil]).config == stored.config)
        let scaled = change(["host": "a", "pin": nil, "tasks.max": "2", "apus.tasks.max": "4"])
        #expect(scaled.patch.text == #"{"apus.tasks.max":"4","tasks.max":"2"}"#)
        #expect(scaled.problems.isEmpty)
        let moved = change(["host": "b", "pin": nil])
        #expect(moved.problems == ["pin": "is secret, and must be given again because host changes"])
        #expect(moved.config == self.config(["host": "b"]))
        #expect(change(["host": "b", "pin": "1"]).problems.isEmpty)
        // Only a patch would keep a secret that it does not name.
        #expect(change(["host": "b"]).problems.isEmpty != isPatch)
    }

    @Test("only a new sink gets a group, and no change takes it away")
    func groups() {
        func group(after stored: [String: String?]?) -> String? {
            let secrets = stored.map { self.secrets($0) }
            let change = ConnectorChange(self.config(["topics": "t"]), isPatch: false, stored: secrets, group: "new")
            return change.config[ConnectorChange.groupKey]?.string
        }
        #expect(group(after: nil) == "new")
        #expect(group(after: ["topics": "t"]) == nil)
        #expect(group(after: [ConnectorChange.groupKey: "old"]) == "old")
    }
}
