import Configuration
import Testing

@Suite("Variables in values")
struct ConfigProvidersTests {
    private static let declarations = """
        config.providers=f, d,e
        config.providers.f.class=org.apache.kafka.common.config.provider.FileConfigProvider
        config.providers.f.param.allowed.paths=/etc/secrets
        config.providers.d.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider
        config.providers.e.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
        config.providers.e.param.allowlist.pattern=KAFKA_.*
        """

    private func resolved(_ value: String, _ declarations: String = Self.declarations) throws -> [String: String] {
        let providers = ConfigProviders(
            file: {
                Array(($0.hasSuffix("/token") ? "of a directory" : "one=1\\:2\nnested=${e:KAFKA_A}\na\\:b=colon").utf8)
            },
            environment: { ["KAFKA_A": "of the environment", "OTHER": "other"][$0] },
            realPath: { $0 == "/etc/secrets/link" ? "/root/a" : $0.replacing("/etc/", with: "/mnt/etc/") })
        return try providers.resolve(try PropertyFile.parse("key=\(value)\n\(declarations)", file: "f")).values
    }

    @Test(
        "are replaced once, and other text stays",
        arguments: [
            ("${f:/etc/secrets/a:one}", "1:2"), ("${f:/etc/secrets/a:a:b}", "colon"),
            ("${d:/run:token}", "of a directory"),
            ("<${e:KAFKA_A}|${e::KAFKA_A}>", "<of the environment|of the environment>"),
            ("${f:/etc/secrets/a:nested}", "${e:KAFKA_A}"),
            ("${other:a} ${e} ${} $ ${e:", "${other:a} ${e} ${} $ ${e:"),
        ])
    func replaced(value: String, expected: String) throws {
        #expect(try self.resolved(value) == ["key": expected, "config.providers": "f, d,e"])
    }

    @Test(
        "stop the start if they have no value or are not allowed",
        arguments: [
            "${f:/etc/secrets/a:two}", "${f:/etc/secrets-2/a:one}", "${f:/etc/secrets/../a:one}",
            "${f:etc/secrets/a:one}", "${f:/etc/secrets/link:one}",
            "${d:/run:../token}", "${d:token}", "${e:KAFKA_B}", "${e:OTHER}", "${e:path:KAFKA_A}",
        ])
    func missing(value: String) {
        let error = #expect(throws: ConfigurationError.self) { try self.resolved("secret \(value)") }
        #expect(error?.message == "f:1: key: \(value) has no value or is not allowed")
    }

    @Test("need a provider with one of Kafka's classes")
    func classes() throws {
        #expect(try self.resolved("a", "config.providers=v\nconfig.providers.v.class=com.example.Vault")["key"] == "a")
        #expect(throws: ConfigurationError(.missingKey, "")) { try self.resolved("${v:a}", "config.providers=v") }
        #expect(throws: ConfigurationError(.unsupported, "")) {
            try self.resolved("${v:a}", "config.providers=v\nconfig.providers.v.class=com.example.Vault")
        }
    }
}
